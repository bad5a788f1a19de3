/** Two pages list the methods that a put and a get pass through. This test checks that they exist. */

import ts from "typescript";
import { expect, test } from "vitest";
import { textOf } from "./page-snippets.ts";

/** A table row such as | 2 | `src/host/driver/driver.ts` | `Driver.put` | … */
const STEP = /^\| \d+ \| `(src\/[^`]+)` \| `([^`]+)` \|/gm;

/** Returns `Class.method` for every member of every class in the file, including private members. */
function methodsIn(file: string): string[] {
  const source = ts.createSourceFile(file, textOf(file), ts.ScriptTarget.ES2022);
  return source.statements
    .filter(ts.isClassDeclaration)
    .flatMap(({ name, members }) => members.map((member) => `${name?.text}.${member.name?.getText(source)}`));
}

test.each(["docs/design.md", "src/README.md"])("every method in the steps of %s exists in the named file", (page) => {
  const steps = [...textOf(page).matchAll(STEP)].map(([, file = "", method = ""]) => ({ file, method }));
  expect(steps.length).toBeGreaterThan(10);
  expect(steps.filter(({ file, method }) => !methodsIn(file).includes(method))).toEqual([]);
});
