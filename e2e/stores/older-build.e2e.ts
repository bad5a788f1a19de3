/**
 * Tests pages of the recorded builds of 0.2.0 ("old") to 0.5.0 together with pages of the current build, on one
 * origin and with the current server. A tab is upgraded as it would be for a user: it loads the new page, which opens
 * the database that the old page left.
 */

import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { type BrowserContext, expect, test } from "@playwright/test";
import { build } from "esbuild";
import { type TabringServer, startServer } from "../../src/server/store-server.ts";
import { PROTOCOL_VERSION } from "../../src/core/dynamo/protocol/protocol-versions.ts";
import { inviteLink } from "../../src/client/open/invite.ts";
import { Tab } from "../support/tabs.ts";

const BUILDS = {
  old: "../../src/sim/older-builds/version-3.js",
  "0.3.0": "../../src/sim/older-builds/version-4.js",
  "0.4.0": "../../src/sim/older-builds/version-5.js",
  "0.5.0": "../../src/sim/older-builds/version-6.js",
  new: "../../src/index.ts",
};
type Build = keyof typeof BUILDS;
const PATIENT = { timeout: 90_000, intervals: [100] };
const PAGE = `
  const held = new URLSearchParams(location.search).has("held") ? { writesProtocol: 3 } : {};
  const store = await openStore({ ...(parseInvite(location.href) ?? { cluster: "local" }), ...held });
  window.tabring = { store };`;

let folder: string;
let server: TabringServer;
const tabs: Tab[] = [];

test.beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), "tabring-builds-"));
  const resolveDir = fileURLToPath(new URL(".", import.meta.url));
  for (const [name, path] of Object.entries(BUILDS)) {
    const stdin = { contents: `import { openStore, parseInvite } from "${path}";${PAGE}`, resolveDir };
    await build({ stdin, bundle: true, format: "esm", outfile: join(folder, "pages", `${name}.js`) });
    const html = `<!doctype html><link rel="icon" href="data:,"><script type="module" src="${name}.js"></script>`;
    await writeFile(join(folder, "pages", `${name}.html`), html);
  }
});
test.beforeEach(async () => {
  const dataFolder = await mkdtemp(join(folder, "data-"));
  server = await startServer({ port: 0, capacity: 1, dataFolder, staticFolder: join(folder, "pages") });
});
test.afterEach(async () => {
  await server.close();
  expect(tabs.splice(0).flatMap(({ uncaught }) => uncaught)).toEqual([]);
});
test.afterAll(() => rm(folder, { recursive: true }));

/** The address of a page without an invite. It opens a cluster local to this browser; the server only serves files. */
const local = (name: Build, search = ""): string => new URL(`${name}.html${search}`, server.address).href;
const invited = (name: Build): string => inviteLink(server.invite, local(name)).href;

async function load(tab: Tab, address: string): Promise<Tab> {
  await tab.page.goto(address);
  await tab.opened();
  await tab.page.evaluate(() => window.tabring!.store.ready());
  return tab;
}

async function open(device: BrowserContext, address: string): Promise<Tab> {
  tabs.push(new Tab(await device.newPage()));
  return load(tabs.at(-1)!, address);
}

const write = ({ page }: Tab, key: string) =>
  page.evaluate(async (name) => void (await window.tabring!.store.bucket("notes").put(name, name)), key);
const notesAt = ({ page }: Tab) =>
  page.evaluate(async () => {
    const notes = await window.tabring!.store.bucket("notes").list();
    return notes.map(({ value }) => value);
  });
const protocolAt = ({ page }: Tab) =>
  page.evaluate(() => window.tabring!.store.nodes().find(({ self }) => self)?.protocol);

/** Declares the table, as a page does on every start, and tries to buy the seat. Resolves with the seat's owner. */
const buy = ({ page }: Tab, seat: string, by: string) =>
  page.evaluate(
    async (wanted) => {
      const { store } = window.tabring!;
      await store.setTable("seats", { partition: "seat" }, { timeoutMs: 60_000 });
      const { item } = await store.table<typeof wanted>("seats").put(wanted, { if: "absent", timeoutMs: 60_000 });
      return item?.by;
    },
    { seat, by },
  );

async function expectBothWays(old: Tab, current: Tab, version = 3): Promise<void> {
  await expect.poll(async () => old.linkTo(await current.node()), PATIENT).toBe("webrtc");
  expect([await protocolAt(old), await protocolAt(current)]).toEqual([version, PROTOCOL_VERSION]);
  await write(old, "from old");
  await write(current, "from new");
  for (const tab of [old, current]) await expect.poll(() => notesAt(tab), PATIENT).toEqual(["from new", "from old"]);
  expect([await buy(old, "A1", "old"), await buy(current, "A1", "new")]).toEqual(["old", "old"]);
  expect([await buy(current, "A2", "new"), await buy(old, "A2", "old")]).toEqual(["new", "new"]);
  const [first, second] = await Promise.all([buy(old, "A3", "old"), buy(current, "A3", "new")]);
  expect([first, ["old", "new"].includes(first!)]).toEqual([second, true]);
}

test("an old and a new tab share buckets and tables with today's server, and the old one is upgraded", async ({
  context,
}) => {
  const [old, current] = [await open(context, invited("old")), await open(context, invited("new"))];
  await expectBothWays(old, current);
  expect((await server.store.table("seats").get({ seat: "A1" })).item).toMatchObject({ by: "old" });
  expect((await server.store.bucket("notes").get("from old")).value).toBe("from old");
  expect(server.store.status.protocol).toBe(3);

  const node = await old.node();
  const upgraded = await load(old, invited("new"));
  expect(await upgraded.node()).toBe(node);
  await expect.poll(() => server.store.status, PATIENT).toMatchObject({ protocol: PROTOCOL_VERSION, members: 3 });
  expect(await buy(upgraded, "A2", "late")).toBe("new");
});

for (const [release, protocol] of [
  ["0.3.0", 4],
  ["0.4.0", 5],
  ["0.5.0", 6],
] as const)
  test(`a tab of ${release} shares its data with a new tab, and is upgraded as the same node`, async ({ context }) => {
    const [released, current] = [await open(context, invited(release)), await open(context, invited("new"))];
    await expectBothWays(released, current, protocol);
    const node = await released.node();
    const upgraded = await load(released, invited("new"));
    expect(await upgraded.node()).toBe(node);
    expect([await notesAt(upgraded), await buy(upgraded, "A2", "late")]).toEqual([["from new", "from old"], "new"]);
  });

for (const founder of ["old", "new"] as const)
  test(`without a server, a tab of the other build joins the ${founder} one and shares its data`, async ({
    context,
  }) => {
    const first = await open(context, local(founder));
    expect(await buy(first, "A0", founder)).toBe(founder);
    const second = await open(context, local(founder === "old" ? "new" : "old"));
    await (founder === "old" ? expectBothWays(first, second) : expectBothWays(second, first));
    expect(await buy(second, "A0", "late")).toBe(founder);
  });

test("today's build opens the database of an old tab that had the only copy, as the same node", async ({ context }) => {
  const tab = await open(context, local("old"));
  await write(tab, "only here");
  await buy(tab, "A1", "ada");
  const node = await tab.node();
  await load(tab, local("new"));
  expect([await tab.node(), await protocolAt(tab)]).toEqual([node, PROTOCOL_VERSION]);
  expect([await notesAt(tab), await buy(tab, "A1", "bob")]).toEqual([["only here"], "ada"]);
});

test("today's lists have the keys that the old build stored after the database had been indexed", async ({
  context,
}) => {
  const tab = await open(context, local("new", "?held"));
  await write(tab, "before");
  await load(tab, local("old"));
  await write(tab, "meanwhile");
  // Reload, because startup checkpoints the journal. Only then is the key missing from both the journal and the index.
  await load(tab, local("old"));
  const folded = () =>
    tab.page.evaluate(async () => {
      const done = <T>(request: IDBRequest<T>) =>
        new Promise<T>((resolve) => (request.onsuccess = () => resolve(request.result)));
      const database = await done(indexedDB.open("tabring/local/0"));
      const read = (store: string) =>
        done(database.transaction(store).objectStore(store).getAllKeys(IDBKeyRange.lowerBound(0)));
      const [rows, records] = [await read("journal"), await read("records")];
      database.close();
      return rows.length === 0 && records.some((address) => (address as string).endsWith("meanwhile"));
    });
  await expect.poll(folded, PATIENT).toBe(true);
  await load(tab, local("new"));
  expect(await notesAt(tab)).toEqual(["before", "meanwhile"]);
});

test("with writesProtocol 3, the old build opens a database that today's has made", async ({ context }) => {
  const tab = await open(context, local("new", "?held"));
  await write(tab, "only here");
  await buy(tab, "A1", "ada");
  const node = await tab.node();
  await load(tab, local("old"));
  expect([await tab.node(), await protocolAt(tab)]).toEqual([node, 3]);
  expect([await notesAt(tab), await buy(tab, "A1", "bob")]).toEqual([["only here"], "ada"]);
});
