/**
 * Simulates the end of a lesson: the bell rings, and the tabs of a class, which all write to one table, leave. Some
 * shut down gracefully; the others go silent, like a closed laptop or a locked phone. Do the votes move fast enough, or
 * does someone have to recover the tables?
 *
 *   with a server  a recovery is needed if, after all tabs have left, a new tab on a new device cannot write
 *   without one    a recovery is needed if the tabs that are still open cannot write, however long they wait
 *
 * The recovery is then carried out. For every class, the final table is compared with the acknowledged writes.
 */

import { assert } from "../../base/assert.ts";
import { Prng } from "../../base/prng.ts";
import type { Millis, NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import { isNewer } from "../../core/tables/rows/entry.ts";
import { isQuorum } from "../../core/tables/raft/quorum.ts";
import type { TableRequest, TableResult, TableVotes } from "../../core/tables/table-request.ts";
import { EventQueue } from "../world/event-queue.ts";
import { type Room, RoomOfGroups, SERVER_ZONE } from "./bell-rooms.ts";

export const TABS = 30;
/** The mean interval between two writes of a tab. */
export const WRITE_EVERY_MS = 20_000;
/** Long enough to detect every crash and to elect a leader. */
const CALMING_MS = 15_000;
const HOUR_MS = 3_600_000;
const TABLE = "answers";

export interface Lesson {
  /** The server's `tableVotes`; undefined if there is no server. */
  readonly server: TableVotes | undefined;
  readonly tabs: number;
  /** All tabs leave within this time. */
  readonly leavingMs: Millis;
  /** The share of the tabs that leave without a graceful shutdown. */
  readonly silent: number;
  /** The share of the tabs that leave at the same instant, halfway through `leavingMs`. */
  readonly atOnce: number;
}

export interface ClassOutcome {
  readonly isRecovered: boolean;
  /** How many tabs of the class were still open at the end. */
  readonly open: number;
  /** The number of acknowledged writes, and how many of them are missing from the final table. */
  readonly answered: number;
  readonly lost: number;
}

/** Sends requests to the nodes of one room, and counts the acknowledged writes. */
export class Pupils {
  readonly #room: Room;
  /** For each tab, the number of acknowledged increments of its item. */
  readonly #answered = new Map<NodeId, number>();
  #operations = 0;

  constructor(room: Room) {
    this.#room = room;
  }

  get answered(): number {
    return [...this.#answered.values()].reduce((sum, count) => sum + count, 0);
  }

  define(node: NodeId): void {
    const settings = { partition: "quiz", sort: "pupil" };
    this.#expect("written", node, { kind: "define", table: TABLE, settings, operation: this.#operation() });
    this.pause();
  }

  pause(): void {
    this.#room.time.runUntil(this.#room.time.now + CALMING_MS);
  }

  write(node: NodeId): void {
    this.#room.ask(node, this.#adding(node), (result) => this.#count(node, result));
  }

  canWrite(node: NodeId): boolean {
    return this.#count(node, this.#resultOf(node, this.#adding(node)));
  }

  recover(node: NodeId): void {
    const { plan } = this.#expect("plan", node, { kind: "plan-recovery" });
    this.#expect("written", node, { kind: "recover", plan });
  }

  /** The number of acknowledged writes that a strong read does not show. */
  lost(node: NodeId): number {
    const all = { partition: "bell", isReverse: false, limit: 1_000, isEventual: false };
    const result = this.#resultOf(node, { kind: "query", table: TABLE, ...all });
    if (result?.outcome === "failed" && result.failure.code === "no-table") return this.answered;
    assert(result?.outcome === "read", `the last read ended with ${JSON.stringify(result)}`);
    const items = result.items.map(({ text }) => JSON.parse(text!) as { pupil: NodeId; points: number });
    const kept = items.map(({ pupil, points }) => Math.min(points, this.#answered.get(pupil) ?? 0));
    return kept.reduce((lost, points) => lost - points, this.answered);
  }

  #adding(pupil: NodeId): TableRequest {
    const item = { quiz: "bell", pupil };
    const writes = [{ table: TABLE, kind: "update", item, change: { add: { points: 1 } } }] as const;
    return { kind: "write", writes, operation: this.#operation() };
  }

  #count(node: NodeId, result: TableResult | undefined): boolean {
    if (result?.outcome === "written") this.#answered.set(node, (this.#answered.get(node) ?? 0) + 1);
    return result?.outcome === "written";
  }

  #operation(): string {
    return String(++this.#operations).padStart(32, "0");
  }

  #expect<Outcome extends TableResult["outcome"]>(outcome: Outcome, node: NodeId, ask: TableRequest) {
    const result = this.#resultOf(node, ask);
    assert(result?.outcome === outcome, `${ask.kind} ended with ${JSON.stringify(result)}`);
    return result as Extract<TableResult, { outcome: Outcome }>;
  }

  #resultOf(node: NodeId, ask: TableRequest): TableResult | undefined {
    const results: (TableResult | undefined)[] = [];
    this.#room.ask(node, ask, (result) => void results.push(result));
    while (results.length === 0) assert(this.#room.time.step(), `${ask.kind} is never answered`);
    return results[0];
  }
}

interface TabEvent {
  readonly at: Millis;
  readonly tab: number;
  readonly what: "writes" | "closes" | "crashes";
}

/** The schedule of a class. It depends only on the seed, so both kinds of room see the same class. */
function scheduleOf(seed: number, { tabs, leavingMs, silent, atOnce }: Lesson): TabEvent[] {
  const prng = Prng.fromNumber(seed).fork();
  const all = prng.shuffled([...Array(tabs).keys()]).flatMap((tab, i): TabEvent[] => {
    const leavesAt = i < atOnce * tabs ? leavingMs / 2 : prng.below(leavingMs);
    const writes: TabEvent[] = [];
    for (let at = prng.below(WRITE_EVERY_MS); at < leavesAt; at += 1 + prng.below(2 * WRITE_EVERY_MS))
      writes.push({ at, tab, what: "writes" });
    return [...writes, { at: leavesAt, tab, what: prng.chance(silent) ? "crashes" : "closes" }];
  });
  return all.sort((a, b) => a.at - b.at);
}

/** Whether the open tabs lack a quorum according to their newest log. This only says when to test with a write. */
function seemStuck(room: Room, open: ReadonlySet<NodeId>): boolean {
  const logs = [...open].flatMap((node) => room.groupOf(node)?.replica.log ?? []).filter(({ hasRows }) => hasRows);
  const newest = logs.find((log) => !logs.some((other) => isNewer(other.last, log.last)));
  return newest === undefined || !isQuorum(newest.config, (node) => open.has(node));
}

export function runClass(room: Room, seed: number, lesson: Lesson): ClassOutcome {
  const hasServer = lesson.server !== undefined;
  const zones = Array.from({ length: lesson.tabs }, (_, i) => `device-${i}`);
  const tabs = room.open(hasServer ? [SERVER_ZONE, ...zones] : zones, lesson.server).slice(-lesson.tabs);
  const open = new Set(tabs);
  const pupils = new Pupils(room);
  const end = (node: NodeId, isRecovered: boolean): ClassOutcome => {
    if (isRecovered) pupils.recover(node);
    return { isRecovered, open: open.size, lost: pupils.lost(node), answered: pupils.answered };
  };
  pupils.define(tabs[0]!);
  let last = 0;
  for (const { at, tab, what } of scheduleOf(seed, lesson)) {
    const node = tabs[tab]!;
    const isSameInstant = at === last;
    if (!isSameInstant) room.time.runUntil(room.time.now + at - last);
    last = at;
    if (what === "writes") {
      pupils.write(node);
      continue;
    }
    if (!hasServer && (open.size === 1 || (!isSameInstant && seemStuck(room, open)))) {
      pupils.pause();
      const canWrite = pupils.canWrite(node);
      if (!canWrite || open.size === 1) return end(node, !canWrite);
    }
    open.delete(node);
    room.leave(node, what === "crashes");
  }
  pupils.pause();
  const newcomer = room.open(["new-device"])[0]!;
  return end(newcomer, !pupils.canWrite(newcomer));
}

export interface Tally {
  readonly classes: number;
  readonly recoveries: number;
  /** The recoveries that were needed while at least three tabs were still open. */
  readonly early: number;
  readonly answered: number;
  /** The acknowledged writes that recoveries lost, and the number of classes in which that happened. */
  readonly lost: number;
  readonly losingClasses: number;
  /** Acknowledged writes lost in classes without a recovery. Must be 0. */
  readonly lostWithoutRecovery: number;
}

export function tallyOf(outcomes: readonly ClassOutcome[]): Tally {
  const recovered = outcomes.filter(({ isRecovered }) => isRecovered);
  const sum = (some: readonly ClassOutcome[], of: "answered" | "lost"): number =>
    some.reduce((total, outcome) => total + outcome[of], 0);
  return {
    classes: outcomes.length,
    recoveries: recovered.length,
    early: recovered.filter(({ open }) => open >= 3).length,
    answered: sum(outcomes, "answered"),
    lost: sum(recovered, "lost"),
    losingClasses: recovered.filter(({ lost }) => lost > 0).length,
    lostWithoutRecovery: sum(outcomes, "lost") - sum(recovered, "lost"),
  };
}

export type Cost = RoomOfGroups["cost"];

/** Measures the work of independent four-tab groups during bootstrap and one write, and in the idle hour afterwards. */
export function sleepingCost(groups: number): { readonly awake: Cost; readonly asleep: Cost; readonly woke: number } {
  const time = new EventQueue();
  const all = Array.from({ length: groups }, (_, seed) => {
    const room = new RoomOfGroups(seed, time);
    const [pupils, tab] = [new Pupils(room), room.open(["a", "b", "c", "d"])[0]!];
    pupils.define(tab);
    assert(pupils.canWrite(tab), "a write failed in a group without faults");
    return { room, pupils, tab };
  });
  const takeCost = (): Cost => {
    const total = { messages: 0, stores: 0, timers: 0, calls: 0 };
    for (const { room } of all)
      for (const name of ["messages", "stores", "timers", "calls"] as const) {
        total[name] += room.cost[name];
        room.cost[name] = 0;
      }
    return total;
  };
  // Wait until the followers have learned and stored the last commit index.
  time.runUntil(time.now + 1_000);
  const awake = takeCost();
  time.runUntil(time.now + HOUR_MS);
  const asleep = takeCost();
  return {
    awake,
    asleep,
    woke: all.filter(({ pupils, tab }) => pupils.canWrite(tab) && pupils.lost(tab) === 0).length,
  };
}
