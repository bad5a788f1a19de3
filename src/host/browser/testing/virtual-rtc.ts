/** A fake WebRTC for transport tests and benchmarks in Node. A data channel is a pair of objects. */

import { sha256 } from "@noble/hashes/sha2.js";
import { utf8Encode } from "../../../base/bytes.ts";
import type { RtcConnection, RtcFactory, RtcHandlers } from "../rtc-connection.ts";
import type { RtcSignal } from "../signal-payload.ts";

/**
 * Data channels between the nodes of one test. If `blocked` is set, channels never open. If `intercepted` is set, they
 * have a man in the middle.
 */
export class VirtualRtc {
  /** Total size of all frames sent. */
  bytes = 0;
  frames = 0;
  made = 0;
  open = 0;
  blocked = false;
  failsAtOnce = false;
  intercepted = false;
  readonly #connections = new Map<string, VirtualConnection>();
  readonly #post: (callback: () => void) => void;

  constructor(post: (callback: () => void) => void) {
    this.#post = post;
  }

  readonly factory: RtcFactory = (dialing, handlers) => {
    const connection: VirtualConnection = new VirtualConnection(`${++this.made}`, handlers, this.#post, this, (sdp) => {
      const other = this.#connections.get(sdp);
      if (other === undefined || this.blocked) return;
      connection.joinTo(other, this.intercepted);
      this.open++;
    });
    this.#connections.set(connection.name, connection);
    this.#post(() => {
      if (this.failsAtOnce) connection.fail();
      else if (dialing) handlers.signal({ type: "offer", sdp: connection.name });
    });
    return connection;
  };
}

class VirtualConnection implements RtcConnection {
  readonly name: string;
  readonly handlers: RtcHandlers;
  readonly bufferedBytes = 0;
  readonly #post: (callback: () => void) => void;
  readonly #answered: (sdp: string) => void;
  readonly #sent: { bytes: number; frames: number };
  #other: VirtualConnection | undefined;
  #ended = false;

  constructor(
    name: string,
    handlers: RtcHandlers,
    post: (callback: () => void) => void,
    sent: { bytes: number; frames: number },
    answered: (sdp: string) => void,
  ) {
    this.name = name;
    this.handlers = handlers;
    this.#post = post;
    this.#sent = sent;
    this.#answered = answered;
  }

  signal(data: RtcSignal): void {
    if (data.type === "offer") this.handlers.signal({ type: "answer", sdp: `${this.name} ${data.sdp}` });
    // The first word of the answer names the connection that it comes from.
    if (data.type === "answer") this.#answered(data.sdp.split(" ")[0] ?? "");
  }

  joinTo(other: VirtualConnection, intercepted: boolean): void {
    this.#other = other;
    other.#other = this;
    const [mine, theirs] = [sha256(utf8Encode(this.name)), sha256(utf8Encode(other.name))];
    const between = sha256(utf8Encode("between"));
    this.#post(() => {
      this.handlers.open({ local: mine, remote: intercepted ? between : theirs });
      other.handlers.open({ local: theirs, remote: intercepted ? between : mine });
    });
  }

  send(frame: Uint8Array): void {
    const copy = frame.slice();
    this.#sent.bytes += frame.length;
    this.#sent.frames++;
    this.#post(() => {
      if (this.#other !== undefined && !this.#other.#ended) this.#other.handlers.frame(copy);
    });
  }

  close(): void {
    this.#ended = true;
    const other = this.#other;
    this.#post(() => other?.fail());
  }

  destroy(): void {
    this.close();
  }

  fail(): void {
    if (this.#ended) return;
    this.#ended = true;
    this.handlers.closed("the connection was closed");
  }
}
