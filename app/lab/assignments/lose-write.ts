/**
 * The "Break it" task in which an acknowledged write is destroyed with the fewest faults.
 *
 * The minimum is W: an acknowledged write is on W different disks, and no fault destroys more than one. The setup cuts
 * off exactly W nodes, so that a write with no further copies exists and the minimum can be reached.
 */

import type { Key } from "../../../src/core/dynamo/protocol/identifiers.ts";
import type { DoneAct } from "../model/time/timeline.ts";
import type { LabAction } from "../model/worlds/actions.ts";
import type { LabWorld } from "../model/worlds/world.ts";
import { count } from "../../shared/words.ts";
import { put, wait } from "../lessons/lesson.ts";
import { nodeLabel } from "../node-label.ts";
import type { Progress } from "./assignment.ts";
import { type Write, historyOf, quoted, replaces } from "./key-history.ts";
import { labels, seeded, walkOf } from "./seeded.ts";

/** How long a copy may survive in a node's memory, on its way to a disk, after the last action. */
const SETTLE_MS = 3_000;

export const loseWrite = seeded(
  {
    id: "lose-write",
    title: "Lose an acknowledged write",
    discuss: "Which W would you choose for an order, and what would it cost while the network is split?",
  },
  ({ draws, options, names, key }) => {
    const walk = walkOf(options, key);
    const [owner, fallback] = [draws.one(walk.owners), draws.one(walk.fallbacks)];
    const side = [owner, fallback].sort();
    return {
      before: [{ do: "cut", side, other: names.filter((name) => !side.includes(name)) }, wait(8_000)],
      panel: "node",
      question:
        `N = 3, W = 2, and the network is already split. Get a write of ${key} acknowledged, then destroy every copy ` +
        "with as few faults as possible. “Lose the disk” is under “More…” in a node's menu.",
      task: {
        by: "doing",
        // A node keeps a corrupted record in its cache, from which it could come back at any time.
        forbids: (act) => (act.do === "flip-bit" ? "In this task, data is lost only with a whole disk." : undefined),
        judge: (world, acts) => judge(world, acts, key, options.parameters.w),
        moves: [
          put(owner, key, "order", "none"),
          wait(2_000),
          { do: "wipe", node: fallback, successor: "n1" },
          { do: "wipe", node: owner, successor: "n2" },
          wait(SETTLE_MS),
        ],
        words: `Write at ${nodeLabel(owner)}, then destroy the disks of ${labels([fallback, owner])}: 2 faults`,
      },
      why:
        "An acknowledgement promises W copies, not N, and one of them may be a hint. Fewer than W faults cannot be " +
        "enough, because the copies are on W different disks and a fault destroys at most one.",
    };
  },
  6,
);

/** Whether the action breaks something, as opposed to making a request or undoing a fault. Cuts are counted apart. */
function isFault(act: LabAction): boolean {
  if ("factor" in act) return act.factor > 1;
  if ("byMs" in act) return act.byMs !== 0;
  if (act.do === "disk-full") return act.full;
  if (act.do === "loss") return act.perMille > 0;
  return !["put", "get", "delete", "restart", "thaw", "unhide", "heal"].includes(act.do);
}

/** Counts the faults. The menu moves a node back by healing all links and cutting the others again, which is none. */
function faultsIn(acts: readonly DoneAct[]): number {
  let faults = 0;
  let cut = new Set<string>();
  let healed = { at: -1, links: cut };
  for (const { at, act } of acts) {
    if (act.do === "heal") [healed, cut] = [{ at, links: cut }, new Set()];
    else if (act.do === "cut") {
      const links = act.side.flatMap((one) => act.other.map((other) => [one, other].sort().join(" ")));
      if (links.some((link) => !cut.has(link) && !(healed.at === at && healed.links.has(link)))) faults++;
      for (const link of links) cut.add(link);
    } else if (isFault(act)) faults++;
  }
  return faults;
}

/** The nodes whose disks hold the write as a record or a hint, whether or not they can be reached. */
function keepersOf(world: LabWorld, key: string, write: Write): string[] {
  return world.nodes.flatMap(({ id, name }) => {
    const { record, hints } = world.recordsOf(id, key as Key);
    const siblings = [record, ...hints.map(({ set }) => set)].flatMap((set) => set?.siblings ?? []);
    return siblings.some(({ operation }) => operation === write.operation) ? [name] : [];
  });
}

function judge(world: LabWorld, acts: readonly DoneAct[], key: string, w: number): Progress {
  // The setup's cut is free.
  const faults = faultsIn(acts) - 1;
  const report = (state: string, hint?: string): Progress => ({
    done: hint === undefined,
    summary: `${state} Faults: ${faults} (the proven minimum is ${w}).`,
    faults,
    ...(hint !== undefined && { hint }),
  });
  const { writes } = historyOf(world, key);
  const acknowledged = writes.filter(({ succeeded, value }) => succeeded && value !== undefined);
  const promised = acknowledged.filter(({ quorum }) => quorum >= w);
  const current = promised.filter((write) => !writes.some((later) => replaces(later, write)));
  const [weakest] = current
    .map((write) => ({ write, keepers: keepersOf(world, key, write) }))
    .sort((a, b) => a.keepers.length - b.keepers.length);
  if (weakest === undefined) {
    if (promised.length > 0)
      return report("Overwriting or deleting a value is not losing it.", "Write again, and attack the disks instead.");
    if (acknowledged.length > 0)
      return report(`A write with W below ${w} does not count.`, "Write again with the usual quorum.");
    return report(
      "No write has been acknowledged yet.",
      "Press a node and write. Where would a write get the fewest copies?",
    );
  }
  const { write, keepers } = weakest;
  const value = quoted(write.value);
  if (keepers.length > 0)
    return report(
      `${value} is on ${count(keepers.length, "disk")}: ${labels(keepers)}.`,
      faults + keepers.length > w
        ? "That leaves too many disks to destroy. Start again, and write where the value gets the fewest copies."
        : "A copy on a node that crashed or is cut off is not lost, nor is a hint. Destroy the disks.",
    );
  const isMoving =
    world.now < acts.at(-1)!.at + SETTLE_MS ||
    world.nodes.some(({ state }) => state === "frozen") ||
    world.flightsUnderWay.some((flight) => flight.key === key && flight.fate === "under-way");
  if (isMoving)
    return report(
      `${value} is on no disk, but a message or a node's memory may still hold it.`,
      `Let ${SETTLE_MS / 1_000} seconds pass, with no node frozen.`,
    );
  return report(
    `${value} was acknowledged and is lost.`,
    faults > w ? "It can be done with fewer faults. Start again, and use the cut that is already there." : undefined,
  );
}
