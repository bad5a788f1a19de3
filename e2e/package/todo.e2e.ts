/** Runs the todo list in two tabs of a laptop, on a desktop and on a phone. Timings are printed, not asserted. */

import { expect, type JSHandle, type Page } from "@playwright/test";
import type { Store } from "../../src/client/api.ts";
import { expectOnline, ofExamples, test } from "./fixtures.ts";

const TIMED_ITEMS = 15;
const MANY_ITEMS = 1_000;

// Recording the trace would distort the timings.
test.use({ tabringOptions: ({}, use) => use({ ...ofExamples(), trace: "off" }) });

/** Submits the form and returns the time of submission. */
const add = (page: Page, text: string): Promise<number> =>
  page.evaluate((typed) => {
    const at = Date.now();
    document.querySelector("input")!.value = typed;
    document.querySelector("form")!.requestSubmit();
    return at;
  }, text);

async function expectItems(pages: readonly Page[], texts: readonly string[]): Promise<void> {
  for (const page of pages) await expect(page.locator("li span")).toHaveText(texts);
}

/** Records when each item appears in the page, which keys are pushed to its node, and how often the page reads. */
const observe = (handle: JSHandle<Store>) =>
  handle.evaluateHandle((store) => {
    const seen = { at: new Map<string, number>(), pushed: new Set<string>(), reads: 0 };
    new MutationObserver(() => {
      for (const { textContent } of document.querySelectorAll("li span"))
        if (!seen.at.has(textContent)) seen.at.set(textContent, Date.now());
    }).observe(document.querySelector("ul")!, { childList: true });
    const stop = store.inspector.observe({
      stored() {},
      stepped(event) {
        // One holder sends the value and the others only its version. The sender may be the page's own node.
        const message = event.kind === "message-received" ? event.message : undefined;
        if (message?.kind === "follow-news" || message?.kind === "follow-version") seen.pushed.add(message.key);
        if (["client-get", "client-gather", "client-follow"].includes(event.kind)) seen.reads++;
      },
    });
    return { seen, stop };
  });

test("todo: items are pushed, and survive a partition, a reload and the end of all tabs", async ({ tabring, open }) => {
  const laptop = await open("laptop", "todo/");
  const [ada, bob] = [laptop.page, await laptop.newTab()];
  const [desktop, mobile] = [await open("desktop", "todo/"), await open("phone", "todo/")];
  const [cy, phone] = [desktop.page, mobile.page];
  const all = [ada, bob, cy, phone];
  await tabring.online();
  expect(await mobile.evaluate(({ status }) => status.role)).toBe("light");
  const texts = ["<b>milk</b>"];

  await test.step("the phone adds, ticks and deletes", async () => {
    for (const text of [...texts, "a mistake"]) {
      await phone.getByLabel("New item").fill(text);
      await phone.getByRole("button", { name: "Add" }).click();
    }
    await expectItems(all, [...texts, "a mistake"]);
    await phone.getByLabel("milk").click();
    await phone.getByLabel("Delete", { exact: true }).last().click();
    await expectItems(all, texts);
    for (const page of all) await expect(page.getByLabel("milk")).toBeChecked();
  });

  await test.step("a new item appears elsewhere without polling", async () => {
    const observers = await Promise.all(
      (await Promise.all([laptop.store(bob), desktop.store(), mobile.store()])).map(observe),
    );
    const added = new Map<string, number>();
    for (let item = 0; item < TIMED_ITEMS; item++) {
      const text = `item ${item}`;
      added.set(text, await add(ada, text));
      texts.push(text);
      await expectItems(all, texts);
    }
    const delays: number[] = [];
    for (const observer of observers) {
      const { at, pushed, reads } = await observer.evaluate(({ seen, stop }) => {
        stop();
        return { at: Object.fromEntries(seen.at), pushed: seen.pushed.size, reads: seen.reads };
      });
      expect(reads, "reads by a page that only watches").toBe(0);
      // On a busy machine a link may break. The missed items then arrive from the log of recent writes.
      expect(pushed, "items that were pushed").toBeGreaterThan(TIMED_ITEMS / 2);
      for (const [text, addedAt] of added) delays.push(at[text]! - addedAt);
    }
    delays.sort((a, b) => a - b);
    console.log(`A new item appears elsewhere after ${delays[delays.length >> 1]} ms (median; goal: 100 ms).`);
  });

  await test.step("both sides of a partition add items", async () => {
    await tabring.partition([desktop]);
    await add(cy, "in the tunnel");
    await expect.poll(() => desktop.evaluate((store) => store.unspread.current)).toBe(1);
    await add(ada, "outside");
    await expectItems([ada, bob, phone], [...texts, "outside"]);
    await expectItems([cy], [...texts, "in the tunnel"]);
    await tabring.heal();
    texts.push("in the tunnel", "outside");
    await expectItems(all, texts);
    await expect.poll(() => desktop.evaluate((store) => store.unspread.current)).toBe(0);
  });

  await test.step("items that were ticked and deleted at the same time are marked until somebody chooses", async () => {
    const both = [...texts, "eggs", "jam"];
    for (const text of ["eggs", "jam"]) await add(ada, text);
    await expectItems(all, both);
    await tabring.partition([desktop]);
    await cy.getByLabel("eggs").click();
    await expect.poll(() => desktop.evaluate((store) => store.unspread.current)).toBe(1);
    await cy.reload();
    await cy.getByLabel("jam").click();
    for (const left of [both.slice(0, -1), texts]) {
      await ada.getByLabel("Delete", { exact: true }).last().click();
      await expectItems([ada, bob, phone], left);
    }
    await tabring.heal();
    const marks = (page: Page) => page.getByRole("button", { name: "Deleted elsewhere: keep it" });
    for (const page of all) await expect(marks(page)).toHaveCount(2);
    await marks(phone).first().click();
    await phone.getByLabel("Delete", { exact: true }).last().click();
    texts.push("eggs");
    await expectItems(all, texts);
    for (const page of all) await expect(marks(page)).toHaveCount(0);
  });

  await test.step("a double click deletes one item, which can be brought back", async () => {
    await bob.getByLabel("Delete", { exact: true }).first().dblclick();
    await expectItems(all, texts.slice(1));
    await bob.getByRole("button", { name: "Undo" }).click();
    await expectItems(all, texts);
  });

  await test.step("a reload keeps the items and adds no member", async () => {
    await bob.reload();
    await expectItems([bob], texts);
    await tabring.online();
    await expectOnline(laptop, 4);
  });

  await test.step("tabs list a thousand items that they did not follow", async () => {
    await laptop.evaluate(async (store, items) => {
      const done = store.bucket("done", { overwrites: "nothing" });
      let next = 0;
      const write = async () => {
        while (next < items) await done.put(String(next++), { text: "Water the plants", done: true });
      };
      await Promise.all(Array.from({ length: 16 }, write));
    }, MANY_ITEMS);
    for (const [name, device] of Object.entries({ "A tab": desktop, "A light client": mobile })) {
      const { length, ms } = await device.evaluate(async (store) => {
        const startedMs = performance.now();
        const entries = await store.bucket("done").list();
        return { length: entries.length, ms: Math.round(performance.now() - startedMs) };
      });
      expect(length).toBe(MANY_ITEMS);
      console.log(`${name} lists ${length} items in ${ms} ms (goal: 1000 ms).`);
    }
  });

  await test.step("all tabs close, the server restarts, and a new device finds everything", async () => {
    for (const device of tabring.devices) await device.close();
    await tabring.server.restart();
    const { page: morning } = await open("tablet", "todo/");
    await expectItems([morning], texts);
    await expect(morning.getByLabel("milk")).toBeChecked();
  });
});
