import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test, vi } from "vitest";
import { Database } from "./database.ts";

const resolve = vi.hoisted(() => vi.fn<() => string>());
vi.mock("node:module", () => ({ createRequire: () => ({ resolve }) }));

test.each([
  [
    "is not installed",
    () => {
      throw new Error("Cannot find module");
    },
  ],
  ["cannot be loaded", () => join(tmpdir(), "tabring-no-binding.node")],
])("if the binding %s, the error says what to do", async (_, found) => {
  resolve.mockImplementation(found);
  await expect(Database.open(join(tmpdir(), "tabring-none.db"), "read")).rejects.toMatchObject({
    name: "StorageError",
    message: expect.stringMatching(/SQLite could not be loaded.*optional dependency.*external/) as string,
  });
});
