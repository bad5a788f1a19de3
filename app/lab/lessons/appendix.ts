/** Lessons of the appendix about running a cluster: gray failures, lost and slow disks, and nodes that leave. */

import type { Millis } from "../../../src/core/dynamo/protocol/identifiers.ts";
import type { LabWorld } from "../model/worlds/world.ts";
import { disksOf } from "../subjects/disks.ts";
import { waitsFor, writesIn } from "../subjects/waits.ts";
import {
  type Lesson,
  type Move,
  type Observation,
  answers,
  byRead,
  get,
  halfway,
  holdersOf,
  labelsOf,
  node,
  nodesNamed,
  optionsWith,
  pauseAfter,
  put,
  round,
  wait,
  watch,
} from "./lesson.ts";

/** Among five nodes, this key's owners are c, a and d, in that order. */
const KEY = "carts/ada";
const five = optionsWith({ nodes: nodesNamed(5) });

const gray: Lesson = {
  id: "gray-failure",
  title: "Gray failure",
  idea:
    "An overloaded node may still answer pings (“are you there?”) while it ignores real requests. This is called a " +
    "gray failure.",
  takeaway:
    "A node can look healthy and still be useless. A coordinator therefore asks another node as soon as a reply is " +
    "unusually late.",
  options: five,
  before: [
    put("a", KEY, "two books", "none", { w: 3 }),
    wait(1_000),
    { do: "get", node: "a", key: KEY, r: 3 },
    wait(500),
    { do: "gray", node: "d", byMs: undefined },
  ],
  key: KEY,
  subject: waitsFor(["a", "c", "d", "e"], 600, "pings"),
  panel: "request",
  rounds: [
    round({
      question:
        "From now on, D answers pings but no requests. A client reads at A, which waits for three replies " +
        "(R = 3). What happens?",
      choices: {
        never: "The read hangs, waiting for D",
        stand: "The read succeeds after a short delay",
        error: "The read fails with an error",
      },
      action: "A client reads at A.",
      moves: [
        { do: "get", node: "a", key: KEY, r: 3 },
        watch(6_000, {
          when: halfway(({ role }) => role === "fallback"),
          says: "D’s reply is later than usual, so A asks the next node.",
        }),
      ],
      observe: (world) => {
        const last = answers(world, KEY).at(-1);
        const asked = world.trace.findLast(({ event }) => event.what === "asked");
        const ms = last !== undefined && asked !== undefined && last.at >= asked.at ? last.at - asked.at : Infinity;
        const answer = last?.event.outcome === "ok" && ms < 6_000 ? "stand" : ms < 6_000 ? "error" : "never";
        if (ms === Infinity) return { answer, seen: "The read did not finish." };
        return { answer, seen: `The read ${answer === "stand" ? "succeeded" : "failed"} after ${Math.round(ms)} ms.` };
      },
      why:
        "D answers pings, so it is never marked as down. The coordinator, A, does not rely on that: when a reply " +
        "takes longer than usual, it asks the next node in the preference list.",
    }),
  ],
  discuss: "How long should a coordinator wait before it asks another node? What does asking too early cost?",
  simplified:
    "D answers no requests at all here. In practice such a node answers some of them late, and the same rule helps.",
  section: "4.6 Handling failures, which does not cover this case",
  file: "src/core/dynamo/requests/get-coordinator.ts",
};

const amnesia: Lesson = {
  id: "amnesia",
  title: "A lost disk",
  idea:
    "A computer can lose its whole disk and restart. For a node in a browser, clearing the site’s data has the " +
    "same effect.",
  takeaway:
    "A node that has lost its disk returns as a new node, so its empty disk is never mistaken for “this key does " +
    "not exist”.",
  options: five,
  before: [
    put("a", KEY, "two books", "none", { w: 3 }),
    wait(1_000),
    { do: "wipe", node: "c", successor: "x" },
    wait(2_000),
  ],
  key: KEY,
  subject: disksOf("x", "c", "a", "d", "e"),
  panel: "key",
  rounds: [
    round({
      question:
        "C, an owner of the cart, has lost its disk. The same computer restarts as node X. What does a read at " +
        "X return?",
      choices: { nothing: "Nothing", value: "The cart with two books" },
      action: "A client reads at X.",
      moves: [
        get("x", KEY),
        watch(5_000, {
          when: halfway(({ key }) => key === KEY),
          says: "X has no copy, so it forwards the read to an owner.",
        }),
      ],
      observe: byRead(KEY, (found) => (found.length > 0 ? "value" : "nothing")),
      why:
        "A node’s identity is stored on its disk, so X is a new node that has to ask the owners. Under C’s " +
        "identity, its “not found” would count as an owner’s reply, and its write counters would repeat.",
    }),
  ],
  discuss: "What could go wrong if a node were restored from last week’s backup under its old identity?",
  simplified: "C stays in the list of members until an operator removes it.",
  section: "4.9 Adding and removing storage nodes, which does not cover this case",
  file: "src/host/browser/identity.ts",
};

/** Whether the callers of the last twenty puts noticed the slow disk. */
function lastTwentyPuts(world: LabWorld): Observation<"little" | "much"> {
  const spans = writesIn(world)
    .slice(-20)
    .map(({ ms }) => ms)
    .sort((a, b) => a - b);
  const [median, worst] = [spans[Math.floor(spans.length / 2)] ?? 0, spans.at(-1) ?? 0];
  return {
    answer: median < 200 ? "little" : "much",
    seen: `The median write took ${Math.round(median)} ms, and the slowest ${Math.round(worst)} ms.`,
  };
}

/** The first write is shown slowly, and the others at full speed. */
function twentyPuts(first: number, w: number, everyMs: Millis, says: string): readonly Move[] {
  return Array.from({ length: 20 }, (_, i): Move[] => [
    put("a", KEY, `write ${first + i}`, "own", { w }),
    ...(i === 0 ? [pauseAfter(200, says), wait(everyMs - 200)] : [{ ...watch(everyMs), hopMs: 0 }]),
  ]).flat();
}

const durability: Lesson = {
  id: "durability",
  title: "Durability and latency",
  idea:
    "A higher W puts a write on more disks before it is confirmed. What does that do to the time that a client " +
    "waits?",
  takeaway:
    "A write is as slow as the slowest of the W nodes that it waits for. With W below N, one slow node goes " +
    "unnoticed.",
  options: optionsWith({ nodes: nodesNamed(3) }),
  before: [
    ...Array.from({ length: 10 }, (_, i) => [put("a", KEY, `usual ${i + 1}`, "own"), wait(400)]).flat(),
    { do: "disk-slow", node: "c", factor: 400 },
    wait(500),
  ],
  key: KEY,
  subject: waitsFor(["a", "b", "c"], 1_000, "writes"),
  panel: "request",
  rounds: [
    round({
      question:
        "C’s disk has become 400 times slower. How fast are writes that wait for two of the three copies (W = 2)?",
      choices: { little: "About as fast as usual", much: "Much slower than usual" },
      action: "A client writes twenty times with W = 2.",
      moves: twentyPuts(1, 2, 400, "A and B have stored the first write, while C is still busy. Nineteen more follow."),
      observe: lastTwentyPuts,
      why: "Two confirmations are enough, and the two fast nodes reply first.",
    }),
    round({
      question: "C’s disk is still slow. How fast are writes that wait for all three copies (W = 3)?",
      choices: { little: "About as fast as usual", much: "Much slower than usual" },
      action: "The client writes twenty times with W = 3.",
      moves: twentyPuts(21, 3, 1_500, "A and B have stored the write, but this time A must wait for C."),
      observe: lastTwentyPuts,
      why:
        "Now every write waits for C’s disk. In a large cluster only a few requests would be this slow, and an " +
        "average would hide them. That is why Amazon measures the 99.9th percentile.",
    }),
  ],
  discuss: "For which data would you accept slower writes in return for W = 3?",
  simplified: "Twenty writes are too few for a measurement. The command npm run paper:durability makes thousands.",
  section: "6.1 Balancing performance and durability",
  file: "src/core/dynamo/requests/put-coordinator.ts",
};

const leaving: Lesson = {
  id: "leaving",
  title: "A node leaves for good",
  idea: "Computers are replaced from time to time. An operator can tell a running node to leave the cluster.",
  takeaway: "Leaving is not crashing: a node hands over its data before it goes, so no key is ever short of a copy.",
  options: five,
  before: [put("a", KEY, "two books", "none"), wait(500)],
  key: KEY,
  subject: disksOf("c", "a", "d", "b", "e"),
  panel: "plan",
  rounds: [
    round({
      question:
        "C is one of the three owners of this key, and is told to leave. How many copies exist at the moment when C " +
        "has gone?",
      choices: { two: "Two, until a repair makes a third", three: "Three", four: "Four" },
      action: "We tell C to leave, and wait until it has gone.",
      moves: [
        { do: "leave", node: "c" },
        {
          ...watch(10_000, {
            when: (world) => holdersOf(world, KEY).length > 3,
            says: "B has fetched a copy. C is still here, so for a moment there are four.",
          }),
          follows: ({ kind }) => kind === "transfer-page",
        },
      ],
      observe: (world) => {
        const holders = holdersOf(world, KEY);
        const hasLeft = node(world, "c").state === "gone";
        return {
          answer: holders.length <= 2 ? "two" : holders.length === 3 ? "three" : "four",
          seen: `C ${hasLeft ? "has gone" : "is still here"}, and the key is on ${labelsOf(holders)}.`,
        };
      },
      why:
        "A leaving node keeps serving its partitions until the new owners confirm that they have copied them. Only " +
        "then does it clear its disk.",
    }),
  ],
  discuss: "Why is removing a crashed node riskier than letting a running node leave?",
  simplified: "The handover takes seconds here. With a lot of data, it takes as long as the copying.",
  section: "4.9 Adding and removing storage nodes",
  file: "src/core/dynamo/membership/departure.ts",
};

export const lessons = [gray, amnesia, durability, leaving];
