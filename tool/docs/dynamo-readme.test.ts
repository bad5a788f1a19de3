/** The Dynamo folder's README maps the paper to files. These tests fail when a file moves or a folder is added. */

import { existsSync, readFileSync, readdirSync } from "node:fs";
import { expect, test } from "vitest";

const ROOT = new URL("../../", import.meta.url);
const FOLDER = new URL("src/core/dynamo/", ROOT);
const page = readFileSync(new URL("README.md", FOLDER), "utf8");

function urlOf(name: string): URL {
  if (name.endsWith(".txt")) return new URL(`src/sim/scenarios/${name}`, ROOT);
  return new URL(name, /^(src|tool|e2e)\//.test(name) ? ROOT : FOLDER);
}

test("every source file, test and scenario that the README names exists", () => {
  const names = [...page.matchAll(/`([\w./-]+\.(?:ts|txt))`/g)].map(([, name = ""]) => name);
  expect(names).toContain("handoff/hinted-handoff.test.ts");
  expect(names.filter((name) => !existsSync(urlOf(name)))).toEqual([]);
});

test("the README mentions every folder of mechanisms", () => {
  const folders = readdirSync(FOLDER, { withFileTypes: true }).filter((each) => each.isDirectory());
  expect(folders.map(({ name }) => name).filter((name) => !page.includes(`\`${name}`))).toEqual(["testing"]);
});
