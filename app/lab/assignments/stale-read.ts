/** The "Break it" task in which a read misses an acknowledged write although R + W > N. */

import type { LabOptions } from "../model/worlds/options.ts";
import type { LabWorld } from "../model/worlds/world.ts";
import { listed } from "../../shared/words.ts";
import { get, put, wait } from "../lessons/lesson.ts";
import { nodeLabel } from "../node-label.ts";
import type { Progress } from "./assignment.ts";
import { type Read, type Write, historyOf, quoted, replaces } from "./key-history.ts";
import { labels, seeded, walkOf } from "./seeded.ts";

export const staleRead = seeded(
  {
    id: "stale-read",
    title: "Cause a stale read",
    discuss: "What would the cluster give up if only owners counted towards R and W?",
  },
  ({ draws, options, names, key }) => {
    const walk = walkOf(options, key);
    const [reader, writer] = draws.some(walk.owners, 2) as [string, string];
    const side = [reader, draws.one(walk.fallbacks)];
    return {
      before: [put(writer, key, "old", "none"), wait(1_000)],
      panel: "key",
      question:
        `N = 3, R = 2 and W = 2, so R + W > N. Get a new write of ${key} acknowledged, and then make a read miss it. ` +
        "Lowering R or W does not count.",
      task: {
        by: "doing",
        forbids: (act) =>
          act.do === "wipe" || act.do === "flip-bit" ? "This task must be solved without destroying data." : undefined,
        judge: (world) => judge(world, key, options),
        moves: [
          { do: "cut", side, other: names.filter((name) => !side.includes(name)) },
          wait(6_000),
          put(writer, key, "new", "own"),
          wait(2_000),
          get(reader, key),
          wait(2_000),
        ],
        words: `Cut off ${labels(side)} together, write at ${nodeLabel(writer)}, then read at ${nodeLabel(reader)}`,
      },
      why:
        "R + W > N guarantees an overlap only if reads and writes use the same N nodes. In a sloppy quorum, fallback " +
        "nodes count too, so each side of a split network can form a quorum of its own.",
    };
  },
  6,
);

/** The latest write that was acknowledged before the read began, and that the result neither contains nor replaces. */
function missedBy(read: Read, writes: readonly Write[], w: number): Write | undefined {
  const reflected: Write[] = [];
  for (const write of [...writes].reverse()) {
    if (write.began > read.ended) continue;
    if (read.values.includes(write.value) || reflected.some((later) => replaces(later, write))) reflected.push(write);
    else if (write.succeeded && write.quorum >= w && write.ended < read.began) return write;
  }
  return undefined;
}

function judge(world: LabWorld, key: string, { parameters: { r, w } }: LabOptions): Progress {
  const { reads, writes: all } = historyOf(world, key);
  // The first write belongs to the setup.
  const writes = all.slice(1);
  const returned = ({ node, values }: Read): string =>
    `The read at ${node} returned ${listed(values.slice(0, 4).map(quoted)) || "nothing"}`;
  for (const read of reads) {
    const missed = read.succeeded && read.quorum >= r ? missedBy(read, writes, w) : undefined;
    if (missed !== undefined)
      return { done: true, summary: `${returned(read)}, although ${quoted(missed.value)} had been acknowledged.` };
  }
  const open = (summary: string, hint: string): Progress => ({ done: false, summary, hint });
  const write = writes.findLast(({ succeeded, quorum }) => succeeded && quorum >= w);
  if (write === undefined)
    return writes.some(({ succeeded }) => succeeded)
      ? open(`A write with W below ${w} does not count.`, "Write again with the usual quorum.")
      : open(
          "No new write has been acknowledged yet.",
          `Press a node and write there. The node must reach ${w} nodes, ` +
            "including itself. First decide which owner should miss the write.",
        );
  const read = reads.findLast(({ began, ended }) => began > write.ended && ended < Infinity);
  if (read === undefined)
    return open(
      `The write at ${write.node} is acknowledged. No read has begun and finished since.`,
      "Now read at a node that the write has not reached. " +
        "A read that began before the acknowledgement is concurrent, not stale.",
    );
  if (!read.succeeded)
    return open(
      `The read at ${read.node} failed, and a failed read is not stale.`,
      `The reader needs ${r} replies, at least one of them from an owner. ` +
        "Who else could reply, if the other owners are out of reach?",
    );
  if (read.quorum < r) return open(`A read with R below ${r} does not count.`, "Read again with the usual quorum.");
  return open(
    `${returned(read)}, which is up to date.`,
    "Any two owners include one that has the write. But fallback nodes may reply too: " +
      "split the network so that each side has two nodes and an owner, then write again.",
  );
}
