import { expect, test } from "vitest";
import { SET_ASIDE_KEYS, SET_ASIDE_VALUES } from "../../src/core/extensions/forgetting/set-aside.ts";
import { TableCluster } from "../../src/client/store/tables/testing/table-cluster.ts";
import type { Call } from "../../cli/command.ts";
import { setAside } from "../../cli/set-aside.ts";

const [FIRST, SECOND] = ["1".repeat(32), "2".repeat(32)];
const bytes = (text: string) => new TextEncoder().encode(text);

test("set-aside lists the values, restores one by its id, and discards the rest only with --all", async () => {
  const cluster = await TableCluster.bare(1, () => ({
    zone: "keeper:1",
    isServer: true,
    invite: { cluster: "tables", secret: "" } as never,
  }));
  const store = cluster.at(1);
  for (const [id, key] of [[FIRST, "notes/a"] as const, [SECOND, "notes/b"] as const]) {
    await cluster.run(store.put(SET_ASIDE_VALUES + id, bytes(`"of ${key}"`)));
    await cluster.run(store.put(SET_ASIDE_KEYS + id, bytes(key)));
  }
  const run = async (operands: string[], ...flags: string[]): Promise<string[]> => {
    const printed: string[] = [];
    const terminal = { lines: async (lines: string[]) => void printed.push(...lines) } as unknown as Call["terminal"];
    const given = { operands, flags: Object.fromEntries(flags.map((flag) => [flag, ""])), isJson: false, terminal };
    const { signal } = new AbortController();
    await cluster.run(setAside.run({ ...given, timeoutMs: 15_000, signal, connect: async () => store }));
    return printed.map((line) => line.replace(/\t[^\t]*/, ""));
  };
  expect(await run([])).toEqual([`${FIRST}\tnotes/a\t"of notes/a"`, `${SECOND}\tnotes/b\t"of notes/b"`]);
  expect(await run([FIRST], "restore")).toEqual(["Restored 1 value."]);
  expect((await cluster.run(store.bucket("notes").get("a"))).value).toBe("of notes/a");
  await expect(run([FIRST], "discard")).rejects.toThrow(/No value with the id/);
  await expect(run([], "discard")).rejects.toThrow(/needs either an id or --all/);
  expect(await run([], "discard", "all")).toEqual(["Discarded 1 value."]);
  expect(await run([])).toEqual([]);
});
