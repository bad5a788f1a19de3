/**
 * The facts about the whole cluster that the view carries beside its members and buckets. Each part has its own merge,
 * which is commutative, associative and idempotent, so gossip converges in any order. A part is absent until it is set.
 */

import { utf8Encode } from "../../../base/bytes.ts";
import { crc32 } from "../../../base/crc32.ts";
import type { Millis, NodeId } from "../protocol/identifiers.ts";

/**
 * Numbers a generation. It is close to the wall-clock time, in seconds, at which the generation began, so that a
 * restored server does not reuse a number. Ages are never computed from these numbers.
 */
export type Generation = number;

/** `floor <= generation <= begun`. Each is 0 until it is first raised, and a merge keeps the higher number. */
export interface Horizon {
  /** The newest generation that a keeping server has begun. New markers carry this number. */
  readonly begun: Generation;
  /** The newest generation that all keeping servers have begun. They all have the markers below it. */
  readonly generation: Generation;
  /** Clock entries with a marker below this generation are dropped. */
  readonly floor: Generation;
}

/** Of two values, the one with the higher version wins, and then the one whose author has the higher id. */
export interface Versioned {
  readonly version: number;
  readonly setBy: NodeId;
}

/** A restart's version is its wall-clock time in seconds, so that a restored server does not reuse one. */
export interface Restart extends Versioned {
  /** The versions of the latest restart from a known backup, and of the latest rollback; 0 if there was none. */
  readonly restored: number;
  readonly rolledBack: number;
}

export interface SoleServer extends Versioned {
  /** Whether the server `setBy` has continued without the other. False once the other has caught up. */
  readonly isAlone: boolean;
  /** The time from which its history stands for both servers; Infinity if it does not. */
  readonly historyFrom: Millis;
}

export interface Forgetting extends Versioned {
  /** How much running time passes before deleted data is forgotten; Infinity if the cluster has stopped forgetting. */
  readonly afterMs: Millis;
}

/** The later request wins, and then one with a server's report. */
export interface PurgeRequest {
  /** The generation in which an operator asked for the purge. It is done once the floor is above that. */
  readonly asked: Generation;
  /** A server's report that it could not mark `count` records. With a count of 0, it could not wipe its disk. */
  readonly unpurged: { readonly server: NodeId; readonly count: number } | undefined;
}

/** The ring has had everything that a member wrote while it was online, up to this time at the signaling server. */
export interface Heard {
  readonly node: NodeId;
  readonly until: Millis;
  /** The member had stopped writing by then, so its visit counts as heard however late the server saw it end. */
  readonly isFinal: boolean;
}

/** The state keeps the latest entries. A member without one counts as never heard. */
export const HEARD_MAX = 128;

export interface ClusterState {
  /** Changes whenever separately created clusters merge, and travels with the members that arrived in the merge. */
  readonly merge?: Versioned | undefined;
  /** The latest restart of a keeping server; see `server-starts.ts`. */
  readonly restart?: Restart | undefined;
  /** See `server-pair.ts`. */
  readonly soleServer?: SoleServer | undefined;
  readonly forgetting?: Forgetting | undefined;
  readonly horizon?: Horizon | undefined;
  readonly purge?: PurgeRequest | undefined;
  /** Sorted by node id, and never empty; see `extensions/copies/witness.ts`. */
  readonly heard?: readonly Heard[] | undefined;
}

export const STATE_PARTS = ["merge", "restart", "soleServer", "forgetting", "horizon", "purge", "heard"] as const;

type Rank = readonly (number | string)[];

/** The fields of each part, in the order in which they decide a conflict. */
function ranksOf({ merge, restart, soleServer: sole, forgetting, horizon, purge, heard }: ClusterState) {
  return {
    merge: merge && [merge.version, merge.setBy],
    restart: restart && [restart.version, restart.setBy, restart.restored, restart.rolledBack],
    soleServer: sole && [sole.version, sole.setBy, Number(sole.isAlone), sole.historyFrom],
    forgetting: forgetting && [forgetting.version, forgetting.setBy, forgetting.afterMs],
    horizon: horizon && [horizon.begun, horizon.generation, horizon.floor],
    purge: purge && [purge.asked, purge.unpurged?.server ?? "", purge.unpurged?.count ?? 0],
    heard: heard?.flatMap(({ node, until, isFinal }) => [node, until, Number(isFinal)]),
  } satisfies Record<keyof ClusterState, Rank | undefined>;
}

function outranks(a: Rank | undefined, b: Rank | undefined): boolean {
  if (a === undefined || b === undefined) return a !== undefined;
  const at = a.findIndex((field, i) => field !== b[i]);
  return at >= 0 && a[at]! > b[at]!;
}

/** Returns `state` itself if `news` has nothing newer. */
export function mergeState(state: ClusterState | undefined, news: ClusterState | undefined): ClusterState | undefined {
  if (news === undefined) return state;
  const heard = laterHeard(state?.heard, news.heard);
  const raised = { ...news, horizon: higherHorizon(state?.horizon, news.horizon), heard };
  const [ours, theirs] = [ranksOf(state ?? {}), ranksOf(raised)];
  const newer = STATE_PARTS.filter((part) =>
    part === "heard" ? heard !== state?.heard : outranks(theirs[part], ours[part]),
  );
  return newer.length === 0 ? state : { ...state, ...Object.fromEntries(newer.map((part) => [part, raised[part]])) };
}

function higherHorizon(a: Horizon | undefined, b: Horizon | undefined): Horizon | undefined {
  if (a === undefined || b === undefined) return b;
  const [begun, generation] = [Math.max(a.begun, b.begun), Math.max(a.generation, b.generation)];
  return { begun, generation, floor: Math.max(a.floor, b.floor) };
}

/** Returns `ours` itself if `news` changes nothing. */
function laterHeard(ours: ClusterState["heard"], news: ClusterState["heard"]): ClusterState["heard"] {
  if (news === undefined) return ours;
  const latest = new Map(ours?.map((entry) => [entry.node, entry]));
  const rankOf = (entry: Heard | undefined) => entry && [entry.until, Number(entry.isFinal)];
  for (const entry of news) if (outranks(rankOf(entry), rankOf(latest.get(entry.node)))) latest.set(entry.node, entry);
  const byNode = (a: Heard, b: Heard) => (a.node < b.node ? -1 : 1);
  const kept = [...latest.values()].sort((a, b) => b.until - a.until || byNode(a, b)).slice(0, HEARD_MAX);
  return kept.sort(byNode).every((entry, i) => entry === ours?.[i]) ? ours : kept;
}

/** The change with which a node announces that two clusters have merged; see `cluster-merge.ts`. */
export function nextMerge(state: ClusterState | undefined, setBy: NodeId): ClusterState {
  return { merge: { version: (state?.merge?.version ?? 0) + 1, setBy } };
}

const digests = new WeakMap<ClusterState, number>();

/** A 32-bit digest of all parts; 0 when there are none. */
export function stateDigest(state: ClusterState | undefined): number {
  if (state === undefined) return 0;
  let digest = digests.get(state);
  if (digest === undefined) digests.set(state, (digest = crc32(utf8Encode(Object.values(ranksOf(state)).join(" ")))));
  return digest;
}
