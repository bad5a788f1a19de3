/** Tests `tabring/inspector` where there is no page. `e2e/stores/inspector.e2e.ts` tests the panel. */

import { expect, test } from "vitest";
import { closeInspector, openInspector } from "../../inspector.ts";

test("without a page the import does nothing, and opening is an error", async () => {
  expect(Symbol.for("tabring.observers") in globalThis).toBe(false);
  closeInspector();
  await expect(openInspector()).rejects.toMatchObject({ name: "NotReadyError" });
});

test("invalid options are rejected", async () => {
  for (const options of [{ store: Promise.resolve() }, { store: "notes" }, { tab: "keys" }, true])
    await expect(openInspector(options as never)).rejects.toMatchObject({ name: "InvalidArgumentError" });
});
