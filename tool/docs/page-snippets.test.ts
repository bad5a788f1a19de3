/**
 * README.md, CONTRIBUTING.md and docs/*.md without a browser: no code block is left out, each command exists with its
 * flags, and files and links are there. `page-snippets-run.test.ts` runs the other blocks.
 */

import { existsSync, readFileSync } from "node:fs";
import { posix } from "node:path";
import { fileURLToPath } from "node:url";
import ts from "typescript";
import { describe, expect, test } from "vitest";
import { type CodeBlock, RUN, codeBlocks, moduleOf, pages, textOf } from "./page-snippets.ts";

const ROOT = fileURLToPath(new URL("../..", import.meta.url));
const SHELL = "sh";
/** Files that a script imports may parse its flags: so many imports are followed. */
const IMPORTS_DEEP = 2;
/** Flags of other people's tools that the pages use. */
const TOOL_FLAGS: Readonly<Record<string, readonly string[]>> = {
  playwright: ["-c"],
  vitest: ["--reporter"],
  vite: [],
};

const { scripts } = JSON.parse(readFileSync(`${ROOT}package.json`, "utf8")) as {
  scripts: Readonly<Record<string, string>>;
};

interface Parsed {
  /** With their dashes. */
  readonly flags: ReadonlySet<string>;
  readonly texts: ReadonlySet<string>;
}

const parsed = new Map<string, Parsed>();

/** The flags that a script understands, and all texts in it, as far as its source shows them without being run. */
function parsedBy(path: string, deep = IMPORTS_DEEP, part?: string): Parsed {
  const id = `${path} ${deep} ${part ?? ""}`;
  const known = parsed.get(id) ?? parse(path, deep, part);
  parsed.set(id, known);
  return known;
}

function parse(path: string, deep: number, part: string | undefined): Parsed {
  const source = ts.createSourceFile(path, readFileSync(ROOT + path, "utf8"), ts.ScriptTarget.ES2022, true);
  const flags = new Set<string>();
  const texts = new Set<string>();
  /** `parseArgs({ options: { port: … } })`, `readFlags({ seed: [1, 100] })`, `const FLAGS = { port: … }`. */
  const takeNames = (node: ts.Node): void => {
    if (ts.isObjectLiteralExpression(node))
      for (const { name } of node.properties)
        if (name !== undefined) flags.add(`--${name.getText(source).replaceAll('"', "")}`);
    ts.forEachChild(node, takeNames);
  };
  const isPart = (clause: ts.Node): boolean =>
    ts.isCaseClause(clause) && ts.isStringLiteral(clause.expression) && clause.expression.text === part;
  const visit = (node: ts.Node): void => {
    // A script with several parts has a case for each, with flags of its own.
    if (ts.isCaseClause(node) && !isPart(node) && node.parent.clauses.some(isPart)) return;
    if (ts.isStringLiteralLike(node)) {
      texts.add(node.text);
      if (/^--[a-z][a-z-]*$/.test(node.text)) flags.add(node.text);
      const file = posix.join(posix.dirname(path), node.text);
      if (deep > 0 && /^\.{1,2}\/.*\.(ts|mjs)$/.test(node.text) && existsSync(ROOT + file))
        for (const flag of parsedBy(file, deep - 1).flags) flags.add(flag);
    }
    if (ts.isCallExpression(node) && /^(parseArgs|readFlags)$/.test(node.expression.getText(source)))
      node.arguments.forEach(takeNames);
    // `new CommandLine(usage, words, { flags: ["json"], values: ["seed"] })`
    if (ts.isPropertyAssignment(node) && /^(flags|values)$/.test(node.name.getText(source)))
      ts.forEachChild(node.initializer, (name) => {
        if (ts.isStringLiteral(name)) flags.add(`--${name.text}`);
      });
    if (ts.isVariableDeclaration(node) && /^(FLAGS|options)$/.test(node.name.getText(source))) takeNames(node);
    ts.forEachChild(node, visit);
  };
  visit(source);
  return { flags, texts };
}

/** What is wrong with a command line; undefined when nothing is. */
function validateCommand(line: string): string | undefined {
  const words = line.replace(/(^|\s)#.*$/, "").split(/\s+/);
  const [program, ...rest] = words.filter((word) => word !== "" && !/^[A-Z_]+=/.test(word));
  if (program === undefined) return undefined;
  if (program === "npx") {
    const [tool = "", ...given] = rest;
    if (tool === "tabring") return validateCommand(["npm start --", ...given].join(" "));
    if (!existsSync(`${ROOT}node_modules/.bin/${tool}`)) return `there is no tool ${tool}`;
    const flag = given.find((word) => word.startsWith("-") && !TOOL_FLAGS[tool]?.includes(word));
    if (flag !== undefined) return `${flag} is not among the TOOL_FLAGS of ${tool}: add it there if it exists`;
    const file = given.find((word) => word.includes("/") && !existsSync(ROOT + word));
    return file === undefined ? undefined : `there is no file ${file}`;
  }
  if (program !== "npm") return `only npm and npx can be checked, not ${program}`;
  // The tests of the package make and install it.
  if (["install", "pack"].includes(rest[0] ?? "")) return undefined;
  const name = rest[0] === "run" ? rest[1] : rest[0];
  const command = scripts[name ?? ""];
  if (command === undefined) return `package.json has no script ${name}`;
  const given = rest.slice(rest[0] === "run" ? 2 : 1);
  if (given.length === 0) return undefined;
  if (name === "example") return existsSync(`${ROOT}examples/${given[0]}`) ? undefined : `no example ${given[0]}`;
  if (given[0] !== "--") return `npm keeps ${given[0]} for itself: write -- before it`;
  const parts = command.split(" ");
  const script = parts.find((word) => /\.(ts|mjs)$/.test(word));
  if (script === undefined) return `${command} is no script of this repository, so its flags cannot be checked`;
  const { flags, texts } = parsedBy(script, IMPORTS_DEEP, parts[parts.indexOf(script) + 1]);
  const unknown = given.slice(1).find((word) => word.startsWith("--") && !flags.has(word));
  if (unknown !== undefined) return `${script} has no flag ${unknown}`;
  const part = name === "test" ? given.slice(1).find((word) => !texts.has(word)) : undefined;
  return part === undefined ? undefined : `${script} has no part ${part}`;
}

/** Of shell blocks, and in the text between blocks. */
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

/** The anchors that GitHub gives the headings of a page. */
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
      return leads ? [] : [`${page}:${i + 1}: ${link} leads nowhere`];
    }),
  );
}

const block = (code: string, line = 3): CodeBlock => ({ page: "a.md", line, language: "ts", code });

describe("the checks see what is wrong", () => {
  test("blocks are found with their lines, also in lists", () => {
    const text = "# A\n\n```ts\nlet a;\n```\n\n- x\n\n  ```sh\n  npm test\n  ```\n";
    expect(codeBlocks("a.md", text)).toEqual([
      { page: "a.md", line: 4, language: "ts", code: "let a;" },
      { page: "a.md", line: 10, language: "sh", code: "npm test" },
    ]);
    expect(() => codeBlocks("a.md", "```ts\nlet a;")).toThrow("a.md:1: this code block has no end");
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
    ["npm start -- --prot 9000", /no flag --prot/],
    ["npm start --port 9000", /write --/],
    ["npm run simm", /no script simm/],
    ["npm run sim -- --seeds 5 --mutant x", undefined],
    ["npm run sim -- --sseeds 5", /no flag --sseeds/],
    ["npm run paper:durability -- --trials 3 --json", undefined],
    ["npm run paper:durability -- --days 3", /no flag --days/],
    ["npm run e2e:chaos -- --minutes 1", undefined],
    ["npm run bench -- --quick", undefined],
    ["npm test -- unit", undefined],
    ["npm test -- units", /no part units/],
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

  test("every code block is run or checked", () => {
    const known = [SHELL, ...RUN.browser, ...RUN.node];
    for (const { language, line, code } of codeBlocks(page, text)) {
      // Such a block quotes a file that has a test of its own.
      const file = / file=(\S+)$/.exec(language)?.[1];
      const flat = (lines: string): string => lines.replace(/^ +/gm, "");
      if (file === undefined) expect(known, `${page}:${line}`).toContain(language);
      else expect(flat(textOf(file)), `${page}:${line}`).toContain(flat(code));
    }
  });

  test("every command exists, with its flags", () => {
    const faults = commandsIn(page, text).flatMap(({ at, command }) => {
      const fault = validateCommand(command);
      return fault === undefined ? [] : [`${at}: ${command}: ${fault}`];
    });
    expect(faults).toEqual([]);
  });

  test("every file that it names is there", () => {
    const named = [...text.matchAll(/`((?:src|app|e2e|signaling)\/[\w./-]+)`/g)].map(([, path = ""]) => path);
    // The build makes it.
    expect(named.filter((path) => path !== "app/dist" && !existsSync(ROOT + path))).toEqual([]);
  });

  test("every link leads somewhere", () => {
    const read = (path: string) =>
      existsSync(ROOT + path) ? (path.endsWith(".md") ? readFileSync(ROOT + path, "utf8") : "") : undefined;
    expect(brokenLinks(page, text, read)).toEqual([]);
  });
});
