/**
 * The other libraries do not report when a write has reached a second tab. Each tab therefore acknowledges the values
 * that it sees on a separate data channel, with one message per event loop turn. Acknowledging a version also
 * acknowledges all earlier versions of the key.
 */

import { gathered } from "./baseline.ts";
import { keyIn, versionIn } from "./items.ts";

export class Receipts {
  readonly #links: { connection: RTCPeerConnection; channel: RTCDataChannel; open: Promise<unknown> }[] = [];
  readonly #waiting = new Map<number, { readonly version: number; readonly resolve: () => void }[]>();
  readonly #turn = new MessageChannel();
  /** Keys and versions, in pairs. */
  readonly #unsent: number[] = [];

  constructor() {
    this.#turn.port1.onmessage = () => {
      const message = Uint32Array.from(this.#unsent.splice(0));
      for (const { channel } of this.#links) channel.send(message);
    };
  }

  /** Resolves when another tab has seen the value. */
  expect(value: Uint8Array): Promise<void> {
    const waiting = this.#waiting.get(keyIn(value)) ?? [];
    this.#waiting.set(keyIn(value), waiting);
    return new Promise((resolve) => waiting.push({ version: versionIn(value), resolve }));
  }

  report(value: Uint8Array): void {
    if (this.#waiting.get(keyIn(value))?.some(({ version }) => version === versionIn(value))) return;
    if (this.#unsent.push(keyIn(value), versionIn(value)) === 2) this.#turn.port2.postMessage(null);
  }

  // Signaling, in the same steps as in baseline.ts.

  offer(): Promise<{ peer: number; sdp: string }> {
    return this.answer(undefined);
  }

  async answer(sdp: string | undefined): Promise<{ peer: number; sdp: string }> {
    const connection = new RTCPeerConnection();
    const channel = connection.createDataChannel("receipts", { negotiated: true, id: 0 });
    channel.binaryType = "arraybuffer";
    channel.onmessage = ({ data }: MessageEvent<ArrayBuffer>) => this.#received(new Uint32Array(data));
    const peer = this.#links.push({ connection, channel, open: new Promise((open) => (channel.onopen = open)) }) - 1;
    if (sdp !== undefined) await connection.setRemoteDescription({ type: "offer", sdp });
    await connection.setLocalDescription();
    return { peer, sdp: await gathered(connection) };
  }

  accept(peer: number, sdp: string): Promise<void> {
    return this.#links[peer]!.connection.setRemoteDescription({ type: "answer", sdp });
  }

  async linked(): Promise<void> {
    await Promise.all(this.#links.map(({ open }) => open));
  }

  #received(pairs: Uint32Array): void {
    for (let i = 0; i < pairs.length; i += 2) {
      const waiting = this.#waiting.get(pairs[i]!) ?? [];
      while (waiting.length > 0 && waiting[0]!.version <= pairs[i + 1]!) waiting.shift()!.resolve();
    }
  }
}
