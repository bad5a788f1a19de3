/**
 * The messages that a link has yet to send: which lane each one takes, and which lane sends the next frame.
 *
 * A foreground message takes the lane for its size, so that smaller ones overtake it even when it is partly sent. It
 * takes a slower lane if a message of its stream waits there, and never overtakes an earlier message of a faster lane.
 *
 * Busy lanes share the line by start-time fair queueing (Goyal, Vin and Cheng, 1996), so none starves.
 */

import type { Lane } from "../../core/dynamo/protocol/effect.ts";
import { LANES, LANE_SHARES, type LinkLane, laneFor } from "../../core/dynamo/protocol/link-progress.ts";
import { LaneSender, type Notes } from "./frame.ts";
import type { PatchSender } from "./patches.ts";

interface Entry {
  /** For each faster lane, how many messages it had queued before this one. */
  readonly after: readonly number[];
  readonly stream: string | undefined;
}

/** The ordering of a lane whose messages may be overtaken. */
class SlowerLane {
  readonly #sender: LaneSender;
  readonly #faster: readonly LaneSender[];
  /** The queued messages, by their number in the lane. */
  readonly #entries = new Map<number, Entry>();
  /** The number of each stream's last message. */
  readonly #streams = new Map<string, number>();
  #released = 0;

  constructor(sender: LaneSender, faster: readonly LaneSender[]) {
    this.#sender = sender;
    this.#faster = faster;
  }

  /** How many messages no longer wait for those of faster lanes. */
  get released(): number {
    const isSent = (count: number, i: number): boolean => count <= this.#faster[i]!.dequeued;
    while (this.#entries.get(this.#released)?.after.every(isSent) === true) this.#released++;
    return this.#released;
  }

  holds(stream: string | undefined): boolean {
    return stream !== undefined && this.#streams.has(stream);
  }

  onEnqueued(stream: string | undefined): void {
    const number = this.#sender.enqueued - 1;
    this.#entries.set(number, { after: this.#faster.map(({ enqueued }) => enqueued), stream });
    if (stream !== undefined) this.#streams.set(stream, number);
  }

  /** Forgets the messages from `first` on that have been sent. */
  onSent(first: number): void {
    for (let number = first; number < this.#sender.dequeued; number++) {
      const { stream } = this.#entries.get(number)!;
      this.#entries.delete(number);
      if (stream !== undefined && this.#streams.get(stream) === number) this.#streams.delete(stream);
    }
  }

  clear(): void {
    this.#entries.clear();
    this.#streams.clear();
  }
}

export class OutgoingLanes {
  readonly senders = {
    foreground: new LaneSender("foreground"),
    medium: new LaneSender("medium"),
    bulk: new LaneSender("bulk"),
    background: new LaneSender("background"),
  };
  /** The lanes that send patches. */
  patchers: Partial<Record<LinkLane, PatchSender>> = {};
  readonly #slower: Partial<Record<LinkLane, SlowerLane>> = {
    medium: new SlowerLane(this.senders.medium, [this.senders.foreground]),
    bulk: new SlowerLane(this.senders.bulk, [this.senders.foreground, this.senders.medium]),
  };
  readonly #sharers = [this.senders.foreground, this.senders.medium, this.senders.bulk];
  /** The bytes that each lane has sent, divided by its share. The lane that is furthest behind goes next. */
  readonly #served = { foreground: 0, medium: 0, bulk: 0, background: 0 };
  #servedNow = 0;

  /** Copies the message. False if its queue is full or it is too large. */
  enqueue(bytes: Uint8Array, lane: Lane, stream: string | undefined): boolean {
    if (lane === "background") return this.senders.background.enqueue(bytes);
    const taken = laneFor(bytes.length, (each) => this.#slower[each]!.holds(stream));
    const [sender, patcher] = [this.senders[taken], this.patchers[taken]];
    const isQueued =
      patcher === undefined
        ? sender.enqueue(bytes, this.#sharers)
        : patcher.send(bytes, sender.enqueued, (sent) => sender.enqueue(sent, this.#sharers));
    if (!isQueued) return false;
    this.#slower[taken]?.onEnqueued(stream);
    return true;
  }

  /** Whether the lane has a message that may go, and credit for it. */
  isReady(lane: LinkLane): boolean {
    const sender = this.senders[lane];
    return sender.ready && sender.dequeued < (this.#slower[lane]?.released ?? Infinity);
  }

  /** The lane whose turn it is, of those that are ready and that `mayGo`. */
  next(mayGo: (lane: LinkLane) => boolean): LinkLane | undefined {
    let next: LinkLane | undefined;
    for (const lane of LANES)
      if (this.isReady(lane) && mayGo(lane) && (next === undefined || this.#startOf(lane) < this.#startOf(next)))
        next = lane;
    return next;
  }

  /** The lanes that will certainly have more to send after a frame of `lane` with at most `frameBytes`. */
  queuedAfter(lane: LinkLane | undefined, frameBytes: number): LinkLane[] {
    return LANES.filter((each) => this.senders[each].unsentBytes > (each === lane ? frameBytes : 0));
  }

  /** The next frame of a lane that {@link isReady}. */
  frame(lane: LinkLane, notes: Notes, frameBytesMax: number): Uint8Array {
    const sender = this.senders[lane];
    const first = sender.dequeued;
    const frame = sender.frame(notes, frameBytesMax, this.#slower[lane]?.released);
    this.#servedNow = this.#startOf(lane);
    this.#served[lane] = this.#servedNow + frame.length / LANE_SHARES[lane];
    this.#slower[lane]?.onSent(first);
    return frame;
  }

  clear(): void {
    this.patchers = {};
    for (const lane of LANES) {
      this.senders[lane].clear();
      this.#slower[lane]?.clear();
    }
  }

  /** A lane that was idle has saved nothing up. */
  #startOf(lane: LinkLane): number {
    return Math.max(this.#served[lane], this.#servedNow);
  }
}
