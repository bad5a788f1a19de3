/** Runs the current `openStore` in the whole browsers that `tool/record/record-pages.mjs` has recorded. */

import { expect, onTestFinished, test } from "vitest";
import { expectRecordedBuckets } from "../../src/client/testing/recorded-contents.ts";
import { type OpenStoreOptions, openStore } from "../../src/index.ts";
import { loadBrowser, recording } from "../support/loaded-browser.ts";
import { recordedFolder } from "../support/recorded-folder.ts";

async function open(options: OpenStoreOptions) {
  const page = await openStore(options);
  onTestFinished(() => page.close());
  return page;
}

test("a member of 0.1.0 is the same node with the same data, also after a reload", async () => {
  await loadBrowser("version-2-pages-member.tsv");
  const { cluster, secret, member } = JSON.parse(recording("version-2-pages.json")) as Record<string, string>;
  for (let visit = 0; visit < 2; visit++) {
    const page = await open({ cluster: cluster!, secret: secret!, seeds: [] });
    await page.ready();
    expect(page.status.node).toBe(member);
    await expectRecordedBuckets(page);
    await page.close();
  }
});

test.each([
  ["member", {}],
  ["light", { light: true, cache: true }],
])("a %s page of 0.6.0 shows its unsent writes offline, and delivers them", async (role, options) => {
  await loadBrowser(`version-6.1-pages-${role}.tsv`);
  const { cluster, secret, member, start } = await recordedFolder(6.1, "pages");
  const written = [
    { key: "added", value: "offline", conflict: false },
    { key: "cached", value: "online", conflict: false },
    { key: "edited", value: "online, then offline", conflict: false },
  ];
  const offline = await open({ cluster, secret, seeds: [], ...options });
  expect(await offline.bucket(role).list()).toMatchObject(written);
  expect([offline.unspread.current, offline.status.node === member]).toEqual([3, role === "member"]);
  await offline.close();

  const { store, invite } = await start();
  const page = await open({ cluster, secret, seeds: invite.seeds, ...options });
  await expect.poll(() => page.unspread.current, { timeout: 60_000 }).toBe(0);
  await page.close();
  expect(await store.bucket(role).list()).toMatchObject(written);
});
