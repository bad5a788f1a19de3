/** The test that `docs/playwright.md` shows. It fails on purpose, and `fixture-faults.e2e.ts` checks why. */

import type { Store } from "tabring";
import { expect, test } from "tabring/playwright";

// Runs in the page. As in the paper, concurrent versions of the cart are merged by their union.
async function edit(store: Store, { add = [], remove }: { add?: string[]; remove?: string }) {
  const carts = store.bucket<string[]>("carts", { reconcile: (versions) => [...new Set(versions.flat())] });
  const { value = [], context } = await carts.get("ours");
  await carts.put("ours", [...value.filter((item) => item !== remove), ...add], { context });
  return { before: value, removed: value.find((item) => item === remove) };
}

test("a removed item stays removed", async ({ tabring }) => {
  const [ada] = [await tabring.device("ada"), await tabring.device("bob")];
  const books = Array.from({ length: 500 }, (_, n) => `book-${n}`);
  await ada.evaluate(edit, { add: books });
  await tabring.converged();
  await tabring.randomFaults({
    seed: 1,
    actions: {
      add: (device, { id }) => device.evaluate(edit, { add: [id] }),
      remove: (device) => device.evaluate(edit, { remove: books.pop()! }).then(({ removed }) => removed),
    },
    async check({ actions }) {
      const removed = actions.filter(({ outcome }) => outcome === "completed").map(({ result }) => result);
      const resurrected = (await ada.evaluate(edit, {})).before.filter((item) => removed.includes(item));
      expect(resurrected, "resurrected items").toEqual([]);
    },
  });
});
