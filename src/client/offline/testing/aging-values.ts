/** For tests: a counter, a set and a record in a cluster that can be made to drop their writers. */

import { expect } from "vitest";
import { actors } from "../../bindings/page-actors.ts";
import { add, counter, excluding, including, record, setOf } from "../../../crdt.ts";
import { nodeId } from "../../../testing/memory-cluster.ts";
import { lineOf } from "../../../reconcile/actor-ages.ts";
import { writersIn } from "../../../reconcile/stored-writers.ts";
import { OfflineCluster, type Tab } from "./offline-cluster.ts";

const KEYS = ["likes/a", "tags/a", "cards/a"];
export const VISITS = 20;

export const bucketsOf = ({ store }: Tab) => ({
  likes: store.bucket("likes", counter()),
  tags: store.bucket("tags", setOf<string>()),
  cards: store.bucket("cards", record<Record<string, string>>()),
});

/** Adds 1, an item and a field. */
export function change(tab: Tab, name: string) {
  const { likes, tags, cards } = bucketsOf(tab);
  return Promise.all([
    likes.update("a", add(1)),
    tags.update("a", including(name)),
    cards.update("a", (card) => ({ ...card, [name]: `${card?.[name]}x` })),
  ]);
}

/** The values have a writer for each of VISITS page loads, and the names "kept" and "gone". */
export async function world(kind: "light client" | "member" = "light client", members = kind === "member" ? 1 : 0) {
  const cluster = await OfflineCluster.withServers(1, members);
  const server = cluster.tabs[0]!;
  const tab = cluster.tabs[1] ?? (await cluster.light());
  const { during, pass } = cluster;
  const visitor = await cluster.light();
  const visit = (name: string) => (actors.forget(), during(change(visitor, name)));
  const shown = async (at = server) => {
    const { likes, tags, cards } = bucketsOf(at);
    const [count, set, card] = await during(Promise.all([likes.get("a"), tags.get("a"), cards.get("a")]));
    return [count.value!.total, [...set.value!], Object.keys(card.value!)];
  };
  const writers = () =>
    Promise.all(KEYS.map(async (key) => writersIn((await during(server.store.get(key))).values[0]!)!));
  const purge = () => during(server.store.purge()).then(() => pass(2_000));
  await visit("gone");
  for (let n = 1; n < VISITS; n++) await visit("kept");
  await shown(tab);
  await pass(1_000);
  return {
    cluster,
    server,
    tab,
    during,
    shown,
    writers,
    purge,
    /** Removes "gone", adds 2, and drops all writers so far. */
    age: async (): Promise<void> => {
      await during(bucketsOf(server).tags.update("a", excluding("gone")));
      await during(bucketsOf(server).cards.update("a", ({ gone: _, ...card } = {}) => card));
      for (const name of ["one", "two"])
        await purge()
          .then(purge)
          .then(() => pass(10_000))
          .then(() => visit(name));
      for (const seen of await writers()) expect(lineOf(seen)).toBeGreaterThan(0);
    },
    loseNextAcknowledgement: (): void => {
      const stop = server.store.on("trace", ({ note }) => {
        if (note.what !== "minted") return;
        stop();
        tab.isOffline = true;
        cluster.memory.hub.cut(nodeId(server.node), nodeId(tab.node));
      });
    },
  };
}

/** What `shown` returns after `age`, with this many further additions and these further names. */
export function aged(more: number, ...names: string[]) {
  const all = ["kept", "one", "two", ...names].sort();
  return [VISITS + 2 + more, all, all];
}

export const backlog = ({ store }: Tab) => [store.unspread.current, store.refusedWrites.current.length];
