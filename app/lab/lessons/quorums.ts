/** Lessons about quorums: a failed write and a stale read. */

import type { LabWorld } from "../model/worlds/world.ts";
import { quorumSets } from "../subjects/quorum-sets.ts";
import {
  type Lesson,
  type Observation,
  answers,
  byRead,
  get,
  halfway,
  labelsOf,
  lastFound,
  nodesNamed,
  optionsWith,
  pauseAfter,
  put,
  quoted,
  repliersTo,
  round,
  wait,
  watch,
} from "./lesson.ts";

/** Among five nodes, this key's owners are C, A and D, and its fallbacks are E and B. */
const KEY = "carts/ada";
const strict = optionsWith({ nodes: nodesNamed(3) });

const quorums: Lesson = {
  id: "quorums",
  title: "Read and write quorums",
  idea:
    "A key has N copies. A write succeeds when W nodes have confirmed it, and a read when R nodes have replied. " +
    "These numbers are called quorums.",
  takeaway:
    "If R + W > N, a read quorum overlaps the quorum of every confirmed write. A failed write is not undone, and " +
    "may still take effect later.",
  options: strict,
  before: [
    put("a", KEY, "old", "none", { w: 3 }),
    wait(1_000),
    get("a", KEY),
    wait(500),
    { do: "cut", side: ["a"], other: ["b", "c"] },
    wait(500),
  ],
  key: KEY,
  subject: quorumSets(["a", "b", "c"], "old", strict.parameters),
  panel: "request",
  rounds: [
    round({
      question:
        "A write needs two of the three nodes (W = 2). A is cut off, and a client writes “new” there. What is the " +
        "client told?",
      choices: { ok: "The write succeeded", failed: "The write failed" },
      action: "A client writes at A, which cannot reach the other nodes.",
      moves: [
        put("a", KEY, "new", "seen"),
        pauseAfter(100, "A has “new” on its disk, and is waiting for a second node to confirm."),
        wait(7_900),
      ],
      observe: (world) => {
        const outcome = answers(world, KEY).at(-1)?.event.outcome ?? "none";
        return {
          answer: outcome === "ok" ? "ok" : "failed",
          seen: outcome === "ok" ? "Two nodes confirmed it." : "Too few nodes replied in time.",
        };
      },
      why: "Two nodes must confirm the write, and only A could.",
    }),
    round({
      question:
        "The write failed. The network heals, and half a minute later a client reads at B. What does the read " +
        "return?",
      choices: { before: "“old”", after: "“new”", both: "Both" },
      action: "We heal the network, wait, and read at B.",
      moves: [
        { do: "heal" },
        pauseAfter(30_000, "A is connected again, and has passed on its value. Now the client reads at B."),
        get("b", KEY),
        wait(1_000),
      ],
      observe: byRead(KEY, (found) => (found.length > 1 ? "both" : found[0] === "new" ? "after" : "before")),
      why:
        "A kept the value on its disk, and passed it on when the network healed. That all copies agree in the end, " +
        "once writes stop, is called eventual consistency.",
    }),
    round({
      setup: [
        get("a", KEY),
        wait(500),
        { do: "cut", side: ["a"], other: ["c"] },
        put("a", KEY, "newest", "seen"),
        wait(300),
        { do: "crash", node: "a" },
      ],
      question:
        "A and B confirmed a write of “newest”, which never reached C. Then A crashed. A client reads at C with " +
        "R = 2. What does the read do?",
      choices: { stale: "It returns “new”", fresh: "It returns “newest”", error: "It fails" },
      action: "A client reads at C.",
      moves: [
        get("c", KEY),
        watch(3_000, {
          when: halfway(({ key }) => key === KEY),
          says: "C’s own copy is out of date, but one reply is not enough.",
        }),
      ],
      observe: (world) => lastRead(world, "newest"),
      why:
        "Two of three nodes confirmed the write, and two of three replied. As R + W > N, one node must be in both. " +
        "The read then repaired C’s copy.",
    }),
  ],
  discuss: "Your payment timed out. Have you paid?",
  simplified:
    "With more nodes on its side, A would have used them as fallbacks for the missing owners, and the write would " +
    "have succeeded. The next lesson shows what that costs. Overlap alone is not linearizability: while a write " +
    "is under way, one read can return it and a later read miss it.",
  section: "4.5 Execution of get and put operations",
  file: "src/core/dynamo/requests/put-coordinator.ts",
};

function lastRead(world: LabWorld, latest = "new"): Observation<"fresh" | "stale" | "error"> {
  const [last, found] = [answers(world, KEY).at(-1), lastFound(world, KEY)];
  if (last?.event.outcome !== "ok") return { answer: "error", seen: "Too few nodes replied in time." };
  return {
    answer: found.includes(latest) ? "fresh" : "stale",
    seen: `${labelsOf(repliersTo(last, world))} replied, and the read returned ${quoted(found)}.`,
  };
}
const READS = { fresh: "It returns “new”", stale: "It returns “old”", error: "It fails" };

const staleRead: Lesson = {
  id: "stale-read",
  title: "Sloppy quorums",
  idea:
    "Any two of a key’s three owners overlap with any other two. But Dynamo’s quorums are sloppy: if an owner cannot " +
    "be reached, a fallback node takes its place.",
  takeaway:
    "R + W > N finds the last confirmed write only if reads and writes count the same N owners. Dynamo also counts " +
    "fallbacks, so it stays available in a network partition, but a read can be stale.",
  // With jitter, chance would decide whether the owner D or the fallback E confirms the write.
  options: optionsWith({ nodes: nodesNamed(5), jitterMs: 0 }),
  before: [
    put("a", KEY, "old", "none", { w: 3 }),
    wait(1_000),
    { do: "cut", side: ["b", "c"], other: ["a", "d", "e"] },
    wait(10_000),
    put("a", KEY, "new", "own"),
    wait(1_000),
  ],
  key: KEY,
  subject: quorumSets(["b", "c", "a", "d", "e"], "old", strict.parameters),
  panel: "request",
  rounds: [
    round({
      question:
        "B and C are cut off. A write of “new” at A was confirmed (W = 2). Now a client reads at C with R = 2. " +
        "What does the read do?",
      choices: READS,
      action: "A client reads at C.",
      moves: [
        get("c", KEY),
        watch(3_000, {
          when: halfway(({ key }) => key === KEY),
          says: "C cannot reach the other two owners, so it asks the fallback B.",
        }),
      ],
      observe: lastRead,
      why:
        "This is a stale read, although R + W > N. A sloppy quorum counts fallbacks as well as owners, so the write " +
        "and the read each found two nodes, and had none in common.",
    }),
    round({
      question: "Now B crashes, which leaves C without a fallback. The client reads at C again. What does the read do?",
      choices: READS,
      action: "B crashes, and the client reads at C.",
      moves: [
        { do: "crash", node: "b" },
        get("c", KEY),
        pauseAfter(100, "C has its own copy, and is waiting for a second reply."),
        wait(8_900),
      ],
      observe: lastRead,
      why:
        "A strict quorum, which counts only owners, would have failed like this the first time, too. On this side " +
        "of the partition, a read can be stale or it can fail, but it cannot be up to date.",
    }),
  ],
  discuss: "For which data is an old answer better than no answer? For which is it worse?",
  simplified:
    "The partition lasts as long as the lesson. Once it heals, E delivers its hint to C, and reads return “new” " +
    "again.",
  section: "4.5 Execution of get and put operations, and 4.6 Handling failures",
  file: "src/core/dynamo/requests/get-coordinator.ts",
};

export const lessons = [quorums, staleRead];
