/**
 * The small clusters that are searched completely. Each asks a question to which some order of deliveries,
 * writes and faults might give the wrong answer. Members are a, b, c and, where needed, d. Unless a world says
 * otherwise, n=3, r=2, w=2, every member holds every key, and the member that is asked coordinates.
 */

import { type ClusterParameters, type Config, parametersFrom } from "../../core/dynamo/protocol/config.ts";
import type { ClientStep, Place, SmallWorldOptions } from "./world-state.ts";

interface World extends Omit<SmallWorldOptions, "makeNode"> {
  /** The question that this world answers. */
  readonly about: string;
}
export type NamedWorld = World & { readonly name: string };

const [a, b, c]: readonly [Place, Place, Place] = [0, 1, 2];
const parameters: ClusterParameters = parametersFrom({ n: 3, r: 2, w: 2, partitions: 4 });
const three = { members: 3, parameters };
/** a and b own KEY, and c is their stand-in. */
const pair = { members: 3, parameters: { ...parameters, n: 2 } };

/** a and b own KEY, and there are no other members. */
const two = { members: 2, parameters: { ...parameters, n: 2 } };
/**
 * The first quorum member of KEY reaps tombstones as soon as it has read them, which it does every REAP_MS. No
 * other periodic work happens within that time.
 */
const REAP_MS = 100;
const NEVER_MS = 1e9;
const reaping = (first: Place, more: Partial<Config> = {}) => ({
  configOf: (place: Place): Partial<Config> => ({
    ...more,
    reapAfterMs: 0,
    scrubMs: place === first ? REAP_MS : NEVER_MS,
    gossipMs: NEVER_MS,
    pingMs: NEVER_MS,
    antiEntropyMs: NEVER_MS,
    clockJumpMs: NEVER_MS,
  }),
});
const reapingPair = { ...two, ...reaping(a) };
const timeToReap = { kind: "time-passes", ms: REAP_MS } as const;

/** c forwards its puts, and is lent an actor as soon as a clock has a spare entry. */
const lending = { ...pair, configOf: (): Partial<Config> => ({ spareClockEntriesMax: 0 }) };

const KEY = "carts/ada";
/** A key in a different partition from KEY. */
const OTHER = "carts/bob";

const put = (at: Place, more: Partial<ClientStep> = {}): ClientStep => ({ do: "put", at, key: KEY, ...more });
const change = (at: Place, more: Partial<ClientStep> = {}): ClientStep => put(at, { replacing: true, ...more });
const erase = (at: Place, more: Partial<ClientStep> = {}): ClientStep => ({ do: "delete", at, key: KEY, ...more });
const cut = (...links: readonly (readonly [Place, Place])[]) => ({ kind: "cut", links }) as const;
const get = (at: Place, more: Partial<ClientStep> = {}): ClientStep => ({ do: "get", at, key: KEY, ...more });

const worlds: Readonly<Record<string, World>> = {
  "two-puts": {
    ...three,
    about: "two puts without context at two coordinators: both are siblings everywhere",
    clients: [[put(a)], [put(b)]],
  },
  "two-puts-one-coordinator": {
    ...three,
    about: "two puts without context at one coordinator: dots keep both, unlike plain version vectors",
    clients: [[put(a)], [put(a)], [get(b)]],
  },
  "read-then-write": {
    ...three,
    about: "a read and a write with its context, while another client writes",
    clients: [[put(a), get(a), change(a)], [put(b)]],
  },
  delete: {
    ...three,
    about: "a concurrent put and delete, and a read",
    prepared: [put(a)],
    clients: [[put(a)], [erase(b), get(c)]],
  },
  "deleted-stays-deleted": {
    ...three,
    about: "a delete that had seen the value, while a node that missed it returns",
    prepared: [put(a)],
    clients: [[get(a), erase(a, { replacing: true })]],
    faults: [cut([a, c], [b, c])],
  },
  "four-puts-and-a-delete": {
    ...three,
    about: "two clients that replace their own writes; one of them finally deletes",
    prepared: [put(a)],
    clients: [
      [put(a), change(a)],
      [put(b), erase(b, { replacing: true })],
    ],
  },
  "same-beside-a-put": {
    ...three,
    about: 'replicas answer "same" while a put replaces that version, at them and at the coordinator',
    prepared: [put(a)],
    clients: [[get(a)], [get(b), change(b), get(a)]],
  },
  "shared-flush": {
    ...two,
    about: "the shared flush begins at any point of two puts, and a commit fails, which may be the flush",
    clients: [[put(a), change(a)]],
    faults: [
      { kind: "time-passes", ms: 100 },
      { kind: "fail-commit", node: b },
    ],
  },
  "two-keys": {
    ...three,
    about: "two keys that share disks and links",
    clients: [[put(a)], [put(a, { key: OTHER }), get(b, { key: OTHER })]],
  },
  "coordinator-crash": {
    ...three,
    about: "the coordinator crashes during a put, restarts and coordinates the next one: it takes a new actor",
    prepared: [put(a)],
    clients: [[put(a), put(a)]],
    faults: [{ kind: "crash", node: a }],
  },
  "answers-to-an-earlier-start": {
    ...three,
    about:
      "a replica answers a request from before the coordinator's crash: the reply must not count for a new request",
    clients: [[put(a), put(a)]],
    faults: [{ kind: "crash", node: a }],
  },
  "replica-crash": {
    ...three,
    about: "a replica is away: its hint is kept and delivered while the coordinator continues to write",
    clients: [[put(a), put(a)]],
    faults: [{ kind: "crash", node: c }],
  },
  "stand-in": {
    members: 4,
    parameters,
    about: "an owner is away: the fourth node keeps the hint",
    clients: [[put(a)]],
    faults: [{ kind: "crash", node: c }],
  },
  cut: {
    ...three,
    about: "one node is cut off, and both sides write",
    prepared: [put(a)],
    clients: [[put(a)], [put(c, { w: 1 })]],
    faults: [cut([a, c], [b, c])],
  },
  "one-link-cut": {
    ...three,
    about: "two nodes cannot reach each other, but the third reaches both",
    clients: [[put(a)], [put(c)]],
    faults: [cut([a, c])],
  },
  "owners-asked": {
    ...pair,
    about: "pw=2 and pr=1 of two owners overlap, though one owner is slow and a stand-in has answered for it",
    clients: [[put(a, { pw: 2 }), get(b, { r: 1, pr: 1 })]],
    faults: [{ kind: "time-passes", ms: 400 }],
  },
  wipe: {
    ...three,
    about: "a disk is lost for good, before or after the acknowledgement",
    clients: [[put(a), get(b), change(b)]],
    faults: [{ kind: "wipe", node: a }],
  },
  "failed-commit": {
    ...three,
    about: "a commit of the coordinator fails, applied or not, and the coordinator continues to write",
    prepared: [put(a)],
    clients: [[put(a), put(a)], [put(b)]],
    faults: [{ kind: "fail-commit", node: a }],
  },
  "failed-load": {
    ...three,
    about: "a record cannot be read: it is never taken for missing",
    prepared: [put(a)],
    restarted: [a, b, c],
    clients: [[get(a), change(a)]],
    faults: [{ kind: "fail-load", node: a }],
  },
  retry: {
    ...three,
    about: "a client retries a put at a second coordinator while the first still works on it: one sibling, two dots",
    clients: [[put(a, { operation: "x" })], [put(b, { operation: "x" })], [get(c)]],
  },
  "slow-replies": {
    ...three,
    about: "the timers for slow replies fire at any point: hints are kept for owners that answer after all",
    clients: [[put(a)], [put(b)]],
    faults: [{ kind: "time-passes", ms: 400 }],
  },
  transfer: {
    ...three,
    about: "a new owner copies the existing data while two clients write",
    joining: [c],
    prepared: [put(a)],
    clients: [[put(a)], [put(b)]],
    exploresMembershipCommits: true,
  },
  "crash-beside-a-put": {
    ...three,
    about: "the coordinator crashes and restarts while another node writes",
    prepared: [put(a)],
    clients: [[put(a)], [put(b, { w: 1 })]],
    faults: [{ kind: "crash", node: a }],
  },
  "two-crashes": {
    ...three,
    about: "two nodes crash and restart",
    prepared: [put(a)],
    clients: [[put(a)]],
    faults: [
      { kind: "crash", node: a },
      { kind: "crash", node: b },
    ],
  },
  "delete-and-crash": {
    ...three,
    about: "a node crashes, misses a delete and restarts",
    prepared: [put(a)],
    clients: [[get(a), erase(a, { replacing: true })]],
    faults: [{ kind: "crash", node: c }],
  },
  "stand-in-crash": {
    ...pair,
    about: "an owner is unreachable, and the stand-in that keeps its hint crashes",
    clients: [[put(a)]],
    faults: [cut([a, b]), { kind: "crash", node: c }],
  },
  "stand-in-coordinates": {
    ...pair,
    about: "a node that is not an owner accepts a put while it is cut off: it keeps only hints",
    clients: [[put(c, { w: 1 }), put(c, { w: 1 })]],
    faults: [cut([a, c], [b, c])],
  },
  "wipe-beside-a-put": {
    ...three,
    about: "a disk is lost for good while another node coordinates",
    clients: [[put(a)], [put(c)]],
    faults: [{ kind: "wipe", node: a }],
  },
  "transfer-and-crash": {
    ...pair,
    about: "a new owner crashes during its transfer, while the former owner accepts a write",
    joining: [b],
    prepared: [put(a)],
    clients: [[put(c)]],
    faults: [{ kind: "crash", node: b }],
    exploresMembershipCommits: true,
  },
  "failed-commit-and-crash": {
    ...three,
    about: "a commit fails, and its node crashes later",
    prepared: [put(a)],
    clients: [[put(a), put(a)]],
    faults: [
      { kind: "fail-commit", node: a },
      { kind: "crash", node: a },
    ],
  },
  "failed-load-beside-a-put": {
    ...three,
    about: "a record cannot be read while others change it",
    prepared: [put(a)],
    restarted: [a, b, c],
    clients: [[get(a), change(a)], [put(b)]],
    faults: [{ kind: "fail-load", node: a }],
  },
  reap: {
    ...reapingPair,
    about: "a tombstone is reaped",
    prepared: [put(a), get(a), erase(a, { replacing: true })],
    clients: [],
    faults: [timeToReap],
  },
  "reap-beside-a-put": {
    ...reapingPair,
    about: "a tombstone is reaped while a client writes the key again without a context",
    prepared: [put(a), change(a), erase(a, { replacing: true })],
    clients: [[put(b), put(b)]],
    faults: [timeToReap],
  },
  "reap-beside-old-contexts": {
    ...reapingPair,
    about: "a tombstone is reaped while clients write the key again with a context read before or after it",
    prepared: [put(a), put(b), get(a), erase(a, { replacing: true })],
    clients: [
      [get(b), change(b)],
      [get(a), change(a)],
    ],
    faults: [timeToReap],
  },
  "shorten-beside-old-contexts": {
    ...two,
    ...reaping(a, { spareClockEntriesMax: 0 }),
    about: "a clock is shortened while clients write the key with an old context, a new one, or none",
    prepared: [put(a), change(b)],
    clients: [[get(a), change(a)], [put(b)]],
    faults: [timeToReap],
  },
  "two-borrowers": {
    ...lending,
    about: "two puts borrow from one coordinator at once: an actor is lent again only after its dot has arrived",
    prepared: [put(a), change(b)],
    clients: [[put(c)], [put(c)]],
  },
  "loan-and-late-frame": {
    ...lending,
    about: "a put is lent a dot and replaced, and then the network delivers one of its attempts again",
    prepared: [put(a), change(b)],
    clients: [[put(c), change(c)]],
    faults: [{ kind: "repeat", from: c, to: a }],
  },
  "lender-crash": {
    ...lending,
    about: "the lender crashes at any point, so its reply may be lost: the put has one dot at either coordinator",
    prepared: [put(a), change(b), put(c)],
    clients: [[put(c)]],
    faults: [{ kind: "crash", node: a }],
  },
  "shorten-and-late-frame": {
    ...two,
    ...reaping(a, { spareClockEntriesMax: 0 }),
    about: "a value is replaced and the clock shortened, and then the network delivers the value again",
    clients: [[put(a), change(b)]],
    faults: [{ kind: "repeat", from: a, to: b }, timeToReap],
  },
  "reap-and-late-frame": {
    ...reapingPair,
    about: "a value is deleted and reaped, and then the network delivers the put again",
    clients: [[put(a), erase(a, { replacing: true })]],
    faults: [{ kind: "repeat", from: a, to: b }, timeToReap],
  },
  "reap-and-late-reply": {
    ...reapingPair,
    about: "a value is read, deleted and reaped, and then the reply to the read arrives again",
    prepared: [put(a)],
    clients: [[get(b)], [get(a), erase(a, { replacing: true })]],
    faults: [{ kind: "repeat", from: a, to: b }, timeToReap],
  },
  "reap-and-crash": {
    ...reapingPair,
    about: "a member that is asked crashes and restarts during a delete and its reaping",
    clients: [[put(a), erase(a, { replacing: true })]],
    faults: [{ kind: "crash", node: b }, timeToReap],
  },
  "reap-and-crash-of-the-asker": {
    ...reapingPair,
    about: "the member that asks crashes and restarts during a delete and its reaping",
    clients: [[put(b), erase(b, { replacing: true })]],
    faults: [{ kind: "crash", node: a }, timeToReap],
  },
  "reap-and-crash-and-late-frame": {
    ...reapingPair,
    about: "a member that is asked crashes and restarts, and the network delivers the put again",
    clients: [[put(a), erase(a, { replacing: true })]],
    faults: [{ kind: "repeat", from: a, to: b }, { kind: "crash", node: b }, timeToReap],
  },
  "reap-and-cut": {
    ...reapingPair,
    about: "the link between the members fails during a delete and its reaping",
    clients: [[put(a), erase(a, { replacing: true })]],
    faults: [cut([a, b]), timeToReap],
  },
  "reap-and-wipe": {
    ...reapingPair,
    about: "a disk is lost for good during a delete and its reaping",
    clients: [[put(a), erase(a, { replacing: true })]],
    faults: [{ kind: "wipe", node: b }, timeToReap],
  },
  "reap-and-failed-commit": {
    ...reapingPair,
    about: "a commit fails, applied or not, during a delete and its reaping",
    clients: [[put(a), erase(a, { replacing: true })]],
    faults: [{ kind: "fail-commit", node: b }, timeToReap],
  },
  "reap-and-join": {
    ...reapingPair,
    about: "a new owner copies the existing data while a tombstone is reaped",
    joining: [b],
    prepared: [put(a)],
    clients: [[get(a), erase(a, { replacing: true })]],
    faults: [timeToReap],
  },
  "reap-and-hint": {
    ...pair,
    ...reaping(a),
    about: "a node that is not an owner keeps a hint of the deleted value, while the owners have the tombstone",
    clients: [[put(a), erase(a, { replacing: true })]],
    faults: [cut([a, b]), timeToReap],
  },
  "reap-beside-a-slow-put": {
    ...reapingPair,
    about: "all members have the tombstone, but its coordinator still waits for a reply to the deleted put",
    clients: [[put(a, { w: 1 }), erase(a, { w: 1, replacing: true })]],
    faults: [cut([a, b]), timeToReap],
  },
  "reap-and-late-hint": {
    ...pair,
    ...reaping(a, { hintScanMs: REAP_MS }),
    about: "a hint of the deleted value is sent to a node that is not an owner, and arrives again later",
    clients: [[put(a, { w: 1 }), erase(a, { w: 1, replacing: true })]],
    faults: [cut([a, b]), { kind: "repeat", from: a, to: c }, timeToReap],
  },
  "reap-among-three": {
    ...three,
    ...reaping(a),
    about: "three owners, one of which misses the delete",
    prepared: [put(a)],
    clients: [[get(a), erase(a, { replacing: true })]],
    faults: [cut([a, c], [b, c]), timeToReap],
  },
};

export const exploredWorlds: readonly NamedWorld[] = Object.entries(worlds).map(([name, world]) => ({
  ...world,
  name,
}));
