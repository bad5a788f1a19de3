/** The reference is up to date, every call has an example, and the examples compile. */

import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { codeBlocks } from "../page-snippets.ts";
import { compile, readExports } from "./exports.ts";
import { PAGE, referencePage } from "./page.ts";

const exported = readExports();
const all = exported.flatMap((one) => [
  one,
  ...one.members.map((member) => ({ ...member, entry: one.entry, name: `${one.name}.${member.name}` })),
]);

/** What examples may use without making it, besides the exports of "tabring" and of their own entry point. */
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

test("the page is what `npm run docs:reference` writes", () => {
  expect(readFileSync(PAGE, "utf8") === referencePage(exported)).toBe(true);
});

test("every call is explained; functions and the methods of stores and buckets have an example", () => {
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
