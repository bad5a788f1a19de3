/**
 * Checks the doc comments from which `tool/site/reference.ts` generates the API reference, and that the manual's lists
 * of the client's options, events and reasons are complete.
 */

import { expect, test } from "vitest";
import { codeBlocks, textOf } from "../page-snippets.ts";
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
  const rows = textOf("docs/reference.md").split("\n");
  const rowOf = (entry: string): string => rows.find((row) => row.startsWith(`| \`${entry}\` `)) ?? "";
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

/** The types whose members each page lists. For a union of strings, or a property that is one, it lists the strings. */
const LISTED: Readonly<Record<string, readonly string[]>> = {
  "store-options": ["OpenStoreOptions", "GuestStoreOptions", "ClusterParameters"],
  "bucket-options": [
    ...["BucketOptions", "SchemaOptions", "BucketSettings", "GetOptions", "PutOptions", "ListOptions", "ClearOptions"],
    ...["GetResult", "BucketGetResult", "Entry"],
  ],
  events: ["StoreEvents", "StoreEvents.warning", "StoreStatus", "StoreStatus.state", "GuestStatus"],
  "concurrent-writes": ["ConflictEvent"],
  access: ["AccessReason"],
  sealed: ["SealError.reason"],
  channels: ["ProviderOptions", "ProviderEvents"],
  queries: ["TabringCollectionConfig", "RowState"],
  "test-cluster": ["TestClusterTimes", "TestClusterChecks", "TestClusterServers"],
  "playwright-reference": ["TabringOptions", "Tabring", "DeviceOptions", "Device", "TestServer", "RandomFaultsOptions"],
};

/** Returns the names that appear as code in the first column of the page's tables, without quotes or arguments. */
function namesListedOn(page: string): string[] {
  const cells = [...textOf(`docs/${page}.md`).matchAll(/^\| (.*?) \|/gm)].map(([, cell = ""]) => cell);
  return cells.flatMap((cell) => [...cell.matchAll(/(?<![^ ])`"?([\w$-]+)/g)].map(([, name = ""]) => name));
}

test.each(Object.entries(LISTED))("the tables of docs/%s.md list every member of %s", (page, types) => {
  const listed = namesListedOn(page);
  for (const type of types) {
    const { members = [], strings = () => [] } = all.find(({ name }) => name === type) ?? {};
    const names = members.length > 0 ? members.map(({ name }) => name.replaceAll('"', "")) : strings();
    expect(names, `${type} is not exported, or has no members`).not.toEqual([]);
    const missing = names.filter((name) => !listed.includes(name));
    expect(missing, type).toEqual([]);
  }
});
