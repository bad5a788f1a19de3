/**
 * Checks the code that users copy into their pages. The package's tests check the builds of the starter, the examples
 * and the SvelteKit recipe, with their dependencies.
 */

import { readFileSync, readdirSync } from "node:fs";
import { compile } from "svelte/compiler";
import { transformWithOxc } from "vite";
import { expect, test } from "vitest";
import { RUN, codeBlocks, pages, textOf } from "../docs/page-snippets.ts";
import { ROOT } from "../package/syntax.ts";
import { unsupportedIn } from "./check.ts";
import { CSS_TARGET } from "./minimum-versions.ts";

const FOLDERS = [
  "starter/src",
  "starter/shared",
  "examples",
  "e2e/support/tutorial",
  "e2e/package/recipes/sveltekit/src",
];
const filesIn = (folder: string): string[] =>
  readdirSync(ROOT + folder, { withFileTypes: true }).flatMap((entry) => {
    if (/^(\..*|node_modules|dist)$/.test(entry.name)) return [];
    return entry.isDirectory() ? filesIn(`${folder}/${entry.name}`) : [`${folder}/${entry.name}`];
  });
const read = (path: string) => readFileSync(ROOT + path, "utf8");
const runsInNode = (code: string) =>
  /from "(node:|tabring\/(server|vite|playwright)"|vitest)|\bprocess\.env\b|\brequire\(/.test(code);

type Source = readonly [name: string, code: string];

async function compiled(name: string, code: string): Promise<Source[]> {
  if (name.endsWith(".css")) return [[name, code.replace(/\s*([{};:])\s*/g, "$1")]];
  if (name.endsWith(".svelte")) {
    const { js, css } = compile(code, { filename: name });
    return [[`${name}.js`, js.code], ...(await compiled(`${name}.css`, css?.code ?? ""))];
  }
  if (!/\.[jt]sx?$/.test(name) || runsInNode(code)) return [];
  return [[`${name}.js`, (await transformWithOxc(`${code}\nexport {};`, name)).code]];
}

const faultsOf = async (sources: readonly Source[]) =>
  unsupportedIn(new Map((await Promise.all(sources.map(([name, code]) => compiled(name, code)))).flat()));

const PLANTED: Source = ["planted.ts", "const signal: AbortSignal = AbortSignal.timeout(1);"];
const ONLY_PLANTED = ["planted.ts.js uses AbortSignal.timeout, which safari 15.4 lacks"];

test.each(FOLDERS)("the pages in %s run in the oldest supported browsers", async (folder) => {
  expect(await faultsOf([...filesIn(folder).map((path): Source => [path, read(path)]), PLANTED])).toEqual(ONLY_PLANTED);
});

test("the manual's code blocks for pages run in the oldest supported browsers", async () => {
  const blocks = pages()
    .flatMap((page) => codeBlocks(page, textOf(page)))
    .filter(({ language }) => RUN.browser.includes(language.replace(/ file=.*/, "")));
  const sources = blocks.map(({ page, line, code }): Source => [`${page}:${line}.ts`, code]);
  expect(await faultsOf([...sources, PLANTED])).toEqual(ONLY_PLANTED);
});

test("the examples in the API reference run in the oldest supported browsers", async () => {
  const paths = filesIn("src").filter(
    (path) => /(?<!\.test)\.ts$/.test(path) && !/^src\/(client\/node|server)\//.test(path),
  );
  const sources = paths.flatMap((path) =>
    codeBlocks(path, read(path).replace(/^ *\* ?/gm, ""))
      .filter(({ language }) => language === "ts")
      .map(({ line, code }): Source => [`${path}:${line}.ts`, code]),
  );
  expect(await faultsOf([...sources, PLANTED])).toEqual(ONLY_PLANTED);
});

test.each(["starter", "examples", "e2e/support/tutorial", "e2e/package/recipes/sveltekit"])(
  "%s is built for the oldest supported browsers",
  (folder) => {
    expect(read(`${folder}/vite.config.ts`)).toContain(`target: ${JSON.stringify(CSS_TARGET).replaceAll(",", ", ")}`);
  },
);
