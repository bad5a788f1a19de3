/** Measures what a visitor meets: the first screen, a return, and an idle page. A laptop at home has the data. */

import { setTimeout as pause } from "node:timers/promises";
import type { Page } from "@playwright/test";
import { type Device, joinedAt, shownAt, until, visit } from "./device.ts";
import { type LineName, type Rig, type Role, entriesOf } from "./rig.ts";

export type Visitor = Role | "y-webrtc";

const SHORT_LIST = 50;
const LONG_LIST = 5_000;
/** The time that a visitor stays, in which a page can finish writing its cache. */
const STAY_MS = 2_000;
const IDLE_AFTER_MS = 30_000;

/** The laptop's list has the key "mark-0". */
async function openCluster(rig: Rig, visitor: Visitor, length: number, capacity: 0 | 1 = 1) {
  const { linkOf } = await rig.server(capacity);
  const other = visitor === "y-webrtc" ? await rig.yWebrtc() : undefined;
  const laptop = await (await rig.device("home")).open(other ?? (await linkOf("member")));
  if (other === undefined) await (capacity === 1 ? joinedAt(laptop) : laptop.evaluate(() => opened.store.ready()));
  const entries = [...entriesOf(length - 1), ["mark-0", "hello"] as [string, string]];
  await laptop.evaluate(async (entries) => void (await (await probe.notes).putMany(entries)), entries);
  if (visitor === "guest") await visitOnce(laptop, await linkOf("guest"));
  return { laptop, linkOf, link: other ?? (await linkOf(visitor as Role)) };
}

/** The server compresses a script best after its first request. The laptop has requested all but those of guests. */
async function visitOnce(laptop: Page, link: string): Promise<void> {
  const page = await laptop.context().newPage();
  await visit(page, link);
  await shownAt(page, "mark-0");
  await page.close();
}

export async function twoHomes(rig: Rig) {
  const { link } = await openCluster(rig, "member", SHORT_LIST, 0);
  const page = await (await rig.device("4G")).open(link);
  return { ms: (await shownAt(page, "mark-0")) - (await page.evaluate(() => probe.openedAt)) };
}

export async function firstList(rig: Rig) {
  const { link } = await openCluster(rig, "guest", SHORT_LIST);
  const phone = await rig.device("far");
  const page = await phone.launch();
  const start = await visit(page, link);
  const { down, trips } = await phone.line.usage(start, await shownAt(page, "mark-0"));
  await joinedAt(page);
  const scripts = await page.evaluate(() =>
    performance.getEntriesByType("resource").map((entry) => (entry as PerformanceResourceTiming).encodedBodySize),
  );
  return { scriptBytes: scripts.reduce((sum, bytes) => sum + bytes, 0), bytes: down, trips };
}

/** Each visit ends when the visitor shows a key that is new to it, and the laptop shows the visitor's write. */
export async function twoVisits(rig: Rig, visitor: Visitor, line: LineName) {
  const { laptop, link } = await openCluster(rig, visitor, SHORT_LIST);
  const phone = await rig.device(line);
  const measure = async (news: string, write: string) => {
    const page = await phone.launch();
    await page.addInitScript((key) => void (globalThis.firstWrite = key), write);
    const start = await visit(page, link);
    const times = [(await shownAt(page, news)) - start, (await shownAt(laptop, write)) - start] as const;
    await pause(STAY_MS);
    await phone.close();
    return times;
  };
  const [firstMs, firstWriteMs] = await measure("mark-0", "mark-first");
  await laptop.evaluate(async () => void (await (await probe.notes).put("mark-1", "hello")));
  const [secondMs, secondWriteMs] = await measure("mark-1", "mark-second");
  return { firstMs, firstWriteMs, secondMs, secondWriteMs };
}

/** Counts the payload of the WebSocket, which carries all of Tabring's messages unless the rig has STUN. */
async function bytesOfVisit(phone: Device, link: string): Promise<number> {
  const page = await phone.launch();
  let bytes = 0;
  page.on("websocket", (socket) => socket.on("framereceived", ({ payload }) => (bytes += payload.length)));
  await visit(page, link);
  await joinedAt(page);
  await until(page, (length) => probe.count === length, LONG_LIST);
  await pause(STAY_MS);
  await phone.close();
  return bytes;
}

export async function unchangedList(rig: Rig) {
  const { linkOf } = await openCluster(rig, "guest", LONG_LIST);
  const twice = async (role: Role) => {
    const [phone, link] = [await rig.device("4G"), await linkOf(role)];
    return [await bytesOfVisit(phone, link), await bytesOfVisit(phone, link)] as const;
  };
  const [[firstBytes, guestBytes], [, memberBytes]] = [await twice("guest"), await twice("member")];
  return { firstBytes, guestBytes, memberBytes };
}

export async function idleMinute(rig: Rig, visitor: Visitor) {
  const { laptop, link } = await openCluster(rig, visitor, SHORT_LIST);
  const phone = await rig.device("4G");
  const page = await phone.open(link);
  await shownAt(page, "mark-0");
  await pause(IDLE_AFTER_MS + 60_000);
  const { up, down } = await phone.line.usage(Date.now() - 60_000, Date.now());
  // A page that has lost its connection would be quiet too.
  await laptop.evaluate(async () => void (await (await probe.notes).put("mark-1", "hello")));
  await shownAt(page, "mark-1");
  return { bytes: up + down };
}
