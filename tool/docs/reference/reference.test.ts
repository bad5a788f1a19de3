/** Checks the doc comments from which `tool/site/reference.ts` generates the API reference. */

import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { codeBlocks } from "../page-snippets.ts";
import { ENTRY_POINTS } from "../../package/entry-points.ts";
import { compile, readExports } from "./exports.ts";

const exported = readExports();
const all = exported.flatMap((one) => [
  one,
  ...one.members.map((member) => ({ ...member, entry: one.entry, name: `${one.name}.${member.name}` })),
]);

/** Variables that an example may use without declaring them. Exports of "tabring" and its entry point are imported. */
const GIVEN = {
  store: "Store",
  notes: "Bucket<string>",
  context: "Context",
  archive: "ArchiveSource",
};

function moduleOf(entry: string, code: string): string {
  const isUsed = (name: string): boolean =>
    new RegExp(`\\b${name}\\b`).test(code) &&
    !new RegExp(`^(import [^;]*|const (\\{[^=]*)?)\\b${name}\\b`, "m").test(code);
  const imports = exported
    .filter((one) => [entry, "tabring"].includes(one.entry) && isUsed(one.name))
    .map((one) => `import ${one.isDefault ? one.name : `{ ${one.name} }`} from "${one.entry}";`);
  const given = Object.entries(GIVEN)
    .filter(([name]) => isUsed(name))
    .map(([name, type]) => `declare const ${name}: import("tabring").${type};`);
  return [...imports, ...given, code, "export {};"].join("\n");
}

test("docs/reference.md lists every entry point and its functions", () => {
  const rows = readFileSync(new URL("../../../docs/reference.md", import.meta.url), "utf8").split("\n");
  const rowOf = (entry: string): string => rows.find((row) => row.startsWith(`| [\`${entry}\`]`)) ?? "";
  expect(Object.keys(ENTRY_POINTS).filter((entry) => rowOf(entry) === "")).toEqual([]);
  const unlisted = exported.filter(({ entry, name, isCall }) => isCall && !rowOf(entry).includes(`\`${name}\``));
  expect(unlisted.map(({ name }) => name)).toEqual([]);
});

test("every function and method has a doc comment; functions and methods of Store and Bucket have an example", () => {
  const calls = all.filter(({ isCall }) => isCall);
  expect(calls.map(({ name }) => name)).toContain("Bucket.live");
  const isLacking = (name: string, doc: string) =>
    /^(Store\.|Bucket\.|\w+$)/.test(name) ? !doc.includes("```") : !doc;
  expect(calls.filter(({ name, doc }) => isLacking(name, doc)).map(({ name }) => name)).toEqual([]);
});

test("every example compiles", () => {
  const examples = all.flatMap(({ entry, name, doc }, i) =>
    codeBlocks(name, doc).map(({ line, code }) => [`${name}-${i}-${line}`, moduleOf(entry, code)] as const),
  );
  const wrong = ["wrong", moduleOf("tabring", 'await notes.put("today", 1);')] as const;
  expect(compile(new Map([wrong, ...examples]))).toEqual([expect.stringMatching(/^wrong: .*'number'/)]);
});
