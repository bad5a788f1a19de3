/**
 * Decides whether stores are online and have converged, and says what is missing otherwise. Each function returns one
 * sentence per obstacle, so an empty list means that the condition holds.
 *
 * Replicas are compared by the Merkle leaf sums on their disks. These cover every record, including tombstones and all
 * siblings, and comparing them sends nothing: a read would repair the very difference that a test looks for.
 */

import { LEAVES_PER_PARTITION, partitionOfLeaf } from "../src/core/dynamo/repair/merkle-forest.ts";
import { descends } from "../src/core/dynamo/replica/dvvset.ts";
import { partitionRange } from "../src/core/dynamo/ring/address.ts";
import { LeafJournal } from "../src/host/driver/leaf-journal.ts";
import type { StoreProbe, StoreState } from "./store-probe.ts";

/** How many differing leaves are read to name their keys. */
const LEAVES_NAMED_MAX = 4;

/** One store of a device or of the server, at one moment. */
export interface Sample extends StoreState, Omit<StoreProbe, "state"> {
  /** The name for messages, such as "ada (tab 2)". */
  readonly name: string;
}

/** The part of a sample that tells whether its store is online. */
type View = Pick<Sample, "name" | "status" | "nodes">;

const count = (n: number, what: string): string => `${n} ${what}${n === 1 ? "" : "s"}`;
const isMember = ({ status }: View): boolean => status.role === "member";

/** The other members of the sample's cluster. A page may open several clusters. */
function peersOf(own: View, samples: readonly View[]): View[] {
  return samples.filter((other) => other !== own && isMember(other) && other.status.cluster === own.status.cluster);
}

export function obstaclesToOnline(samples: readonly View[]): string[] {
  return samples.flatMap((own) => {
    const { name, status, nodes } = own;
    // Members that were closed on purpose leave the others "degraded" or "alone".
    const serves = ["online", "degraded"].includes(status.state) || (status.state === "alone" && isMember(own));
    const { guest } = status;
    if (guest !== undefined && (!serves || guest.access !== "admitted"))
      return [`${name} is a guest that is not online, with the access "${guest.access}": ${status.reason}`];
    if (!serves) return [`${name} is ${status.state}: ${status.reason}`];
    return peersOf(own, samples).flatMap((peer) => {
      const info = nodes.find(({ node }) => node === peer.status.node);
      if (info?.reachability !== "up") return [`${name} does not reach ${peer.name}.`];
      return info.state === "active" || !isMember(own) ? [] : [`${name} sees ${peer.name} as ${info.state}.`];
    });
  });
}

/** Reachable members whose disks the test cannot read, such as an application's own server. */
export function unobservedMembers(samples: readonly Sample[]): string[] {
  // A tab also runs the table voters of its browser's closed tabs. Those share its zone, and are not announced.
  const zones = new Set(samples.flatMap(({ nodes }) => nodes.filter(({ self }) => self).map(({ zone }) => zone)));
  return samples.flatMap(({ name, nodes }) =>
    nodes
      .filter(({ capacity, reachability, zone }) => capacity > 0 && reachability === "up" && !zones.has(zone))
      .map(
        ({ node, label }) =>
          `${name} reaches the member ${label ?? node.slice(0, 6)}, whose data this test cannot read. ` +
          "Pass the devices to `converged` to compare only those.",
      ),
  );
}

export function unfinishedWork(samples: readonly Sample[]): string[] {
  return samples.flatMap((own) => {
    const { name, nodes, outbox, pending } = own;
    const work = peersOf(own, samples).flatMap((peer) => {
      const hints = nodes.find(({ node }) => node === peer.status.node)?.hintsOwed ?? 0;
      return hints > 0 ? [`${peer.name} is behind: ${name} holds ${count(hints, "hint")} for it.`] : [];
    });
    if (outbox > 0) work.push(`${name} has ${count(outbox, "write")} in its outbox.`);
    if (pending > 0) work.push(`${name} has ${count(pending, "request")} in progress.`);
    return work;
  });
}

async function leafSumsOf(sample: Sample): Promise<Map<number, number>> {
  const journal = new LeafJournal({
    scan: async (_, range) => {
      const { entries, done } = await sample.leaves(range);
      return { entries: entries.map(([key, bytes]) => [key, Uint8Array.from(bytes)]), done };
    },
    commit: () => Promise.reject(new Error("Loading the sums does not write.")),
  });
  return new Map((await journal.load()).map(({ leaf, digest }) => [leaf, digest]));
}

/** Compares each partition among the members that hold it or keep a copy of it. */
export async function replicaDifferences(samples: readonly Sample[]): Promise<string[]> {
  const members = samples.filter(isMember);
  const sums = new Map(await Promise.all(members.map(async (each) => [each, await leafSumsOf(each)] as const)));
  const differences: string[] = [];
  for (const cluster of new Set(members.map(({ status }) => status.cluster))) {
    const group = members.filter(({ status }) => status.cluster === cluster);
    if (new Set(group.map(({ ringDigest }) => ringDigest)).size > 1)
      differences.push(`${group.map(({ name }) => name).join(", ")} do not agree on the ring yet.`);
    const copies = group.filter(({ tables }) => tables !== undefined);
    if (new Set(copies.map(({ tables }) => tables)).size > 1)
      differences.push(`The tables differ: ${copies.map(({ name, tables }) => `${name} has ${tables}`).join(", ")}.`);

    const holdersOf = (leaf: number): Sample[] => group.filter(({ held }) => held.includes(partitionOfLeaf(leaf)));
    const leaves = [...new Set(group.flatMap((each) => [...sums.get(each)!.keys()]))].sort((a, b) => a - b);
    const differing = leaves.filter(
      (leaf) => new Set(holdersOf(leaf).map((each) => sums.get(each)!.get(leaf))).size > 1,
    );
    for (const leaf of differing.slice(0, LEAVES_NAMED_MAX))
      differences.push(...(await behindIn(leaf, holdersOf(leaf))));
    if (differing.length > LEAVES_NAMED_MAX)
      differences.push(`The replicas differ in at least ${count(differing.length - LEAVES_NAMED_MAX, "more key")}.`);
  }
  return differences;
}

/** Names the keys of a leaf for which a holder lacks a write that another holder has. Never empty. */
async function behindIn(leaf: number, holders: readonly Sample[]): Promise<string[]> {
  const range = partitionRange(leaf, holders[0]!.status.parameters!.partitions * LEAVES_PER_PARTITION);
  const clocks = await Promise.all(holders.map(async (holder) => new Map(await holder.clocks(range))));
  const behind = [...new Set(clocks.flatMap((each) => [...each.keys()]))].flatMap((key) =>
    holders.flatMap(({ name }, own) => {
      const ahead = holders.filter((_, other) => !descends(clocks[own]!.get(key) ?? [], clocks[other]!.get(key) ?? []));
      const names = ahead.map((holder) => holder.name).join(", ");
      return ahead.length === 0 ? [] : [`${name} is behind ${names} on the key ${JSON.stringify(key)}.`];
    }),
  );
  if (behind.length > 0) return behind;
  return [`${holders.map(({ name }) => name).join(", ")} differ in partition ${partitionOfLeaf(leaf)}.`];
}
