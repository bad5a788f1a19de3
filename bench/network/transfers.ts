/** Measures large transfers on a phone's line, in a cluster with a keeping server and a laptop. */

import { randomBytes } from "node:crypto";
import { setTimeout as pause } from "node:timers/promises";
import type { Page } from "@playwright/test";
import { median } from "../figures.ts";
import { joinedAt, shownAt, until, visit } from "./device.ts";
import type { Line } from "./line.ts";
import type { LineName, Rig, Role } from "./rig.ts";

const FILE_BYTES = 5_000_000;
const VALUE_BYTES = 1_000_000;
/** A line that carries less than QUIET_BYTES in QUIET_MS has only background traffic. */
const QUIET_MS = 4_000;
const QUIET_BYTES = 30_000;

async function openCluster(rig: Rig, line: LineName) {
  const { store, linkOf } = await rig.server();
  const laptop = await (await rig.device("home")).open(await linkOf("member", "files"));
  await joinedAt(laptop);
  return { store, laptop, phone: await rig.device(line), linkOf: (role: Role) => linkOf(role, "files") };
}

/** Returns a function that counts the links that the page's node has lost since this call. */
async function watchLinks(page: Page): Promise<() => Promise<number>> {
  const lost = await page.evaluateHandle(() => {
    const seen = { count: 0 };
    opened.store.inspector.observe({
      stepped({ kind }) {
        if (kind === "peer-lost") seen.count++;
      },
      stored() {},
    });
    return seen;
  });
  return () => lost.evaluate(({ count }) => count);
}

/** Waits for copies that are still being sent after the work is done, and returns all usage since `from`. */
async function usageUntilQuiet(line: Line, from: number) {
  for (;;) {
    const start = Date.now();
    await pause(QUIET_MS);
    const { up, down } = await line.usage(start, Date.now());
    if (up + down < QUIET_BYTES) return line.usage(from, Date.now());
  }
}

export async function join(rig: Rig) {
  const { laptop, phone, linkOf } = await openCluster(rig, "slow");
  await laptop.evaluate((bytes) => uploadFile(bytes), FILE_BYTES);
  const page = await phone.launch();
  const start = await visit(page, await linkOf("member"));
  const lost = await watchLinks(page);
  const ms = (await joinedAt(page)) - start;
  const { down } = await usageUntilQuiet(phone.line, start);
  if (down < FILE_BYTES) throw new Error(`The member has joined after only ${down} bytes, so it lacks the file.`);
  return { ms, bytes: down, lost: await lost() };
}

export async function largePut(rig: Rig, role: Role, line: LineName) {
  const { store, phone, linkOf } = await openCluster(rig, line);
  const page = await phone.open(await linkOf(role));
  await joinedAt(page);
  const lost = await watchLinks(page);
  const text = randomBytes(VALUE_BYTES * 0.75).toString("base64");
  const start = Date.now();
  await page.evaluate((text) => opened.store.bucket("large").put("value", text), text);
  const ms = (await until(page, () => opened.store.unspread.current === 0 && Date.now())) - start;
  const { up } = await usageUntilQuiet(phone.line, start);
  const figures = { ms, bytes: up, lost: await lost() };
  if ((await store.bucket("large").get("value")).value !== text) throw new Error("The server lacks the value.");
  return figures;
}

export async function writesBesideUpload(rig: Rig, role: Role) {
  const { laptop, phone, linkOf } = await openCluster(rig, "slow");
  const page = await phone.open(await linkOf(role));
  await joinedAt(page);
  const lost = await watchLinks(page);
  const start = Date.now();
  const { ms, writtenAt } = await page.evaluate(async (bytes) => {
    const [notes, began, writtenAt] = [await probe.notes, Date.now(), [] as number[]];
    const timer = setInterval(() => notes.put(`mark-${writtenAt.push(Date.now()) - 1}`, "hello"), 1_000);
    await uploadFile(bytes);
    clearInterval(timer);
    return { ms: Date.now() - began, writtenAt };
  }, FILE_BYTES);
  const delays: number[] = [];
  for (const [i, at] of writtenAt.entries()) delays.push((await shownAt(laptop, `mark-${i}`)) - at);
  const { up } = await usageUntilQuiet(phone.line, start);
  return { medianMs: median(delays), worstMs: Math.max(...delays), ms, bytes: up, lost: await lost() };
}
