/** Each error that the package can report is in `docs/errors.md` with its code, and some test expects it. */

import { readdirSync } from "node:fs";
import { expect, test } from "vitest";
import { textOf } from "./page-snippets.ts";
import { signalingErrorCodes } from "../../src/wire/signaling.ts";

const files = ["src", "signaling", "e2e"].flatMap((folder) =>
  readdirSync(new URL(`../../${folder}`, import.meta.url), { recursive: true, encoding: "utf8" })
    .filter((name) => name.endsWith(".ts"))
    .map((name) => `${folder}/${name.replaceAll("\\", "/")}`),
);
const isTest = (path: string): boolean => /(\.test|\.e2e|-contract)\.ts$/.test(path);

const source = files
  .filter((path) => !isTest(path) && !/^(e2e|src\/(lab|sim))\//.test(path))
  .map(textOf)
  .join("\n");
const namesIn = (pattern: RegExp): string[] => [...source.matchAll(pattern)].map(([, name = ""]) => name);
const rows = [...textOf("docs/errors.md").matchAll(/^\| `(\S+)` \| `(\w+)`/gm)].map(([, code, name]) => ({
  code,
  name,
}));

test("the page lists all classes of errors, and no others", () => {
  // Classes that extend `Error` itself never reach a caller.
  const classes = namesIn(/^export class (\w+Error) extends \w+Error \{$/gm);
  expect(classes.length).toBeGreaterThan(30);
  expect(new Set(rows.map(({ name }) => name))).toEqual(new Set(classes));
});

test("the page lists all codes, and no others", () => {
  const codes = namesIn(/(?:super\(|super\(.*, |new (?:Listen|Signaling|Tabring)Error\(|\bcode = )\s*"([a-z-]+)"/g);
  expect(new Set(rows.map(({ code }) => code))).toEqual(new Set([...codes, ...signalingErrorCodes]));
});

test("a test expects each code, or the class that has no other", () => {
  const tests = files
    .filter(isTest)
    .map((path) => textOf(path).replace(/^import [^;]*;|new \w+Error|^ *(\/\/|\/?\*).*/gm, ""))
    .join("\n");
  const untested = rows.filter(({ code, name }) => {
    const hasOneCode = rows.filter((row) => row.name === name).length === 1;
    return !new RegExp(hasOneCode ? `\\b${name}\\b|code.*"${code}"` : `"${code}"`).test(tests);
  });
  expect(untested).toEqual([]);
});
