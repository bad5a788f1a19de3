/**
 * Three devices add books to one cart under the fixture's random faults. `TABRING_FAULT_SECONDS` sets for how long new
 * faults begin, and `TABRING_FAULT_SEED` sets their order.
 */

import { type ActionContext, type Device, expect, test } from "../../playwright/index.ts";
import { QUANTITY_MAX } from "../../src/reconcile/cart-names.ts";
import { expectCachedBuild } from "../support/cached-build.ts";
import { SHOP } from "../support/devices.ts";
import { PATIENT } from "./shop-page.ts";

const DURATION_MS = 1_000 * Number(process.env["TABRING_FAULT_SECONDS"] ?? 20);
const SEED = Number(process.env["TABRING_FAULT_SEED"] ?? 1);

// The server may stop while a reloaded page is still fetching its code, which the service worker then provides.
test.use({ tabringOptions: { ...SHOP, timeoutMs: PATIENT.timeout }, serviceWorkers: "allow" });

const dataOf = ({ page }: Device, testId: string) =>
  page.getByTestId(testId).evaluateAll((all: HTMLElement[]) => all.map(({ dataset }) => ({ ...dataset })));
const copiesIn = (books: readonly unknown[], book: string): number => books.filter((each) => each === book).length;

test("under random faults, a shared cart loses no saved addition and counts none twice @long", async ({ tabring }) => {
  test.setTimeout(DURATION_MS + 300_000);
  for (const name of ["ada", "bela", "chidi"]) {
    const { page } = await tabring.device(name, { link: `${tabring.link}&cart=shared` });
    await expect(page.getByTestId("add-to-cart").first()).toBeEnabled(PATIENT);
    await expectCachedBuild(page);
  }
  const books = (await dataOf(tabring.devices[0]!, "book")).map(({ book }) => book!);
  const clicked: string[] = [];
  const startedAt = performance.now();

  async function add({ page }: Device, { random }: ActionContext): Promise<string | undefined> {
    // The cart ignores additions beyond its limit, so the allowed copies are spread over the run.
    const allowed = QUANTITY_MAX * Math.min(1, (performance.now() - startedAt) / DURATION_MS);
    const book = books[Math.floor(random() * books.length)]!;
    if (copiesIn(clicked, book) >= allowed) return undefined;
    const button = page.locator(`[data-testid=book][data-book="${book}"]`).getByTestId("add-to-cart");
    clicked.push(book);
    await button.click(PATIENT);
    // The click sets the attribute to "saving" at once, so this cannot see the state of an earlier addition.
    await expect(page.getByTestId("cart")).toHaveAttribute("data-kept", /^(device|one|confirmed)$/, PATIENT);
    return book;
  }

  await tabring.randomFaults({
    seed: SEED,
    durationMs: DURATION_MS,
    // Links time out only in the longer outages.
    faultMsMax: DURATION_MS < 60_000 ? 4_000 : 12_000,
    actions: { add },
    async check({ actions, faults }) {
      const saved = actions.flatMap(({ outcome, result }) => (outcome === "completed" && result ? [result] : []));
      console.log(`${saved.length} of ${clicked.length} additions were saved under ${faults.length} faults.`);
      expect(saved.length).toBeGreaterThan(tabring.devices.length);
      const wrongOn = async (device: Device): Promise<string[]> => {
        const items = await dataOf(device, "cart-item");
        return books.flatMap((book) => {
          const shown = Number(items.find((item) => item["book"] === book)?.["quantity"] ?? 0);
          const [least, most] = [copiesIn(saved, book), copiesIn(clicked, book)];
          return shown >= least && shown <= most ? [] : `${book}: ${shown} shown, ${least} saved, ${most} clicked`;
        });
      };
      for (const device of tabring.devices) await expect.poll(() => wrongOn(device), device.name).toEqual([]);
      expect(tabring.devices.flatMap(({ errors }) => errors)).toEqual([]);
    },
  });
});
