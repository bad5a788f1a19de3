/**
 * A 50 MB file reaches a second browser although its writer reloads once. Memory is sampled during the transfer, above
 * its level before: the JS heap with its ArrayBuffers, and the resident size of the renderers, which needs Linux.
 *
 * The browser decides when to collect garbage. So one run only reports its peaks, and the other collects garbage before
 * each sample and checks what the pages really need.
 */

import { randomBytes, createHash } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { chromium, expect, test } from "@playwright/test";
import { build } from "esbuild";
import { startServer } from "../../src/server/store-server.ts";
import { briefLaunch } from "../support/browser.ts";

const BYTES = Number(process.env["TABRING_FILE_MB"] ?? 50) * 1e6;
const PAGE = `
  import { openStore } from "./src/index.ts";
  import { files } from "./src/files.ts";
  window.start = async (invite) => {
    window.store = await openStore(invite);
    await store.ready();
    window.photos = files(store, "photos");
  };
  window.put = () => photos.put("big", document.querySelector("input").files[0], {
    onProgress: ({ loaded }) => (window.loaded = loaded),
  });
  window.hash = async () => [...new Uint8Array(await crypto.subtle.digest("SHA-256", await got.arrayBuffer()))];`;

test("a large file arrives intact after its writer reloads @full", async () => {
  await transfer({ collectsGarbage: false });
});

test("apart from garbage, the transfer takes less than three times the file's size in memory @full", async () => {
  for (const { heap, resident } of await transfer({ collectsGarbage: true }))
    expect(Math.max(heap, resident)).toBeLessThan(3 * BYTES);
});

async function transfer({ collectsGarbage }: { collectsGarbage: boolean }) {
  const stdin = { contents: PAGE, resolveDir: new URL("../..", import.meta.url).pathname };
  const { outputFiles } = await build({ stdin, bundle: true, write: false, define: { global: "globalThis" } });
  const http = createServer(({ url }, response) => {
    response.setHeader("content-type", url === "/page.js" ? "text/javascript" : "text/html");
    response.end(url === "/page.js" ? outputFiles[0]!.text : '<input type="file"><script src="/page.js"></script>');
  });
  await new Promise<void>((resolve) => http.listen(0, "127.0.0.1", resolve));
  const server = await startServer({ http, capacity: 1, dataFolder: test.info().outputPath("data") });
  const origin = `127.0.0.1:${(http.address() as AddressInfo).port}`;
  const invite = { cluster: server.invite.cluster, secret: server.invite.secret, seeds: [`ws://${origin}/signal`] };
  const [path, content] = [test.info().outputPath("big.bin"), randomBytes(BYTES)];
  writeFileSync(path, content);

  const device = async (name: string) => {
    const context = await chromium.launchPersistentContext(test.info().outputPath(name), briefLaunch());
    const page = context.pages()[0]!;
    const load = async (): Promise<void> => {
      await page.goto(`http://${origin}/`);
      await page.evaluate(`start(${JSON.stringify(invite)})`);
      await page.setInputFiles("input", path);
    };
    await load();
    const [tab, browser] = [await context.newCDPSession(page), await context.browser()!.newBrowserCDPSession()];
    const sample = async () => {
      if (collectsGarbage) await tab.send("HeapProfiler.collectGarbage");
      const { usedSize, backingStorageSize } = await tab.send("Runtime.getHeapUsage");
      const { processInfo } = await browser.send("SystemInfo.getProcessInfo");
      const pagesOf = (id: number) => Number(readFileSync(`/proc/${id}/statm`, "utf8").split(" ")[1]);
      const sizes = processInfo.filter(({ type }) => type === "renderer").map(({ id }) => 4_096 * pagesOf(id));
      return { heap: usedSize + backingStorageSize, resident: Math.max(...sizes) };
    };
    // Garbage from the page's start would raise the baseline, and hide that much growth.
    await tab.send("HeapProfiler.collectGarbage");
    const [base, peak] = [await sample(), { heap: 0, resident: 0 }];
    const note = (now: typeof base): void => {
      for (const kind of ["heap", "resident"] as const) peak[kind] = Math.max(peak[kind], now[kind] - base[kind]);
    };
    let sampling: Promise<unknown> | undefined;
    const timer = setInterval(() => {
      // A sample fails while the page reloads.
      sampling ??= sample()
        .then(note, () => undefined)
        .finally(() => (sampling = undefined));
    }, 100);
    return { name, page, load, peak, close: () => (clearInterval(timer), context.close()) };
  };
  const devices = [await device("writer"), await device("reader")] as const;
  const [writer, reader] = devices;
  try {
    await writer.page.waitForFunction(`store.status.state === "online" && store.status.members === 3`);
    await writer.page.evaluate("void put()");
    await writer.page.waitForFunction(`window.loaded > ${BYTES / 2}`);
    await writer.load();
    const { resumedBytes } = await writer.page.evaluate<{ resumedBytes: number }>("put()");
    await reader.page.evaluate(`photos.get("big").then((file) => void (window.got = file))`);
    const peaks = devices.map(({ name, peak }) => ({ name, ...peak }));
    console.log(JSON.stringify({ collectsGarbage, resumedBytes, peaks }));
    expect(await reader.page.evaluate("hash()")).toEqual([...createHash("sha256").update(content).digest()]);
    expect(resumedBytes).toBeGreaterThan(BYTES / 3);
    return peaks;
  } finally {
    await Promise.all(devices.map(({ close }) => close()));
    await server.close();
    http.close();
  }
}
