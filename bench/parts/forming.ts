/** Counts the messages with which empty tabs form a ring, by kind. */

import { type RatioRow, sum } from "../figures.ts";
import { messagesByKind } from "../message-log.ts";
import type { Job } from "../rounds.ts";
import { TABS, joinTabring, startSeed } from "../systems.ts";

/** Longer than any timer that continues a join. */
const AT_REST_MS = 3_000;

export interface FormingRow {
  readonly kind: "forming";
  readonly tabs: number;
  readonly message: string;
  readonly count: number;
  /** The count in a ring of three tabs. */
  readonly fewCount: number;
}

/** Opens a new ring, and counts until its view no longer changes. */
async function form({ tabs, progress }: Job, size: number) {
  progress(`${size} tabs form a ring`);
  await tabs.clear();
  const [options] = await Promise.all([startSeed(tabs), tabs.grow(size)]);
  await tabs.all("count", "tabring");
  await tabs.all("logMessages");
  const startedAt = performance.now();
  await joinTabring(tabs, options);
  await tabs.all("viewAtRest", AT_REST_MS);
  const kinds = new Map(messagesByKind(await tabs.all("loggedMessages")));
  const totals = {
    "messages on all links": sum([...kinds.values()]),
    "messages on data channels": sum((await tabs.all("counted", "tabring")).map(({ messages }) => messages)),
    seconds: (performance.now() - startedAt - AT_REST_MS) / 1_000,
  };
  return { kinds, totals };
}

export async function* forming(job: Job): AsyncGenerator<FormingRow | RatioRow> {
  const size = job.plan.tabs.at(-1)!;
  const [few, many] = [await form(job, TABS), await form(job, size)];
  for (const total of Object.keys(many.totals) as (keyof typeof many.totals)[]) {
    const what = `${total} to form a ring of ${size} tabs`;
    yield { kind: "ratio", what, value: many.totals[total], base: `${TABS} tabs`, baseValue: few.totals[total] };
  }
  for (const [message, count] of many.kinds)
    yield { kind: "forming", tabs: size, message, count, fewCount: few.kinds.get(message) ?? 0 };
}
