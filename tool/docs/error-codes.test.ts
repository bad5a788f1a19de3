/** Checks that `docs/errors.md` lists exactly the error classes and codes that the package can report. */

import { readdirSync } from "node:fs";
import { expect, test } from "vitest";
import { textOf } from "./page-snippets.ts";
import { signalingErrorCodes } from "../../src/host/wire/signaling.ts";

const files = ["src", "signaling", "cli", "playwright"].flatMap((folder) =>
  readdirSync(new URL(`../../${folder}`, import.meta.url), { recursive: true, encoding: "utf8" })
    .filter((name) => name.endsWith(".ts"))
    .map((name) => `${folder}/${name.replaceAll("\\", "/")}`),
);
const isTest = (path: string): boolean => /(\.test|-contract)\.ts$/.test(path);

const source = files
  .filter((path) => !isTest(path) && !path.startsWith("src/sim/"))
  .map(textOf)
  .join("\n");
const namesIn = (pattern: RegExp): string[] => [...source.matchAll(pattern)].map(([, name = ""]) => name);
const rows = [...textOf("docs/errors.md").matchAll(/^\| `(\S+)` \| `(\w+)`/gm)].map(([, code, name]) => ({
  code,
  name,
}));

test("the page lists all classes of errors, and no others", () => {
  // Classes that extend `Error` directly are internal, and never reach a caller.
  const classes = namesIn(/^export class (\w+Error) extends \w+Error \{$/gm);
  expect(classes.length).toBeGreaterThan(30);
  expect(new Set(rows.map(({ name }) => name))).toEqual(new Set(classes));
});

test("the page lists all codes, and no others", () => {
  const codes = namesIn(/(?:super\(|super\(.*, |new (?:Listen|Signaling|Tabring)Error\(|\bcode = )\s*"([a-z-]+)"/g);
  expect(new Set(rows.map(({ code }) => code))).toEqual(new Set([...codes, ...signalingErrorCodes]));
});
