/**
 * The partitions of this browser's tabs, one record for each tab that is cut. They are in localStorage, because a page
 * must know them synchronously, before its node connects. If that is blocked or full, they last as long as the page.
 */

import * as v from "valibot";
import type { NodeId } from "../../src/core/dynamo/protocol/identifiers.ts";
import type { Cut } from "../../src/host/driver/cut-keeper.ts";
import { nodeSchema, sideSchema } from "./fault-channel.ts";

const cutRecord = v.object({
  id: v.string(),
  node: nodeSchema,
  cut: v.union([v.literal("all"), sideSchema]),
  /** The wall-clock time at which the cut was set. */
  since: v.number(),
});
export type CutRecord = v.InferOutput<typeof cutRecord>;

// oxlint-disable-next-line no-restricted-globals -- No node takes its id from a record, and stale records expire.
const storage = (): Storage => localStorage;

export class CutRecords {
  readonly prefix: string;
  readonly #unsaved = new Map<string, CutRecord>();

  constructor(cluster: string) {
    this.prefix = `tabring-cut/${cluster}/`;
  }

  all(): CutRecord[] {
    const saved = this.#names("record/").map((name) => attempt((): unknown => JSON.parse(storage().getItem(name)!)));
    const valid = saved.filter((record) => v.is(cutRecord, record));
    return [...valid.filter(({ id }) => !this.#unsaved.has(id)), ...this.#unsaved.values()];
  }

  save(record: CutRecord): void {
    this.#unsaved.set(record.id, record);
    attempt(() => {
      storage().setItem(`${this.prefix}record/${record.id}`, JSON.stringify(record));
      this.#unsaved.delete(record.id);
    });
  }

  /** The lease is apart from the record, so that renewing it cannot bring back a cut that another tab has healed. */
  renew(id: string, until: number): void {
    attempt(() => storage().setItem(`${this.prefix}lease/${id}`, String(until)));
  }

  leaseOf(id: string): number {
    return Number(attempt(() => storage().getItem(`${this.prefix}lease/${id}`))) || 0;
  }

  delete(id: string): void {
    this.#unsaved.delete(id);
    for (const kind of ["record", "lease"]) attempt(() => storage().removeItem(`${this.prefix}${kind}/${id}`));
  }

  #names(kind: string): string[] {
    return (attempt(() => Object.keys(storage())) ?? []).filter((name) => name.startsWith(this.prefix + kind));
  }
}

/**
 * Chooses a group for a node, given the nodes that each group has cut. A node that no group has cut would bridge the
 * partition, so it joins the largest group. All tabs choose the same one.
 */
export function cutOfGroup(node: NodeId, cuts: readonly (readonly NodeId[])[]): Cut {
  const fitting = cuts.filter((cut) => !cut.includes(node)).map((cut) => [...cut].sort());
  fitting.sort((a, b) => a.length - b.length || a.join().localeCompare(b.join()));
  return fitting[0] ?? (cuts.length === 0 ? "none" : "all");
}

function attempt<Result>(use: () => Result): Result | undefined {
  try {
    return use();
  } catch {
    return undefined;
  }
}
