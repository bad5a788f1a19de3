/** Tests the inspector's pages of keys on members, light clients and guests, online and offline. */

import { expect, test } from "vitest";
import type { Store } from "../api.ts";
import { OfflineCluster } from "../offline/testing/offline-cluster.ts";
import { denied, guestRoom, notes } from "../store/buckets/testing/guest-room.ts";
import { type KeyQuery, readKeys } from "./key-pages.ts";

const ONE = Uint8Array.of(49);
const { signal } = new AbortController();
const numbered = (prefix: string, count: number) => Array.from({ length: count }, (_, i) => `${prefix}${10 + i}`);

/** The keys of all pages, and every reason for which one of them was incomplete. */
async function walk(store: Store, query: KeyQuery) {
  const [keys, gaps] = [[] as string[], new Set<string>()];
  for (let after: KeyQuery["after"], isFirst = true; isFirst || after !== undefined; isFirst = false) {
    const page = await readKeys(store, { ...query, after }, signal);
    expect(page.entries.length).toBeLessThanOrEqual(25);
    keys.push(...page.entries.map(({ key }) => key));
    for (const gap of page.gaps ?? []) gaps.add(gap);
    after = page.next;
  }
  return { keys, gaps: [...gaps] };
}

test("the pages have each key once and in order, and deleted keys only on request", async () => {
  const cluster = await OfflineCluster.of(2);
  const [{ store }, light] = [cluster.tabs[0]!, await cluster.light()];
  const all = numbered("notes/", 60);
  await cluster.during(Promise.all([...all, "loose"].map((key) => store.put(key, ONE))));
  await cluster.during(notes(store).deleteMany(numbered("", 30)));
  for (const each of [store, light.store]) {
    expect(await cluster.during(walk(each, { prefix: "" }))).toEqual({ keys: ["loose", ...all.slice(30)], gaps: [] });
    expect((await cluster.during(walk(each, { prefix: "notes/", deleted: true }))).keys).toEqual(all);
  }
});

test("reading a key neither marks its siblings as seen nor caches it", async () => {
  const cluster = await OfflineCluster.of(2);
  const [{ store }, light] = [cluster.tabs[0]!, await cluster.light()];
  await cluster.during(notes(light.store).put("a", "seen"));
  await cluster.during(notes(store).get("a"));
  for (const key of ["a", "b"]) await cluster.during(notes(store).put(key, "unseen"));
  expect((await cluster.during(walk(light.store, { prefix: "notes/" }))).keys).toEqual(["notes/a", "notes/b"]);
  await cluster.during(notes(light.store).put("a", "blind"));
  expect([...(await cluster.during(notes(store).get("a"))).values].sort()).toEqual(["blind", "unseen"]);

  await cluster.setOffline(light, true);
  await cluster.during(notes(light.store).put("c", "queued"));
  const { entries, gaps } = await cluster.during(readKeys(light.store, { prefix: "notes/" }, signal));
  expect(entries.map(({ key, siblings }) => [key, siblings[0]!.isPending])).toEqual([
    ["notes/a", false],
    ["notes/c", true],
  ]);
  expect(gaps).toEqual([expect.stringContaining("may be out of date")]);
});

test("a guest gets the parts of a prefix that its role names, and is told what it cannot list", async () => {
  const read = ["class/b/", "class/a/", "class/a/12", "class/ab", "answers/*/mine"];
  const { ada, member } = await guestRoom({ read });
  const allowed = [...numbered("class/a/", 30), "class/ab", ...numbered("class/b/", 30)];
  await Promise.all([...allowed, "class/abc", "answers/1/mine"].map((key) => member.put(key, ONE)));
  expect(await walk(ada, { prefix: "class/" })).toEqual({ keys: allowed, gaps: [] });
  expect(await walk(ada, { prefix: "answers/" })).toEqual({ keys: [], gaps: [expect.stringContaining("wildcard")] });
  expect(await walk(ada, { prefix: "answers/1/" })).toEqual({ keys: ["answers/1/mine"], gaps: [] });
  expect((await walk(ada, { prefix: "secret/" })).gaps).toEqual([expect.stringContaining("may read no key")]);
  await member.revoke({ person: ada.status.person! });
  await expect(walk(ada, { prefix: "class/" })).rejects.toMatchObject(denied("revoked"));
});
