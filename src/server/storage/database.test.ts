import Module, { syncBuiltinESMExports } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { Database } from "./database.ts";

test.each([
  [
    "is not installed",
    () => {
      throw new Error("Cannot find module");
    },
  ],
  ["cannot be loaded", () => join(tmpdir(), "tabring-no-binding.node")],
])("if the binding %s, the error says what to do", async (_, resolve) => {
  // Test files share their modules, so `vi.mock` would miss a `database.ts` that is loaded already.
  const spy = vi.spyOn(Module, "createRequire").mockReturnValue({ resolve } as unknown as NodeJS.Require);
  syncBuiltinESMExports();
  onTestFinished(() => {
    spy.mockRestore();
    syncBuiltinESMExports();
  });
  await expect(Database.open(join(tmpdir(), "tabring-none.db"), "read")).rejects.toMatchObject({
    name: "StorageError",
    message: expect.stringMatching(/SQLite could not be loaded.*optional dependency.*external/) as string,
  });
});
