/**
 * The first state of a split's new group. The parent's leader logs a plan, and every replica of the parent derives the
 * seed from its own rows when it applies that entry. The rows therefore need not cross the network while writes wait.
 *
 * A seed is only kept in memory, in place of the snapshot that the new group's leader would send. A node without one,
 * because it has restarted, gets that snapshot.
 *
 * Limits: one seed for each parent. It shares the parent's rows.
 */

import type { NodeId } from "../../dynamo/protocol/identifiers.ts";
import { node, object } from "../../dynamo/protocol/shapes.ts";
import { tablePrefix } from "../rows/address.ts";
import type { Entry, Page, Row } from "../rows/entry.ts";
import type { GroupSeed } from "../group-host.ts";
import { count, era } from "../group-message.ts";
import type { Log } from "../raft/log.ts";
import { votersOf } from "../raft/quorum.ts";
import { DESCRIPTOR, type Descriptor, covers, descriptorShape } from "./descriptor.ts";
import { JsonRow } from "./json-row.ts";
import { isBookkeeping } from "./transaction-rows.ts";

interface SplitPlan {
  readonly group: number;
  readonly era: string;
  readonly founder: NodeId;
  readonly child: Descriptor;
}

const PLAN = new JsonRow<SplitPlan>("split", object({ group: count, era, founder: node, child: descriptorShape }));

/** Its version is not the entry's index, so no replica stores this row. */
export const planRow = (plan: SplitPlan): Row => PLAN.row(plan, 0);

export class SplitSeeds {
  readonly #byParent = new Map<number, { readonly group: number; readonly seed: GroupSeed }>();

  of(group: number): GroupSeed | undefined {
    return [...this.#byParent.values()].find((each) => each.group === group)?.seed;
  }

  /** The parent's log has just applied this entry, and no later one. */
  onCommitted(parent: number, log: Log, { rows: [row] }: Entry): void {
    if (row?.[0] === DESCRIPTOR.address) this.forget(parent);
    const plan = row?.[0] === PLAN.address ? PLAN.of(row) : undefined;
    if (plan !== undefined) this.#byParent.set(parent, { group: plan.group, seed: seedOf(log, plan) });
  }

  forget(parent: number): void {
    this.#byParent.delete(parent);
  }
}

/** The child continues this log and inherits its operation ids, so versions, cursors and retries stay valid. */
function seedOf(log: Log, plan: SplitPlan): GroupSeed {
  const { child, founder } = plan;
  const { base, pages } = log.snapshot();
  const isMoved = ([address]: Row): boolean => covers(child, address);
  const isKept = (row: Row): boolean =>
    row[0].startsWith(tablePrefix(child.table)) ? isMoved(row) : !isBookkeeping(row);
  const own = DESCRIPTOR.row(child, log.commitIndex);
  const copied = pages.map((page): Page => ({
    ...page,
    rows: page.rows.filter(isKept).map((row) => (row[0] === own[0] ? own : row)),
    entries: page.entries.map((entry) => (entry.rows.some(isMoved) ? entry : { ...entry, rows: [] })),
  }));
  return { era: plan.era, founder, base, pages: copied, history: log.history, holders: votersOf(log.committedConfig) };
}
