/** Tests servers that keep data, with real tabs. Each browser context acts as a new device with an empty disk. */

import { createSocket } from "node:dgram";
import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { type Browser, type BrowserContext, chromium, expect, test } from "@playwright/test";
import { build } from "vite";
import { inviteLines } from "../../src/server/invite-lines.ts";
import { type ServerOptions, type TabringServer, startServer } from "../../src/server/store-server.ts";
import { inviteLink } from "../../src/client/open/invite.ts";
import { chromiumLaunch } from "../support/browser.ts";
import { Tab } from "../support/tabs.ts";
import { FULL } from "../support/full.ts";
import { idleSockets } from "../support/idle-sockets.ts";

/** A host name that resolves to this computer but is not a secure origin, like an address in a home network. */
const PLAIN_HOST = "laptop.test";
const KEYS = Array.from({ length: 40 }, (_, i) => `${100 + i}`);
const PATIENT = { timeout: 90_000, intervals: [100] };

let folder: string;
let browser: Browser;
const servers: TabringServer[] = [];
const tabs: Tab[] = [];

test.beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), "tabring-keeping-"));
  const root = fileURLToPath(new URL("../support/invited-page", import.meta.url));
  await build({ root, configFile: false, logLevel: "error", build: { outDir: join(folder, "pages") } });
  const { args = [], ...launch } = chromiumLaunch();
  browser = await chromium.launch({ ...launch, args: [...args, `--host-resolver-rules=MAP ${PLAIN_HOST} 127.0.0.1`] });
});
test.afterEach(async () => {
  for (const device of browser.contexts()) await device.close();
  for (const server of servers.splice(0)) await server.close();
  expect(tabs.splice(0).flatMap(({ uncaught }) => uncaught)).toEqual([]);
});
test.afterAll(async () => {
  await browser.close();
  await rm(folder, { recursive: true });
});

async function start(name: string, options: ServerOptions = {}): Promise<TabringServer> {
  const folders = { dataFolder: join(folder, name), staticFolder: join(folder, "pages") };
  servers.push(await startServer({ port: 0, capacity: 1, ...folders, ...options }));
  return servers.at(-1)!;
}

async function open(link: string, device?: BrowserContext): Promise<Tab> {
  const tab = new Tab(await (device ?? (await browser.newContext())).newPage());
  tabs.push(tab);
  await tab.page.goto(link);
  await tab.opened();
  await tab.page.evaluate(() => window.tabring!.store.ready());
  return tab;
}

/** An invite link that lists only this server as a seed. */
const linkTo = ({ invite, address }: TabringServer) =>
  inviteLink({ ...invite, seeds: invite.seeds.slice(0, 1) }, address).href;
const write = ({ page }: Tab, keys: string[]) =>
  page.evaluate(async (all) => {
    for (const key of all) await window.tabring!.store.bucket("notes").put(key, key);
  }, keys);
const listed = ({ page }: Tab) =>
  page.evaluate(async () => (await window.tabring!.store.bucket("notes").list()).map(({ value }) => value));

test("after four tabs close and the server restarts, a new browser and a phone find all data @smoke", async () => {
  let server = await start("overnight");
  const device = await browser.newContext();
  for (let i = 0; i < 4; i++) await open(linkTo(server), device);
  await expect.poll(() => server.store.status.reachable, PATIENT).toBe(5);
  await write(tabs[3]!, KEYS);
  // Wait for the server's copies, because two tabs can acknowledge a write before a slow server has stored it.
  for (const key of KEYS)
    await expect
      .poll(async () => (await server.store.inspector.recordsOf(`notes/${key}`)).record, PATIENT)
      .toBeDefined();
  await device.close();
  expect(server.store.nodes()).toHaveLength(5);
  expect(server.store.status.partitionsHeld).toBe(server.store.status.parameters?.partitions);
  await server.close();

  server = await start("overnight");
  const network = [new URL(`http://${PLAIN_HOST}:${server.address.port}`)];
  const [link, forPhones] = inviteLines({ ...server, network }, "/").map((line) => line.split(" ").at(-1)!);
  expect(forPhones).toMatch(/&light&/);
  const phone = await open(forPhones!);
  expect(await phone.page.evaluate(() => [isSecureContext, window.tabring!.store.status.role])).toEqual([
    false,
    "light",
  ]);
  await write(phone, ["phone"]);
  for (const tab of [phone, await open(link!)])
    await expect.poll(() => listed(tab), PATIENT).toEqual([...KEYS, "phone"]);
});

/** Names the room of each stranger, given the server's own cluster. */
const CROWDS: Record<string, (i: number, own: string) => string | undefined> = {
  "in made-up rooms and in the cluster's own": (i, own) => (i < 1_548 ? `room-${i % 999}` : own),
  ...(FULL && {
    "in made-up rooms @full": (i) => `room-${i % 999}`,
    "in the cluster's own room @full": (_, own) => own,
    "in no room @full": () => undefined,
  }),
};

for (const [i, [where, roomOf]] of Object.entries(CROWDS).entries())
  test(`with 2,048 strangers ${where}, a member and a guest come online @long`, async () => {
    const notices: string[] = [];
    const server = await start(`crowded-${i}`, { onNotice: (text) => notices.push(text) });
    await server.store.setRole("writer", { write: ["notes/"] });
    const grant = await server.store.grant({ role: "writer", expiresMs: 3_600_000 });
    const links = { guest: inviteLink(grant, server.address).href, member: linkTo(server) };
    await idleSockets(server.invite.seeds[0]!, 2_048, (n) => roomOf(n, server.invite.cluster));
    for (const [who, link] of Object.entries(links)) {
      const tab = await open(link);
      await expect.poll(async () => (await tab.status())?.state, PATIENT).toBe("online");
      const ms = Math.round(await tab.page.evaluate(() => performance.now()));
      console.log(`Strangers ${where}: the ${who} was online ${ms} ms after navigation began.`);
      await write(tab, [who]);
    }
    expect(await server.store.bucket("notes").list()).toHaveLength(2);
    expect(notices).toContainEqual(expect.stringContaining("is full"));
  });

test("with a new secret, a tab keeps its node, keys and outbox, and a guest its person and outbox", async () => {
  // The server holds no data, so the keys can come only from the tab's IndexedDB.
  let server = await start("new-secret", { capacity: 0 });
  const guestLink = async () =>
    inviteLink(await server.store.grant({ role: "writer", expiresMs: 3_600_000 }), server.address).href;
  const member = await open(linkTo(server));
  await expect.poll(() => server.store.status.partitionsHeld, PATIENT).toBe(0);
  await server.store.setRole("writer", { write: ["notes/"] });
  const guest = await open(await guestLink());
  const [node, person] = [await member.node(), (await guest.status())!.person];
  await write(member, KEYS);
  await server.close();
  for (const [key, { page }] of Object.entries({ member, guest })) {
    await page.evaluate(async (name) => {
      await window.tabring!.store.bucket("notes", { offline: "keep" }).put(name, name);
      await window.closeAll!();
    }, key);
    await page.goto("about:blank");
  }

  server = await start("new-secret", { capacity: 0, port: Number(server.address.port), newSecret: true });
  const again = await open(linkTo(server), member.page.context());
  expect(await again.node()).toBe(node);
  await expect.poll(() => listed(again), PATIENT).toEqual([...KEYS, "member"]);
  expect(await (await open(await guestLink(), guest.page.context())).status()).toMatchObject({ person });
  await expect.poll(() => listed(again), PATIENT).toEqual([...KEYS, "guest", "member"]);
});

test("on a server without the cluster's secret, a tab takes its id back from a stranger", async () => {
  const server = await start("foreign");
  const link = inviteLink({ ...server.invite, cluster: "foreign", found: true }, server.address).href;
  const tab = await open(link);
  const node = await tab.node();
  await tab.page.evaluate(() => window.closeAll!());
  await idleSockets(server.invite.seeds[0]!, 1, () => "foreign", node);
  const again = await open(link, tab.page.context());
  await expect.poll(() => again.status(), PATIENT).toMatchObject({ node, seed: "connected" });
});

test("tabs at two servers link directly, use the STUN server that they are told, and outlive one server", async () => {
  const stun = createSocket("udp4").bind(0, "127.0.0.1").unref();
  await once(stun, "listening");
  const iceServers = [{ urls: [`stun:127.0.0.1:${stun.address().port}`] }];
  const first = await start("first", { iceServers });
  const second = await start("second", { iceServers, invite: first.invite });
  const device = await browser.newContext();
  const used: unknown[] = [];
  await device.exposeFunction("connects", (list: unknown) => used.push(list));
  await device.addInitScript(`window.RTCPeerConnection = class extends RTCPeerConnection {
    constructor(config) { super(config); connects(this.getConfiguration().iceServers); }
  };`);
  const ada = await open(linkTo(first), device);
  const bob = await open(linkTo(second), device);
  await expect.poll(async () => ada.linkTo(await bob.node()), PATIENT).toBe("webrtc");
  await expect.poll(() => used, PATIENT).toContainEqual([expect.objectContaining(iceServers[0]!)]);
  await expect.poll(() => ada.linkTo(second.store.status.node), PATIENT).toBe("websocket");
  await first.close();
  const late = await open(linkTo(second), device);
  await expect.poll(async () => ada.linkTo(await late.node()), PATIENT).toBe("webrtc");
  expect(await ada.status()).toMatchObject({ seed: "connected" });
  stun.close();
});

test("a light client uses one of two servers, fails over, and finds the other again after a reload", async () => {
  const first = await start("home");
  const second = await start("fallback", { invite: first.invite });
  await expect.poll(() => first.store.status.state, PATIENT).toBe("online");
  await expect.poll(() => first.store.status.reachable, PATIENT).toBe(2);
  // The page comes from the second server, and its link names only the first.
  const link = inviteLink({ ...first.invite, seeds: first.invite.seeds.slice(0, 1), light: true }, second.address);
  const phone = await open(link.href);
  const links = () =>
    phone.page.evaluate(() => window.tabring!.store.nodes().flatMap(({ link: kind }) => (kind ? [kind] : [])));
  await expect.poll(() => phone.status(), PATIENT).toMatchObject({ role: "light", state: "online", reachable: 2 });
  await expect.poll(links, PATIENT).toEqual(["websocket"]);
  await write(phone, ["a"]);
  await first.close();
  await write(phone, ["b"]);
  await expect.poll(() => phone.linkTo(second.store.status.node), PATIENT).toBe("websocket");
  await phone.page.reload();
  await phone.opened();
  await second.store.bucket("notes").put("c", "c");
  await expect.poll(() => listed(phone).catch(String), PATIENT).toEqual(["a", "b", "c"]);
});
