import { expect, test, vi } from "vitest";

// The module is plain JavaScript without declarations, because it runs before anything is installed.
const { run } = await vi.importActual<{
  run: (command: string, args: string[], options: object) => Promise<{ code: number }>;
}>("./packages.mjs");

const ENDLESS = ["--eval", "setInterval(() => {}, 60_000)"];

test("a program is not killed before its time limit has started", async () => {
  const timedFrom = new Promise(() => undefined);
  expect(await run(process.execPath, ["--eval", "0"], { timeoutMs: 1, timedFrom })).toMatchObject({ code: 0 });
});

test.each([
  ["with the program", () => undefined],
  ["after another program", () => run(process.execPath, ["--eval", "0"], {})],
])("a program that hangs is killed by a limit that starts %s, and the output says why", async (_, start) => {
  const error = vi.spyOn(console, "error").mockImplementation(() => undefined);
  expect(await run(process.execPath, ENDLESS, { timeoutMs: 60, timedFrom: start() })).toMatchObject({ code: 1 });
  expect(error).toHaveBeenCalledWith(expect.stringContaining("exceeded its time limit of 0.001 minutes"));
});

test.each([
  [0, []],
  [3, [["out\nerr\n"]]],
])("a quiet program's output is printed only if it fails: exit code %i", async (code, printed) => {
  const write = vi.spyOn(process.stdout, "write").mockReturnValue(true);
  const script = `console.log("out"); console.error("err"); process.exitCode = ${code}`;
  expect(await run(process.execPath, ["--eval", script], { quiet: true })).toEqual({ code, output: "out\n" });
  expect(write.mock.calls).toEqual(printed);
});
