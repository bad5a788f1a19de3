/**
 * Measures a keeping server with much data: its start, its peak resident memory, and its CPU time per request. The
 * server is the command of the built package, and the figures cover all threads of its process. Requires Linux.
 *
 *     npm run bench:disk -- [--keys 1000000] [--file-mb 5000] [--requests 50000] [--against ../older] [--folder DIR]
 *
 * `--against` names another checkout with a built package. Its server gets the same keys but only one file, because
 * earlier releases hold all data in memory. The two servers take turns, so that both meet the same load on the machine.
 * `--folder` keeps the data there, and a later run with the same sizes reuses it.
 */

import { randomBytes } from "node:crypto";
import { existsSync, readFileSync } from "node:fs";
import { loadavg } from "node:os";
import { join, resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath, pathToFileURL } from "node:url";
import { parseArgs } from "node:util";
import { VERIFY_FIRST_MS } from "../../src/server/storage/file-storage.ts";
import { ChildServer } from "../../src/server/testing/child-server.ts";
import type { Store } from "../../src/client/api.ts";
import { Prng } from "../../src/base/prng.ts";
import type * as FilesModule from "../../src/files.ts";
import { pathIn } from "../../tool/record/checkout-paths.mjs";
import type * as ClientModule from "../../src/node.ts";
import { Scope } from "../scope.ts";
import { fileName, fill, keyName } from "./fill.ts";

const ROOT = fileURLToPath(new URL("../..", import.meta.url));
const VALUE = new Uint8Array(100).fill(7);
const FILE_MB = 10;
const FILES_MOVED = 10;
const IN_FLIGHT = 64;
const ROUNDS = 10;
const PATIENT = { timeoutMs: 60_000 };
/** Linux reports CPU time in these units on every architecture. */
const TICKS_PER_SECOND = 100;
/** A server is idle once it uses less than this share of a core for one window. */
const IDLE = { share: 0.04, windowMs: 5_000, windowsMax: 120 };

const text = { type: "string" } as const;
const { values } = parseArgs({ options: { keys: text, "file-mb": text, requests: text, against: text, folder: text } });

function option(name: "keys" | "file-mb" | "requests", fallback: number): number {
  const value = Number(values[name] ?? fallback);
  if (!Number.isInteger(value) || value < 1) throw new Error(`--${name} must be a positive whole number.`);
  return value;
}

const keys = option("keys", 1_000_000);
const fileCount = Math.ceil(option("file-mb", 5_000) / FILE_MB);
const roundRequests = Math.ceil(option("requests", 50_000) / ROUNDS);
const file = new Blob([randomBytes(FILE_MB * 1e6)]);
const prng = Prng.fromNumber(1);
const scope = new Scope();

async function start(checkout: string, data: string) {
  // Each server gets the client of its own package, because an unreleased protocol differs between commits.
  const load = (path: string): Promise<unknown> =>
    import(pathToFileURL(join(checkout, pathIn(checkout, `dist/src/${path}`))).href);
  const { openStore, parseInvite } = (await load("node.js")) as typeof ClientModule;
  const { files } = (await load("files.js")) as typeof FilesModule;
  const flags = ["--port", "0", "--data", data, "--keep", "--data-limit", "1000GiB"];
  const startedAt = performance.now();
  const child = new ChildServer([join(checkout, "dist/signaling/main.js"), ...flags]);
  scope.defer(() => child.ended("SIGKILL"));
  const proc = (name: string) => readFileSync(`/proc/${child.process.pid}/${name}`, "latin1");
  const cpuSeconds = (): number => {
    const [user, system] = proc("stat").split(") ")[1]!.split(" ").slice(11, 13);
    return (Number(user) + Number(system)) / TICKS_PER_SECOND;
  };
  const peak = () =>
    `peak ${Math.round((Number(/VmHWM:\s*(\d+)/.exec(proc("status"))![1]) * 1_024) / 1e6)} MB resident`;
  const store = await openStore(parseInvite(await child.invite())!);
  scope.defer(() => store.close());
  await store.get(keyName(0));
  const started = `${((performance.now() - startedAt) / 1_000).toFixed(2)} s (${cpuSeconds().toFixed(2)} s of CPU)`;
  const stop = () => store.close().then(() => child.ended("SIGTERM"));
  return { store, photos: () => files(store, "photos"), cpuSeconds, peak, started, stop };
}

async function prepare(name: string, checkout: string, folder: string, fileCount: number) {
  const data = join(folder, name);
  if (!existsSync(data)) {
    const empty = await start(checkout, data);
    await empty.store.put(keyName(0), VALUE, PATIENT);
    await empty.photos().put(fileName(0), file);
    await empty.stop();
    await fill(checkout, data, keys, fileCount);
  }
  const server = await start(checkout, data);
  console.log(`${name}: ${keys} keys and ${fileCount * FILE_MB} MB of files`);
  console.log(`${name}: from the launch to a client's first read ${server.started}; ${server.peak()}`);
  return { ...server, name, micros: { put: [] as number[], get: [] as number[] } };
}

/**
 * Soon after its start, a server wipes its pages and checks its rows. That costs the same without requests, so it must
 * not be counted as their cost. Resolves with the CPU time until the server is idle, in seconds.
 */
async function backgroundWork(cpuSeconds: () => number): Promise<number> {
  const atStart = cpuSeconds();
  await sleep(VERIFY_FIRST_MS);
  for (let i = 0; i < IDLE.windowsMax; i++) {
    const before = cpuSeconds();
    await sleep(IDLE.windowMs);
    if (cpuSeconds() - before < (IDLE.share * IDLE.windowMs) / 1_000) return cpuSeconds() - atStart;
  }
  throw new Error("The server did not become idle.");
}

/** Keys are drawn from all of the data, so that the node's cache fills up and rarely helps. */
const REQUESTS = {
  put: async (store: Store) => void (await store.put(`items/new-${randomBytes(8).toString("hex")}`, VALUE, PATIENT)),
  get: async (store: Store) => {
    const key = keyName(prng.below(keys));
    if ((await store.get(key, PATIENT)).values[0]?.length !== VALUE.length)
      throw new Error(`${key} has a wrong value.`);
  },
};

async function moveFiles(photos: FilesModule.Files): Promise<void> {
  for (let i = 0; i < FILES_MOVED; i++) {
    await photos.put(`new-${randomBytes(8).toString("hex")}`, file);
    // A download verifies the hash of each chunk.
    const name = fileName(prng.below(fileCount));
    if ((await photos.get(name))?.size !== file.size) throw new Error(`${name} has a wrong size.`);
  }
}

async function run(): Promise<void> {
  const folder = values.folder ?? (await scope.folder("disk"));
  const own = await prepare("this", ROOT, folder, fileCount);
  const background = await backgroundWork(own.cpuSeconds);
  console.log(`this: ${background.toFixed(1)} s of CPU for the wipe and the check after the start; ${own.peak()}`);
  const servers = [own];
  if (values.against !== undefined) servers.push(await prepare("other", resolve(values.against), folder, 1));
  for (let round = 0; round < ROUNDS; round++)
    for (const kind of ["put", "get"] as const)
      for (const { store, cpuSeconds, micros } of servers) {
        const before = cpuSeconds();
        let left = roundRequests;
        const caller = async (): Promise<void> => {
          while (left-- > 0) await REQUESTS[kind](store);
        };
        await Promise.all(Array.from({ length: IN_FLIGHT }, caller));
        micros[kind].push((1e6 * (cpuSeconds() - before)) / roundRequests);
      }
  const median = (all: number[]) => Math.round(all.toSorted((a, b) => a - b)[all.length >> 1]!);
  for (const { name, micros, peak } of servers)
    console.log(`${name}: ${median(micros.put)} µs of CPU per put, ${median(micros.get)} per get; ${peak()}`);
  await moveFiles(own.photos());
  console.log(`this: after uploading and downloading ${FILES_MOVED} files of ${FILE_MB} MB each, ${own.peak()}`);
  console.log(`Node ${process.versions.node}, load average ${loadavg()[0]!.toFixed(1)}`);
}

process.once("SIGINT", () => void scope.close().then(() => process.exit(1)));
await run().finally(() => scope.close());
