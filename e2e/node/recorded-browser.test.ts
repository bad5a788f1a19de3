/**
 * Runs the current `openStore` for pages on the databases that guests of releases 0.4.0 to 0.6.0 left in a browser
 * (`tool/record/recorded-browser.mjs`), with the current server on the folder that was recorded with them.
 */

import { describe, expect, onTestFinished, test } from "vitest";
import { counter, record } from "../../src/crdt.ts";
import { files } from "../../src/files.ts";
import { type Store, openStore } from "../../src/index.ts";
import { loadBrowser } from "../support/loaded-browser.ts";
import { recordedFolder } from "../support/recorded-folder.ts";

const drained = (page: Store) => expect.poll(() => page.unspread.current, { timeout: 60_000 }).toBe(0);

/** The contents of the buckets of the guest with this name. */
async function shownAt(store: Store, name: string) {
  const lists = await store.bucket<string[]>(`${name}-lists`).list();
  const counts = await store.bucket(`${name}-counts`, counter()).list();
  return {
    lists: Object.fromEntries(lists.map(({ key, value }) => [key, value.join(" ")])),
    conflicts: lists.filter(({ conflict }) => conflict).map(({ key }) => key),
    counts: Object.fromEntries(counts.map(({ key, value }) => [key, value.total])),
    card: (await store.bucket(`${name}-cards`, record()).get("tent")).value,
    file: await (await files(store, `${name}-files`).get("receipt"))?.text(),
  };
}

describe.each([
  ["0.4.0", "login", 5],
  ["0.4.0", "link", 5],
  ["0.5.0", "login", 6],
  ["0.5.0", "link", 6],
  ["0.6.0", "login", 6.1],
  ["0.6.0", "link", 6.1],
] as const)("a guest of %s with a %s", (_, name, version) => {
  const REFUSED = ["discarded", "retried"].map((key) => ({
    key: `${name}-locked/${key}`,
    value: `to be ${key}`,
    error: { code: "access", reason: "rights" },
  }));

  async function recorded() {
    await loadBrowser(`version-${version}-server-browser.tsv`);
    const { cluster, guests, start } = await recordedFolder(version);
    /** Without seeds the page is offline, so its login fails too, and the store must use the remembered grant. */
    const open = async (seeds: readonly string[] = []): Promise<Store> => {
      const login = () => (seeds.length > 0 ? guests.login : Promise.reject(new TypeError("Failed to fetch")));
      const page = await openStore({ cluster, seeds, grant: name === "login" ? login : guests.link });
      onTestFinished(() => page.close());
      return page;
    };
    return { start, open };
  }

  test("starts offline with its cache, its waiting writes and its refused writes", async () => {
    const page = await (await recorded()).open();
    expect(await shownAt(page, name)).toEqual({
      lists: {
        added: "tea",
        cached: "bread",
        contested: "bread tea jam",
        edited: "bread tea jam",
        guessed: "tea jam",
        "guessed-create": "tea",
        "guessed-new": "tea jam",
        unconfirmed: "tea",
      },
      conflicts: [],
      counts: { unconfirmed: 11, unsent: 1 },
      card: { title: "Tent", column: "done" },
      file: "paid",
    });
    expect(page.unspread.current).toBe(12);
    expect(page.refusedWrites.current).toMatchObject(REFUSED);
  });

  test("delivers each waiting write once, and no guess hides the real value", async () => {
    const { start, open } = await recorded();
    const { store, invite } = await start();
    expect((await shownAt(store, name)).counts).toEqual({ unconfirmed: 11, unsent: 10 });
    const page = await open(invite.seeds);
    await page.ready();
    await drained(page);
    for (const reader of [store, page])
      expect(await shownAt(reader, name)).toEqual({
        lists: {
          added: "tea",
          cached: "bread",
          contested: "bread milk",
          edited: "bread tea jam",
          guessed: "bread",
          "guessed-create": "bread",
          "guessed-new": "tea jam",
          unconfirmed: "tea milk",
        },
        conflicts: ["contested", "guessed", "guessed-create"],
        counts: { unconfirmed: 11, unsent: 11 },
        card: { title: "Large tent", column: "done" },
        file: "paid",
      });
    const lists = store.bucket<string[]>(`${name}-lists`);
    expect((await lists.get("contested")).values).toContainEqual(["bread", "tea", "jam"]);
    expect((await lists.get("guessed")).values).toContainEqual(["tea", "jam"]);
    expect((await lists.get("guessed-create")).values).toContainEqual(["tea"]);
    expect((await lists.get("added")).author).toBe(page.status.person);
    expect(page.refusedWrites.current).toMatchObject(REFUSED);
  });

  test("sends a refused write only when it is retried, and has nothing left after a reload", async () => {
    const { start, open } = await recorded();
    const { store, invite } = await start();
    await store.setRole(name, { write: ["lists", "counts", "cards", "files", "locked"].map((to) => `${name}-${to}/`) });
    const page = await open(invite.seeds);
    await page.ready();
    await drained(page);
    const [discarded, retried] = page.refusedWrites.current;
    await discarded!.discard();
    await retried!.retry();
    await drained(page);
    expect(await store.bucket(`${name}-locked`).list()).toMatchObject([{ key: "retried", value: "to be retried" }]);
    await page.close();
    const reloaded = await open();
    expect((await reloaded.bucket(`${name}-lists`).get("added")).value).toEqual(["tea"]);
    expect([reloaded.unspread.current, reloaded.refusedWrites.current]).toEqual([0, []]);
  });
});

test.each([6, 6.1])(
  "a guest's receipts of version %s bring back the writes that a restored server lacks",
  async (version) => {
    await loadBrowser(`version-${version}-server-receipts.tsv`);
    const { cluster, guests, start } = await recordedFolder(version);
    const { store, invite } = await start();
    expect(await shownAt(store, "later")).toEqual({
      lists: { deleted: "bread", edited: "bread" },
      conflicts: [],
      counts: { visits: 10 },
      card: { title: "Tent", column: "todo" },
      file: undefined,
    });
    const page = await openStore({ cluster, seeds: invite.seeds, grant: guests.later });
    onTestFinished(() => page.close());
    const written = {
      lists: { added: "tea", edited: "bread tea" },
      conflicts: [],
      counts: { visits: 11 },
      card: { title: "Tent", column: "done" },
      file: "paid",
    };
    await expect.poll(() => shownAt(store, "later"), { timeout: 60_000 }).toEqual(written);
    await drained(page);
    for (const reader of [store, page]) expect(await shownAt(reader, "later")).toEqual(written);
    expect(page.refusedWrites.current).toEqual([]);
  },
);
