/**
 * The small worlds in which tables are model-checked; `group-world.ts` lists the possible transitions. Unless a world
 * says otherwise, the tabs a, b and c have one vote each, a is the leader, and strong reads wait for a heartbeat round.
 */

import type { GroupWorldOptions, ScriptStep } from "./group-world.ts";
import type { Place } from "./world-state.ts";

interface World extends GroupWorldOptions {
  /** The situation and the property that this world checks. */
  readonly about: string;
}

const [a, b, c, d]: readonly [Place, Place, Place, Place] = [0, 1, 2, 3];
const doing =
  (what: Extract<ScriptStep, { at: Place }>["do"]) =>
  (at: Place): ScriptStep => ({ do: what, at });
const [define, add, take, read] = [doing("define"), doing("add"), doing("take"), doing("read")];
const [crash, close, start] = [doing("crash"), doing("close"), doing("start")];
const [plan, recover] = [doing("plan"), doing("recover")];
const cut = (...off: Place[]): ScriptStep => ({ do: "cut", off });
const heal = cut();

/**
 * Time passes, but on node a the monotonic clock stands still, or the wall clock is set back, or both run as slowly as
 * the lease tolerates.
 */
function oddTime(ms: number): ScriptStep {
  const slowMs = Math.ceil(ms / 1.5);
  const ways = [
    [0, ms],
    [ms, 0],
    [slowMs, slowMs],
  ] as const;
  return { do: "time", ms, odd: [a, ways] };
}

const three = { tabs: 3 };
const leased = { ...three, leaseMs: 2_000, before: [add(a), read(a)] };
const witnessed = { ...three, areServers: true, logOnly: c };
const greetings = ["news"] as const;
const links = ["news", "lost", "back"] as const;

const worlds: Readonly<Record<string, World>> = {
  "table-write-and-crash": {
    ...three,
    about: "the leader crashes during a write: the next leader applies it exactly once",
    scripts: [[take(b)], [crash(a)]],
  },
  "table-slow-disks": {
    ...three,
    about: "two writers want the last ticket, on slow disks: one gets it, when two disks have it",
    scripts: [[take(a)], [take(b)]],
    slowDisks: [a, b, c],
    strays: 1,
  },
  "table-two-writers-and-crash": {
    ...three,
    about: "two writers want the last ticket, and the leader crashes: one gets it",
    scripts: [[take(b)], [take(c)], [crash(a)]],
    slowDisks: [a],
  },
  "table-leader-closes": {
    ...three,
    about: "the leader closes and transfers leadership to a voter that may lack a write",
    scripts: [[add(b)], [close(a), read(c)]],
    strays: 1,
    prompt: greetings,
  },
  "table-leader-restarts": {
    ...three,
    about: "the leader restarts with or without the entry that it has sent",
    scripts: [
      [add(a), add(a)],
      [crash(a), start(a)],
    ],
    slowDisks: [a],
    prompt: links,
    promptNodes: [b, c],
  },
  "table-two-stand": {
    ...three,
    about: "two voters campaign after the leader crashes, even in one term, given early timers and a late message",
    scripts: [[crash(a)]],
    timers: 2,
    strays: 1,
    prompt: links,
  },
  "table-two-stand-beside-a-write": {
    ...three,
    about: "two voters with slow disks campaign while a write waits, and a timer fires early",
    scripts: [[crash(a)], [take(b)]],
    slowDisks: [b, c],
    timers: 1,
  },
  "table-read-by-round": {
    ...three,
    about: "a leader that is partitioned without knowing it serves no stale read",
    scripts: [[cut(a), add(b)], [read(a)], [read(a)]],
    strays: 1,
    prompt: greetings,
    promptNodes: [c],
  },
  "table-lease": {
    ...leased,
    about: "a leader is partitioned, and only one of its clocks may run: its lease ends before the next leader writes",
    scripts: [
      [cut(a), add(b)],
      [oddTime(3_000), read(a)],
    ],
    prompt: greetings,
    promptNodes: [c],
  },
  "table-lease-in-steps": {
    ...leased,
    about: "the same in two steps, of which the first ends the lease only by the clocks of the others",
    scripts: [
      [cut(a), add(b), read(a)],
      [oddTime(2_000), oddTime(1_000)],
    ],
    prompt: greetings,
    promptNodes: [b, c],
  },
  "table-lease-and-late-answer": {
    ...three,
    leaseMs: 2_000,
    about: "the reply to a round is delayed: the lease counts from when the round was sent",
    scripts: [[read(a)], [cut(a), { do: "time", ms: 3_000 }, add(b), read(a)]],
    strays: 1,
    prompt: greetings,
    promptNodes: [b, c],
  },
  "table-one-seat-to-three": {
    ...three,
    about: "a third tab joins during two writes, and the group grows from one voter to three",
    hasNewcomer: true,
    scripts: [[start(c)], [add(a), add(a)]],
    strays: 1,
    prompt: greetings,
  },
  "table-one-seat-to-three-and-crash": {
    ...three,
    about: "the only voter restarts during the change to three voters, and may lose the configuration entry",
    hasNewcomer: true,
    scripts: [[start(c)], [crash(a), start(a)]],
    slowDisks: [a],
    prompt: links,
    promptNodes: [b, c],
  },
  "table-one-seat-to-three-and-cut": {
    ...three,
    about: "the only voter is partitioned during the change to three voters, and both sides try to write",
    hasNewcomer: true,
    scripts: [[start(c)], [cut(a), add(a), heal], [add(b)]],
    prompt: links,
    promptNodes: [b, c],
  },
  "table-copy-beside-writes": {
    tabs: 4,
    about: "a fourth tab gets a snapshot while writes are in flight: the snapshot has only committed entries",
    hasNewcomer: true,
    scripts: [[start(d)], [add(a), add(a)]],
    slowDisks: [a, d],
    strays: 1,
    prompt: links,
    promptNodes: [c],
  },
  "table-log-replica-and-crash": {
    ...witnessed,
    about: "the leader crashes when only the log replica c may have a write: c passes it on, and hands over",
    scripts: [[add(a), crash(a), read(b)]],
    strays: 1,
    prompt: links,
  },
  "table-log-replica-restarts": {
    ...witnessed,
    about: "the log replica c restarts during a write, with or without that entry",
    scripts: [[add(a)], [crash(c), start(c)]],
    slowDisks: [c],
    prompt: [...links, "dismiss"],
    promptNodes: [a, b],
  },
  "table-log-replica-at-its-bound": {
    ...witnessed,
    logReplicas: { logReplicaBytesMax: 1 },
    about: "the log replica c has room for one entry, and b may lag: the writes go on, and outlast the leader",
    scripts: [[add(a), add(a), crash(a), read(b)]],
    prompt: links,
  },
  "table-log-replica-gets-its-copy": {
    ...three,
    logReplicas: { logReplicaAboveBytes: 0 },
    about: "a third tab votes as a log replica while its snapshot arrives, and keeps the writes after that snapshot",
    hasNewcomer: true,
    scripts: [[start(c)], [add(a)]],
    strays: 1,
    prompt: links,
    promptNodes: [a, b],
  },
  "table-old-majority-returns": {
    ...three,
    about: "c has recovered alone, and a and b come back while they write: what they had is left behind, not lost",
    before: [add(a), cut(c), plan(c), recover(c)],
    scripts: [[add(a)], [heal]],
    promptNodes: [c],
  },
  "table-two-found": {
    ...three,
    about: "two tabs bootstrap the group at the same time: only one group results",
    isUnfounded: true,
    scripts: [[define(a)], [define(b)]],
  },
  "table-three-found": {
    ...three,
    about: "all three tabs bootstrap the group at the same time, and one message is late or lost",
    isUnfounded: true,
    scripts: [[define(a)], [define(b)], [define(c)]],
    strays: 1,
    prompt: ["news", "append", "append-reply", "copy", "request", "reply"],
  },
};

export const tableWorlds = Object.entries(worlds).map(([name, world]) => ({ ...world, name }));
