/** The worker that runs `jobs.ts`, one job at a time. */

import type { Jobs } from "./jobs.ts";

export type WorkerReply = { readonly progress: string } | { readonly result: unknown } | { readonly failure: string };

// Run links use lib0's base64, which takes Node's `Buffer` unless these two globals exist when lib0 is loaded.
Object.assign(globalThis, { window: globalThis, document: {} });
const loaded = import("./jobs.ts");

const PROGRESS_MS = 100;
const reply = (message: WorkerReply): void => postMessage(message);

async function run(name: keyof Jobs, input: never): Promise<void> {
  let reportedMs = -Infinity;
  const onProgress = (progress: string): void => {
    if (performance.now() - reportedMs < PROGRESS_MS) return;
    reportedMs = performance.now();
    reply({ progress });
  };
  try {
    reply({ result: await (await loaded).JOBS[name](input, onProgress) });
  } catch (error) {
    reply({ failure: error instanceof Error ? error.message : String(error) });
  }
}

addEventListener("message", ({ data }: MessageEvent<[keyof Jobs, never]>) => void run(...data));
