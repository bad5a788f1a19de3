/**
 * Samples the faults of one seed (swarm testing). Each fault class is enabled with probability one half and has its own
 * intensity, so that some seeds have many faults of one kind and others a few of every kind. Some classes last for the
 * whole run (message loss, drifting clocks); the others are actions at random times until `endsAt`.
 *
 * The invariants must hold within this budget: any number of crashes with the disk intact, and lost or corrupt disks
 * only as long as every acknowledged put remains on another disk and every partition has a holder. Whether an action is
 * within the budget is known only when it is due, so `fault-injector.ts` checks it then and skips it if necessary.
 */

import type { Prng } from "../../base/prng.ts";
import type { Millis } from "../../core/dynamo/protocol/identifiers.ts";
import type { StorageProfile } from "../world/virtual-storage.ts";
import type { NetworkProfile } from "../world/virtual-network.ts";

export const faultClasses = [
  // The network
  "loss",
  "duplication",
  "reordering",
  "late-frames",
  "jitter",
  "long-delays",
  "unnoticed-cuts",
  "stalls",
  "partitions",
  "partial-partitions",
  "bridges",
  "one-way-cuts",
  "mutes",
  "broken-links",
  // Nodes
  "crashes",
  "power-cuts",
  "closed-tabs",
  "long-absences",
  "freezes",
  "suspends",
  "slow-nodes",
  "gray-nodes",
  "hidden-tabs",
  "late-timers",
  "newcomers",
  "leaves",
  "removals",
  "seed-outages",
  // Disks
  "failed-commits",
  "failed-reads",
  "surviving-commits",
  "full-disks",
  "closed-disks",
  "slow-disks",
  "wiped-disks",
  "old-disks",
  "lost-records",
  "flipped-bits",
  // Clocks
  "skewed-clocks",
  "drifting-clocks",
  "wall-clock-jumps",
] as const;
export type FaultClass = (typeof faultClasses)[number];

export type CutShape = "groups" | "partial" | "bridge" | "one-way";

type Fault =
  /** `share` is the fraction of nodes in the first group, or of node pairs that are disconnected. */
  | { readonly kind: "cut"; readonly shape: CutShape; readonly share: number; readonly durationMs: Millis }
  | { readonly kind: "mute"; readonly durationMs: Millis }
  | { readonly kind: "break-link" }
  | { readonly kind: "crash"; readonly downMs: Millis }
  /** All nodes stop simultaneously. At most `keeps` percent of their unflushed commits survive. */
  | { readonly kind: "power-cut"; readonly downMs: Millis; readonly keeps: number }
  /** The tab is closed and notifies its peers. A short `downMs` simulates a reload. */
  | { readonly kind: "close"; readonly downMs: Millis }
  /** The node disappears without notifying its peers, until all faults end. */
  | { readonly kind: "absence" }
  | { readonly kind: "freeze"; readonly durationMs: Millis }
  /** The computer sleeps: all nodes freeze. */
  | { readonly kind: "suspend"; readonly durationMs: Millis }
  | { readonly kind: "slow"; readonly factor: number; readonly durationMs: Millis }
  /** The node answers pings, but its replies to requests are delayed by `delayMs`, or never arrive if that is 0. */
  | { readonly kind: "gray"; readonly delayMs: Millis; readonly durationMs: Millis }
  /** Timers fire only at whole multiples of `throttleMs`. */
  | { readonly kind: "hide"; readonly throttleMs: Millis; readonly durationMs: Millis }
  /** A tab is opened or duplicated. Either way it is a new node: a duplicate gets an identity of its own. */
  | { readonly kind: "newcomer" }
  /** A tab leaves the cluster permanently, by the regular procedure. */
  | { readonly kind: "leave" }
  /** An operator removes a node: its disk was lost, or it is away and returns later with its data. */
  | { readonly kind: "remove"; readonly downMs: Millis }
  | { readonly kind: "seed-down"; readonly downMs: Millis }
  | { readonly kind: "full-disk" | "closed-disk"; readonly durationMs: Millis }
  | { readonly kind: "slow-disk"; readonly factor: number; readonly durationMs: Millis }
  | { readonly kind: "wipe" }
  /** The node restarts with what was on its disk `ageMs` ago. */
  | { readonly kind: "old-disk"; readonly ageMs: Millis; readonly downMs: Millis }
  /** The node also crashes, because its cache would otherwise hide the corruption. */
  | { readonly kind: "lose-record" | "flip-bit"; readonly downMs: Millis }
  | { readonly kind: "wall-clock-jump"; readonly byMs: Millis };

/** `pick` chooses among the nodes that exist at that time. */
export type FaultAction = Fault & { readonly at: Millis; readonly pick: number };

export interface FaultPlan {
  readonly classes: ReadonlySet<FaultClass>;
  readonly network: NetworkProfile;
  readonly storage: StorageProfile;
  readonly timerLatenessMs: Millis;
  readonly skewedClocks: boolean;
  readonly driftingClocks: boolean;
  /** Sorted by time. */
  readonly actions: readonly FaultAction[];
  /** The end of the fault phase: `until` plus the time that the computer slept. */
  readonly endsAt: Millis;
}

const HOUR_MS: Millis = 3_600_000;
const SLUGGISH_MS = { min: 50, max: 150 };
const SLOW_COMMIT_MS = { min: 100, max: 1_000 };

/** Restricts a run to these classes. `hurry` scales the usual time between two actions of a class. */
export interface FaultFocus {
  readonly classes: ReadonlySet<FaultClass>;
  readonly hurry: number;
  /** Whether links are slow. */
  readonly sluggish?: boolean;
  /** Whether commits are slow, so that a crash can make a node forget what it learned some time ago. */
  readonly slowCommits?: boolean;
}

/** Samples the faults of a run between `from` and `until`, omitting the classes in `without`. */
export function sampleFaultPlan(
  prng: Prng,
  from: Millis,
  until: Millis,
  without: readonly string[] = [],
  focus?: FaultFocus,
): FaultPlan {
  const drawn = faultClasses.filter(() => prng.chance(0.5));
  const chosen = focus === undefined ? drawn : [...focus.classes];
  const classes = new Set(chosen.filter((name) => !without.includes(name)));
  const { actions, endsAt } = sampleActions(prng.fork(), classes, from, until, focus?.hurry ?? 1);
  const network = sampleNetwork(prng.fork(), classes);
  const storage = sampleStorage(prng.fork(), classes);
  return {
    classes,
    network: focus?.sluggish === true ? { ...network, latencyMs: SLUGGISH_MS } : network,
    storage: focus?.slowCommits === true ? { ...storage, commitMs: SLOW_COMMIT_MS } : storage,
    timerLatenessMs: classes.has("late-timers") ? prng.pick([2, 20, 200, 1_000])! : 0,
    skewedClocks: classes.has("skewed-clocks"),
    driftingClocks: classes.has("drifting-clocks"),
    actions,
    endsAt,
  };
}

type Classes = ReadonlySet<FaultClass>;

function share(prng: Prng, classes: Classes, on: FaultClass, most: number): number {
  const strength = prng.between(1, 100);
  return classes.has(on) ? (most * strength) / 100 : 0;
}

function sampleNetwork(prng: Prng, classes: Classes): NetworkProfile {
  const jitterMs = classes.has("jitter") ? prng.between(1, 200) : 1;
  return {
    latencyMs: { min: prng.pick([0.25, 1, 5])!, max: prng.pick([2, 10, 40, 150])! },
    jitterMs: classes.has("long-delays") ? prng.between(200, 2_000) : jitterMs,
    reordering: classes.has("reordering"),
    lossProbability: share(prng, classes, "loss", 0.2),
    duplicationProbability: share(prng, classes, "duplication", 0.2),
    lateProbability: share(prng, classes, "late-frames", 0.02),
    lateMsMax: 30_000,
    connectMs: { min: 20, max: prng.pick([50, 500, 2_000])! },
    noticeMs: { min: 10, max: prng.pick([100, 1_000, 8_000])! },
    unnoticedProbability: share(prng, classes, "unnoticed-cuts", 1),
    stallProbability: share(prng, classes, "stalls", 1),
  };
}

function sampleStorage(prng: Prng, classes: Classes): StorageProfile {
  return {
    commitMs: { min: 0.25, max: prng.pick([2, 10, 50, 300])! },
    readMs: { min: 0.25, max: prng.pick([2, 10, 50])! },
    commitFailureProbability: share(prng, classes, "failed-commits", 0.05),
    failedButAppliedProbability: prng.below(101) / 100,
    readFailureProbability: share(prng, classes, "failed-reads", 0.1),
    vanishProbability: classes.has("surviving-commits") ? prng.between(80, 100) / 100 : 1,
  };
}

/**
 * A class of recurring actions: the mean time between two actions, before it is scaled by the intensity of the class,
 * and a function that samples one action.
 */
interface Recurring {
  readonly on: FaultClass;
  readonly meanMs: Millis;
  readonly draw: (prng: Prng, durationMs: Millis) => Fault;
}

const cut =
  (shape: CutShape) =>
  (prng: Prng, durationMs: Millis): Fault => ({ kind: "cut", shape, share: prng.below(100) / 100, durationMs });

const recurring: readonly Recurring[] = [
  { on: "partitions", meanMs: 8_000, draw: cut("groups") },
  { on: "partial-partitions", meanMs: 8_000, draw: cut("partial") },
  { on: "bridges", meanMs: 10_000, draw: cut("bridge") },
  { on: "one-way-cuts", meanMs: 10_000, draw: cut("one-way") },
  { on: "mutes", meanMs: 10_000, draw: (_, durationMs) => ({ kind: "mute", durationMs }) },
  { on: "broken-links", meanMs: 3_000, draw: () => ({ kind: "break-link" }) },
  { on: "crashes", meanMs: 5_000, draw: (_, downMs) => ({ kind: "crash", downMs: downMs - 150 }) },
  {
    on: "power-cuts",
    meanMs: 20_000,
    draw: (prng, downMs) => ({ kind: "power-cut", downMs, keeps: prng.pick([100, 100, 50, 0])! }),
  },
  { on: "closed-tabs", meanMs: 6_000, draw: (_, downMs) => ({ kind: "close", downMs: downMs - 150 }) },
  { on: "long-absences", meanMs: 20_000, draw: () => ({ kind: "absence" }) },
  {
    on: "freezes",
    meanMs: 8_000,
    draw: (prng, durationMs) => ({ kind: "freeze", durationMs: durationMs * prng.pick([1, 1, 1, 10, 200])! }),
  },
  {
    on: "slow-nodes",
    meanMs: 8_000,
    draw: (prng, durationMs) => ({ kind: "slow", factor: prng.pick([2, 10, 50])!, durationMs }),
  },
  {
    on: "gray-nodes",
    meanMs: 10_000,
    draw: (prng, durationMs) => ({ kind: "gray", delayMs: prng.pick([0, 600, 3_000])!, durationMs }),
  },
  {
    on: "hidden-tabs",
    meanMs: 8_000,
    draw: (prng, durationMs) => {
      const throttleMs = prng.pick([1, 1_000, 1_000, 60_000])!;
      return { kind: "hide", throttleMs, durationMs: throttleMs > 1_000 ? 20 * durationMs : durationMs };
    },
  },
  { on: "newcomers", meanMs: 20_000, draw: () => ({ kind: "newcomer" }) },
  { on: "leaves", meanMs: 15_000, draw: () => ({ kind: "leave" }) },
  { on: "removals", meanMs: 15_000, draw: (_, downMs) => ({ kind: "remove", downMs: 3 * downMs }) },
  { on: "seed-outages", meanMs: 15_000, draw: (_, downMs) => ({ kind: "seed-down", downMs: 2 * downMs }) },
  { on: "full-disks", meanMs: 12_000, draw: (_, durationMs) => ({ kind: "full-disk", durationMs }) },
  { on: "closed-disks", meanMs: 12_000, draw: (_, durationMs) => ({ kind: "closed-disk", durationMs }) },
  {
    on: "slow-disks",
    meanMs: 10_000,
    draw: (prng, durationMs) => ({ kind: "slow-disk", factor: prng.pick([5, 50, 500])!, durationMs }),
  },
  { on: "wiped-disks", meanMs: 20_000, draw: () => ({ kind: "wipe" }) },
  {
    on: "old-disks",
    meanMs: 15_000,
    draw: (prng, downMs) => ({ kind: "old-disk", ageMs: prng.between(500, 30_000), downMs }),
  },
  { on: "lost-records", meanMs: 4_000, draw: (_, downMs) => ({ kind: "lose-record", downMs }) },
  { on: "flipped-bits", meanMs: 4_000, draw: (_, downMs) => ({ kind: "flip-bit", downMs }) },
  {
    on: "wall-clock-jumps",
    meanMs: 8_000,
    draw: (prng) => ({ kind: "wall-clock-jump", byMs: prng.between(-24, 24) * HOUR_MS }),
  },
];

function sampleActions(
  prng: Prng,
  classes: Classes,
  from: Millis,
  until: Millis,
  hurry: number,
): { readonly actions: readonly FaultAction[]; readonly endsAt: Millis } {
  // A long run gets about as many faults of a class as three short ones. Otherwise it would consist of
  // nothing but faults.
  const stretch = hurry * Math.max(1, (until - from) / 100_000);
  const actions: FaultAction[] = [];
  for (const { on, meanMs, draw } of recurring) {
    const own = prng.fork();
    if (!classes.has(on)) continue;
    const mean = Math.floor((meanMs * stretch * own.between(50, 300)) / 100);
    for (let at = from + own.below(mean); at < until; at += 1 + own.below(2 * mean)) {
      const durationMs = own.pick([200, 1_000, 3_000, 6_000, 12_000])! + own.below(1_000);
      actions.push({ at, pick: own.uint32(), ...draw(own, durationMs) });
    }
  }
  actions.sort((a, b) => a.at - b.at);
  if (!classes.has("suspends")) return { actions, endsAt: until };
  // The computer sleeps at most once. The sleep delays all later actions by its duration.
  const at = from + prng.below(until - from);
  const durationMs = prng.pick([60_000, 600_000, 2 * HOUR_MS])!;
  const suspend: FaultAction = { kind: "suspend", at, pick: 0, durationMs };
  const before = actions.filter((action) => action.at < at);
  const after = actions
    .filter((action) => action.at >= at)
    .map((action) => ({ ...action, at: action.at + durationMs }));
  return { actions: [...before, suspend, ...after], endsAt: until + durationMs };
}

/** Formats an action as one line: its time, its kind and its parameters. */
export function describeFault(action: FaultAction): string {
  const { at, pick: _, kind, ...rest } = action;
  const details = Object.entries(rest).map(([name, value]) => `${name}=${String(value)}`);
  return [`${(at / 1_000).toFixed(3)} ${kind}`, ...details].join(" ");
}
