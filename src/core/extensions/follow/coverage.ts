/**
 * Tells whether the members that have replied cover a window. Thousands of lists get the same replies, so they share
 * each member's set of partitions, and the latest result.
 */

import type { NodeId, Partition } from "../../dynamo/protocol/identifiers.ts";
import type { Ring } from "../../dynamo/ring/ring.ts";
import { lackingHolders } from "./follow-sources.ts";
import type { Following } from "./following.ts";

export class Coverage {
  readonly #served = new Map<NodeId, ReadonlySet<Partition>>();
  #latest: { readonly inputs: readonly unknown[]; readonly lacking: NodeId[] | undefined } | undefined;

  /** Returns the same set as long as the member serves the same partitions. */
  setOf(node: NodeId, partitions: readonly Partition[]): ReadonlySet<Partition> {
    const before = this.#served.get(node);
    if (before?.size === partitions.length && partitions.every((partition) => before.has(partition))) return before;
    const served = new Set(partitions);
    // The page of a single key names only that key's partition.
    if (served.size !== 1) this.#served.set(node, served);
    return served;
  }

  forget(node: NodeId): void {
    this.#served.delete(node);
  }

  /** See `lackingHolders`. */
  lacking(ring: Ring, following: Following): NodeId[] | undefined {
    const { sources, isOneKey } = following;
    const compute = () =>
      lackingHolders(ring, following, (node, partition) => sources.get(node)?.serves?.has(partition) === true);
    if (isOneKey) return compute();
    const inputs = [ring, ...[...sources].flatMap(([node, { serves }]) => [node, serves])];
    if (this.#latest?.inputs.length !== inputs.length || this.#latest.inputs.some((each, i) => each !== inputs[i]))
      this.#latest = { inputs, lacking: compute() };
    return this.#latest.lacking;
  }
}
