/**
 * Tests tabs whose browser blocks WebRTC by policy. They reach their server under a different host name, or have no
 * server.
 */

import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type Browser, chromium, expect, test } from "@playwright/test";
import { briefLaunch } from "../support/browser.ts";
import { ServerProcess } from "../support/disk-cluster.ts";
import { type Tab, Tabs, waitUntil } from "../support/tabs.ts";
import { startProxy } from "../support/proxy.ts";
import { TEST_PAGES } from "../support/store-page/build.ts";

let data: string;
let server: ServerProcess;
let browser: Browser;
let tabs: Tabs;
test.beforeAll(async () => {
  data = await mkdtemp(join(tmpdir(), "tabring-data-"));
  server = await ServerProcess.start(0, data, TEST_PAGES, ["--https"]);
  // The headless shell and the full browser use different flags for this policy.
  const policy = ["--force-", "--"].map((start) => `${start}webrtc-ip-handling-policy=disable_non_proxied_udp`);
  browser = await chromium.launch(
    briefLaunch("--host-resolver-rules=MAP school.test 127.0.0.1", "--no-proxy-server", ...policy),
  );
});
test.beforeEach(async () => {
  tabs = new Tabs(await browser.newContext({ ignoreHTTPSErrors: true }));
});
test.afterEach(() => tabs.close());
test.afterAll(async () => {
  await browser.close();
  await server.kill();
  await rm(data, { recursive: true });
});

async function expectRelayed(ada: Tab, bela: Tab): Promise<void> {
  await tabs.settled({ relayed: true });
  for (const tab of [ada, bela])
    await expect.poll(() => tab.status()).toMatchObject({ role: "member", relayedPeers: 1 });
  await ada.put("carts/ada", "tea", { w: 2, timeoutMs: 20_000 });
  expect((await bela.get("carts/ada", { timeoutMs: 20_000 })).values).toEqual(["tea"]);
}

test("with --https, tabs in a subfolder under another name are members, and the server relays", async () => {
  const link = server.invite.replace("http://localhost", "https://school.test").replace("/#", "/store/#");
  await expectRelayed(await tabs.openTab(link), await tabs.openTab(link));
  expect(server.output).toContain("each browser warns once");
});

test("behind a proxy with a path the demo finds its server, and replaces a socket that died in its sleep", async () => {
  const proxy = await startProxy("/year-9/shop/", server.port);
  try {
    const tab = await tabs.openTab(`https://school.test:${proxy.port}/year-9/shop/`);
    // The server has no node in a newly created cluster, so no peer link can detect that the socket has gone silent.
    await tab.page.getByTestId("start-cluster").click();
    await tab.stocked();
    const connected = (sockets: number) =>
      waitUntil(async () => proxy.sockets() >= sockets && (await tab.status())?.seed === "connected", {
        what: `socket ${sockets} has joined`,
        timeoutMs: 60_000,
      });
    await connected(1);
    const before = proxy.sockets();
    proxy.silence();
    await tab.page.evaluate(() => document.dispatchEvent(new Event("resume")));
    await connected(before + 1);
    expect([...proxy.strays, ...tab.uncaught]).toEqual([]);
  } finally {
    proxy.close();
  }
});

test("in this browser only, tabs relay to each other, and link again while the browser is offline", async () => {
  const link = `${server.address}store/#/shop?cluster=near&secret=${"s".repeat(43)}&same-browser`;
  const [ada, bela] = [await tabs.openTab(link), await tabs.openTab(link)];
  await tabs.settled({ relayed: true });
  await tabs.context.setOffline(true);
  await ada.page.evaluate(() => window.tabring!.store.faults.cutServer(true));
  await expect.poll(() => bela.status()).toMatchObject({ relayedPeers: 0 });
  await ada.page.evaluate(() => window.tabring!.store.faults.cutServer(false));
  await expectRelayed(ada, bela);
});
