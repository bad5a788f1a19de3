/** Checks the names, locations and text of the repository's files. Knip finds unused files (`knip.jsonc`). */

import { posix } from "node:path";
import { expect, test } from "vitest";
import { ENTRIES } from "../package/entries.ts";
import { type Files, SCRIPT, files, readTree } from "./source-tree.ts";

/** Words that say nothing about a file's content. */
const VAGUE_NAMES = new Set(["util", "utils", "helper", "helpers", "common", "types", "manager", "service", "misc"]);

const COLUMNS_MAX = 120;

/** The files allowed directly in `src/`: those that users import by name, the folder's README, and ambient types. */
const TOP_OF_SRC = new Set([...ENTRIES, "src/README.md", "src/vendor.d.ts"]);

function badNames(files: Files): string[] {
  return [...files.keys()].flatMap((path) => {
    const words = path.split(/[/.-]/).map((word) => word.toLowerCase());
    const vague = words.find((word) => VAGUE_NAMES.has(word));
    if (vague !== undefined) return [`${path}: "${vague}" does not say what the file contains`];
    return /^(src|signaling|cli|playwright|app\/lab\/model)\/.*\.ts$/.test(path) && /[^a-z0-9./-]/.test(path)
      ? [`${path}: not kebab-case`]
      : [];
  });
}

function looseFiles(files: Files): string[] {
  return [...files.keys()].filter((path) => posix.dirname(path) === "src" && !TOP_OF_SRC.has(path));
}

/** Finds lines that are too long, and comments that refer to a Markdown file that does not exist. */
function badComments(files: Files): string[] {
  const paths = [...files.keys()];
  return [...files].flatMap(([path, text]) => {
    if (!SCRIPT.test(path)) return [];
    return text.split("\n").flatMap((line, at) => {
      const place = `${path}:${at + 1}`;
      const isComment = /^\s*(\/\/|\/?\*|<!--)/.test(line);
      // Other lines are exempt: the formatter lets markup overflow by a word, and recorded builds are minified.
      const isWrapped = isComment || /\.(ts|mjs)$/.test(path);
      if (isWrapped && line.length > COLUMNS_MAX) return [`${place}: longer than ${COLUMNS_MAX} columns`];
      if (!isComment) return [];
      const documents = line.match(/[\w./-]+\.md\b/g) ?? [];
      const absent = documents.find((document) => !paths.some((known) => `/${known}`.endsWith(`/${document}`)));
      return absent === undefined ? [] : [`${place}: ${absent} is not in the repository`];
    });
  });
}

function localReferences(files: Files): string[] {
  return [...files].flatMap(([path, text]) =>
    text.split("\n").flatMap((line, at) => {
      const place = /(?<![\w.:/-])\/(work|root|home|tmp|Users)\/\w+/.exec(line)?.[0];
      if (place !== undefined) return [`${path}:${at + 1}: ${place} is a path on a developer's machine`];
      const resolved =
        posix.basename(path) === "package-lock.json" && /"resolved": "(?!https:\/\/registry\.npmjs\.org\/)/.test(line);
      return resolved ? [`${path}:${at + 1}: resolved from a private registry`] : [];
    }),
  );
}

const tree = readTree();

test("the checks see source files, tools, benchmarks and configuration", () => {
  for (const path of [
    "package-lock.json",
    "src/core/dynamo/protocol/message.ts",
    "src/client/api.ts",
    ".ci/run",
    "tool/checks/files.test.ts",
    "bench/systems.ts",
  ])
    expect(tree.has(path), path).toBe(true);
});

test("no file has a vague name, and source files are named in kebab-case", () => {
  for (const path of [
    "src/core/utils.ts",
    "src/helpers/a.ts",
    "app/cart-manager.ts",
    "src/core/types.ts",
    "src/core/MyRing.ts",
  ])
    expect(badNames(files({ [path]: "" })), path).toHaveLength(1);
  expect(badNames(files({ "src/core/dynamo/handoff/hinted-handoff.test.ts": "", "app/CartPanel.svelte": "" }))).toEqual(
    [],
  );
  expect(badNames(tree)).toEqual([]);
});

test("src/ itself holds only entry points", () => {
  expect(looseFiles(files({ "src/a.ts": "", "src/index.ts": "", "src/client/store/a.ts": "" }))).toEqual(["src/a.ts"]);
  expect(looseFiles(tree)).toEqual([]);
});

test("lines fit in 120 columns, and comments refer only to documents that exist", () => {
  const finds = (text: string): number => badComments(files({ "a.ts": text, "docs/b.md": "" })).length;
  expect(finds(`// ${"x".repeat(117)}`)).toBe(0);
  expect(finds(`// ${"x".repeat(118)}`)).toBe(1);
  expect(finds("/** See docs/b.md and b.md. */")).toBe(0);
  expect(finds("/** See c.md. */")).toBe(1);
  expect(badComments(tree)).toEqual([]);
});

test("no file refers to a path or a registry on a developer's machine", () => {
  const folder = ["", "home", "ada"].join("/");
  expect(localReferences(files({ "a.ts": `const x = "${folder}/x.ts";` }))).toHaveLength(1);
  expect(localReferences(files({ "a.md": `https://example.org${folder}` }))).toEqual([]);
  expect(
    localReferences(files({ "package-lock.json": `"resolved": "https://registry.example.org/a.tgz"` })),
  ).toHaveLength(1);
  expect(localReferences(files({ "package-lock.json": `"resolved": "https://registry.npmjs.org/a.tgz"` }))).toEqual([]);
  expect(localReferences(tree)).toEqual([]);
});
