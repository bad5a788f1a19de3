/**
 * Limits how fast messages leave and reach each computer. A line is a computer's connection to the internet: all its
 * links share its uplink and its downlink fairly, as TCP connections do. A pipe is one direction of one link.
 *
 * Pipes behave like the real link (`host/wire/link.ts`): they have its lanes and streams, and report progress as it
 * does. Bytes flow continuously instead of in frames, so a large message costs no more events than a small one. Latency
 * and loss are the caller's business, and nothing here is random. Limit: QUEUE_BYTES_MAX bytes in each pipe.
 */

import { assert } from "../../base/assert.ts";
import type { Lane } from "../../core/dynamo/protocol/effect.ts";
import type { Millis } from "../../core/dynamo/protocol/identifiers.ts";
import {
  LANES,
  LANE_SHARES,
  type LinkLane,
  type LinkProgress,
  PROGRESS_EVERY_MS,
  type Traffic,
  laneFor,
  trafficIn,
} from "../../core/dynamo/protocol/link-progress.ts";

/** The headers of a frame, of the encryption and of the packet. */
export const OVERHEAD_BYTES = 64;
/** A message of this size fits into the link's window, so it leaves even if the peer acknowledges nothing. */
const WINDOW_BYTES = 4_096;
/** Far more than a real link queues. Only a node that resends without end gets here. */
const QUEUE_BYTES_MAX = 2 ** 32;

/** In bytes per millisecond. */
export interface Rate {
  readonly up: number;
  readonly down: number;
}

export const UNLIMITED: Rate = { up: Infinity, down: Infinity };

export function rateOf(upKbit: number, downKbit = upKbit): Rate {
  return { up: upKbit / 8, down: downKbit / 8 };
}

export interface Cargo {
  readonly bytes: number;
  readonly lane: Lane;
  readonly stream: string | undefined;
  /** Called when the last byte has left, or with false if the link was closed before that. */
  done(hasLeft: boolean): void;
}

interface Queued {
  readonly cargo: Cargo;
  readonly since: Millis;
  readonly order: number;
  bytesLeft: number;
}

export interface PipeOptions<Line> {
  readonly from: Line;
  readonly to: Line;
  /** Whether the peer receives and acknowledges bytes now. A change is noticed within PROGRESS_EVERY_MS. */
  isClear(): boolean;
  /** The opposite direction of the same link. */
  back(): Pipe<Line> | undefined;
  /** Reports to the node at the sending end. */
  progressed(progress: LinkProgress): void;
}

export class Pipe<Line> {
  readonly options: PipeOptions<Line>;
  readonly lanes: Record<LinkLane, Queued[]> = { foreground: [], medium: [], bulk: [], background: [] };
  queuedBytes = 0;
  bytesPerMs = 0;
  isClear = true;
  /** Whether the peer has acknowledged bytes since the last report. */
  hasMoved = false;

  constructor(options: PipeOptions<Line>) {
    this.options = options;
  }

  /** The lanes that are moving, each with its share of the pipe's rate. */
  get shares(): (readonly [lane: Queued[], share: number])[] {
    const moving = LANES.filter((lane, i) => {
      const [head] = this.lanes[lane];
      if (head === undefined || (!this.isClear && head.cargo.bytes > WINDOW_BYTES)) return false;
      // A larger message never overtakes an earlier smaller one.
      const isEarlier = (faster: LinkLane): boolean => (this.lanes[faster][0]?.order ?? Infinity) < head.order;
      return lane === "background" || !LANES.slice(0, i).some(isEarlier);
    });
    const total = moving.reduce((sum, lane) => sum + LANE_SHARES[lane], 0);
    return moving.map((lane) => [this.lanes[lane], LANE_SHARES[lane] / total]);
  }

  /** How many bytes the pipe moves until the next message has left. */
  get bytesToNext(): number {
    return Math.min(...this.shares.map(([lane, share]) => lane[0]!.bytesLeft / share));
  }

  get busyLanes(): Traffic[] {
    return trafficIn(LANES.filter((lane) => this.lanes[lane].length > 0));
  }
}

export class Lines<Line> {
  readonly #now: () => Millis;
  readonly #schedule: (delayMs: Millis, run: () => void) => void;
  readonly #rates = new Map<Line, Rate>();
  /** The pipes that are not empty. */
  readonly #busy = new Set<Pipe<Line>>();
  #advancedAt: Millis = 0;
  #wakesAt: Millis = Infinity;
  #isReporting = false;
  #sent = 0;

  constructor(now: () => Millis, schedule: (delayMs: Millis, run: () => void) => void) {
    this.#now = now;
    this.#schedule = schedule;
  }

  rateOf(line: Line): Rate {
    return this.#rates.get(line) ?? UNLIMITED;
  }

  /** Also applies to the messages that are already queued. */
  setRate(line: Line, rate: Rate): void {
    this.#change(() => this.#rates.set(line, rate));
  }

  /** The bytes that wait in all pipes. */
  get queuedBytes(): number {
    return [...this.#busy].reduce((sum, pipe) => sum + pipe.queuedBytes, 0);
  }

  send(pipe: Pipe<Line>, cargo: Cargo): void {
    const { from, to } = pipe.options;
    const isUnlimited = from === to || Math.min(this.rateOf(from).up, this.rateOf(to).down) === Infinity;
    if (isUnlimited && pipe.queuedBytes === 0) return cargo.done(true);
    this.#change(() => {
      const { bytes, lane, stream } = cargo;
      const holdsStream = (each: LinkLane): boolean =>
        stream !== undefined && pipe.lanes[each].some((queued) => queued.cargo.stream === stream);
      const taken = lane === "foreground" ? laneFor(bytes, holdsStream) : lane;
      pipe.lanes[taken].push({ cargo, since: this.#now(), order: ++this.#sent, bytesLeft: bytes + OVERHEAD_BYTES });
      pipe.queuedBytes += bytes + OVERHEAD_BYTES;
      assert(pipe.queuedBytes <= QUEUE_BYTES_MAX, `more than ${QUEUE_BYTES_MAX} bytes wait for one link`);
      this.#busy.add(pipe);
    });
  }

  /** Discards what has not left yet, because the link is closed. */
  close(pipe: Pipe<Line>): void {
    if (!this.#busy.has(pipe)) return;
    const lost: Queued[] = [];
    this.#change(() => {
      for (const lane of LANES) lost.push(...pipe.lanes[lane].splice(0));
      pipe.queuedBytes = 0;
      this.#busy.delete(pipe);
    });
    for (const { cargo } of lost) cargo.done(false);
  }

  /** Moves the bytes at the old rates until now, makes the change, and shares the lines anew. */
  #change(change?: () => void): void {
    const left = this.#advance();
    change?.();
    this.#share();
    this.#arm();
    for (const cargo of left) cargo.done(true);
  }

  #advance(): Cargo[] {
    const elapsedMs = this.#now() - this.#advancedAt;
    this.#advancedAt = this.#now();
    const left: Cargo[] = [];
    if (elapsedMs === 0) return left;
    for (const pipe of this.#busy) {
      let bytes = pipe.bytesPerMs * elapsedMs;
      if (bytes > 0 && pipe.isClear) pipe.hasMoved = true;
      for (let next = pipe.bytesToNext; next < Infinity && bytes > 0; next = pipe.bytesToNext) {
        const moved = Math.min(bytes, next);
        bytes -= moved;
        for (const [lane, share] of pipe.shares) {
          // Less than a byte is a rounding error.
          if ((lane[0]!.bytesLeft -= moved * share) >= 1) continue;
          const { cargo } = lane.shift()!;
          pipe.queuedBytes -= cargo.bytes + OVERHEAD_BYTES;
          left.push(cargo);
        }
      }
      if (pipe.queuedBytes === 0) this.#busy.delete(pipe);
    }
    return left;
  }

  /** Max-min fairness: the tightest uplink or downlink is divided first, and the others get what its pipes leave. */
  #share(): void {
    const ups = new Map<Line, Bottleneck<Line>>();
    const downs = new Map<Line, Bottleneck<Line>>();
    for (const pipe of this.#busy) {
      const { from, to } = pipe.options;
      pipe.isClear = pipe.options.isClear();
      pipe.bytesPerMs = pipe.shares.length > 0 ? Infinity : 0;
      if (pipe.bytesPerMs === 0) continue;
      enter(ups, from, this.rateOf(from).up, pipe);
      enter(downs, to, this.rateOf(to).down, pipe);
    }
    const all = [...ups.values(), ...downs.values()];
    for (;;) {
      let tightest: Bottleneck<Line> | undefined;
      for (const one of all)
        if (one.pipes.size > 0 && (tightest === undefined || shareOf(one) < shareOf(tightest))) tightest = one;
      if (tightest === undefined) return;
      const share = shareOf(tightest);
      for (const pipe of [...tightest.pipes]) {
        pipe.bytesPerMs = share;
        for (const one of [ups.get(pipe.options.from), downs.get(pipe.options.to)])
          if (one?.pipes.delete(pipe) === true) one.spare -= share;
      }
    }
  }

  #arm(): void {
    if (this.#busy.size === 0) return;
    let soonestMs = Infinity;
    for (const pipe of this.#busy) soonestMs = Math.min(soonestMs, pipe.bytesToNext / pipe.bytesPerMs);
    // Whole milliseconds suit every virtual clock.
    const delayMs = Math.max(1, Math.ceil(soonestMs));
    const wakesAt = this.#now() + delayMs;
    if (wakesAt < this.#wakesAt) {
      this.#wakesAt = wakesAt;
      this.#schedule(delayMs, () => {
        if (this.#wakesAt !== wakesAt) return;
        this.#wakesAt = Infinity;
        this.#change();
      });
    }
    if (this.#isReporting) return;
    this.#isReporting = true;
    this.#schedule(PROGRESS_EVERY_MS, () => this.#report());
  }

  /** Tells both ends of each link that has an old backlog and has moved bytes. */
  #report(): void {
    this.#isReporting = false;
    this.#change();
    const oldAt = this.#now() - PROGRESS_EVERY_MS;
    const ends = new Set<Pipe<Line>>();
    for (const pipe of this.#busy) {
      const back = pipe.options.back();
      const isOld = LANES.some((lane) => (pipe.lanes[lane][0]?.since ?? Infinity) <= oldAt);
      if (isOld && pipe.hasMoved && back !== undefined) ends.add(pipe).add(back);
      pipe.hasMoved = false;
    }
    for (const pipe of ends)
      pipe.options.progressed({ sending: pipe.busyLanes, receiving: pipe.options.back()?.busyLanes ?? [] });
  }
}

/** An uplink or a downlink, with the pipes that have no rate yet and the bytes per millisecond that remain for them. */
interface Bottleneck<Line> {
  readonly pipes: Set<Pipe<Line>>;
  spare: number;
}

function shareOf<Line>({ spare, pipes }: Bottleneck<Line>): number {
  return spare / pipes.size;
}

function enter<Line>(all: Map<Line, Bottleneck<Line>>, line: Line, rate: number, pipe: Pipe<Line>): void {
  if (rate === Infinity) return;
  if (!all.has(line)) all.set(line, { pipes: new Set(), spare: rate });
  all.get(line)!.pipes.add(pipe);
}
