/**
 * Runs a schedule of writes and merges for one key on a few replicas, with a chosen kind of clock: the dotted version
 * vectors that the store uses, or the paper's plain vector clocks (section 4.4). Running the same schedule with both
 * shows why dots are needed. No real nodes run; the result is plain data for the lab to render. The schedules are in
 * `clock-schedules.ts`.
 *
 * Every put is acknowledged, and the run records what each client had seen when it wrote. A write is **lost** if no
 * replica has it and no later writer had seen it. A sibling is **false** if it coexists with a write whose client had
 * seen it. Limits: those of the schedule.
 */

import { unreachable } from "../../../base/assert.ts";
import { type Clock, type DvvSet, EMPTY, join, sync, update } from "../../../core/dynamo/replica/dvvset.ts";
import type { Actor, OperationId } from "../../../core/dynamo/protocol/identifiers.ts";
import {
  type ClockEntry,
  type VectorClock,
  counterIn,
  increment,
  isAncestor,
  mergeClocks,
  orderOf,
  truncate,
} from "./vector-clock.ts";

/**
 * The kind of clock and how it is used. Plain clocks leave open how counters are incremented, so they have variants.
 */
export type Method =
  | {
      readonly clocks: "dots";
      /**
       * The actor name of a replica after it loses its disk. fresh: it takes a new name (see core/replica/replica.ts).
       * kept: it reuses its old name.
       */
      readonly actors: "fresh" | "kept";
    }
  | {
      readonly clocks: "plain";
      /**
       * How a put is versioned. count-on-context: the new counter is one more than in the client's context.
       * count-on-node: it is one more than the highest that the coordinator has seen. one-for-the-record: all siblings
       * share one clock, and a put whose context does not cover that clock replaces none of them (as in Riak before
       * dots).
       */
      readonly handling: "count-on-context" | "count-on-node" | "one-for-the-record";
      /** Whether the counters belong to coordinators or to clients. */
      readonly actors: "nodes" | "clients";
      /** The maximum number of entries, or undefined for no limit. Older entries are truncated on write. */
      readonly entriesMax: number | undefined;
    };

type Deed =
  /** The client reads from the node and keeps the returned context. */
  | { readonly does: "get"; readonly client: string; readonly node: string }
  /**
   * put: writes with the context of the client's last get, if any. reconcile: a get, followed by a merging put if
   * there are siblings. `write` is a unique name for the version.
   */
  | { readonly does: "put" | "reconcile"; readonly client: string; readonly node: string; readonly write: string }
  /** `to` merges the versions of `from` into its own. */
  | { readonly does: "replicate"; readonly from: string; readonly to: string }
  /** Each of the two nodes merges the other node's versions into its own. */
  | { readonly does: "exchange"; readonly between: readonly [string, string] }
  /** The node restarts with an empty disk. */
  | { readonly does: "lose-disk"; readonly node: string };

/** `says` is a human-readable description of the step. */
export type LessonStep = Deed & { readonly says?: string | undefined };

export interface Schedule {
  readonly nodes: readonly string[];
  readonly steps: readonly LessonStep[];
}

export interface ShownEntry {
  readonly who: string;
  readonly counter: number;
}

export interface ShownVersion {
  readonly write: string;
  /** The clock of this version; empty if the record has a single clock. */
  readonly clock: readonly ShownEntry[];
  /** The dots that identify the write; empty for plain clocks, which have none. */
  readonly dots: readonly ShownEntry[];
}

export interface ShownReplica {
  readonly node: string;
  /** The replica's overall clock, which covers every write that the replica has seen. */
  readonly clock: readonly ShownEntry[];
  /** The replica's versions, sorted by write name. If there is more than one, they are siblings. */
  readonly versions: readonly ShownVersion[];
}

/** The state after a step. */
export interface Frame {
  readonly step: LessonStep;
  /** The state of each replica, in the order of the schedule's nodes. */
  readonly replicas: readonly ShownReplica[];
  /** The versions that the client read, or undefined if the step has no read. */
  readonly got: readonly string[] | undefined;
  /** The nodes whose data changed in this step. */
  readonly changed: readonly string[];
  /** Entries that were truncated from a clock in this step, oldest first. */
  readonly cut: readonly ShownEntry[];
  /** Acknowledged writes that are gone, overwritten by clients that had not seen them. */
  readonly lost: readonly string[];
  /** Siblings that are still present although another sibling superseded them. */
  readonly falseSiblings: readonly { readonly node: string; readonly write: string; readonly replacedBy: string }[];
}

export interface LessonRun {
  readonly method: Method;
  readonly frames: readonly Frame[];
  /** The lost writes and false siblings after the last step; see `Frame`. */
  readonly lost: readonly string[];
  readonly falseSiblings: Frame["falseSiblings"];
  /** The largest number of versions that any replica had during the run. */
  readonly siblingsMax: number;
  /** The largest number of entries that any clock had during the run. */
  readonly entriesMax: number;
  /** The number of replications and exchanges that changed a replica. */
  readonly repairs: number;
  /** True if all replicas have the same writes at the end. */
  readonly agreed: boolean;
}

/** A write by a client; `at` is the number of its step. */
interface Writing {
  readonly write: string;
  readonly node: string;
  /** How many times the node has lost its disk so far. */
  readonly losses: number;
  readonly client: string;
  readonly at: number;
}

/** The operations of one kind of clock on a replica's state for the key (`Held`). States are immutable. */
interface Keeping<Held, Context> {
  readonly empty: Held;
  readonly blind: Context;
  put(held: Held, context: Context, writing: Writing): { readonly held: Held; readonly cut: readonly ClockEntry[] };
  merge(held: Held, other: Held): { readonly held: Held; readonly cut: readonly ClockEntry[] };
  contextOf(held: Held): Context;
  show(held: Held): Omit<ShownReplica, "node">;
}

type Plain = Extract<Method, { clocks: "plain" }>;

export function runLesson(schedule: Schedule, method: Method): LessonRun {
  if (method.clocks === "dots") return follow(schedule, method, dotted(method.actors === "fresh"));
  return method.handling === "one-for-the-record"
    ? follow(schedule, method, oneForTheRecord(method))
    : follow(schedule, method, oneForEachVersion(method));
}

/** True if both runs have the same writes at every node after every step. */
export function alike(a: LessonRun, b: LessonRun): boolean {
  const writes = (run: LessonRun) => run.frames.map(({ replicas }) => replicas.map(writesOf));
  return JSON.stringify(writes(a)) === JSON.stringify(writes(b));
}

function writesOf(replica: Pick<ShownReplica, "versions">): readonly string[] {
  return replica.versions.map((version) => version.write);
}

function follow<Held, Context>(schedule: Schedule, method: Method, keeping: Keeping<Held, Context>): LessonRun {
  const held = new Map(schedule.nodes.map((node) => [node, keeping.empty]));
  const losses = new Map<string, number>();
  const contexts = new Map<string, { readonly context: Context; readonly seen: ReadonlySet<string> }>();
  /** For each write, everything that its client had seen, directly or indirectly. */
  const seenBy = new Map<string, ReadonlySet<string>>();
  const frames: Frame[] = [];
  let shown = showAll();

  function at(node: string): Held {
    const own = held.get(node);
    if (own === undefined) throw new Error(`the schedule has no node ${node}`);
    return own;
  }

  function showAll(): ShownReplica[] {
    return [...held].map(([node, own]) => ({ node, ...keeping.show(own) }));
  }

  function get(client: string, node: string): readonly string[] {
    const own = at(node);
    const writes = writesOf(keeping.show(own));
    const seen = new Set(writes.flatMap((write) => [write, ...(seenBy.get(write) ?? [])]));
    contexts.set(client, { context: keeping.contextOf(own), seen });
    return writes;
  }

  function put(client: string, node: string, write: string, step: number): readonly ClockEntry[] {
    const known = contexts.get(client);
    seenBy.set(write, known?.seen ?? new Set());
    const writing = { write, node, client, at: step, losses: losses.get(node) ?? 0 };
    const done = keeping.put(at(node), known?.context ?? keeping.blind, writing);
    held.set(node, done.held);
    return done.cut;
  }

  function merge(node: string, other: Held): readonly ClockEntry[] {
    const merged = keeping.merge(at(node), other);
    held.set(node, merged.held);
    return merged.cut;
  }

  function perform(step: LessonStep, number: number): { got?: readonly string[]; cut?: readonly ClockEntry[] } {
    switch (step.does) {
      case "get":
        return { got: get(step.client, step.node) };
      case "put":
        return { cut: put(step.client, step.node, step.write, number) };
      case "reconcile": {
        const got = get(step.client, step.node);
        return { got, cut: got.length > 1 ? put(step.client, step.node, step.write, number) : [] };
      }
      case "replicate":
        return { cut: merge(step.to, at(step.from)) };
      case "exchange": {
        const [one, other] = step.between;
        const before = at(one);
        return { cut: [...merge(one, at(other)), ...merge(other, before)] };
      }
      case "lose-disk":
        held.set(step.node, keeping.empty);
        losses.set(step.node, (losses.get(step.node) ?? 0) + 1);
        return {};
      default:
        return unreachable(step);
    }
  }

  schedule.steps.forEach((step, number) => {
    const { got, cut = [] } = perform(step, number);
    const before = shown;
    shown = showAll();
    const present = new Set(shown.flatMap(writesOf));
    const replaced = new Set([...seenBy.values()].flatMap((seen) => [...seen]));
    frames.push({
      step,
      replicas: shown,
      got,
      cut: shownClock(cut),
      changed: shown.flatMap((replica, i) =>
        JSON.stringify(replica) === JSON.stringify(before[i]) ? [] : [replica.node],
      ),
      lost: [...seenBy.keys()].filter((write) => !present.has(write) && !replaced.has(write)),
      falseSiblings: shown.flatMap((replica) => falseIn(replica, seenBy)),
    });
  });

  const last = frames.at(-1);
  const clocks = frames.flatMap(({ replicas }) =>
    replicas.flatMap(({ clock, versions }) =>
      versions.some((version) => version.clock.length > 0) ? versions.map((version) => version.clock) : [clock],
    ),
  );
  return {
    method,
    frames,
    lost: last?.lost ?? [],
    falseSiblings: last?.falseSiblings ?? [],
    siblingsMax: Math.max(0, ...frames.flatMap((frame) => frame.replicas.map(({ versions }) => versions.length))),
    entriesMax: Math.max(0, ...clocks.map((clock) => clock.length)),
    repairs: frames.filter(
      ({ step, changed }) => (step.does === "replicate" || step.does === "exchange") && changed.length > 0,
    ).length,
    agreed: new Set(shown.map((replica) => JSON.stringify(writesOf(replica)))).size <= 1,
  };
}

function falseIn(
  { node, versions }: ShownReplica,
  seenBy: ReadonlyMap<string, ReadonlySet<string>>,
): Frame["falseSiblings"] {
  return versions.flatMap(({ write }) => {
    const by = versions.find((other) => seenBy.get(other.write)?.has(write) === true);
    return by === undefined ? [] : [{ node, write, replacedBy: by.write }];
  });
}

function shownClock(clock: VectorClock): readonly ShownEntry[] {
  return clock.map(({ node, counter }) => ({ who: node, counter }));
}

// Dots

function dotted(fresh: boolean): Keeping<DvvSet, Clock> {
  const shownDots = (dots: Clock) => dots.map(({ actor, counter }) => ({ who: actor, counter }));
  return {
    empty: EMPTY,
    blind: [],
    put(held, context, { write, node, losses, at }) {
      const actor = (fresh && losses > 0 ? `${node}'${losses + 1}` : node) as Actor;
      const version = { operation: write as OperationId, at, value: new Uint8Array(0), checksum: 0 };
      return { held: update(held, context, actor, version).set, cut: [] };
    },
    merge: (held, other) => ({ held: sync(held, other), cut: [] }),
    contextOf: join,
    show: ({ clock, siblings }) => ({
      clock: shownDots(clock),
      versions: siblings.map(({ operation, dots }) => ({ write: operation, clock: [], dots: shownDots(dots) })),
    }),
  };
}

// Plain clocks

interface Version {
  readonly write: string;
  readonly clock: VectorClock;
}

function byWrite(a: { readonly write: string }, b: { readonly write: string }): number {
  return a.write < b.write ? -1 : 1;
}

function contextOf(versions: readonly Version[]): VectorClock {
  return versions.reduce<VectorClock>((clock, version) => mergeClocks(clock, version.clock), []);
}

/**
 * The paper's approach: each version has its own clock. Two versions with equal clocks are treated as the same version:
 * the later put wins, and in a merge the replica keeps its own.
 */
function oneForEachVersion({ handling, actors, entriesMax }: Plain): Keeping<readonly Version[], VectorClock> {
  return {
    empty: [],
    blind: [],
    put(held, context, { write, node, client, at }) {
      const actor = actors === "nodes" ? node : client;
      const known = handling === "count-on-node" ? mergeClocks(context, contextOf(held)) : context;
      const whole = increment(context, actor, at, counterIn(known, actor) + 1);
      // Compare against the untruncated clock, because the coordinator still has the entries that it drops.
      const kept = held.filter((version) => !isAncestor(version.clock, whole));
      const { clock, cut } = truncate(whole, entriesMax ?? Number.POSITIVE_INFINITY);
      return { held: [...kept, { write, clock }].sort(byWrite), cut };
    },
    merge(held, other) {
      const news = other.filter(
        ({ write, clock }) => !held.some((own) => own.write === write || isAncestor(clock, own.clock)),
      );
      const kept = held.filter((own) => !news.some((version) => orderOf(own.clock, version.clock) === "before"));
      return { held: [...kept, ...news].sort(byWrite), cut: [] };
    },
    contextOf,
    show: (held) => ({
      clock: shownClock(contextOf(held)),
      versions: held.map(({ write, clock }) => ({ write, clock: shownClock(clock), dots: [] })),
    }),
  };
}

interface Lump {
  readonly clock: VectorClock;
  readonly writes: readonly string[];
}

/** Riak's approach before dots: one clock for all siblings, which cannot tell which siblings a context has seen. */
function oneForTheRecord({ actors, entriesMax }: Plain): Keeping<Lump, VectorClock> {
  const shortened = (clock: VectorClock) => truncate(clock, entriesMax ?? Number.POSITIVE_INFINITY);
  return {
    empty: { clock: [], writes: [] },
    blind: [],
    put(held, context, { write, node, client, at }) {
      const known = mergeClocks(held.clock, context);
      const { clock, cut } = shortened(increment(known, actors === "nodes" ? node : client, at));
      const kept = isAncestor(held.clock, context) ? [] : held.writes;
      return { held: { clock, writes: [...kept, write].sort() }, cut };
    },
    merge(held, other) {
      const order = orderOf(held.clock, other.clock);
      if (order !== "concurrent") return { held: order === "before" ? other : held, cut: [] };
      const { clock, cut } = shortened(mergeClocks(held.clock, other.clock));
      return { held: { clock, writes: [...new Set([...held.writes, ...other.writes])].sort() }, cut };
    },
    contextOf: (held) => held.clock,
    show: ({ clock, writes }) => ({
      clock: shownClock(clock),
      versions: writes.map((write) => ({ write, clock: [], dots: [] })),
    }),
  };
}
