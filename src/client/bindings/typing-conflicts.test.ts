/** Tests that somebody who types in the value behind `useValue` never erases a text that the field has not shown. */

import { describe, expect, onTestFinished, test } from "vitest";
import { testCluster } from "../../testing.ts";
import { EditedValue } from "./edited-value.ts";

const SENTENCE = "The roof leaks.";

describe.each([
  ["a member", { light: false }],
  ["a light client", { light: true }],
])("%s", (_, options) => {
  /** Bob types while he is cut off, and Ada saves a sentence. His page lists the conflict, as a form would. */
  async function divided() {
    const cluster = await testCluster(2);
    onTestFinished(() => cluster.close());
    const [ada, bob] = [cluster.stores[0]!.bucket<string>("form"), await cluster.add(options)];
    await ada.put("findings", "");
    const { shown, edit } = new EditedValue<string>(bob, "form", "findings", new Set());
    const live = bob.bucket<string>("form").live("findings");
    shown.subscribe(() => undefined);
    live.subscribe(() => void live.values);
    bob.on("conflict", () => undefined);
    await cluster.pass(2_000);
    cluster.cut([2], [0, 1]);
    async function type(keys: number, pauseMs: number) {
      for (let left = keys; left > 0; left--) {
        void edit(`${shown.current}x`);
        await cluster.pass(pauseMs);
      }
    }
    await type(3, 100);
    await cluster.pass(5_000);
    await ada.put("findings", SENTENCE);
    const stored = async () => (await cluster.pass(30_000), (await ada.get("findings")).values.toSorted());
    return { cluster, bob, live, shown, edit, type, stored };
  }

  test.each([20, 150, 1_000])("who types every %i ms while the link returns keeps the other text", async (pauseMs) => {
    const { cluster, bob, live, shown, type, stored } = await divided();
    await type(1, pauseMs);
    cluster.heal();
    const keys = 12_000 / pauseMs;
    await type(keys, pauseMs);
    expect(await stored()).toEqual([SENTENCE, "x".repeat(4 + keys)]);
    expect(shown.current).toBe("x".repeat(4 + keys));

    await bob.bucket("form").put("findings", live.values!.toSorted().join(" "));
    expect(await stored()).toEqual([`${SENTENCE} ${"x".repeat(4 + keys)}`]);
  });

  test("who deletes the shown text keeps the other", async () => {
    const { cluster, shown, edit, stored } = await divided();
    cluster.heal();
    const others = (await stored()).filter((text) => text !== shown.current);
    await edit(undefined);
    expect([others.length, await stored()]).toEqual([1, others]);
  });

  test("who types on after a pause keeps the text that the field does not show", async () => {
    const { cluster, shown, type, stored } = await divided();
    cluster.heal();
    const texts = await stored();
    expect(texts).toEqual([SENTENCE, "xxx"]);
    const expected = texts.map((text) => (text === shown.current ? text + "x".repeat(20) : text));
    await type(20, 50);
    expect(await stored()).toEqual(expected);
  });
});
