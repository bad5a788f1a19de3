/** Stores in a ring with more members than a tab can have links. The tests share one ring and run in order. */

import { afterAll, beforeAll, describe, expect, test } from "vitest";
import type { StoreEvents } from "../api.ts";
import { LINKS_MAX } from "../../host/browser/webrtc-transport.ts";
import { ModelledTabs } from "../testing/modelled-tabs.ts";
import { presence } from "../../presence.ts";
import type { TabringStore } from "./store.ts";

const MEMBERS = LINKS_MAX + 6;
const numbers = (count: number): number[] => Array.from({ length: count }, (_, n) => n);
const linksOf = (store: TabringStore): string[] => store.nodes().flatMap(({ node, link }) => (link ? [node] : []));

describe(`${MEMBERS} members that open together`, { timeout: 120_000 }, () => {
  const tabs = new ModelledTabs(MEMBERS, { partitions: 64 });
  const at = (n: number): TabringStore => tabs.stores.get(n)!;
  const states = (): Set<string> => new Set([...tabs.stores.values()].map(({ status }) => status.reason));
  /** A member without a link to tab 0. */
  const far = (): number => numbers(MEMBERS).find((n) => n > 0 && !linksOf(at(0)).includes(tabs.idOf(n)))!;
  const listed = async (store: TabringStore): Promise<number[]> => {
    const entries = await tabs.during(store.bucket<number>("notes").list());
    expect(entries.complete).toBe(true);
    return entries.map(({ value }) => value).sort((a, b) => a - b);
  };

  beforeAll(async () => {
    await Promise.all(numbers(MEMBERS).map((n) => tabs.open(n)));
    await tabs.pass(4_000);
  }, 120_000);
  afterAll(() => tabs.close());

  test("are all online, with links to fewer than half of the others", () => {
    expect(states()).toEqual(new Set([`All ${MEMBERS} nodes are reachable.`]));
    for (const store of tabs.stores.values()) expect(linksOf(store).length).toBeLessThan(MEMBERS / 2);
  });

  test("write to the owners from every tab, and list and export every key", async () => {
    await tabs.during(Promise.all(numbers(MEMBERS).map((n) => at(n).bucket<number>("notes").put(`${n}`, n))));
    expect([...tabs.stores.values()].filter(({ status }) => status.hintsOwed > 0)).toEqual([]);
    expect(await listed(at(3))).toEqual(numbers(MEMBERS));
    const exported = async (): Promise<Blob> => {
      const pieces: Uint8Array<ArrayBuffer>[] = [];
      for await (const piece of at(4).export()) pieces.push(piece.slice());
      return new Blob(pieces);
    };
    expect(await at(5).verifyArchive(await tabs.during(exported()))).toMatchObject({ records: MEMBERS });
  });

  test("carry presence and tables between members without a link", async () => {
    const other = at(far());
    const here = [presence(at(0), { name: "Ada" }), presence(other, { name: "Bob" })];
    await tabs.during(at(0).setTable("seats", { partition: "id" }));
    await tabs.during(other.table("seats").put({ id: "a1", by: "Bob" }));
    expect(await tabs.during(at(0).table("seats").get({ id: "a1" }))).toMatchObject({ item: { by: "Bob" } });
    expect(here.map(({ others }) => others.current.map(({ state }) => state.name))).toEqual([["Bob"], ["Ada"]]);
    for (const one of here) one.leave();
  });

  test("admit a newcomer and a light client, which list every key", async () => {
    const stores = [await tabs.open(MEMBERS), await tabs.open(MEMBERS + 1, { light: true })];
    await tabs.pass(5_000);
    for (const store of stores) {
      expect(store.status.state).toBe("online");
      expect(await listed(store)).toEqual(numbers(MEMBERS));
    }
    await tabs.close([MEMBERS + 1]);
  });

  test("learn that a member without a link has closed, and that it is back", async () => {
    const n = far();
    const reachability = () =>
      at(0)
        .nodes()
        .find(({ node }) => node === tabs.idOf(n))?.reachability;
    await tabs.close([n]);
    await tabs.pass(4_500);
    expect(reachability()).not.toBe("up");
    expect(await listed(at(0))).toEqual(numbers(MEMBERS));
    await tabs.open(n);
    await tabs.pass(2_000);
    expect(reachability()).toBe("up");
  });
});

test("a node whose partitions need more links than it can keep emits a warning", { timeout: 60_000 }, async () => {
  const tabs = new ModelledTabs(MEMBERS, { partitions: 2_048, n: 5, placement: 2, tokensPerNode: 64 });
  const store = await tabs.open(0);
  const warnings: StoreEvents["warning"][] = [];
  store.on("warning", (warning) => warnings.push(warning));
  await tabs.pass(2_000);
  await tabs.close();
  expect(warnings).toEqual([{ kind: "too-many-neighbours", key: "", count: MEMBERS - 1 }]);
});
