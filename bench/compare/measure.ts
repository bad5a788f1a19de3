/** Measures one library in real tabs. bench/README.md explains the method. */

import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { setTimeout as pause } from "node:timers/promises";
import type { BrowserContext } from "@playwright/test";
import { openTab, pageHtml, shownAt, write } from "./devices.ts";
import { type Library, gzippedBytes, scriptsOf } from "./libraries.ts";
import { startLibraryServer } from "./start-server.ts";

const WARM_UPS = 5;
const WRITES = 30;
const BETWEEN_MS = 100;
/** A pause for background work, after the tabs have connected and before they close. */
const REST_MS = 2_000;
const ARRIVAL_MS = 60_000;
const REMAINS_MS = 10_000;

export type Devices = Readonly<Record<"writer" | "reader" | "newcomer", BrowserContext>>;

export interface Measured {
  readonly bytes: number;
  /** Sorted. */
  readonly latenciesMs: readonly number[];
  readonly onNewDevice: boolean;
  readonly withoutServer: boolean;
}

export async function measure(library: Library, devices: Devices, folder: string): Promise<Measured> {
  const scripts = await scriptsOf(library);
  const loaded = new Set<Uint8Array>();
  let html = "";
  // Each library has its own origin, and so its own storage.
  const pages = createServer(({ url = "" }, response) => {
    const script = scripts.get(url.slice(1));
    if (script !== undefined) loaded.add(script);
    response.setHeader("content-type", `text/${script === undefined ? "html" : "javascript"}; charset=utf-8`);
    response.end(script ?? html);
  }).listen(0, "127.0.0.1");
  await once(pages, "listening");
  const origin = `http://127.0.0.1:${(pages.address() as AddressInfo).port}`;
  const server = startLibraryServer(library.server, folder, origin);
  try {
    html = pageHtml(await server.address);
    const latenciesMs = await latencies(devices, origin);
    const bytes = gzippedBytes(loaded);
    const onNewDevice = await remains(devices.newcomer, origin);
    server.assertRunning();
    await server.stop();
    return { bytes, latenciesMs, onNewDevice, withoutServer: await remains(devices.reader, origin) };
  } finally {
    await server.stop();
    pages.close().closeAllConnections();
  }
}

async function latencies(devices: Devices, origin: string): Promise<number[]> {
  const [writer, reader] = [await openTab(devices.writer, origin), await openTab(devices.reader, origin)];
  const send = async (text: string): Promise<number> => {
    const written = await write(writer, text);
    // Do not poll the tabs while the value is in flight.
    await pause(BETWEEN_MS);
    const shown = await shownAt(reader, text, ARRIVAL_MS);
    if (shown === undefined) throw new Error(`"${text}" did not reach the second device.`);
    // Let the remaining work of this write, such as a checkpoint, finish before the next write.
    await pause(BETWEEN_MS);
    return shown - written;
  };
  await send("hello");
  await pause(REST_MS);
  const all: number[] = [];
  for (let i = 1 - WARM_UPS; i <= WRITES; i++) all.push(await send(`note ${i}`));
  await pause(REST_MS);
  await Promise.all([writer.close(), reader.close()]);
  return all.slice(WARM_UPS).sort((a, b) => a - b);
}

async function remains(device: BrowserContext, origin: string): Promise<boolean> {
  const tab = await openTab(device, origin);
  const at = await shownAt(tab, `note ${WRITES}`, REMAINS_MS);
  await tab.close();
  return at !== undefined;
}
