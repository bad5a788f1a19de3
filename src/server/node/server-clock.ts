/**
 * The server's clock (`src/host/driver/guarded-clock.ts`). `tabring.clock` carries its time across restarts. The file
 * is not part of the log, so that the age of a restored snapshot does not look like a jump.
 */

import { readFile } from "node:fs/promises";
import os from "node:os";
import { join } from "node:path";
import * as v from "valibot";
import { type ClockRecord, DAY_MS, GuardedClock } from "../../host/driver/guarded-clock.ts";
import { distanceOf, serverAdvice } from "../../host/driver/clock-messages.ts";
import type { Clock, ClockJump } from "../../host/driver/ports.ts";
import { writePrivate } from "../storage/private-files.ts";

const FILE = "tabring.clock";
/** Covers a wrong time zone, and a virtual machine that was paused overnight, which its uptime may not show. */
const TOLERANCE_MS = 18 * 3_600_000;
const CHECK_MS = 1_000;
const SAVE_MS = 600_000;

const recordSchema = v.object({ wall: v.number(), jumpMs: v.number() });

const systemClock: Clock = {
  now: () => performance.now(),
  wall: () => Date.now(),
  nextTask: () => new Promise((resolve) => setImmediate(resolve)),
  after(delayMs, callback) {
    const timer = setTimeout(callback, delayMs);
    return () => clearTimeout(timer);
  },
};

/** Undefined if the file is missing or corrupt. The system clock is then believed, as at a first start. */
export function recordedClock(folder: string): Promise<ClockRecord | undefined> {
  return readFile(join(folder, FILE), "utf8")
    .then((text) => v.parse(recordSchema, JSON.parse(text)))
    .catch(() => undefined);
}

/** Call this while holding the folder's lock, and `close` before releasing it. */
export async function openServerClock(
  folder: string,
  acceptedDate: string | undefined,
  notice: (text: string) => void,
): Promise<{ readonly clock: GuardedClock; readonly close: () => Promise<void> }> {
  // A date, unlike a switch, can stay in the configuration without accepting the next jump. It may be of any time zone.
  const isAccepted = Math.abs(Date.now() - Date.parse(`${acceptedDate}T12:00Z`)) < 1.5 * DAY_MS;
  const before = isAccepted ? undefined : await recordedClock(folder);
  const clock = new GuardedClock(systemClock, { toleranceMs: TOLERANCE_MS, uptime: () => os.uptime() * 1e3, before });
  let reported: ClockJump | undefined;
  let [savedAt, saving] = [-Infinity, Promise.resolve()];
  const check = (isLast = false): Promise<void> => {
    const text = `${JSON.stringify(clock.record())}\n`;
    const isNews = clock.jump !== reported;
    if (isNews) notice(noticeOf((reported = clock.jump)));
    if (!isNews && !isLast && clock.now() - savedAt < SAVE_MS) return saving;
    savedAt = clock.now();
    // A server must also run on a full disk, which the log reports.
    return (saving = saving.then(() => writePrivate(join(folder, FILE), Buffer.from(text))).catch(() => {}));
  };
  await check();
  const timer = setInterval(() => void check(), CHECK_MS).unref();
  const close = (): Promise<void> => {
    clearInterval(timer);
    return check(true);
  };
  return { clock, close };
}

function noticeOf(jump: ClockJump | undefined): string {
  if (jump === undefined) return "The clock has been corrected, and the server follows the system clock again.";
  const now = new Date(Date.now()).toISOString();
  const since = jump.isMeasured ? "this server's own time" : "the time at which this server last ran";
  const grants =
    jump.doubtMs > 0 ? "No grants are issued, and guests are checked against the later time" : "Grants work as before";
  return (
    `The system clock shows ${now}, which is ${distanceOf(jump.byMs)} ${since}. Data expires only by the earlier of ` +
    `the two times. ${grants}. ${serverAdvice(Date.now())}`
  );
}
