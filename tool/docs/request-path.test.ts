/** Two pages list the methods that requests pass through. This test checks that they exist. */

import ts from "typescript";
import { expect, test } from "vitest";
import { textOf } from "./page-snippets.ts";

/** A table row such as | 2 | `host/driver/driver.ts` | `Driver.put` | … */
const STEP = /^\| (\d+) \| `([^`]+)` \| `([^`]+)` \|/gm;

/** Returns the file's functions, and `Class.method` for every member of its classes, including private members. */
function methodsIn(file: string): string[] {
  const { statements } = ts.createSourceFile(file, textOf(file), ts.ScriptTarget.ES2022, true);
  const functions = statements.filter(ts.isFunctionDeclaration).flatMap(({ name }) => name?.text ?? []);
  const methods = statements
    .filter(ts.isClassDeclaration)
    .flatMap(({ name, members }) => members.map((member) => `${name?.text}.${member.name?.getText()}`));
  return [...functions, ...methods];
}

test.each([
  { page: "docs/design.md", heading: "The way of a put", folder: "src" },
  { page: "docs/design.md", heading: "The way of a list", folder: "src" },
  { page: "src/README.md", heading: "The way of a get", folder: "src" },
  { page: "src/README.md", heading: "The way of a guest's update", folder: "src" },
  { page: "src/README.md", heading: "The way of a table write", folder: "src/core/tables" },
])("the steps of $heading in $page are numbered in order, and their methods exist", ({ page, heading, folder }) => {
  const sections = textOf(page).split(/^## /m);
  const section = sections.find((text) => text.startsWith(`${heading}\n`)) ?? "";
  const steps = [...section.matchAll(STEP)].map(([, number, path = "", method = ""]) => ({
    number: Number(number),
    file: path.startsWith("src/") ? path : `${folder}/${path}`,
    method,
  }));
  expect(steps.length).toBeGreaterThan(5);
  expect(steps.map(({ number }) => number)).toEqual(steps.map((_, index) => index + 1));
  expect(steps.filter(({ file, method }) => !methodsIn(file).includes(method))).toEqual([]);
});
