/**
 * The "Break it" task in which careful clients end up with three siblings. Blind and overlapping writes are ruled out,
 * so the siblings can only come from reads that miss earlier writes.
 */

import type { LabWorld } from "../model/worlds/world.ts";
import { count } from "../../shared/words.ts";
import { type Move, get, optionsWith, put, wait } from "../lessons/lesson.ts";
import type { Progress } from "./assignment.ts";
import { historyOf, replaces } from "./key-history.ts";
import { labels, seeded, walkOf } from "./seeded.ts";

const WANTED = 3;

export const threeSiblings = seeded(
  {
    id: "three-siblings",
    title: "Get three siblings",
    discuss: "Every client did everything right. Who should merge the three versions, and how?",
  },
  ({ draws, options: drawn, names, key }) => {
    const options = optionsWith({ ...drawn, parameters: { r: 1, w: 1 } });
    const owners = draws.some(walkOf(options, key).owners, WANTED);
    const isolated = owners.slice(0, 2);
    return {
      options,
      before: [get(owners[0]!, key), wait(500), put(owners[0]!, key, "start", "seen"), wait(1_000)],
      panel: "node",
      question:
        `N = 3, R = 1 and W = 1. Make one read of ${key} return three siblings. Clients take turns: each one reads ` +
        "and then writes at the same node, and finishes before the next begins.",
      task: {
        by: "doing",
        forbids: (act) =>
          act.do === "delete" || (act.do === "put" && act.context !== "seen")
            ? "In this task, every write must follow a read at the same node and store a value."
            : undefined,
        judge: (world) => judge(world, key),
        moves: [
          ...isolated.map((one): Move => ({ do: "cut", side: [one], other: names.filter((name) => name !== one) })),
          wait(6_000),
          ...owners.flatMap((at, i) => [get(at, key), wait(1_000), put(at, key, `book ${i + 1}`, "seen"), wait(1_000)]),
          { do: "heal" },
          wait(20_000),
          get(owners[0]!, key),
          wait(1_000),
        ],
        words:
          `Cut off ${labels(isolated)} separately, ` +
          `read and write at each of ${labels(owners)}, heal, wait, and read`,
      },
      why:
        "Writes are concurrent if neither writer has seen the other's version, however far apart in time they are. " +
        "Reading first does not prevent siblings when the read cannot reach the latest write.",
    };
  },
  6,
);

function judge(world: LabWorld, key: string): Progress {
  const { reads, writes } = historyOf(world, key);
  const answered = reads.filter(({ succeeded }) => succeeded).sort((a, b) => a.ended - b.ended);
  const goal = answered.find(({ values }) => values.length >= WANTED);
  const careless = writes.find((write, i) => {
    // A write carries the context of the last read that had returned at its node.
    const read = answered.findLast(({ node, ended }) => node === write.node && ended < write.began);
    return read === undefined || read.began < (writes[i - 1]?.ended ?? 0);
  });
  if (careless !== undefined && careless.began < (goal?.ended ?? Infinity))
    return {
      done: false,
      summary: `The client at ${careless.node} wrote without completing a read after the previous write.`,
      hint: "Start again. At each node, read, wait for the result, write, and wait for the acknowledgement.",
    };
  if (goal !== undefined)
    return { done: true, summary: `The read at ${goal.node} returned ${goal.values.length} siblings.` };

  const read = reads.findLast(({ succeeded }, i) => succeeded && i > 0);
  const survivors = writes.filter((write) => write.succeeded && !writes.some((later) => replaces(later, write))).length;
  const last = read === undefined ? "" : ` The last read returned ${count(read.values.length, "version")}.`;
  return {
    done: false,
    summary: `The cluster holds ${count(survivors, "version")} that no write has replaced.${last}`,
    hint:
      survivors >= WANTED
        ? "Bring the versions together: heal the network, restart any crashed node, wait, and read again."
        : "A write replaces what its read returned, so each read must miss the other two writes. " +
          "Keep the three owners from talking to each other. Nodes on the same side of a cut still can.",
  };
}
