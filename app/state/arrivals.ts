/**
 * The order in which members joined the cluster, from which tabs get their names. It is one record in the cluster.
 *
 * Entries are never removed, so a member keeps its position when others leave. Concurrent versions merge by keeping
 * each member's earliest stamp. Members that join at the same moment, or on opposite sides of a network partition, can
 * therefore change position when the versions meet.
 */

import * as v from "valibot";
import type { NodeInfo, Store } from "../../src/client/api.ts";
import { AccessError } from "../../src/base/errors.ts";
import { isServer } from "../shared/words.ts";
import { jsonOf } from "./records.ts";
import { Rereader } from "./rereader.ts";

/** Later members are not recorded. */
export const ARRIVALS_MAX = 1_000;
const KEY = "arrivals";
const POLL_MS = 10_000;

export const arrivalsSchema = v.array(v.object({ id: v.string(), stamp: v.number(), isServer: v.boolean() }));
export type Arrivals = Readonly<v.InferOutput<typeof arrivalsSchema>>;

/** `node` is a node id, or an actor id, which starts with its node's id. */
export const arrivalId = (node: string): string => node.slice(0, 12);

/** Returns each member once, in order of arrival. */
export function mergeArrivals(...versions: readonly Arrivals[]): Arrivals {
  const sorted = versions.flat().sort((a, b) => a.stamp - b.stamp || (a.id < b.id ? -1 : 1));
  const seen = new Set<string>();
  return sorted.filter(({ id }) => !seen.has(id) && seen.add(id)).slice(0, ARRIVALS_MAX);
}

/**
 * Reads and extends the record until the signal is aborted; never rejects. `learn` merges its argument into the
 * arrivals that the page knows, and returns the result.
 */
export async function followArrivals(
  store: Store,
  signal: AbortSignal,
  learn: (arrivals: Arrivals) => Arrivals,
): Promise<void> {
  const bucket = store.bucket("tabs", {
    codec: jsonOf<Arrivals>("list of tabs", arrivalsSchema),
    reconcile: (versions) => mergeArrivals(...versions),
  });
  const rereader = new Rereader();
  const watch = async (): Promise<void> => {
    for await (const { values } of bucket.watch(KEY, { r: 1, intervalMs: POLL_MS, signal })) learn(values.flat());
  };
  // If the watch fails, the periodic reads below still find changes.
  watch().catch(() => undefined);
  await rereader.run(store, signal, async () => {
    try {
      const { values, context } = await bucket.get(KEY, { r: 1, signal });
      const stored = mergeArrivals(...values);
      const known = learn(stored);
      if (store.status.role !== "member" || !isWriter(stored, store.nodes())) return true;
      const all = learn(newcomers(known, store.nodes()));
      if (JSON.stringify(all) !== JSON.stringify(stored)) await bucket.put(KEY, all, { context, w: 1, signal });
      return true;
    } catch (error) {
      // Retrying does not help a guest whose role does not include the record.
      return error instanceof AccessError;
    }
  });
}

/** A new tab records itself. The oldest reachable tab records the members that do not, such as servers. */
function isWriter(stored: Arrivals, nodes: readonly NodeInfo[]): boolean {
  const present = stored
    .flatMap(({ id }) => nodes.filter(({ node }) => arrivalId(node) === id))
    .filter((node) => node.self || (!isServer(node) && node.reachability === "up"));
  return present.findIndex(({ self }) => self) <= 0;
}

/** Stamps the unrecorded members, this one last. They follow all known members even if this device's clock is slow. */
function newcomers(known: Arrivals, nodes: readonly NodeInfo[]): Arrivals {
  const first = Math.max(Date.now(), (known.at(-1)?.stamp ?? 0) + 1);
  return nodes
    .filter(({ node }) => !known.some(({ id }) => id === arrivalId(node)))
    .sort((a, b) => Number(a.self) - Number(b.self))
    .map((info, i) => ({ id: arrivalId(info.node), stamp: first + i, isServer: isServer(info) }));
}
