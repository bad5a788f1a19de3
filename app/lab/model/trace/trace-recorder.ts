/**
 * Records what happens in a lab world: trace records with causal clocks, and flights (a flight is one message's trip
 * across the network). The world reports every event, so the recorder is independent of the kind of world. States of a
 * flight:
 *
 *   under-way   sent and in flight; it may be delayed
 *   held        queued at the receiver (`arrived`), which processes messages in order unless it is frozen
 *   ended       processed by the receiver (`received`), or lost in transit
 *
 * The hash covers all records since the beginning, including dropped ones, so equal hashes mean identical runs.
 *
 * Limits: TRACE_RECORDS_MAX records; FLIGHTS_ENDED_MAX ended flights, unless the world sets another limit.
 */

import { LatestMap } from "../../../../src/base/bounded-map.ts";
import { hash52 } from "../../../../src/base/hash52.ts";
import type { Millis, NodeId } from "../../../../src/core/dynamo/protocol/identifiers.ts";
import { type CausalClock, tick } from "./causal-clock.ts";
import {
  FLIGHTS_ENDED_MAX,
  type Fate,
  type Flight,
  LABEL_LENGTH_MAX,
  type Letter,
  TRACE_RECORDS_MAX,
  type TraceRecord,
} from "../worlds/world.ts";

/** Old records are dropped in chunks of this size. */
const CHUNK = 5_000;

type KeptFlight = { -readonly [Name in keyof Flight]: Flight[Name] } & {
  /** The clock of the trace record for the send. */
  clock: CausalClock;
  late: boolean;
  readonly letter?: Letter;
};
type NewFlight = Omit<KeptFlight, keyof typeof NEW_FLIGHT | "sentAt" | "sentRecord" | "clock">;
const NEW_FLIGHT = {
  fate: "under-way",
  endedAt: undefined,
  lostBy: undefined,
  copyOf: undefined,
  late: false,
} as const;

/** The content of a trace record, without its time, node and clock. */
type TraceEntry = Pick<TraceRecord, "label" | "key" | "request" | "event">;

export class TraceRecorder {
  readonly #now: () => Millis;
  readonly #places = new Map<NodeId, number>();
  readonly #clocks = new Map<NodeId, CausalClock>();
  readonly #inFlight = new Map<number, KeptFlight>();
  readonly #ended: LatestMap<number, KeptFlight>;
  /** For each node, the messages that have arrived but are not yet processed, in order. */
  readonly #inbox = new Map<NodeId, number[]>();
  readonly #trace: TraceRecord[] = [];
  #number = 0;
  #hash = 0;
  #on = false;

  constructor(now: () => Millis, flightsEndedMax: number = FLIGHTS_ENDED_MAX) {
    this.#now = now;
    this.#ended = new LatestMap(flightsEndedMax);
  }

  /** Starts the trace, with `at` as time 0. Flights are tracked even before this call. */
  begin(at: Millis): void {
    this.#on = true;
    for (const kept of this.#inFlight.values()) {
      kept.sentAt -= at;
      if (kept.arrivesAt !== undefined) kept.arrivesAt -= at;
    }
  }

  get isOn(): boolean {
    return this.#on;
  }

  get trace(): readonly TraceRecord[] {
    return this.#trace;
  }

  /** The number of records since the beginning. */
  get count(): number {
    return this.#number;
  }

  /** A running hash of all records since the beginning, as 13 hexadecimal digits. */
  get hash(): string {
    return this.#hash.toString(16).padStart(13, "0");
  }

  get flights(): readonly Flight[] {
    return [...this.#ended.values(), ...this.#inFlight.values()].map(plain);
  }

  get flightsUnderWay(): readonly Flight[] {
    return [...this.#inFlight.values()].map(plain);
  }

  flight(id: number): Flight | undefined {
    return this.#inFlight.get(id) ?? this.#ended.get(id);
  }

  /** The message that the flight carries. A duplicate carries the same message as its original. */
  letter(flight: number): Letter | undefined {
    return (this.#inFlight.get(flight) ?? this.#ended.get(flight))?.letter;
  }

  record(node: NodeId | undefined, entry: TraceEntry, heard?: CausalClock): TraceRecord | undefined {
    if (!this.#on) return undefined;
    const clock = node === undefined ? [] : tick(this.#clocks.get(node) ?? [], this.#placeOf(node), heard);
    if (node !== undefined) this.#clocks.set(node, clock);
    const { label, key, request, event } = entry;
    const at = this.#now();
    const line = shortened(label);
    const record: TraceRecord = { number: ++this.#number, at, node, label: line, clock, key, request, event };
    this.#hash = hash52(`${this.#hash} ${at} ${node ?? ""} ${event.what} ${line} ${clock.join()}`);
    this.#trace.push(record);
    if (this.#trace.length >= TRACE_RECORDS_MAX + CHUNK) this.#trace.splice(0, CHUNK);
    return record;
  }

  /** Starts tracking a sent message. `record` is the trace record for the send, if there is one. */
  sent(flight: NewFlight, record: TraceRecord | undefined): void {
    this.#inFlight.set(flight.id, {
      ...NEW_FLIGHT,
      ...flight,
      label: shortened(flight.label),
      sentAt: this.#now(),
      arrivesAt: flight.arrivesAt === Infinity ? undefined : flight.arrivesAt,
      sentRecord: record?.number ?? 0,
      clock: record?.clock ?? [],
    });
  }

  /** Records that the network duplicated a message. Neither end is aware of this. */
  doubled(flight: number, copyOf: number, at: Millis): void {
    const original = this.#inFlight.get(copyOf) ?? this.#ended.get(copyOf);
    if (original === undefined) return;
    const arrivesAt = at === Infinity ? undefined : at;
    this.#inFlight.set(flight, { ...original, ...NEW_FLIGHT, id: flight, copyOf, arrivesAt });
  }

  waits(flight: number): void {
    const kept = this.#inFlight.get(flight);
    if (kept === undefined) return;
    kept.fate = "held";
    kept.arrivesAt = undefined;
  }

  goesOn(flight: number, arrivesAt: Millis): void {
    const kept = this.#inFlight.get(flight);
    if (kept === undefined) return;
    kept.fate = "under-way";
    kept.arrivesAt = arrivesAt;
  }

  /** Records that the message is queued at the receiver. */
  arrived(flight: number, late: boolean): void {
    const kept = this.#inFlight.get(flight);
    if (kept === undefined) return;
    kept.fate = "held";
    kept.late = late;
    let inbox = this.#inbox.get(kept.to);
    if (inbox === undefined) this.#inbox.set(kept.to, (inbox = []));
    inbox.push(flight);
  }

  /** Records that the node processes its next queued message. `toEntry` creates the trace entry. */
  received(node: NodeId, toEntry: (flight: Flight) => TraceEntry): void {
    const id = this.#inbox.get(node)?.shift();
    const kept = id === undefined ? undefined : this.#inFlight.get(id);
    if (kept === undefined) return;
    if (this.#on) this.record(node, toEntry(kept), kept.clock);
    this.#end(kept, kept.late ? "late" : "arrived");
  }

  /** Ends a flight whose outcome is unknown because the receiver does not report to the lab. */
  unseen(flight: number): void {
    const kept = this.#inFlight.get(flight);
    if (kept !== undefined) this.#end(kept, "unseen");
  }

  /**
   * Records that a message was lost. `why` is a short reason. Neither end is aware of the loss, so their clocks do not
   * change.
   */
  lost(flight: number, why: string, nameOf: (node: NodeId) => string): void {
    const kept = this.#inFlight.get(flight);
    if (kept === undefined) return;
    kept.lostBy = why;
    this.#end(kept, why === "dropped" ? "dropped" : "lost");
    const { kind, key, request, from, to } = kept;
    this.record(undefined, {
      label: `lost (${why}): ${nameOf(from)} > ${nameOf(to)} ${kept.label}`,
      key,
      request,
      event: { what: "lost", kind, from, peer: to, flight, why },
    });
  }

  /** Records that the node has stopped. Its queued messages are lost. */
  ended(node: NodeId, nameOf: (node: NodeId) => string): void {
    for (const flight of this.#inbox.get(node)?.splice(0) ?? []) this.lost(flight, "ended", nameOf);
  }

  #end(kept: KeptFlight, fate: Fate): void {
    kept.fate = fate;
    kept.endedAt = this.#now();
    this.#inFlight.delete(kept.id);
    if (this.#on) this.#ended.set(kept.id, kept);
  }

  /** Assigns the node its position in the vector clocks. Call this in the order in which nodes appear. */
  added(node: NodeId): void {
    this.#placeOf(node);
  }

  #placeOf(node: NodeId): number {
    let place = this.#places.get(node);
    if (place === undefined) this.#places.set(node, (place = this.#places.size));
    return place;
  }
}

function shortened(label: string): string {
  return label.length > LABEL_LENGTH_MAX ? `${label.slice(0, LABEL_LENGTH_MAX - 1)}…` : label;
}

function plain({ clock: _, late: __, letter: ___, ...flight }: KeptFlight): Flight {
  return flight;
}
