/**
 * Checks README.md, CONTRIBUTING.md and docs/*.md without running them: every code block has a language that is run or
 * checked, and every npm script, tool, file and link target exists. `page-snippets-run.test.ts` runs the code blocks.
 */

import { existsSync, readFileSync } from "node:fs";
import { posix } from "node:path";
import { fileURLToPath } from "node:url";
import { describe, expect, test } from "vitest";
import { PAGES } from "../site/sidebar.ts";
import { type CodeBlock, RUN, codeBlocks, moduleOf, pages, textOf } from "./page-snippets.ts";

const ROOT = fileURLToPath(new URL("../..", import.meta.url));
const SHELL = "sh";

const { scripts } = JSON.parse(readFileSync(`${ROOT}package.json`, "utf8")) as {
  scripts: Readonly<Record<string, string>>;
};

/** Returns what is wrong with a command line, or undefined if nothing is. Flags are not checked. */
function validateCommand(line: string): string | undefined {
  const words = line.replace(/(^|\s)#.*$/, "").split(/\s+/);
  const [program, ...rest] = words.filter((word) => word !== "" && !/^[A-Z_]+=/.test(word));
  if (program === undefined) return undefined;
  if (program === "npx") {
    const [tool = "", ...given] = rest[0] === "--package" ? rest.slice(2) : rest;
    if (tool === "tabring") return validateCommand(["npm start --", ...given].join(" "));
    if (!existsSync(`${ROOT}node_modules/.bin/${tool}`)) return `there is no tool ${tool}`;
    const file = given.find((word) => word.includes("/") && !existsSync(ROOT + word));
    return file === undefined ? undefined : `there is no file ${file}`;
  }
  if (program !== "npm") return `only npm and npx can be checked, not ${program}`;
  // The tests in e2e/package cover `install` and `pack`. The other two only write a package.json.
  if (["install", "pack", "init", "pkg"].includes(rest[0] ?? "")) return undefined;
  const name = rest[0] === "run" ? rest[1] : rest[0];
  if (scripts[name ?? ""] === undefined) return `package.json has no script ${name}`;
  const given = rest.slice(rest[0] === "run" ? 2 : 1);
  if (given.length === 0) return undefined;
  if (name === "example") return existsSync(`${ROOT}examples/${given[0]}`) ? undefined : `no example ${given[0]}`;
  return given[0] === "--" ? undefined : `npm would consume ${given[0]} itself: write -- before it`;
}

/** Finds the commands in shell blocks and in inline code. */
function commandsIn(page: string, text: string): { readonly at: string; readonly command: string }[] {
  const shell = codeBlocks(page, text).filter(({ language }) => language === SHELL);
  const inBlocks = shell.flatMap(({ line, code }) =>
    code.split("\n").map((command, i) => ({ at: `${page}:${line + i}`, command })),
  );
  const inText = text.split("\n").flatMap((line, i) =>
    [...line.matchAll(/`((?:[A-Z_]+=\S+ )?np[mx] [^`]+)`/g)].map(([, command = ""]) => ({
      at: `${page}:${i + 1}`,
      command,
    })),
  );
  return [...inBlocks, ...inText];
}

/** Returns the anchors that GitHub generates for a page's headings. */
function anchorsOf(text: string): string[] {
  return [...text.matchAll(/^#+ (.+)$/gm)].map(([, heading = ""]) =>
    heading
      .toLowerCase()
      .replace(/[^\p{L}\p{N} _-]/gu, "")
      .replaceAll(" ", "-"),
  );
}

function brokenLinks(page: string, text: string, read: (path: string) => string | undefined): string[] {
  return text.split("\n").flatMap((line, i) =>
    [...line.matchAll(/\]\(([^)\s]+)\)/g)].flatMap(([, link = ""]) => {
      if (/^[a-z]+:/.test(link)) return [];
      const [path = "", anchor] = link.split("#");
      const target = path === "" ? page : posix.join(posix.dirname(page), path);
      const found = read(target);
      const leads = found !== undefined && (anchor === undefined || anchorsOf(found).includes(anchor));
      return leads ? [] : [`${page}:${i + 1}: ${link} has no target`];
    }),
  );
}

const readTarget = (path: string): string | undefined =>
  existsSync(ROOT + path) ? (path.endsWith(".md") ? readFileSync(ROOT + path, "utf8") : "") : undefined;

const block = (code: string, line = 3): CodeBlock => ({ page: "a.md", line, language: "ts", code });

describe("the checks detect mistakes", () => {
  test("blocks are found with their lines, also in lists", () => {
    const text = "# A\n\n```ts\nlet a;\n```\n\n- x\n\n  ```sh\n  npm test\n  ```\n";
    expect(codeBlocks("a.md", text)).toEqual([
      { page: "a.md", line: 4, language: "ts", code: "let a;" },
      { page: "a.md", line: 10, language: "sh", code: "npm test" },
    ]);
    expect(() => codeBlocks("a.md", "```ts\nlet a;")).toThrow("a.md:1: this code block has no closing fence");
  });

  test("a block imports what earlier blocks declare and it uses", () => {
    const first = block("const { a, b: [c] } = x;\ninterface D {}\nfunction e() {}");
    const module = moduleOf(block("const a = c;\nlet d: D;", 9), [first], () => "first");
    expect(module).toContain('import { c } from "first";');
    expect(module).toContain('import type { D } from "first";');
    expect(module).not.toMatch(/import \{ [ae] \}/);
  });

  test.each([
    ["npm start -- --port 9000 --host 0.0.0.0 # text", undefined],
    ["npm start --port 9000", /write --/],
    ["npm run simm", /no script simm/],
    ["npm run sim -- --seeds 5 --mutant x", undefined],
    ["npx vitest run src/none.test.ts", /no file/],
    ["npx nothing", /no tool/],
    ["curl example.org", /only npm and npx/],
  ])("%s", (command, fault) => {
    if (fault === undefined) expect(validateCommand(command)).toBeUndefined();
    else expect(validateCommand(command)).toMatch(fault);
  });

  test("links to missing files and headings", () => {
    const read = (path: string) => (path === "docs/b.md" ? "## One & two\n" : undefined);
    expect(brokenLinks("docs/a.md", "[x](b.md#one--two) [y](https://example.org)", read)).toEqual([]);
    expect(brokenLinks("docs/a.md", "[x](b.md#two)\n[y](c.md)", read)).toHaveLength(2);
  });
});

describe.each(["CONTRIBUTING.md", ...pages()])("%s", (page) => {
  const text = textOf(page);

  test("the page has at most 12,000 bytes", () => {
    expect(Buffer.byteLength(text), "Split the page, or move rare cases to a reference page").toBeLessThanOrEqual(
      12_000,
    );
  });

  test("every code block is run or checked", () => {
    const known = [SHELL, "mermaid", ...RUN.browser, ...RUN.node];
    for (const { language, line, code } of codeBlocks(page, text)) {
      // A block marked `file=` quotes a file that is tested elsewhere.
      const file = / file=(\S+)$/.exec(language)?.[1];
      const flat = (lines: string): string => lines.replace(/^ +/gm, "");
      if (file === undefined) expect(known, `${page}:${line}`).toContain(language);
      else expect(flat(textOf(file)), `${page}:${line}`).toContain(flat(code));
    }
  });

  test("every command exists", () => {
    const faults = commandsIn(page, text).flatMap(({ at, command }) => {
      const fault = validateCommand(command);
      return fault === undefined ? [] : [`${at}: ${command}: ${fault}`];
    });
    expect(faults).toEqual([]);
  });

  test("every file that the page names exists", () => {
    const named = [...text.matchAll(/`((?:src|app|e2e|signaling|cli|playwright|bench|tool)\/[\w./-]+)`/g)].map(
      ([, path = ""]) => path,
    );
    // app/dist exists only after a build.
    expect(named.filter((path) => path !== "app/dist" && !existsSync(ROOT + path))).toEqual([]);
  });

  test("every link has a target", () => {
    expect(brokenLinks(page, text, readTarget)).toEqual([]);
  });
});

test.each(PAGES.filter((page) => !pages().includes(page)))("every link of %s has a target", (page) => {
  expect(brokenLinks(page, textOf(page), readTarget)).toEqual([]);
});
