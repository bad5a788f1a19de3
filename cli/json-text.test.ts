import { expect, test } from "vitest";
import { project } from "../src/server/testing/vite-project.ts";
import { CommandRun } from "./testing/command-run.ts";

test.each([
  ['{\n  "a": 1,\n}', "line 2, column 9 (a comma is not allowed before the closing bracket)"],
  ["[1, 2, ]", "line 1, column 6 (a comma is not allowed before the closing bracket)"],
  ['// a card\r\n{"a": 1}', "line 1, column 1 (comments are not allowed)"],
  ['{"a": 1 /* one */}', "line 1, column 9 (comments are not allowed)"],
  ['{"a": 1}\n{"a": 2}\n', "line 2, column 1 (a second value begins, as in JSON Lines"],
  ["1\n2\n", "line 2, column 1 (a second value begins, as in JSON Lines"],
  ["{'a': 1}", "line 1, column 2 (names and strings need straight double quotes)"],
  ['{"a": NaN}', "line 1, column 7 (JSON has no NaN)"],
  ['{"a": True}', "line 1, column 7 (JSON has no True)"],
  ['{"a": "C:\\docs"}', "line 1, column 7 (invalid escape character)"],
  ['{"a": 1', "unexpected end of file"],
  ["[".repeat(100_000), "nested too deeply"],
])("put names the place and the cause of JSON mistake %#, and does not advise --text", async (input, cause) => {
  const { code, errors } = await new CommandRun(["put", "a/b"], { input }).ended;
  expect(code).toBe(2);
  expect(errors).toContain(cause);
  expect(errors).not.toContain("--text");
});

test.each(["buy milk", "2 apples", "/usr/bin"])("put advises --text for the plain text %j", async (text) => {
  expect((await new CommandRun(["put", "a/b", text]).ended).errors).toMatch(/not JSON.*--text/);
});

test("put stores the same bytes for JSON with a byte order mark, with CRLF and in UTF-16", async () => {
  const { at, start } = await project();
  await start("data");
  const clean = '{\n  "name": "Zoë",\n  "id": 12345678901234567890\n}';
  const windows = `\uFEFF${clean.replaceAll("\n", "\r\n")}\r\n`;
  const run = (args: string[], input?: string | Uint8Array) =>
    new CommandRun([...args, "--data", at("data")], input === undefined ? {} : { input }).ended;
  await run(["put", "a/argument", windows]);
  await run(["put", "a/utf-8"], windows);
  await run(["put", "a/utf-16"], Buffer.from(windows, "utf16le"));
  for (const key of ["a/argument", "a/utf-8", "a/utf-16"])
    expect((await run(["get", key, "--raw"])).output).toBe(clean);
});
