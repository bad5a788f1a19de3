/**
 * The channel of a link that begins in relay envelopes, and may move to a data channel without losing or reordering a
 * frame. Each direction moves by itself: the sender first puts on the data channel how many frames it has relayed, and
 * the receiver holds the frames that follow until all of those have arrived. The number travels over DTLS, so the relay
 * cannot drop the last frames unnoticed.
 *
 * Limit: 4 MiB of held frames, which is more than the link's windows allow a peer to send.
 */

import { QUEUE_ENTRY_BYTES } from "../wire/frame.ts";
import { NO_FRAME, type RelayPayload, type Session } from "../wire/link-payload.ts";
import type { WrappedChannel } from "./cuttable-channel.ts";
import type { RtcConnection } from "./rtc-connection.ts";

const HELD_BYTES_MAX = 4 * 1_048_576;
const COUNT_BYTES = 8;

export interface Relay {
  /** Sends a payload to the peer in a relay envelope. */
  put(payload: RelayPayload): void;
  readonly bufferedBytes: number;
}

interface RelayedHandlers {
  frame(bytes: Uint8Array): void;
  /** Both directions have moved. All further frames come from the data channel. */
  moved(): void;
  lost(reason: string): void;
}

export class RelayedChannel implements WrappedChannel {
  readonly #relay: Relay;
  readonly #session: Session;
  readonly #dials: boolean;
  readonly #handlers: RelayedHandlers;
  /** Once this is set, frames are sent on it. */
  #connection: RtcConnection | undefined;
  #sent = 0;
  #received = 0;
  /** How many frames the peer has relayed in all. Known once the peer has moved. */
  #expected: number | undefined;
  readonly #held: Uint8Array[] = [];
  #heldBytes = 0;
  #hasMoved = false;

  constructor(relay: Relay, session: Session, dials: boolean, handlers: RelayedHandlers) {
    this.#relay = relay;
    this.#session = session;
    this.#dials = dials;
    this.#handlers = handlers;
  }

  get bufferedBytes(): number {
    return (this.#connection ?? this.#relay).bufferedBytes;
  }

  get closesByMessage(): boolean {
    return this.#connection === undefined;
  }

  put(frame: Uint8Array): void {
    if (this.#connection !== undefined) return this.#connection.send(frame);
    const kind = this.#sent++ === 0 && this.#dials ? "open" : "frame";
    this.#relay.put({ kind, session: this.#session, frame });
  }

  close(): void {
    if (this.#connection !== undefined) this.#connection.close();
    else this.#relay.put({ kind: "closed", session: this.#session, frame: NO_FRAME });
  }

  /** Sends all further frames on `connection`. */
  moveTo(connection: RtcConnection): void {
    this.#connection = connection;
    const count = new DataView(new ArrayBuffer(COUNT_BYTES));
    count.setFloat64(0, this.#sent);
    connection.send(new Uint8Array(count.buffer));
  }

  fromRelay(frame: Uint8Array): void {
    // Frames are no longer sealed after the move, so the relay could forge one.
    if (this.#hasMoved) return;
    this.#received++;
    this.#handlers.frame(frame);
    this.#release();
  }

  fromConnection(frame: Uint8Array): void {
    if (this.#hasMoved) return this.#handlers.frame(frame);
    if (this.#expected === undefined) {
      const count = frame.length === COUNT_BYTES ? new DataView(frame.buffer, frame.byteOffset).getFloat64(0) : -1;
      if (!Number.isSafeInteger(count) || count < this.#received)
        return this.#handlers.lost("the peer miscounted its relayed frames");
      this.#expected = count;
      return this.#release();
    }
    this.#heldBytes += frame.length + QUEUE_ENTRY_BYTES;
    if (this.#heldBytes > HELD_BYTES_MAX) this.#handlers.lost("too much data overtook the relay");
    else this.#held.push(frame);
  }

  #release(): void {
    if (this.#received !== this.#expected) return;
    this.#hasMoved = true;
    this.#handlers.moved();
    for (const frame of this.#held.splice(0)) this.#handlers.frame(frame);
  }
}
