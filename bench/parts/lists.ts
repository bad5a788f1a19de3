/** Lists 20 keys in one tab, with and without many other keys in the store. */

import { medians } from "../figures.ts";
import type { Job } from "../rounds.ts";
import { joinTabring, startSeed } from "../systems.ts";
import { call, totalOf } from "../tabs.ts";

const LISTED = 20;
const VALUE_BYTES = 100;
const FILLED_AT_ONCE = 10_000;
const LISTS_PER_ROUND = 100;

interface ListFigures {
  /** The first list after startup, when no record is cached in memory. */
  readonly firstMs: number;
  readonly laterMs: number;
  readonly laterCpuMs: number;
}

export interface ListsRow extends ListFigures {
  readonly kind: "lists";
  readonly otherKeys: number;
  /** Relative to the row without other keys. */
  readonly ratio: ListFigures;
}

export async function* lists({ tabs, plan, progress }: Job): AsyncGenerator<ListsRow> {
  await tabs.grow(1);
  const options = await startSeed(tabs);
  await joinTabring(tabs, options);
  await tabs.all("fillList", LISTED, VALUE_BYTES);
  let alone: ListFigures | undefined;
  let filled = 0;
  for (const otherKeys of [0, plan.keys, 10 * plan.keys]) {
    await tabs.all("planFilling", filled, otherKeys);
    filled = otherKeys;
    for (let left = 1; left > 0;) {
      left = await call(tabs.pages[0]!, "fill", FILLED_AT_ONCE, VALUE_BYTES);
      progress(`${otherKeys - left} of ${otherKeys} other keys`);
    }
    await tabs.rest();
    const rounds: ListFigures[] = [];
    while (rounds.length < plan.rounds) {
      const page = await tabs.reopen();
      await joinTabring(tabs, options);
      await tabs.quiet();
      const firstMs = await call(page, "list", LISTED, 1);
      const { result: laterMs, cpu } = await tabs.timed(() => call(page, "list", LISTED, LISTS_PER_ROUND));
      rounds.push({ firstMs, laterMs, laterCpuMs: (1_000 * totalOf(cpu)) / LISTS_PER_ROUND });
      progress(`the first list took ${firstMs.toFixed(1)} ms`);
    }
    const figures = medians(rounds);
    alone ??= figures;
    const ratio = {
      firstMs: figures.firstMs / alone.firstMs,
      laterMs: figures.laterMs / alone.laterMs,
      laterCpuMs: figures.laterCpuMs / alone.laterCpuMs,
    };
    yield { kind: "lists", otherKeys, ...figures, ratio };
  }
}
