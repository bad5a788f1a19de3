/** Profiles the browser process, which runs IndexedDB, with Chromium's task trace over one round. */

import type { Browser } from "@playwright/test";

const TASKS_SHOWN = 6;

interface TraceEvent {
  readonly name: string;
  readonly pid: number;
  /** CPU time in microseconds. */
  readonly tdur?: number;
  readonly args?: { readonly name?: string; readonly src_file?: string; readonly src_func?: string };
}

/** Returns the process's thread pool tasks, grouped by the code that posted them, most expensive first. */
export async function browserTasks(browser: Browser, work: () => Promise<unknown>): Promise<string[]> {
  await browser.startTracing(undefined, { categories: ["toplevel"] });
  await work();
  const { traceEvents } = JSON.parse((await browser.stopTracing()).toString()) as { traceEvents: TraceEvent[] };
  const process = traceEvents.find(({ name, args }) => name === "process_name" && args?.name === "Browser")?.pid;
  const micros = new Map<string, number>();
  for (const { name, pid, tdur = 0, args } of traceEvents) {
    if (pid !== process || name !== "ThreadPool_RunTask") continue;
    const place = `${args?.src_func} in ${args?.src_file?.split("/").at(-1)}`;
    micros.set(place, (micros.get(place) ?? 0) + tdur);
  }
  return [...micros]
    .sort(([, a], [, b]) => b - a)
    .slice(0, TASKS_SHOWN)
    .map(([place, sum]) => `${(sum / 1_000).toFixed(0).padStart(6)} ms  ${place}`);
}
