/** Connects the option `reactions` to a server's disk, its store and the other servers. */

import type { Key, NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import { Ring } from "../../core/dynamo/ring/ring.ts";
import type { Storage } from "../../host/driver/ports.ts";
import type { TabringStore } from "../../client/store/store.ts";
import { INTERNALS } from "../../client/store/internals.ts";
import { type Metric, counter, gauge } from "../metrics/text-format.ts";
import type { SeedTransport } from "../../../signaling/seed/seed-transport.ts";
import { type PeerReport, parsePeerReport } from "../node/server-report.ts";
import type { ServerOptions } from "../server-options.ts";
import type { FileStorage } from "../storage/file-storage.ts";
import { Consumer } from "./consumer.ts";
import { PendingKeys } from "./pending-keys.ts";
import type { Definition } from "./reaction.ts";
import { RunningCalls } from "./running-calls.ts";
import { SealedKeys } from "./sealed-keys.ts";

interface ServerReactions {
  /** The storage that the node must use. */
  readonly storage: Storage;
  readonly awaitCalls: (keys: readonly Key[], signal: AbortSignal | undefined) => Promise<unknown>;
  start(store: TabringStore, transport: SeedTransport): void;
  /** What the other servers need to know. */
  report(): Pick<PeerReport, "reactions" | "calls">;
  /** The names of the reactions that are stuck. */
  readonly stuck: () => string[];
  /** What this server must wait for before it leaves, because no other server may know of it. */
  readonly owed: () => Promise<string | undefined>;
  metrics(): Metric[];
  close(): Promise<unknown>;
}

export async function openReactions(
  disk: FileStorage,
  privateKey: string,
  { reactions: given = {}, salvage = false, leave = false }: Pick<ServerOptions, "reactions" | "salvage" | "leave">,
  notice: (text: string) => void,
): Promise<ServerReactions> {
  const reactions = new Map<string, Definition>();
  const removed = new Set<string>();
  for (const [name, each] of Object.entries(given))
    if (each === "removed") removed.add(name);
    else reactions.set(name, each["~reaction"] as Definition);
  const pending = new PendingKeys(disk, new SealedKeys(privateKey), notice);
  const consumers = new Map<string, Consumer>();
  let calls: RunningCalls | undefined;
  await pending.register(reactions, removed, salvage);
  pending.onMarked = (name, key) => consumers.get(name)?.onMarked(key);
  const sum = (what: keyof Consumer["counts"]) =>
    [...consumers.values()].reduce((all, each) => all + each.counts[what], 0);
  return {
    storage: pending.storage,
    awaitCalls: async (keys, signal) => calls?.await(keys, signal),
    start(store, transport) {
      let ring: Ring | undefined;
      const holdersOf = (key: Key): readonly NodeId[] => {
        const view = store[INTERNALS][0].driver().view;
        if (view === undefined) return [];
        if (ring?.view !== view) ring = new Ring(view);
        return ring.listOf(key).counted;
      };
      pending.isCopying = (key) => !holdersOf(key).includes(store[INTERNALS][0].parts().node);
      if (reactions.size === 0) return;
      const runs = (node: NodeId, name: string): boolean => {
        const report = parsePeerReport(transport.serverNews.get(node)?.report);
        return report?.reactions?.includes(name) === true && report.fault === undefined;
      };
      for (const [name, reaction] of reactions)
        consumers.set(
          name,
          new Consumer(name, reaction, { store, pending, isLeaving: leave, holdersOf, runs, notice }),
        );
      const reports = () =>
        new Map(
          [...transport.serverNews].flatMap(([node, news]) => {
            const report = parsePeerReport(news.report);
            return report === undefined ? [] : [[node, report] as const];
          }),
        );
      const sendReport = () => transport.publish();
      calls = new RunningCalls({ host: store[INTERNALS][0], consumers: [...consumers.values()], reports, sendReport });
    },
    report: () => (reactions.size === 0 ? {} : { reactions: [...reactions.keys()], calls: calls?.report ?? {} }),
    stuck: () => [...consumers.values()].flatMap(({ name, isStuck }) => (isStuck ? name : [])),
    async owed() {
      const name = await pending.withForgotten();
      if (name === undefined) return undefined;
      const advice = reactions.has(name)
        ? ""
        : `. Start it with that reaction, or give them up with \`reactions: { "${name}": "removed" }\``;
      return `the reaction "${name}" to handle purged deletes${advice}`;
    },
    metrics: () =>
      reactions.size === 0
        ? []
        : [
            gauge("tabring_reactions_pending", "Changed keys that a reaction has yet to handle.", sum("pending")),
            counter("tabring_reactions_failures_total", "Calls of reactions that have failed.", sum("failures")),
            gauge(
              "tabring_reactions_stuck",
              "1 if a change has been failing or waiting for over a minute.",
              [...reactions.keys()].map((name) => [Number(consumers.get(name)?.isStuck === true), { reaction: name }]),
            ),
          ],
    close: () => Promise.all([...consumers.values()].map((consumer) => consumer.close())),
  };
}
