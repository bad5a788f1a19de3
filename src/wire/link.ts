/**
 * One end of a link. It converts between messages and the frames of an ordered channel (WebRTC data channel, WebSocket
 * or relay). The states are `greeting` (waiting for the peer's hello), `proving` (waiting for its proof), `up` and
 * `closed`. A link has no clock and does no I/O, so the host must drive it:
 *
 * - when the channel opens: create the link, `poll`, put the frames on the channel, and set a timer for `wakeAt()`
 * - when a frame arrives or the timer fires: call `receive` or `wake`, handle the events, `poll`, and reset the timer
 * - at the end of a turn that called `send`, or when the channel's buffer falls to {@link LOW_WATER_BYTES}: `poll`
 * - after a `closed` event: `poll` once more for the frame that gives the reason, then close the channel
 * - when the channel fails: call `close`, which returns no event, and discard its frames
 */

import { unreachable } from "../base/assert.ts";
import type { GuestPass } from "../core/access/guest-protocol.ts";
import type { Lane } from "../core/protocol/effect.ts";
import { TabringError } from "../base/errors.ts";
import { LATE_AFTER_MS } from "../base/limits.ts";
import type { Millis, NodeId } from "../core/protocol/identifiers.ts";
import { PROTOCOL, type ProtocolRange } from "../core/protocol/protocol-versions.ts";
import {
  controlFrame,
  FRAME_BYTES_MIN,
  FRAME_KIND,
  FrameReader,
  goodbyeFrame,
  GUEST_MESSAGE_BYTES_MAX,
  QUEUE_BYTES_MAX,
  LaneReceiver,
  LaneSender,
  malformedFrame,
  type Notes,
  oversized,
  readGoodbye,
  readNotes,
} from "./frame.ts";
import { Handshake, type HandshakeOptions, refuseFrame } from "./handshake.ts";
import { FrameOpener, FrameSealer, SEAL_BYTES } from "./seal.ts";

export { LATE_AFTER_MS };

/** No frame is sent while the channel buffers this many bytes. 16 MiB of unsent data would kill a data channel. */
export const HIGH_WATER_BYTES = 1_048_576;
/** No background frame is sent while the channel buffers this many bytes, which bounds the delay of a request. */
export const BACKGROUND_WATER_BYTES = 65_536;
/** The host sets the channel's `bufferedAmountLowThreshold` to this, and then calls {@link Link.poll} again. */
export const LOW_WATER_BYTES = 32_768;

/** How long the handshake may take. */
export const HANDSHAKE_MS_MAX = 5_000;
/** A guest's handshake may first have to wait for its code to load, and for its turn among other guests. */
const GUEST_HANDSHAKE_MS_MAX = 10_000;
/**
 * If the peer has been quiet for this long, the next data frame also carries a ping. The pings of the node's failure
 * detector thus serve as the link's heartbeat, and a request on a dead link is noticed promptly.
 */
export const QUIET_MS = 500;
/**
 * After this long without receiving a frame, the link sends its own ping. This bounds how long a dead link stays open
 * when the node has many peers and pings each one rarely. Builds up to protocol 3 ping after one second, and only need
 * the reply.
 */
export const PING_AFTER_MS = 10_000;
/** How long the peer has to answer a ping. An open channel does not prove that the peer is alive. */
export const ANSWER_MS_MAX = 2_500;
/** A link is never closed as silent sooner than this after the last frame. */
export const SILENT_AFTER_MS = 3_500;
/** How long an unfinished message may wait for its next part. */
export const UNFINISHED_MS_MAX = 10_000;

export interface LinkOptions extends Omit<HandshakeOptions, "protocol"> {
  readonly now: Millis;
  /** The protocol versions of this build. Only tests pass others. */
  readonly protocol?: ProtocolRange;
}

export type LinkEvent =
  | /** Once: both sides are authenticated, and `send` works from now on. */ {
      readonly kind: "up";
      readonly peer: NodeId;
      /** The protocol versions that the other side reads. */
      readonly protocol: ProtocolRange;
      /** Set if the peer is a guest. */
      readonly guest: GuestPass | undefined;
    }
  | /** One whole message, in order within its lane. The bytes may be a view of the frame. */ {
      readonly kind: "message";
      readonly bytes: Uint8Array;
    }
  | /** Once, as the last event. `error` is set if a person should see it. `reason` is always a few words. */ {
      readonly kind: "closed";
      readonly error: TabringError | undefined;
      readonly reason: string;
    };

export type LinkState = "greeting" | "proving" | "up" | "closed";

export class Link {
  readonly #expectedPeer: NodeId | undefined;
  readonly #handshake: Handshake;
  readonly #handshakeUntil: Millis;
  #state: LinkState = "greeting";
  #peer: NodeId | undefined;
  #frameBytesMax: number;
  #sealer: FrameSealer | undefined;
  #opener: FrameOpener | undefined;

  /** Frames of the handshake and the goodbye. They are sent first, and are already sealed if they need to be. */
  #ready: Uint8Array[];
  readonly #senders = { foreground: new LaneSender("foreground"), background: new LaneSender("background") };
  readonly #receivers = { foreground: new LaneReceiver("foreground"), background: new LaneReceiver("background") };
  #pingDue = false;
  #pongDue = false;
  #heldBack = false;

  /** The latest time that the host passed in. Time never runs backwards here. */
  #now: Millis;
  #heardAt: Millis;
  /** When the first ping was sent since the last frame arrived. */
  #pingSentAt: Millis | undefined;
  /** A deadline that had already passed when a late `wake` ran, and the time until which it is extended. */
  #extended: { readonly deadline: Millis; readonly until: Millis } | undefined;

  constructor(options: LinkOptions) {
    this.#expectedPeer = options.peer;
    this.#frameBytesMax = options.frameBytesMax;
    this.#handshake = new Handshake({ ...options, protocol: options.protocol ?? PROTOCOL });
    this.#ready = [this.#handshake.hello];
    this.#now = options.now;
    this.#heardAt = options.now;
    this.#handshakeUntil = options.now + (options.guestProof === undefined ? HANDSHAKE_MS_MAX : GUEST_HANDSHAKE_MS_MAX);
  }

  get state(): LinkState {
    return this.#state;
  }

  /** The authenticated peer, or the expected peer until the handshake is done. */
  get peer(): NodeId | undefined {
    return this.#peer ?? this.#expectedPeer;
  }

  /** Whether the last `poll` held frames back because the channel's buffer was full. Poll again when it drains. */
  get heldBack(): boolean {
    return this.#heldBack;
  }

  /** The size of the messages that are queued or partly received. */
  get heldBytes(): number {
    const lanes = [...Object.values(this.#senders), ...Object.values(this.#receivers)];
    return lanes.reduce((sum, lane) => sum + lane.heldBytes, 0);
  }

  /** True if `poll` has something to send. */
  get isDue(): boolean {
    const { foreground, background } = this.#senders;
    return this.#ready.length > 0 || foreground.ready || background.ready || this.#notesDue();
  }

  /**
   * Handles one frame from the channel. It never throws, whatever the bytes are. After a `closed` event it returns
   * nothing.
   */
  receive(frame: Uint8Array, now: Millis): LinkEvent[] {
    if (this.#state === "closed") return [];
    this.#now = Math.max(this.#now, now);
    // Use a plain view: `slice` of Node's Buffer would not copy.
    const plain = new Uint8Array(frame.buffer, frame.byteOffset, frame.byteLength);
    try {
      return this.#state === "up" ? this.#onFrame(plain) : this.#onHandshakeFrame(plain);
    } catch (error) {
      if (!(error instanceof TabringError)) throw error;
      return this.#closed(error, error.code, error);
    }
  }

  /**
   * Queues a copy of one message. Returns false and queues nothing if the link is not up, the message exceeds
   * LARGE_MESSAGE_BYTES_MAX, or the lane's queue is full because the peer is not reading. The host must then drop the
   * link, because a transport either delivers everything or loses the link.
   */
  send(bytes: Uint8Array, lane: Lane): boolean {
    return this.#state === "up" && this.#senders[lane].enqueue(bytes);
  }

  /** The frames to put on the channel now, in order. `bufferedBytes` is the channel's `bufferedAmount`. */
  poll(now: Millis, bufferedBytes: number): Uint8Array[] {
    this.#now = Math.max(this.#now, now);
    const frames = this.#ready;
    this.#ready = [];
    this.#heldBack = false;
    if (this.#state !== "up") return frames;

    let buffered = frames.reduce((sum, frame) => sum + frame.length, bufferedBytes);
    const put = (frame: Uint8Array): void => {
      frames.push(this.#seal(frame));
      buffered += frame.length;
    };
    for (const lane of ["foreground", "background"] as const) {
      const sender = this.#senders[lane];
      while (sender.ready) {
        if (buffered >= (lane === "foreground" ? HIGH_WATER_BYTES : BACKGROUND_WATER_BYTES)) {
          this.#heldBack = true;
          break;
        }
        if (this.#pingSentAt === undefined && this.#now - this.#heardAt >= QUIET_MS) this.#ping();
        put(sender.frame(this.#takeNotes(), this.#plainBytesMax(lane)));
      }
    }
    if (this.#notesDue()) {
      if (buffered >= HIGH_WATER_BYTES) this.#heldBack = true;
      else put(controlFrame(this.#takeNotes()));
    }
    return frames;
  }

  /** When `wake` is due; undefined once closed. Any other method may move this time earlier or later. */
  wakeAt(): Millis | undefined {
    if (this.#state === "closed") return undefined;
    const closesAt = this.#closesAt();
    return this.#state === "up" ? Math.min(this.#pingAt(), closesAt) : closesAt;
  }

  /** Sends pings and closes a silent link. Calling it too early does no harm. */
  wake(now: Millis): LinkEvent[] {
    this.#now = Math.max(this.#now, now);
    if (this.#state === "closed") return [];
    if (this.#now < this.#closesAt()) {
      if (this.#state === "up" && this.#now >= this.#pingAt()) this.#ping();
      return [];
    }
    const deadline = this.#deadline();
    if (this.#now > deadline + LATE_AFTER_MS && this.#extended?.deadline !== deadline) {
      this.#extended = { deadline, until: this.#now + ANSWER_MS_MAX };
      if (this.#state === "up") this.#ping();
      return [];
    }
    if (this.#state !== "up") return this.#closed(undefined, "handshake timed out", undefined);
    if (this.#now >= this.#silentAt()) return this.#closed(undefined, "silent", undefined);
    const error = malformedFrame("a message was begun and not finished in time");
    return this.#closed(error, error.code, error);
  }

  /**
   * Closes the link from this side without an event, and drops queued messages. Returns the last frames to put on the
   * channel before closing it.
   */
  close(reason: string): Uint8Array[] {
    if (this.#state === "closed") return [];
    this.#closed(undefined, reason, undefined);
    return this.poll(this.#now, 0);
  }

  /** Frames polled from now on are not encrypted, because they will travel on an authenticated data channel. */
  stopSealing(): void {
    this.#sealer = undefined;
  }

  /** Frames received from now on are not encrypted; see {@link stopSealing}. */
  stopOpening(): void {
    this.#opener = undefined;
  }

  #onHandshakeFrame(frame: Uint8Array): LinkEvent[] {
    const step = this.#handshake.receive(frame);
    if (step.kind !== "refused" && step.proof !== undefined) this.#ready.push(step.proof);
    switch (step.kind) {
      case "proving":
        this.#state = "proving";
        return [];
      case "done":
        this.#state = "up";
        this.#peer = step.peer;
        this.#frameBytesMax = step.frameBytesMax;
        this.#heardAt = this.#now;
        if (step.keys !== undefined) {
          this.#sealer = new FrameSealer(step.keys.send, step.keys.sent);
          this.#opener = new FrameOpener(step.keys.receive, step.keys.received);
        }
        if (step.guest !== undefined) {
          for (const receiver of Object.values(this.#receivers)) receiver.messageBytesMax = GUEST_MESSAGE_BYTES_MAX;
          for (const lane of ["foreground", "background"] as const)
            this.#senders[lane].largeBytesMax = QUEUE_BYTES_MAX[lane];
        }
        return [{ kind: "up", peer: step.peer, protocol: step.protocol, guest: step.guest }];
      case "refused":
        return this.#closed(step.error, `refused: ${step.error.code}`, undefined);
      default:
        return unreachable(step);
    }
  }

  #onFrame(received: Uint8Array): LinkEvent[] {
    if (received.length > this.#frameBytesMax) throw oversized(`a frame of ${received.length} bytes`);
    const frame = this.#opener === undefined ? received : this.#opener.open(received);
    if (frame === undefined) throw malformedFrame("it cannot be decrypted with this link's key");
    this.#heardAt = this.#now;
    this.#pingSentAt = undefined;
    const reader = new FrameReader(frame);
    const kind = reader.byte();
    switch (kind) {
      case FRAME_KIND.foreground:
        this.#onNotes(readNotes(reader));
        // Foreground frames are sent first, so a background message may have to wait for them.
        this.#receivers.background.excuse(this.#now);
        return this.#messages("foreground", reader, frame.length);
      case FRAME_KIND.background:
        if (received.length > FRAME_BYTES_MIN) throw oversized(`a background frame of ${received.length} bytes`);
        this.#onNotes(readNotes(reader));
        return this.#messages("background", reader, frame.length);
      case FRAME_KIND.control:
        this.#onNotes(readNotes(reader));
        reader.end();
        return [];
      case FRAME_KIND.goodbye:
        return this.#closed(undefined, `goodbye: ${readGoodbye(reader)}`, undefined);
      default:
        throw malformedFrame(`kind ${kind} is unexpected on an established link`);
    }
  }

  #messages(lane: Lane, reader: FrameReader, frameBytes: number): LinkEvent[] {
    return this.#receivers[lane].take(reader, frameBytes, this.#now).map((bytes) => ({ kind: "message", bytes }));
  }

  #onNotes(notes: Notes): void {
    if (notes.ping) this.#pongDue = true;
    if (notes.foreground !== undefined) this.#senders.foreground.grant(notes.foreground);
    if (notes.background !== undefined) this.#senders.background.grant(notes.background);
  }

  #notesDue(): boolean {
    const { foreground, background } = this.#receivers;
    return this.#pingDue || this.#pongDue || foreground.grantDue !== undefined || background.grantDue !== undefined;
  }

  /** The notes that are due. Each is returned once. */
  #takeNotes(): Notes {
    const notes: Notes = {
      ping: this.#pingDue,
      pong: this.#pongDue,
      foreground: this.#receivers.foreground.grantDue,
      background: this.#receivers.background.grantDue,
    };
    this.#pingDue = false;
    this.#pongDue = false;
    if (notes.foreground !== undefined) this.#receivers.foreground.granted(notes.foreground);
    if (notes.background !== undefined) this.#receivers.background.granted(notes.background);
    return notes;
  }

  #plainBytesMax(lane: Lane): number {
    const channelBytesMax = lane === "foreground" ? this.#frameBytesMax : FRAME_BYTES_MIN;
    return this.#sealer === undefined ? channelBytesMax : channelBytesMax - SEAL_BYTES;
  }

  #seal(frame: Uint8Array): Uint8Array {
    return this.#sealer === undefined ? frame : this.#sealer.seal(frame);
  }

  #pingAt(): Millis {
    // The channel is reliable, so a second ping is pointless while the first is unanswered.
    return this.#pingSentAt === undefined ? this.#heardAt + PING_AFTER_MS : Number.POSITIVE_INFINITY;
  }

  #ping(): void {
    this.#pingDue = true;
    this.#pingSentAt ??= this.#now;
  }

  /** Counts from the ping and not from the last frame, so that the peer has its full time to answer a late ping. */
  #silentAt(): Millis {
    if (this.#pingSentAt === undefined) return Number.POSITIVE_INFINITY;
    return Math.max(this.#pingSentAt + ANSWER_MS_MAX, this.#heardAt + SILENT_AFTER_MS);
  }

  /** When the peer's next reply or fragment is due. */
  #deadline(): Millis {
    if (this.#state !== "up") return this.#handshakeUntil;
    let at = this.#silentAt();
    for (const receiver of [this.#receivers.foreground, this.#receivers.background])
      if (receiver.waitsSince !== undefined) at = Math.min(at, receiver.waitsSince + UNFINISHED_MS_MAX);
    return at;
  }

  #closesAt(): Millis {
    const deadline = this.#deadline();
    return this.#extended?.deadline === deadline ? this.#extended.until : deadline;
  }

  /** Closes the link. `refusal` is the error to report to the peer if this side is refusing the handshake. */
  #closed(error: TabringError | undefined, reason: string, refusal: TabringError | undefined): LinkEvent[] {
    if (this.#state === "up") this.#ready.push(this.#seal(goodbyeFrame(reason)));
    else if (refusal !== undefined) this.#ready.push(refuseFrame(refusal));
    this.#state = "closed";
    this.#heldBack = false;
    for (const lane of ["foreground", "background"] as const) {
      this.#senders[lane].clear();
      this.#receivers[lane].clear();
    }
    return [{ kind: "closed", error, reason }];
  }
}
