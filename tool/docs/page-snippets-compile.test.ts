/**
 * Type-checks the TypeScript blocks of README.md and docs/*.md. Running them is not enough, because Vite only strips
 * the types, whereas a reader's editor reports every mistake in them.
 */

import { spawnSync } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { expect, onTestFinished, test } from "vitest";
import { type CodeBlock, RUN, codeBlocks, moduleOf, pages, textOf } from "./page-snippets.ts";

const ROOT = fileURLToPath(new URL("../..", import.meta.url));
const COMPILER = `${ROOT}node_modules/@typescript/native/bin/tsc`;

/** Returns the compiler's errors, each with the page and the first line of its block in place of the file name. */
function typeErrors(groups: readonly (readonly CodeBlock[])[]): string[] {
  // The folder is inside the repository, so that the blocks find the packages that they import.
  mkdirSync(`${ROOT}test-results`, { recursive: true });
  const folder = mkdtempSync(`${ROOT}test-results/snippets-`);
  onTestFinished(() => rmSync(folder, { recursive: true }));

  const all = groups.flat();
  const nameOf = (block: CodeBlock): string => `./block-${all.indexOf(block)}.ts`;
  for (const blocks of groups)
    for (const [i, block] of blocks.entries())
      writeFileSync(`${folder}/${nameOf(block)}`, moduleOf(block, blocks.slice(0, i), nameOf));
  // An example may name a parameter only to show that it exists.
  const compilerOptions = { noUnusedLocals: false, noUnusedParameters: false };
  const config = { extends: "../../tsconfig.json", compilerOptions, include: ["*.ts", "../../src/**/*.d.ts"] };
  writeFileSync(`${folder}/tsconfig.json`, JSON.stringify(config));

  const { stdout, stderr } = spawnSync(process.execPath, [COMPILER, "--pretty", "false"], {
    cwd: folder,
    encoding: "utf8",
  });
  return `${stdout}${stderr}`
    .replace(/^block-(\d+)\.ts\(\d+,\d+\)/gm, (_, at: string) => `${all[Number(at)]!.page}:${all[Number(at)]!.line}`)
    .split(/\n(?=\S)/)
    .map((error) => error.trim());
}

test("the compiler finds a planted mistake, and none in the manual's TypeScript blocks", () => {
  // As when they run, the blocks for a page and those for Node do not see each other.
  const groups = pages().flatMap((page) =>
    Object.values(RUN).map((languages) =>
      codeBlocks(page, textOf(page)).filter(({ language }) => language !== "js" && languages.includes(language)),
    ),
  );
  const code = 'import { openStore } from "tabring";\nawait openStore({ cluster: 7 });';
  const planted = { page: "planted.md", line: 1, language: "ts", code };
  expect(typeErrors([...groups, [planted]])).toEqual([expect.stringMatching(/^planted\.md:1: error TS/)]);
});
