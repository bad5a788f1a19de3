/** Checks that the Markdown files of the package link only to files that the package also contains. */

import { existsSync, readdirSync } from "node:fs";
import { posix } from "node:path";
import { expect, test } from "vitest";
import { textOf } from "./page-snippets.ts";

const ROOT = new URL("../../", import.meta.url);
const { files } = JSON.parse(textOf("package.json")) as { files: readonly string[] };
/** npm adds the first three by itself. `dist` exists only after a build, and contains no pages. */
const PATTERNS = ["README.md", "LICENSE", "package.json", ...files.filter((pattern) => !/^!?dist\b/.test(pattern))];

/** As in npm, a pattern that names a folder includes everything below it. */
const SHIPPED = PATTERNS.map((pattern) => {
  const source = pattern.replaceAll(".", "\\.").replace(/\*\*\/|\*/g, (star) => (star === "*" ? "[^/]*" : "(.*/)?"));
  return new RegExp(`^${source}(/|$)`);
});
const isShipped = (path: string): boolean => SHIPPED.some((pattern) => pattern.test(path));

function markdownBelow(path: string): string[] {
  if (path.endsWith(".md")) return [path];
  return readdirSync(new URL(path, ROOT), { withFileTypes: true })
    .filter((entry) => entry.name !== "node_modules" && (entry.isDirectory() || entry.name.endsWith(".md")))
    .flatMap(({ name }) => markdownBelow(`${path}/${name}`));
}

function linksOutOfPackage(page: string, text: string): string[] {
  return [...text.matchAll(/\]\((?![a-z]+:)([^)\s#]+)/g)].flatMap(([, link = ""]) => {
    const target = posix.join(posix.dirname(page), link);
    return isShipped(target) && existsSync(new URL(target, ROOT)) ? [] : [`${page}: ${link}`];
  });
}

test("a link to a source file or a missing file is reported, and one to a shipped file is not", () => {
  const links = [
    "../src/client/api.ts",
    "none.md",
    "api.md#top",
    "../src/core/README.md",
    "../deploy",
    "https://example.org/",
  ];
  const text = links.map((link) => `[text](${link})`).join(" ");
  expect(linksOutOfPackage("docs/a.md", text)).toEqual(["docs/a.md: ../src/client/api.ts", "docs/a.md: none.md"]);
});

test("every relative link in the package's Markdown files leads to a file in the package", () => {
  const tops = new Set(PATTERNS.map((pattern) => pattern.split("/")[0]!));
  const pages = [...tops]
    .filter((top) => top !== "LICENSE" && top !== "package.json")
    .flatMap(markdownBelow)
    .filter(isShipped);
  expect(pages).toEqual(expect.arrayContaining(["README.md", "docs/api.md", "src/core/README.md"]));
  expect(
    pages.flatMap((page) => linksOutOfPackage(page, textOf(page))),
    "Name a file that is not shipped in backticks, instead of linking to it",
  ).toEqual([]);
});
