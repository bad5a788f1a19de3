/** Opens one cluster id with several secrets, without a server. `e2e/stores/own-data.e2e.ts` has servers too. */

import { deleteDB } from "idb";
import { beforeEach, expect, onTestFinished, test, vi } from "vitest";
import type { LocalStoreOptions, OpenStoreOptions } from "../api.ts";
import { knownClusters } from "./known-clusters.ts";
import { forgetCluster } from "./forget-cluster.ts";
import { newCluster, openStore } from "./open-store.ts";

let cluster: string;
beforeEach(() => void ({ cluster } = newCluster()));

const link = () => ({ cluster, secret: newCluster().secret, seeds: ["same-browser"], found: true });

/** Returns the notes that the store has, and then adds one. */
async function visit(options: LocalStoreOptions | OpenStoreOptions, note: string): Promise<unknown[]> {
  await using store = await openStore(options);
  await store.ready();
  const notes = (await store.bucket("notes").list()).map(({ value }) => value);
  await store.bucket("notes").put(note, note);
  return notes;
}

test.each([
  ["a link", "no secret", true],
  ["no secret", "a link", true],
  ["a link", "a link", true],
  ["a link", "no secret", false],
  ["no secret", "a link", false],
])("data stored with %s is kept from a visit with %s (owner recorded: %s)", async (first, second, isRecorded) => {
  const [own, other] = [first, second].map((kind) => (kind === "a link" ? link() : { cluster }));
  await visit(own!, "own");
  if (!isRecorded) await deleteDB(`tabring/${cluster}/owners`);
  expect(await visit(other!, "other")).toEqual([]);
  expect([await visit(own!, "own"), await visit(other!, "other")]).toEqual([["own"], ["other"]]);
  expect((await knownClusters()).filter((id) => id.includes(cluster))).toEqual([cluster]);
  await forgetCluster(cluster, { discardUnsent: true });
  expect((await indexedDB.databases()).filter(({ name }) => name!.includes(cluster))).toEqual([]);
});

test("two secrets that open a new browser at once get separate data", async () => {
  const links = [link(), link()];
  await Promise.all(links.map((each, i) => visit(each, `${i}`)));
  for (const [i, each] of links.entries()) expect(await visit(each, `${i}`)).toEqual([`${i}`]);
});

test("data without a recorded owner opens offline, and on a disk that is too full to record one", async () => {
  const own = link();
  await visit(own, "own");
  await deleteDB(`tabring/${cluster}/owners`);
  const open = indexedDB.open.bind(indexedDB);
  vi.spyOn(indexedDB, "open").mockImplementation((name, version) => {
    if (name.endsWith("owners")) throw new DOMException("The disk is full.", "QuotaExceededError");
    return open(name, version);
  });
  class Unreachable extends EventTarget {
    readonly #failing = setTimeout(() => this.dispatchEvent(new Event("close")));
    close = () => clearTimeout(this.#failing);
  }
  vi.stubGlobal("WebSocket", Unreachable);
  const store = await openStore({ ...own, seeds: ["ws://localhost/offline"] });
  onTestFinished(() => store.close());
  expect((await store.bucket("notes").get("own")).value).toBe("own");
});
