/** Runs numbered fuzz cases. A case depends only on its target and number, so a failure can be replayed alone. */

import { runInNewContext } from "node:vm";
import { TabringError } from "../../src/base/errors.ts";
import { Prng } from "../../src/base/prng.ts";

/** Generates one input and parses it. Returns whether the parser accepted it, and throws only if it has found a bug. */
export type Target = (prng: Prng) => boolean;

/** Typed arrays live outside the heap, so Node's heap limit does not cover them. This much is allowed per case. */
const BUFFER_BYTES_MAX = 64 * 1_048_576;
/** Processor time, which does not grow when the machine is busy. */
const CASE_CPU_MS_MAX = 2_000;
const BATCH_MS_MAX = 100_000;

/** For parsers that reject input by throwing. Their callers catch only a `TabringError`. */
export function unlessRejected<T>(parse: () => T): T | undefined {
  try {
    return parse();
  } catch (error) {
    if (error instanceof TabringError) return undefined;
    throw error;
  }
}

/** Runs `count` cases and returns how many inputs were accepted. */
export function fuzz(name: string, target: Target, first: number, count: number): number {
  let [current, accepted] = [first, 0];
  const run = (): void => {
    for (; current < first + count; current++) if (runCase(target, current)) accepted++;
  };
  try {
    // Unlike a timer, this timeout interrupts an endless loop.
    runInNewContext("run()", { run }, { timeout: BATCH_MS_MAX });
  } catch (cause) {
    const replay = `npm run fuzz -- --target ${name} --case ${current}`;
    throw new Error(`Fuzzing failed with ${String(cause)}. Replay it with: ${replay}`, { cause });
  }
  return accepted;
}

function runCase(target: Target, number: number): boolean {
  const [cpuBefore, buffersBefore] = [process.cpuUsage(), process.memoryUsage().arrayBuffers];
  const isAccepted = target(Prng.fromNumber(number));
  const [cpuMs, bytes] = [process.cpuUsage(cpuBefore).user / 1_000, process.memoryUsage().arrayBuffers - buffersBefore];
  if (cpuMs > CASE_CPU_MS_MAX) throw new Error(`one input took ${cpuMs} ms`);
  if (bytes > BUFFER_BYTES_MAX) throw new Error(`one input allocated ${bytes} bytes`);
  if ("polluted" in []) throw new Error("one input changed a prototype");
  return isAccepted;
}
