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

import { unreachable } from "../../base/assert.ts";
import type { GuestPass } from "../../core/extensions/access/guest-protocol.ts";
import { isGuestId } from "../../core/dynamo/protocol/person.ts";
import type { Lane } from "../../core/dynamo/protocol/effect.ts";
import { TabringError } from "../../base/errors.ts";
import { LATE_AFTER_MS } from "../../base/limits.ts";
import type { Millis, NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import {
  BULK_ABOVE_BYTES,
  LANES,
  type LinkLane,
  type LinkProgress,
  MEDIUM_BYTES_MAX,
  PROGRESS_EVERY_MS,
  trafficIn,
} from "../../core/dynamo/protocol/link-progress.ts";
import {
  controlFrame,
  FRAME_BYTES_MIN,
  FRAME_KIND,
  FrameReader,
  goodbyeFrame,
  GUEST_MESSAGE_BYTES_MAX,
  QUEUE_BYTES_MAX,
  LaneReceiver,
  malformedFrame,
  type Notes,
  oversized,
  readGoodbye,
  readNotes,
} from "./frame.ts";
import { Handshake, type HandshakeOptions, refuseFrame } from "./handshake.ts";
import { OutgoingLanes } from "./outgoing-lanes.ts";
import { PatchReceiver, PatchSender } from "./patches.ts";
import { FrameOpener, FrameSealer, SEAL_BYTES } from "./seal.ts";
import { SendWindow } from "./send-window.ts";

export { LATE_AFTER_MS };

/** No frame is sent while the channel buffers this many bytes. 16 MiB of unsent data would kill a data channel. */
export const HIGH_WATER_BYTES = 1_048_576;
/** Background frames wait while the channel buffers this many bytes, unless other large ones would fill it instead. */
export const BACKGROUND_WATER_BYTES = 65_536;
/** The host sets the channel's `bufferedAmountLowThreshold` to this, and then calls {@link Link.poll} again. */
export const LOW_WATER_BYTES = 32_768;

/** Foreground frames may exceed the send window by this much, so that a request need not wait for room in it. */
const FOREGROUND_EXTRA_BYTES = 2 * BULK_ABOVE_BYTES;
/** A frame that is sent anyway acknowledges the peer's data once this much of it has arrived. */
const ACKNOWLEDGE_BYTES = 512;
/** How much each lane remembers to send patches. The bulk lane has room for the largest value and one more version. */
const HISTORY_BYTES_MAX = { medium: 2 * MEDIUM_BYTES_MAX, bulk: 2.25 * 1_048_576 };

/** How long the handshake may wait for each of the peer's frames, of which there are at most three. */
export const HANDSHAKE_MS_MAX = 5_000;
/** A guest's handshake may first have to wait for its code to load, and for its turn among other guests. */
const GUEST_HANDSHAKE_MS_MAX = 10_000;
/**
 * If the peer has been quiet for this long, the next data frame also carries a ping. The pings of the node's failure
 * detector thus serve as the link's heartbeat, and a request on a dead link is noticed promptly. Frames to a guest
 * are exempt: no member waits for a guest, and each pushed change would cost a pong.
 */
export const QUIET_MS = 500;
/**
 * After this long without receiving a frame, the link sends its own ping. This bounds how long a dead link stays open
 * when the node has many peers and pings each one rarely.
 */
export const PING_AFTER_MS = 30_000;
/** The same while the peer has more to send, so that a link that dies during a transfer is noticed promptly. */
const STALLED_MS = 2_000;
/**
 * How long the peer has to answer a ping, plus {@link SendWindow.patienceMs}. An open channel does not prove that the
 * peer is alive.
 */
export const ANSWER_MS_MAX = 2_500;
/** A link is never closed as silent sooner than this after the last frame. */
export const SILENT_AFTER_MS = 3_500;
/** How long an unfinished message may wait while no data arrives, plus {@link SendWindow.patienceMs}. */
export const UNFINISHED_MS_MAX = 10_000;

export interface LinkOptions extends HandshakeOptions {
  readonly now: Millis;
  /** Set if this side's hello was sent earlier, so that the handshake's duration still covers a round trip. */
  readonly helloSentAt?: Millis | undefined;
}

export type LinkEvent =
  | /** Once: both sides are authenticated, and `send` works from now on. */ {
      readonly kind: "up";
      readonly peer: NodeId;
      /** Set if the peer is a guest. */
      readonly guest: GuestPass | undefined;
    }
  | /** One whole message, in order within its lane. The bytes may be a view of the frame. */ {
      readonly kind: "message";
      readonly bytes: Uint8Array;
    }
  | /** The link has a backlog and is moving bytes. */ { readonly kind: "progress"; readonly progress: LinkProgress }
  | /** Once, as the last event. `error` is set if a person should see it. `reason` is always a few words. */ {
      readonly kind: "closed";
      readonly error: TabringError | undefined;
      readonly reason: string;
    };

export type LinkState = "greeting" | "proving" | "up" | "closed";

export class Link {
  readonly #self: NodeId;
  readonly #expectedPeer: NodeId | undefined;
  readonly #handshake: Handshake;
  readonly #handshakeMsMax: Millis;
  readonly #startedAt: Millis;
  #state: LinkState = "greeting";
  #peer: NodeId | undefined;
  #isPeerGuest = false;
  #frameBytesMax: number;
  #sealer: FrameSealer | undefined;
  #opener: FrameOpener | undefined;

  /** Frames of the handshake and the goodbye. They are sent first, and are already sealed if they need to be. */
  #ready: Uint8Array[];
  readonly #lanes = new OutgoingLanes();
  readonly #receivers = {
    foreground: new LaneReceiver("foreground"),
    medium: new LaneReceiver("medium"),
    bulk: new LaneReceiver("bulk"),
    background: new LaneReceiver("background"),
  };
  #patchReceivers: Partial<Record<LinkLane, PatchReceiver>> = {};
  /** Replaced when the handshake is done. */
  #window = new SendWindow(0);
  /** The window's total after each lane's last frame. */
  readonly #sentUpTo = { foreground: 0, medium: 0, bulk: 0, background: 0 };
  /** The bytes of all data frames that have arrived, and how many of them the peer was told of. */
  #receivedBytes = 0;
  #toldBytes = 0;
  #queuedAtPeer: readonly LinkLane[] | undefined;
  /** When the current backlog began or was last reported. */
  #backlogAt: Millis | undefined;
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
    this.#self = options.self;
    this.#expectedPeer = options.peer;
    this.#frameBytesMax = options.frameBytesMax;
    this.#handshake = new Handshake(options);
    this.#ready = [this.#handshake.hello];
    this.#now = options.now;
    this.#heardAt = options.now;
    this.#startedAt = options.helloSentAt ?? options.now;
    this.#handshakeMsMax = options.guestProof === undefined ? HANDSHAKE_MS_MAX : GUEST_HANDSHAKE_MS_MAX;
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
    return LANES.reduce((sum, lane) => sum + this.#lanes.senders[lane].heldBytes + this.#receivers[lane].heldBytes, 0);
  }

  /** True if `poll` has something to send. */
  get isDue(): boolean {
    return this.#ready.length > 0 || LANES.some((lane) => this.#lanes.isReady(lane)) || this.#notesDue();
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
  send(bytes: Uint8Array, lane: Lane, stream?: string): boolean {
    return this.#state === "up" && this.#lanes.enqueue(bytes, lane, stream);
  }

  /** The frames to put on the channel now, in order. `bufferedBytes` is the channel's `bufferedAmount`. */
  poll(now: Millis, bufferedBytes: number, framesMax = Infinity): Uint8Array[] {
    this.#now = Math.max(this.#now, now);
    const frames = this.#ready;
    this.#ready = [];
    this.#heldBack = false;
    if (this.#state !== "up") return frames;

    let buffered = frames.reduce((sum, frame) => sum + frame.length, bufferedBytes);
    const mayGo = (lane: LinkLane): boolean => {
      const yields = lane === "background" && !this.#lanes.isReady("medium") && !this.#lanes.isReady("bulk");
      if (buffered < (yields ? BACKGROUND_WATER_BYTES : HIGH_WATER_BYTES)) return true;
      this.#heldBack = true;
      return false;
    };
    for (let lane = this.#lanes.next(mayGo); lane !== undefined; lane = this.#lanes.next(mayGo)) {
      if (frames.length >= framesMax) return frames;
      if (!this.#window.hasRoom(this.#now, lane === "foreground" ? FOREGROUND_EXTRA_BYTES : 0)) {
        // Only an acknowledgement makes room.
        if (!this.#window.isAsking) this.#ping();
        break;
      }
      const frame = this.#dataFrame(lane);
      frames.push(this.#seal(frame));
      buffered += frame.length;
    }
    if (this.#notesDue()) {
      if (buffered >= HIGH_WATER_BYTES) this.#heldBack = true;
      else {
        const notes = this.#takeNotes(this.#lanes.queuedAfter(undefined, 0));
        this.#window.onSent(0, notes.ping, this.#now);
        frames.push(this.#seal(controlFrame(notes)));
      }
    }
    if (this.#window.isAsking) this.#backlogAt ??= this.#now;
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
    // A peer that has not answered is not to blame for a message that it did not finish.
    if (this.#pingSentAt !== undefined && this.#now >= this.#pingSentAt + ANSWER_MS_MAX)
      return this.#closed(undefined, "silent", undefined);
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
    this.#heardAt = this.#now;
    if (step.proof !== undefined) this.#ready.push(step.proof);
    switch (step.kind) {
      case "proving":
        this.#state = "proving";
        return [];
      case "done":
        this.#state = "up";
        this.#peer = step.peer;
        this.#frameBytesMax = step.frameBytesMax;
        if (step.keys !== undefined) {
          this.#sealer = new FrameSealer(step.keys.send, step.keys.sent);
          this.#opener = new FrameOpener(step.keys.receive, step.keys.received);
        }
        this.#window = new SendWindow(this.#now - this.#startedAt);
        if (step.guest !== undefined) this.#limitToGuest();
        // A server cannot afford a history for each of its guests, nor let them expand a few bytes into many.
        if (!isGuestId(this.#self) && !isGuestId(step.peer)) this.#usePatches();
        return [{ kind: "up", peer: step.peer, guest: step.guest }];
      case "refused":
        return this.#closed(step.error, `refused: ${step.error.code}`, undefined);
      default:
        return unreachable(step);
    }
  }

  #usePatches(): void {
    for (const lane of ["medium", "bulk"] as const) {
      this.#lanes.patchers[lane] = new PatchSender(HISTORY_BYTES_MAX[lane]);
      this.#patchReceivers[lane] = new PatchReceiver(HISTORY_BYTES_MAX[lane]);
    }
  }

  #limitToGuest(): void {
    this.#isPeerGuest = true;
    for (const lane of LANES) {
      this.#receivers[lane].messageBytesMax = GUEST_MESSAGE_BYTES_MAX;
      this.#lanes.senders[lane].largeBytesMax = QUEUE_BYTES_MAX[lane];
    }
    // A guest's large messages move to the bulk lane, so that it cannot make this side hold more of them.
    this.#receivers.foreground.messageBytesMax = BULK_ABOVE_BYTES;
    this.#receivers.medium.messageBytesMax = MEDIUM_BYTES_MAX;
  }

  #dataFrame(lane: LinkLane): Uint8Array {
    const bytesMax = this.#plainBytesMax(lane);
    const queued = this.#lanes.queuedAfter(lane, bytesMax);
    const isQuiet = !this.#isPeerGuest && this.#pingSentAt === undefined && this.#now - this.#heardAt >= QUIET_MS;
    const bytes = Math.min(bytesMax, this.#lanes.senders[lane].unsentBytes);
    if (isQuiet || this.#window.wantsAnswer(bytes, queued.length > 0)) this.#ping();
    const notes = this.#takeNotes(queued);
    const frame = this.#lanes.frame(lane, notes, bytesMax);
    this.#window.onSent(frame.length, notes.ping, this.#now);
    this.#sentUpTo[lane] = this.#window.sent;
    this.#lanes.patchers[lane]?.onSent(this.#lanes.senders[lane].dequeued, this.#window.sent);
    return frame;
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
        return this.#onData("foreground", reader, frame.length);
      case FRAME_KIND.medium:
      case FRAME_KIND.bulk:
        return this.#onData(kind === FRAME_KIND.bulk ? "bulk" : "medium", reader, frame.length);
      case FRAME_KIND.background:
        if (received.length > FRAME_BYTES_MIN) throw oversized(`a background frame of ${received.length} bytes`);
        return this.#onData("background", reader, frame.length);
      case FRAME_KIND.control: {
        const { acknowledged } = this.#window;
        this.#onNotes(readNotes(reader));
        reader.end();
        return this.#progress(this.#window.acknowledged > acknowledged);
      }
      case FRAME_KIND.goodbye:
        return this.#closed(undefined, `goodbye: ${readGoodbye(reader)}`, undefined);
      default:
        throw malformedFrame(`kind ${kind} is unexpected on an established link`);
    }
  }

  #onData(lane: LinkLane, reader: FrameReader, frameBytes: number): LinkEvent[] {
    this.#onNotes(readNotes(reader));
    this.#receivedBytes += frameBytes;
    // The lanes share the channel, so a message in another lane may have had to wait for this frame.
    for (const other of LANES) this.#receivers[other].excuse(this.#now);
    const messages = this.#receivers[lane].take(reader, frameBytes, this.#now);
    const events = this.#progress(true);
    const patches = this.#patchReceivers[lane];
    for (const bytes of messages) events.push({ kind: "message", bytes: patches?.receive(bytes) ?? bytes });
    return events;
  }

  #onNotes(notes: Notes): void {
    if (notes.ping) this.#pongDue = true;
    for (const lane of LANES) if (notes[lane] !== undefined) this.#lanes.senders[lane].grant(notes[lane]);
    this.#queuedAtPeer = notes.queued;
    this.#window.onAnswer(notes.received, notes.pong, this.#now);
    if (notes.received !== undefined)
      for (const lane of LANES) this.#lanes.patchers[lane]?.onAcknowledged(notes.received);
    if (this.#window.isAsking) this.#pingSentAt = this.#now;
  }

  /** Reports are made when a frame arrives, so they need no timer, and stop when the line does. */
  #progress(hasMoved: boolean): LinkEvent[] {
    if (!LANES.some((lane) => this.#isSending(lane) || this.#isReceiving(lane))) {
      this.#backlogAt = undefined;
      return [];
    }
    this.#backlogAt ??= this.#now;
    if (!hasMoved || this.#now - this.#backlogAt < PROGRESS_EVERY_MS) return [];
    this.#backlogAt = this.#now;
    const sending = trafficIn(LANES.filter((lane) => this.#isSending(lane)));
    const receiving = trafficIn(LANES.filter((lane) => this.#isReceiving(lane)));
    return [{ kind: "progress", progress: { sending, receiving } }];
  }

  /** Small messages are not acknowledged promptly, so they count only while an answer is awaited. */
  #isSending(lane: LinkLane): boolean {
    const { isAsking, acknowledged } = this.#window;
    return this.#lanes.senders[lane].heldBytes > 0 || (isAsking && this.#sentUpTo[lane] > acknowledged);
  }

  #isReceiving(lane: LinkLane): boolean {
    return this.#receivers[lane].waitsSince !== undefined || this.#queuedAtPeer?.includes(lane) === true;
  }

  #notesDue(): boolean {
    return this.#pingDue || this.#pongDue || LANES.some((lane) => this.#receivers[lane].grantDue !== undefined);
  }

  /** The notes that are due. Each is returned once. */
  #takeNotes(queued: readonly LinkLane[]): Notes {
    const tells = this.#receivedBytes - this.#toldBytes >= (this.#pongDue ? 1 : ACKNOWLEDGE_BYTES);
    const notes: Notes = {
      ping: this.#pingDue,
      pong: this.#pongDue,
      foreground: this.#receivers.foreground.grantDue,
      background: this.#receivers.background.grantDue,
      bulk: this.#receivers.bulk.grantDue,
      medium: this.#receivers.medium.grantDue,
      received: tells ? this.#receivedBytes : undefined,
      queued: queued.length > 0 ? queued : undefined,
    };
    this.#pingDue = false;
    this.#pongDue = false;
    if (tells) this.#toldBytes = this.#receivedBytes;
    for (const lane of LANES) if (notes[lane] !== undefined) this.#receivers[lane].granted(notes[lane]);
    return notes;
  }

  #plainBytesMax(lane: LinkLane): number {
    const channelBytesMax = lane === "background" ? FRAME_BYTES_MIN : this.#frameBytesMax;
    return Math.min(this.#window.frameBytes, channelBytesMax - (this.#sealer === undefined ? 0 : SEAL_BYTES));
  }

  #seal(frame: Uint8Array): Uint8Array {
    return this.#sealer === undefined ? frame : this.#sealer.seal(frame);
  }

  #pingAt(): Millis {
    // The channel is reliable, so a second ping is pointless while the first is unanswered.
    if (this.#pingSentAt !== undefined) return Number.POSITIVE_INFINITY;
    return this.#heardAt + (this.#expectsMore ? STALLED_MS : PING_AFTER_MS);
  }

  #ping(): void {
    this.#pingDue = true;
    this.#pingSentAt ??= this.#now;
  }

  /** Counts from the ping and not from the last frame, so that the peer has its full time to answer a late ping. */
  #silentAt(): Millis {
    if (this.#pingSentAt === undefined) return Number.POSITIVE_INFINITY;
    return Math.max(this.#pingSentAt + ANSWER_MS_MAX + this.#patienceMs, this.#heardAt + SILENT_AFTER_MS);
  }

  /** A side that only receives has not measured the queue in which the peer's frames wait. */
  get #patienceMs(): Millis {
    return this.#window.patienceMs + (this.#expectsMore ? ANSWER_MS_MAX : 0);
  }

  get #expectsMore(): boolean {
    return LANES.some((lane) => this.#isReceiving(lane));
  }

  /** When the peer's next reply or fragment is due. */
  #deadline(): Millis {
    if (this.#state !== "up") return this.#heardAt + this.#handshakeMsMax;
    let at = this.#silentAt();
    for (const lane of LANES) {
      const { waitsSince } = this.#receivers[lane];
      if (waitsSince !== undefined) at = Math.min(at, waitsSince + UNFINISHED_MS_MAX + this.#patienceMs);
    }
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
    this.#lanes.clear();
    this.#patchReceivers = {};
    for (const lane of LANES) this.#receivers[lane].clear();
    return [{ kind: "closed", error, reason }];
  }
}
