/**
 * Every action that a user can perform in a lab world, as plain data. A run is a list of actions, so it can be stored
 * in a link and replayed exactly. Actions refer to nodes by short name and to messages by flight id. `run-link.ts`
 * encodes each kind using the fields defined here.
 *
 * Durations are whole milliseconds. `validateAction` rejects actions that are invalid in every world; the world itself
 * rejects actions that are impossible in its current state.
 */

import type { BucketPolicy } from "../../../../src/core/dynamo/membership/buckets.ts";
import {
  KEY_BYTES_MAX,
  type Millis,
  PARTITIONS_MAX,
  type RingDigest,
} from "../../../../src/core/dynamo/protocol/identifiers.ts";
import type { TokenSwap } from "../../../../src/core/dynamo/load/load-plan.ts";
import type { Message } from "../../../../src/core/dynamo/protocol/message.ts";
import { LoneSurrogateError, utf8Length } from "../../../../src/base/bytes.ts";

/** The fields of each kind of action. */
interface Actions {
  /** A client write at a node. `context` selects the context of the client's last get or last put, or none. */
  put: { node: string; key: string; value: string; context: PutContext; w?: number | undefined };
  delete: { node: string; key: string; context: PutContext; w?: number | undefined };
  get: { node: string; key: string; r?: number | undefined };
  /** Configures a bucket at this node, which propagates the change to the others. */
  bucket: { node: string; bucket: string; policy: BucketPolicy; r?: number | undefined; w?: number | undefined };
  /** Adds a node or light client, introduced by the node `via`. A light client has no capacity or zone. */
  join: { name: string; capacity: number; zone: string; via: string; light: boolean };
  /**
   * The node leaves the cluster. `planned` identifies the plan that the user saw; the action is rejected if the ring
   * has changed since.
   */
  leave: { node: string; planned?: RingDigest | undefined };
  /** An operator at `node` removes `target`. `force` proceeds even if the last copies of some data would be lost. */
  remove: { node: string; target: string; force: boolean; planned?: RingDigest | undefined };
  /** The node stops without notifying its peers. */
  crash: { node: string };
  /** The node notifies its peers and then stops. */
  close: { node: string };
  restart: { node: string };
  freeze: { node: string; forMs: Millis };
  thaw: { node: string };
  /** The node and its disk are lost; `successor` is a new node on the same computer. */
  wipe: { node: string; successor: string };
  /** Creates a network partition between the two sides, in addition to any earlier partitions. */
  cut: { side: readonly string[]; other: readonly string[] };
  /** Messages from one side to the other are lost; the opposite direction works. */
  "cut-one-way": { from: readonly string[]; to: readonly string[] };
  heal: object;
  /** Stops or restarts the server, which stores no data and introduces nodes to each other. */
  server: { down: boolean };
  /** Multiplies the latency of all messages to and from the node. A factor of 1 clears the fault. */
  slow: { node: string; factor: number };
  /** Adds latency to all messages to and from these nodes. 0 clears the fault. */
  latency: { nodes: readonly string[]; byMs: Millis };
  /** A gray failure: the node answers pings, but its replica replies this much later, or never (undefined). */
  gray: { node: string; byMs: Millis | undefined };
  /** Random message loss on all links, per thousand messages. */
  loss: { perMille: number };
  /** Offsets the node's wall clock by this much from now on. */
  skew: { node: string; byMs: Millis };
  "disk-full": { node: string; full: boolean };
  /** Flips a bit in this key's record on the node's disk. */
  "flip-bit": { node: string; key: string };
  "disk-slow": { node: string; factor: number };
  /** Moves the node's tab to the background, where timers fire at multiples of `throttleMs`. */
  hide: { node: string; throttleMs: Millis };
  unhide: { node: string };
  drop: { flight: number };
  delay: { flight: number; byMs: Millis };
  duplicate: { flight: number };
  /** Injects a fault into the next message of this kind, for worlds whose messages are too fast to select. */
  catch: { from: string; to: string; kind: CatchableKind; how: Catch; byMs: Millis };
  /**
   * Starts a load generator: clients at random nodes read and write the keys of a bucket. A `perSecond` of 0 stops it.
   * `readsPercent` percent of the requests are gets, and the rest are puts. With `zipf`, the key of rank k is requested
   * in proportion to 1/k; otherwise all keys are equally likely.
   */
  load: {
    bucket: string;
    perSecond: number;
    readsPercent: number;
    keys: number;
    zipf: boolean;
    seed: number;
    forMs: Millis;
  };
  /** An operator at `node` swaps the owners of tokens. `planned` identifies the plan that the user saw. */
  move: { node: string; swaps: readonly TokenSwap[]; planned: RingDigest };
  /** An operation that both a bucket and a table support; see `calls.ts`. A read has an empty `value`. */
  call: { node: string; store: (typeof STORES)[number]; how: (typeof CALL_HOWS)[number]; key: string; value: string };
  /** Creates or changes the partitioned table of `table-traffic.ts`. `writes` is its capacity per second. */
  "table-settings": {
    node: string;
    writes: number;
    mode: (typeof CAPACITY_MODES)[number];
    burstSeconds: number;
    splitAtBytes: number | undefined;
    splitAtWrites: number | undefined;
  };
  /** Replaces the stream of writes to that table. A `perSecond` of 0 stops it. */
  "table-load": { perSecond: number; keys: (typeof KEY_PATTERNS)[number]; forMs: Millis };
}

export type LabAction = { [Kind in keyof Actions]: { readonly do: Kind } & Readonly<Actions[Kind]> }[keyof Actions];

export type CallAction = Extract<LabAction, { do: "call" }>;
export const STORES = ["bucket", "table"] as const;
/**
 * The kinds of call. "read-any" reads a single copy: R = 1 in a bucket, or an eventually consistent read in a table.
 */
export const CALL_HOWS = ["write", "write-if-absent", "read", "read-any"] as const;
export const CAPACITY_MODES = ["per-partition", "global", "on-demand"] as const;
/** Every key; ten keys with neighbouring hashes; one key; or that key with ten different suffixes. */
export const KEY_PATTERNS = ["all", "neighbours", "one", "suffixed"] as const;

/** A function for each kind of action. */
type ForEachKind<Result> = { readonly [Kind in keyof Actions]: (act: Readonly<Actions[Kind]>) => Result };

/** The message kinds that the `catch` action supports. */
export const CATCHABLE_KINDS = [
  "replica-put",
  "replica-put-reply",
  "replica-get",
  "replica-get-reply",
  "coordinate-put",
  "coordinate-get",
  "coordinate-reply",
  "tree-request",
  "tree-reply",
  "recent-request",
  "recent-reply",
  "gossip-digest",
  "gossip-versions",
  "gossip-news",
  "gossip-entry",
  "ping",
  "pong",
] as const satisfies readonly Message["kind"][];
export type CatchableKind = (typeof CATCHABLE_KINDS)[number];
export const CATCHES = ["drop", "delay", "duplicate"] as const;
export type Catch = (typeof CATCHES)[number];

export type PutContext = "seen" | "own" | "none";

export const FACTOR_MAX = 10_000;
export const ADDED_LATENCY_MS_MAX: Millis = 60_000;
export const DURATION_MS_MAX: Millis = 24 * 3_600_000;
export const VALUE_LENGTH_MAX = 1_000;
export const NAME_LENGTH_MAX = 12;
export const ZONE_LENGTH_MAX = 32;
export const CAPACITY_MAX = 100;
export const LOAD_PER_SECOND_MAX = 500;
export const LOAD_KEYS_MAX = 10_000;
/** The maximum number of swaps in one plan. */
export const SWAPS_MAX = 64;
const BURST_SECONDS_MAX = 300;
const SPLIT_BYTES_MAX = 1_048_576;
const SIDE_MAX = 256;
const QUORUM_MAX = 255;
const FLIGHT_MAX = 2 ** 50;
const DIGEST_MAX = 2 ** 32 - 1;
const LOAD_SEED_MAX = 2 ** 32 - 1;

export function isRequest(act: LabAction): act is Extract<LabAction, { do: "put" | "get" | "delete" }> {
  return act.do === "put" || act.do === "get" || act.do === "delete";
}

export function isWriteCall({ how }: CallAction): boolean {
  return how === "write" || how === "write-if-absent";
}

/** Whether the string is a valid node name: a lowercase letter followed by lowercase letters and digits. */
export function isNodeName(text: string): boolean {
  return text.length <= NAME_LENGTH_MAX && /^[a-z][a-z0-9]*$/.test(text);
}

/** Returns an error message if the action is invalid in every world, otherwise undefined. */
export function validateAction(act: LabAction): string | undefined {
  for (const name of namesIn(act)) if (!isNodeName(name)) return validateName(name);
  return (FAULTS[act.do] as ((act: LabAction) => string | undefined) | undefined)?.(act);
}

/** The names of all nodes in the action. */
export function namesIn(act: LabAction): readonly string[] {
  const names: string[] = [];
  if ("node" in act) names.push(act.node);
  if (act.do === "remove") names.push(act.target);
  if (act.do === "join") names.push(act.name, act.via);
  if (act.do === "wipe") names.push(act.successor);
  if (act.do === "cut") names.push(...act.side, ...act.other);
  if (act.do === "catch") names.push(act.from, act.to);
  if (act.do === "latency") names.push(...act.nodes);
  if (act.do === "cut-one-way") names.push(...act.from, ...act.to);
  return names;
}

/** Additional field validation for each kind of action. */
const FAULTS: Partial<ForEachKind<string | undefined>> = {
  put: ({ key, value, w }) =>
    validateKey(key) ?? validateText("the value", value, 0, VALUE_LENGTH_MAX) ?? validateQuorum("w", w),
  delete: ({ key, w }) => validateKey(key) ?? validateQuorum("w", w),
  get: ({ key, r }) => validateKey(key) ?? validateQuorum("r", r),
  bucket: ({ bucket, policy, r, w }) =>
    validateText("the bucket", bucket, 1, 64) ??
    validateText("the policy", policy, 1, 64) ??
    (/^(siblings|last-write-wins|merge:.+)$/.test(policy) ? undefined : `${policy} is not a valid policy`) ??
    validateQuorum("r", r) ??
    validateQuorum("w", w),
  join: ({ capacity, zone }) =>
    validateNumber("capacity", capacity, 0, CAPACITY_MAX) ?? validateText("the zone", zone, 1, ZONE_LENGTH_MAX),
  leave: ({ planned = 0 }) => validateNumber("the plan", planned, 0, DIGEST_MAX),
  remove: ({ planned = 0 }) => validateNumber("the plan", planned, 0, DIGEST_MAX),
  freeze: ({ forMs }) => validateNumber("the time", forMs, 1, DURATION_MS_MAX),
  cut: ({ side, other }) => validateSide(side) ?? validateSide(other) ?? validateOverlap(side, other),
  "cut-one-way": ({ from, to }) => validateSide(from) ?? validateSide(to) ?? validateOverlap(from, to),
  slow: ({ factor }) => validateNumber("the factor", factor, 1, FACTOR_MAX),
  latency: ({ nodes, byMs }) =>
    validateSide(nodes) ?? validateNumber("the added latency", byMs, 0, ADDED_LATENCY_MS_MAX),
  gray: ({ byMs = 0 }) => validateNumber("the time", byMs, 0, DURATION_MS_MAX),
  loss: ({ perMille }) => validateNumber("the loss per thousand", perMille, 0, 1_000),
  skew: ({ byMs }) => validateNumber("the skew", byMs, -DURATION_MS_MAX, DURATION_MS_MAX),
  "flip-bit": ({ key }) => validateKey(key),
  "disk-slow": ({ factor }) => validateNumber("the factor", factor, 1, FACTOR_MAX),
  hide: ({ throttleMs }) => validateNumber("the time between timers", throttleMs, 1, DURATION_MS_MAX),
  drop: ({ flight }) => validateNumber("the flight", flight, 1, FLIGHT_MAX),
  delay: ({ flight, byMs }) =>
    validateNumber("the flight", flight, 1, FLIGHT_MAX) ?? validateNumber("the time", byMs, 1, DURATION_MS_MAX),
  duplicate: ({ flight }) => validateNumber("the flight", flight, 1, FLIGHT_MAX),
  catch: ({ from, to, kind, how, byMs }) =>
    validateOverlap([from], [to]) ??
    (CATCHABLE_KINDS.includes(kind) ? undefined : `messages of kind ${kind} cannot be caught`) ??
    (CATCHES.includes(how) ? undefined : `${how} is not a valid message fault`) ??
    validateNumber("the time", byMs, how === "delay" ? 1 : 0, how === "delay" ? ADDED_LATENCY_MS_MAX : 0),
  load: ({ bucket, perSecond, readsPercent, keys, seed, forMs }) =>
    validateText("the bucket", bucket, 1, 64) ??
    validateNumber("the rate", perSecond, 0, LOAD_PER_SECOND_MAX) ??
    validateNumber("the share of reads", readsPercent, 0, 100) ??
    validateNumber("the number of keys", keys, 1, LOAD_KEYS_MAX) ??
    validateNumber("the seed", seed, 0, LOAD_SEED_MAX) ??
    validateNumber("the time", forMs, 1, DURATION_MS_MAX),
  move: ({ swaps, planned }) => validateSwaps(swaps) ?? validateNumber("the plan", planned, 0, DIGEST_MAX),
  call: ({ store, how, key, value }) =>
    (STORES.includes(store) ? undefined : `${store} is neither a bucket nor a table`) ??
    (CALL_HOWS.includes(how) ? undefined : `${how} is not a valid kind of call`) ??
    validateKey(key) ??
    validateText("the value", value, 0, VALUE_LENGTH_MAX),
  "table-settings": ({ writes, mode, burstSeconds, splitAtBytes = 1, splitAtWrites = 1 }) =>
    (CAPACITY_MODES.includes(mode) ? undefined : `${mode} is not a valid kind of capacity`) ??
    validateNumber("the capacity", writes, 1, LOAD_PER_SECOND_MAX) ??
    validateNumber("the burst", burstSeconds, 1, BURST_SECONDS_MAX) ??
    validateNumber("the size", splitAtBytes, 1, SPLIT_BYTES_MAX) ??
    validateNumber("the rate", splitAtWrites, 1, LOAD_PER_SECOND_MAX),
  "table-load": ({ perSecond, keys, forMs }) =>
    (KEY_PATTERNS.includes(keys) ? undefined : `${keys} is not a valid choice of keys`) ??
    validateNumber("the rate", perSecond, 0, LOAD_PER_SECOND_MAX) ??
    validateNumber("the time", forMs, 1, DURATION_MS_MAX),
};

function validateQuorum(what: string, given = 1): string | undefined {
  return validateNumber(what, given, 1, QUORUM_MAX);
}

function validateNumber(what: string, given: number, min: number, max: number): string | undefined {
  return Number.isInteger(given) && given >= min && given <= max
    ? undefined
    : `${what} is ${given}, but must be a whole number from ${min} to ${max}`;
}

/** Returns an error message unless the string is valid Unicode and has `min` to `max` characters. */
export function validateText(what: string, text: string, min: number, max: number): string | undefined {
  if (text.length < min || text.length > max)
    return `${what} has ${text.length} characters, but must have ${min} to ${max}`;
  return lengthOf(text) === undefined ? `${what} is not valid Unicode` : undefined;
}

function validateKey(key: string): string | undefined {
  const bytes = lengthOf(key);
  return bytes === undefined || bytes < 1 || bytes > KEY_BYTES_MAX
    ? `a key must be a string of 1 to ${KEY_BYTES_MAX} bytes`
    : undefined;
}

function validateName(name: string): string {
  return `${name} is not a valid node name: use 1 to ${NAME_LENGTH_MAX} of a-z and 0-9, starting with a letter`;
}

function validateSide(side: readonly string[]): string | undefined {
  return side.length >= 1 && side.length <= SIDE_MAX ? undefined : `a side must have 1 to ${SIDE_MAX} nodes`;
}

function validateSwaps(swaps: readonly TokenSwap[]): string | undefined {
  if (swaps.length < 1 || swaps.length > SWAPS_MAX) return `a plan must swap 1 to ${SWAPS_MAX} pairs of tokens`;
  const faults = swaps.flat().map((token) => validateNumber("a token", token, 0, PARTITIONS_MAX - 1));
  return faults.find((fault) => fault !== undefined);
}

function validateOverlap(side: readonly string[], other: readonly string[]): string | undefined {
  const both = side.find((node) => other.includes(node));
  return both === undefined ? undefined : `${both} is on both sides`;
}

/** The length in bytes; undefined if the text has no UTF-8 encoding. */
function lengthOf(text: string): number | undefined {
  try {
    return utf8Length(text);
  } catch (error) {
    if (error instanceof LoneSurrogateError) return undefined;
    throw error;
  }
}

/** Describes the action for the trace. */
export function describeAct(act: LabAction): string {
  return (DESCRIPTIONS[act.do] as (act: LabAction) => string)(act);
}

const MODE_WORDS = { "per-partition": "in equal shares", global: "in total", "on-demand": "at first" };

const DESCRIPTIONS: ForEachKind<string> = {
  put: ({ node, key, value }) => `${node} put ${key} ${value}`,
  delete: ({ node, key }) => `${node} delete ${key}`,
  get: ({ node, key }) => `${node} get ${key}`,
  bucket: ({ node, bucket, policy }) => `${node} bucket ${bucket} ${policy}`,
  join: ({ name, light, via }) => `${name} joins${light ? " as a light client" : ""} via ${via}`,
  leave: ({ node }) => `${node} is told to leave`,
  remove: ({ node, target, force }) => `${node} is told to remove ${target}${force ? " by force" : ""}`,
  crash: ({ node }) => `crash ${node}`,
  close: ({ node }) => `close ${node}`,
  restart: ({ node }) => `restart ${node}`,
  freeze: ({ node, forMs }) => `freeze ${node} for ${forMs} ms`,
  thaw: ({ node }) => `thaw ${node}`,
  wipe: ({ node, successor }) => `${node} is lost with its disk; ${successor} takes its place`,
  cut: ({ side, other }) => `cut ${side.join(" ")} | ${other.join(" ")}`,
  "cut-one-way": ({ from, to }) => `cut ${from.join(" ")} > ${to.join(" ")}`,
  heal: () => "heal",
  server: ({ down }) => (down ? "the server stops" : "the server starts again"),
  slow: ({ node, factor }) => `slow ${node} ${factor}x`,
  latency: ({ nodes, byMs }) =>
    byMs === 0
      ? `no latency is added to ${nodes.join(" ")} any more`
      : `${byMs} ms of latency are added to ${nodes.join(" ")}`,
  gray: ({ node, byMs }) => `gray ${node} ${byMs === undefined ? "never" : `${byMs} ms`}`,
  loss: ({ perMille }) => `loss ${perMille / 10}%`,
  skew: ({ node, byMs }) => `the clock of ${node} is wrong by ${byMs} ms`,
  "disk-full": ({ node, full }) => `the disk of ${node} ${full ? "is full" : "has room"}`,
  "flip-bit": ({ node, key }) => `a bit of ${key} flips on the disk of ${node}`,
  "disk-slow": ({ node, factor }) => `the disk of ${node} ${factor}x`,
  hide: ({ node, throttleMs }) => `hide ${node}, timers every ${throttleMs} ms`,
  unhide: ({ node }) => `unhide ${node}`,
  drop: ({ flight }) => `drop message ${flight}`,
  delay: ({ flight, byMs }) => `delay message ${flight} by ${byMs} ms`,
  duplicate: ({ flight }) => `duplicate message ${flight}`,
  catch: ({ from, to, kind, how, byMs }) =>
    `${how} the next ${kind} ${from} > ${to}${how === "delay" ? ` by ${byMs} ms` : ""}`,
  load: ({ bucket, perSecond, readsPercent, keys, zipf, forMs }) =>
    perSecond === 0
      ? "the load is ended"
      : `load on ${bucket}: ${perSecond} a second, ${readsPercent}% gets, of ${keys} keys` +
        `${zipf ? ", few of them hot" : ""}, for ${forMs} ms`,
  move: ({ node, swaps }) => `${node} is told to swap tokens: ${swaps.map((swap) => swap.join("-")).join(", ")}`,
  call: ({ node, store, how, key, value }) => `${node} ${store}: ${how} ${key} ${value}`.trimEnd(),
  "table-settings": ({ writes, mode }) => `the table allows ${writes} writes a second ${MODE_WORDS[mode]}`,
  "table-load": ({ perSecond }) => `clients send ${perSecond} writes a second to the table`,
};

/** All kinds of actions. */
export const ACTION_KINDS = Object.keys(DESCRIPTIONS) as readonly LabAction["do"][];
