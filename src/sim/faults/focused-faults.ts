/**
 * Focused seeds. Normally each fault class is enabled with probability one half, so about twenty are active at the same
 * time, and a bug that needs three particular faults in a row is rarely triggered. One seed in five is therefore a
 * small cluster with few keys, many clients and strict quorums. It enables only the fault classes of one theme, and
 * injects them frequently.
 *
 * Focused seeds use their own random generator, so that they do not affect other seeds.
 */

import { Prng } from "../../base/prng.ts";
import { type Config, defaultConfig, parametersFrom } from "../../core/dynamo/protocol/config.ts";
import type { Note } from "../../core/dynamo/protocol/note.ts";
import type { Key, Millis } from "../../core/dynamo/protocol/identifiers.ts";
import { type ClusterPlan, sampleCluster } from "./cluster-plan.ts";
import type { FaultClass } from "./fault-plan.ts";
import type { RequestMix } from "../clients/bucket-callers.ts";

/** One seed in this many is focused. */
const FOCUSED = 5;
const FOCUS = 0x0f_0c05;
const FAR_MS = 400;
const AWAY_FOR_MS = 30_000;
const FEW_KEYS = [1, 12] as const;

export type ThemeName =
  | "joins"
  | "joins and disks"
  | "leaves"
  | "removals"
  | "crowds"
  | "one copy"
  | "deletes"
  | "sleep"
  | "catching up";

/** The fault classes that are always enabled, those that may be, and any constraints on the cluster. */
export interface Theme {
  readonly name: ThemeName;
  readonly always: FaultClass | readonly FaultClass[];
  readonly maybe: readonly FaultClass[];
  /** The possible values of the replication factor N. */
  readonly copies?: readonly number[];
  /**
   * The bootstrap node starts alone. Then this many nodes join within a second, and the bootstrap node may be
   * partitioned from them while they join.
   */
  readonly crowd?: readonly [min: number, max: number];
  /** Links are slow, and nodes accept only a few requests from each other. */
  readonly sluggish?: boolean;
  /** If set, one of these replaces the usual value. */
  readonly reapAfterMs?: readonly Millis[];
  readonly removeAfterMs?: readonly Millis[];
  /** How many keys there are; FEW_KEYS if undefined. */
  readonly keys?: readonly [min: number, max: number];
  /** Settings that the theme depends on, which are therefore fixed instead of sampled. */
  readonly config?: Partial<Config>;
}

const network: readonly FaultClass[] = ["partitions", "partial-partitions", "one-way-cuts", "jitter", "stalls"];
const disks: readonly FaultClass[] = ["slow-disks", "failed-commits", "failed-reads"];

export const themes: readonly Theme[] = [
  { name: "joins", always: "newcomers", maybe: [...network, "crashes", "slow-nodes"] },
  { name: "joins and disks", always: "newcomers", maybe: [...disks, "crashes", "power-cuts", "partitions"] },
  { name: "leaves", always: "leaves", maybe: ["newcomers", "crashes", "full-disks", ...network] },
  { name: "removals", always: "removals", maybe: ["newcomers", "leaves", "crashes", ...network] },
  // New nodes that find each other before they find the nodes that have the data.
  {
    name: "crowds",
    always: "newcomers",
    maybe: [...network, "long-delays", "crashes", "slow-disks"],
    copies: [3],
    crowd: [3, 4],
    keys: [4, 40],
    // With so many puts there would be more history than can be read in time.
    config: { history: {} },
  },
  // With N = 1, a put and the next get share no second replica, and a put that the owner is too busy to accept stays on
  // another node.
  { name: "one copy", always: "newcomers", maybe: [...network, "crashes"], copies: [1], sluggish: true },
  // Each proof that a tombstone may be reaped renews the epochs of all links. Messages in flight at that time must
  // still be accepted.
  {
    name: "deletes",
    always: "jitter",
    maybe: ["long-delays", "crashes", "slow-nodes", "slow-disks", "newcomers"],
    copies: [2, 2, 3],
    reapAfterMs: [0, 500],
  },
  // A computer wakes up, and no node has received a message from any other for an hour.
  {
    name: "sleep",
    always: ["suspends", "long-absences"],
    maybe: [...network, "long-delays", "freezes", "slow-nodes", "crashes"],
    copies: [2, 3, 3, 5],
    removeAfterMs: [10_000, 20_000, 30_000],
  },
  // Disks report commits as failed although they were written, and only the recent-writes log reveals what a node has
  // missed.
  {
    name: "catching up",
    always: ["failed-commits", "partitions", "crashes"],
    maybe: ["broken-links", "failed-reads", "slow-disks"],
    keys: [100, 400],
    config: { hintsMax: 2, recentWritesMax: 65_536, antiEntropyMs: 10_000 },
  },
];

/**
 * A triggered fault: it is injected shortly after a node emits a certain trace event, because many bugs appear only
 * between two steps in quick succession. Either the node crashes or is isolated; or the bootstrap node is isolated,
 * crashes as well, or gets slow links; or the cluster splits into two halves.
 */
export interface Ambush {
  readonly how: "crash" | "cut-off" | "halves" | "founder-cut-off" | "founder-crash" | "founder-slow";
  readonly what: Note["what"];
  readonly chance: number;
  readonly afterMs: Millis;
  readonly downMs: Millis;
}

const ambushed: readonly Note["what"][] = [
  "partition-held",
  "partition-opened",
  "partition-dropped",
  "membership-changed",
  "hint-delivered",
  "phase",
];

const TO_ONE: readonly Ambush["how"][] = ["crash", "crash", "cut-off"];
const IN_CROWDS: readonly Ambush["how"][] = [
  "founder-slow",
  "founder-cut-off",
  "founder-crash",
  "halves",
  "halves",
  "cut-off",
  "cut-off",
];
const BY_CROWDS: readonly Note["what"][] = ["partition-held", "partition-opened", "phase"];

/** Extra latency for the bootstrap node, so that new nodes learn of each other long before it learns of any of them. */
export interface Distance {
  readonly from: Millis;
  readonly until: Millis;
  readonly byMs: Millis;
}

export interface Focus {
  readonly theme: Theme;
  readonly ambush: Ambush | undefined;
  readonly founderAway: Distance | undefined;
  readonly classes: ReadonlySet<FaultClass>;
  /** Scales the usual time between two faults of a class. */
  readonly hurry: number;
  readonly sluggish: boolean;
  readonly slowCommits: boolean;
  readonly plan: ClusterPlan;
  /** If set, these replace the usual values. */
  readonly reapAfterMs: Millis | undefined;
  readonly removeAfterMs: Millis | undefined;
  narrow(workload: RequestMix): RequestMix;
}

export function alwaysOf({ always }: Theme): readonly FaultClass[] {
  return typeof always === "string" ? [always] : always;
}

/** The first focused seed at or after `from` that has this theme, and the distance to the next one. */
export function seedsOfTheme(name: ThemeName, from: number): { readonly first: number; readonly step: number } {
  const step = FOCUSED * themes.length;
  const own = FOCUSED * themes.findIndex((theme) => theme.name === name) + FOCUSED - 1;
  return { first: own + step * Math.max(0, Math.ceil((from - own) / step)), step };
}

/** Returns the cluster plan of a seed without running the seed. */
export function clusterOfSeed(seed: number): ClusterPlan {
  const usual = sampleCluster(Prng.fromNumber(seed).fork().fork());
  return sampleFocus(seed, usual)?.plan ?? usual;
}

/** Returns undefined for the four seeds in five that are not focused. */
export function sampleFocus(seed: number, usual: ClusterPlan): Focus | undefined {
  if (seed % FOCUSED !== FOCUSED - 1) return undefined;
  const prng = Prng.fromNumber(seed ^ FOCUS);
  // Rotate through the themes, so that even a short range of seeds covers them all.
  const theme = themes[Math.floor(seed / FOCUSED) % themes.length]!;
  const classes = new Set([...alwaysOf(theme), ...theme.maybe.filter(() => prng.chance(0.5))]);
  // With many nodes, a few clients would rarely send a request to the isolated node.
  const callers = theme.crowd === undefined ? prng.between(2, 8) : prng.between(8, 30);
  const keys = Array.from({ length: prng.between(...(theme.keys ?? FEW_KEYS)) }, (_, i) => `carts/${i}` as Key);
  const getProbability = prng.between(30, 70) / 100;
  const isAway = theme.crowd !== undefined && prng.chance(0.6);
  const { plan, crowdAt = 0 } = samplePlan(prng, usual, theme, isAway);
  const ambush = {
    how: prng.pick(theme.crowd === undefined ? TO_ONE : IN_CROWDS)!,
    what: prng.pick(theme.crowd === undefined ? ambushed : BY_CROWDS)!,
    chance: prng.pick([0.05, 0.5])!,
    afterMs: prng.pick([0, 5, 100, 1_000])!,
    downMs: prng.pick([200, 1_000, 5_000])!,
  };
  // Triggers before the bootstrap node has learned that a new node holds a partition.
  const whenAway: Ambush = {
    how: "founder-cut-off",
    what: "partition-held",
    chance: prng.pick([0.1, 0.5])!,
    afterMs: prng.pick([FAR_MS / 4, (FAR_MS * 5) / 8, (FAR_MS * 7) / 8])!,
    downMs: 5_000,
  };
  return {
    theme,
    ambush: isAway ? whenAway : prng.chance(0.5) ? ambush : undefined,
    founderAway: isAway
      ? { from: crowdAt, until: Math.min(crowdAt + AWAY_FOR_MS, plan.faultsUntil), byMs: FAR_MS }
      : undefined,
    classes,
    hurry: prng.pick([0.25, 0.5, 1])!,
    sluggish: theme.sluggish === true,
    plan,
    reapAfterMs: prng.pick(theme.reapAfterMs ?? []),
    removeAfterMs: prng.pick(theme.removeAfterMs ?? []),
    slowCommits: theme.crowd !== undefined && prng.chance(0.5),
    narrow: (workload) => ({
      ...workload,
      callers,
      thinkMsMax: 50,
      hotKeys: keys,
      coldKeys: [],
      sessionKeys: [],
      getProbability,
      ownQuorumProbability: 0,
      shortTimeoutProbability: 0,
      // A put with a context goes to the node that answered the read, which is the bootstrap node as long as the new
      // nodes do not serve reads. Puts without a context do reach the new nodes.
      ...(theme.crowd === undefined ? {} : { blindProbability: 0.5 }),
    }),
  };
}

function samplePlan(
  prng: Prng,
  usual: ClusterPlan,
  { copies = [2, 3, 3, 3, 5], crowd, sluggish = false, config: own = {} }: Theme,
  isAway: boolean,
): { readonly plan: ClusterPlan; readonly crowdAt: Millis | undefined } {
  const n = prng.pick(copies)!;
  const strict = Math.floor(n / 2) + 1;
  const partitions = prng.pick([16, 32])!;
  const parameters = parametersFrom({ n, r: strict, w: strict, partitions });
  const count = crowd === undefined ? prng.between(n, n + 3) : 1;
  const workloadFrom = 4_000;
  const faultsUntil = workloadFrom + prng.between(20_000, 60_000);
  const joins = Array.from({ length: count - 1 }, (_, i) => ({
    at: prng.chance(0.7) ? prng.below(1_000) : prng.below(faultsUntil),
    capacity: 1,
    zone: `zone-${i + 1}`,
  }));
  const crowdAt = crowd === undefined ? undefined : prng.between(workloadFrom + 1_000, workloadFrom + 6_000);
  const together = crowd === undefined ? 0 : prng.between(...crowd);
  // Nodes that join almost simultaneously each hold a partition before anyone has learned that the others do.
  const spread = isAway ? 20 : prng.pick([20, 100, 1_000])!;
  for (let i = 0; i < together; i++)
    joins.push({ at: (crowdAt ?? 0) + prng.below(spread), capacity: 1, zone: `zone-${count + i}` });
  const { peerRequestsPerSecond, peerRequestsBurst, peerBackgroundPerSecond, peerBackgroundBurst } = defaultConfig;
  const config = {
    ...usual.config,
    rebalanceAfterMs: 1_000,
    transferPageBytesMax: prng.pick([1_000, 65_536])!,
    ...{ peerRequestsPerSecond, peerRequestsBurst, peerBackgroundPerSecond, peerBackgroundBurst },
    ...own,
    ...(sluggish ? { peerRequestsPerSecond: prng.between(1, 10), peerRequestsBurst: prng.between(1, 10) } : {}),
  };
  const plan = { ...usual, parameters, founderCapacity: 1, joins, config, workloadFrom, faultsUntil, large: false };
  return { plan, crowdAt };
}
