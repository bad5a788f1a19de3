/** The "Break it" task on CAP: most nodes are connected and a bucket works, but the table has no majority of voters. */

import type { DoneAct } from "../model/time/timeline.ts";
import { callsIn } from "../model/views/call-verdicts.ts";
import { isWriteCall } from "../model/worlds/actions.ts";
import { type LabWorld, isUp } from "../model/worlds/world.ts";
import { groupsOf } from "../bench/node-groups.ts";
import { type Move, wait } from "../lessons/lesson.ts";
import { nodeLabel } from "../node-label.ts";
import { callBoth } from "../tables/moves.ts";
import { type Progress, played } from "./assignment.ts";
import { labels, seeded } from "./seeded.ts";

const FAULTS: readonly string[] = ["cut", "heal", "crash", "restart"];

export const tableOffline = seeded(
  {
    id: "table-offline",
    title: "Stop the table, but not the bucket",
    discuss: "What could go wrong if the nodes that are left simply chose new voters?",
  },
  ({ draws, options, names, key }) => {
    const before = [...callBoth(draws.one(names), "write", key, "before"), wait(10_000)];
    const side = draws.some(votersIn(played(options, before)), 2).sort();
    const other = names.filter((name) => !side.includes(name));
    const cut: Move = { do: "cut", side, other };
    return {
      before,
      panel: "tables",
      question:
        "Keep more than half of the nodes running and connected. Make the table refuse a write at one of them, " +
        "while the bucket accepts it.",
      task: {
        by: "doing",
        allowsCalls: true,
        forbids: (act) =>
          FAULTS.includes(act.do) || ["call", "get", "put"].includes(act.do)
            ? undefined
            : "In this task, you may only cut and heal the network, and crash and restart nodes.",
        judge: (world, acts) => judge(world, acts, key),
        moves: [cut, wait(6_000), ...callBoth(other[0]!, "write", key, "after"), wait(10_000)],
        words: `Cut off the voters ${labels(side)} at the same moment, and write at ${nodeLabel(other[0]!)}`,
      },
      why:
        "A table needs a majority of its voters, however many other nodes are left, and without one it cannot even " +
        "replace them. The CAP theorem forces this choice: in a partition, the table stays linearizable and the " +
        "bucket stays available.",
    };
  },
  6,
);

function votersIn(world: LabWorld): string[] {
  const view = world.nodes.map(({ id }) => world.viewOf(id)?.tables).find((each) => each?.role === "leading")!;
  return world.nodes.filter(({ id }) => view.reached.some(({ node }) => node === id)).map(({ name }) => name);
}

function judge(world: LabWorld, acts: readonly DoneAct[], key: string): Progress {
  const notYet = (summary: string, hint: string): Progress => ({ done: false, summary, hint });
  const ONE_MOMENT =
    "The leader replaces a single lost voter within seconds. Pause the clock, and take away two voters at once.";
  const lastFault = acts.findLastIndex(({ act }) => FAULTS.includes(act.do));
  if (lastFault < 0) return notYet("All nodes are running and connected.", "Find the nodes that have a vote.");
  // Only the calls since the last fault are judged, so the network is now as they met it.
  const since = acts.slice(lastFault).filter(({ act }) => act.do === "call" && act.key === key).length;
  const all = callsIn(world.trace, key);
  const writes = all.slice(all.length - since).filter(({ act }) => isWriteCall(act));
  const [most = []] = groupsOf(world.nodes.filter(isUp), world.cuts);
  if (2 * most.length <= world.nodes.length)
    return notYet(
      `At most ${most.length} of ${world.nodes.length} nodes reach each other.`,
      "Start again, and take away fewer nodes.",
    );
  const there = writes.filter(({ node }) => most.some(({ id }) => id === node));
  const [table, bucket] = (["table", "bucket"] as const).map((store) =>
    there.findLast(({ act }) => act.store === store),
  );
  if (table === undefined || bucket === undefined)
    return notYet(`${most.length} of ${world.nodes.length} nodes reach each other.`, "Press “Write” on their side.");
  const at = nodeLabel(table.act.node);
  if (table.answer === undefined || bucket.answer === undefined)
    return notYet(`The write at ${at} is waiting.`, "Let about ten seconds pass.");
  if (table.answer.outcome !== "refused") return notYet(`The table answered the write at ${at}.`, ONE_MOMENT);
  if (bucket.answer.outcome !== "written")
    return notYet(
      `The bucket did not accept the write at ${at} either.`,
      "Leave it one owner of the key, wait, and write again.",
    );
  return { done: true, summary: `At ${at}, the bucket accepted the write and the table refused it.` };
}
