import { expect, test } from "vitest";
import type { Environment } from "../../dynamo/protocol/environment.ts";
import { Sweep } from "./sweep.ts";

test("busy pages are hurried for one pass in each generation, even if their changes never take effect", () => {
  const env = { ring: { view: { state: { horizon: { begun: 1, generation: 0, floor: 0 } } } } };
  let isAsked = false;
  const scrub = { rounds: 0, restart: () => 0, onSlice: () => void (isAsked = true) };
  const actions = { mark: () => 100, swept: () => undefined };
  const sweep = new Sweep(env as unknown as Environment, { prune: () => undefined }, scrub, actions);
  /** Plays a scrub whose rounds have three pages, until the sweep asks for no more. */
  const pagesInARow = (): number => {
    let pages = 0;
    do {
      isAsked = false;
      if (++pages % 3 === 0) scrub.rounds++;
      sweep.onScrubbed([], true);
    } while ((isAsked as boolean) && pages < 100);
    return pages;
  };
  expect([pagesInARow(), pagesInARow()]).toEqual([6, 1]);
  env.ring = { view: { state: { horizon: { begun: 2, generation: 0, floor: 0 } } } };
  expect(pagesInARow()).toBe(6);
});
