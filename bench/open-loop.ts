/**
 * An open loop: requests are due at random times (a Poisson process), whether or not earlier requests have completed.
 * Latency is measured from the due time, so it includes the delay of a tab that is too busy to send a request.
 */

import { Prng } from "../src/base/prng.ts";
import { type Mix, type Sample, type System, requestsOf } from "./closed-loop.ts";
import { percentile, sum } from "./figures.ts";
import { WrongItemError } from "./items.ts";

/** How long to wait for responses after the last request of a round. */
const DRAIN_MS = 6_000;
/** A tab that is behind schedule yields to the system after this many requests. */
const BURST_MAX = 1_024;

export interface OpenRound extends Mix {
  readonly perSecond: number;
  readonly durationMs: number;
  /** If given, the loop gives up once more than `lateMax` requests have failed or have taken `lateMs`. */
  readonly patience?: { readonly lateMs: number; readonly lateMax: number };
}

export interface OpenSample extends Sample {
  readonly asked: { readonly gets: number; readonly puts: number };
  /** The milliseconds from call to response of each accepted request in the last third of the round. */
  readonly lastCalls: readonly number[];
  /** The number of failed requests by error code, or under "unanswered". */
  readonly misses: Readonly<Record<string, number>>;
  readonly hasGivenUp: boolean;
}

export interface LoopClock {
  now(): number;
  sleep(ms: number): Promise<unknown>;
}

/** When `stop` aborts, the loop sends no more requests, but still waits for the responses. */
export async function openLoop(
  system: System,
  round: OpenRound,
  clock: LoopClock,
  stop?: AbortSignal,
): Promise<OpenSample> {
  const request = requestsOf(system, round);
  const random = Prng.fromNumber(round.seed).fork();
  const gapMs = (): number => (-Math.log(1 - random.uint32() / 2 ** 32) * 1_000) / round.perSecond;
  const latencies = { gets: [] as number[], puts: [] as number[], lastCalls: [] as number[] };
  const asked = { gets: 0, puts: 0 };
  const misses: Record<string, number> = {};
  let wrong: Error | undefined;
  let unanswered = 0;
  const { lateMs, lateMax } = round.patience ?? { lateMs: Infinity, lateMax: Infinity };
  let late = 0;
  const send = async (dueAt: number): Promise<void> => {
    const calledAt = clock.now();
    const { reads, answer } = request();
    const kind = reads ? "gets" : "puts";
    asked[kind]++;
    unanswered++;
    try {
      await answer;
      latencies[kind].push(clock.now() - dueAt);
      if (clock.now() - dueAt >= lateMs) late++;
      if (dueAt > endAt - round.durationMs / 3) latencies.lastCalls.push(clock.now() - calledAt);
    } catch (error) {
      late++;
      if (error instanceof WrongItemError) wrong = error;
      const { code, name } = error as Error & { readonly code?: unknown };
      const why = typeof code === "string" ? code : name;
      misses[why] = (misses[why] ?? 0) + 1;
    }
    unanswered--;
  };
  const startedAt = clock.now();
  const endAt = startedAt + round.durationMs;
  let dueAt = startedAt + gapMs();
  while (dueAt < endAt && late <= lateMax && stop?.aborted !== true) {
    await clock.sleep(dueAt - clock.now());
    const until = Math.min(clock.now(), endAt);
    for (let sent = 0; dueAt <= until && sent < BURST_MAX; sent++, dueAt += gapMs()) void send(dueAt);
  }
  for (const until = clock.now() + DRAIN_MS; unanswered > 0 && clock.now() < until;) await clock.sleep(5);
  if (wrong !== undefined) throw wrong;
  if (unanswered > 0) misses["unanswered"] = unanswered;
  const elapsedMs = Math.max(Math.min(dueAt, endAt), clock.now()) - startedAt;
  return { elapsedMs, ...latencies, asked, misses, hasGivenUp: late > lateMax };
}

export interface OpenFigures {
  readonly answeredPerSecond: number;
  /** The worse of the values for gets and puts. A failed request counts as infinite latency. */
  readonly p999Ms: number;
  readonly acceptedP50Ms: number;
  readonly acceptedP999Ms: number;
  readonly lastCallsP99Ms: number;
}

export function openFiguresOf(samples: readonly OpenSample[]): OpenFigures {
  const accepted = samples.flatMap(({ gets, puts }) => gets.concat(puts));
  const tails = (["gets", "puts"] as const).map((kind) => {
    const all = samples.flatMap((sample) =>
      Array.from({ length: sample.asked[kind] }, (_, i) => sample[kind][i] ?? Infinity),
    );
    return all.length === 0 ? 0 : percentile(all, 0.999);
  });
  return {
    answeredPerSecond: sum(
      samples.map(({ gets, puts, elapsedMs }) => ((gets.length + puts.length) * 1_000) / elapsedMs),
    ),
    p999Ms: Math.max(...tails),
    acceptedP50Ms: percentile(accepted, 0.5),
    acceptedP999Ms: percentile(accepted, 0.999),
    lastCallsP99Ms: percentile(
      samples.flatMap(({ lastCalls }) => lastCalls),
      0.99,
    ),
  };
}
