/** The "Break it" task in which the student finds a key's owners on the ring, and crashes exactly those. */

import type { DoneAct } from "../model/time/timeline.ts";
import type { LabWorld } from "../model/worlds/world.ts";
import { count } from "../../shared/words.ts";
import { type Move, get, holdersOf, put, wait } from "../lessons/lesson.ts";
import { nodeLabel } from "../node-label.ts";
import type { Progress } from "./assignment.ts";
import { historyOf } from "./key-history.ts";
import { labels, seeded, walkOf } from "./seeded.ts";

export const keyOffline = seeded(
  {
    id: "key-offline",
    title: "Take one key offline",
    discuss: "Which other keys went offline with it? What changes with a hundred nodes?",
  },
  ({ options, names, key }) => {
    const { owners } = walkOf(options, key);
    const reader = names.find((name) => !owners.includes(name))!;
    return {
      before: [put(reader, key, "one book", "none"), wait(2_000)],
      without: "owners",
      // The copies would give the owners away.
      valueWords: () => "",
      panel: "node",
      question:
        `N = 3, and the pin on the ring marks ${key}. Crash three nodes so that no running node has a copy, and ` +
        "then read the key at another node.",
      task: {
        by: "doing",
        forbids: (act) =>
          act.do === "crash" || act.do === "get" ? undefined : "In this task, you may only crash nodes and read.",
        judge: (world, acts) => judge(world, acts, key, options.parameters.n),
        moves: [...owners.map((node): Move => ({ do: "crash", node })), wait(1_000), get(reader, key), wait(10_000)],
        words: `Crash ${labels(owners)}, and read at ${nodeLabel(reader)}`,
      },
      why:
        "The copies are on the first three different nodes clockwise from the key. Only keys with exactly these " +
        "owners are offline. Every other key still has a copy.",
    };
  },
);

function judge(world: LabWorld, acts: readonly DoneAct[], key: string, n: number): Progress {
  const crashes = acts.filter(({ act }) => act.do === "crash");
  const faults = crashes.length;
  const report = (summary: string, hint?: string): Progress => ({
    done: hint === undefined,
    summary,
    faults,
    ...(hint !== undefined && { hint }),
  });
  const WALK = "Start at the pin, and walk clockwise until you have met three different nodes.";
  if (faults < n) return report(`You have crashed ${faults} of ${n} nodes.`, WALK);
  if (faults > n)
    return report(`You have crashed ${count(faults, "node")}, but ${n} are enough.`, `Start again. ${WALK}`);
  if (holdersOf(world, key).some(({ state }) => state === "running"))
    return report("A running node still has a copy.", `Start again. ${WALK}`);
  const isReadLast =
    acts.findLastIndex(({ act }) => act.do === "get" && act.key === key) > acts.indexOf(crashes.at(-1)!);
  const read = isReadLast ? historyOf(world, key).reads.at(-1) : undefined;
  if (read === undefined) return report("The three nodes are down.", "Read the key at a node that is still running.");
  if (read.ended === Infinity) return report(`The read at ${read.node} is waiting.`, "Let some seconds pass.");
  return report(`The read at ${read.node} found no copy.`);
}
