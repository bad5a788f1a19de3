/**
 * Rules about the whole tree: which file may import which, no import cycles, no clock or randomness below the driver,
 * file names, unused files, comments, the page about the protocol, and nothing that names the machine that it was
 * written on. `.oxlintrc.json` has the rules about single files.
 *
 * Each rule is a function from files to findings. Its test shows first that it finds a violation.
 */

import { readdirSync, readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { posix } from "node:path";
import ts from "typescript";
import { describe, expect, test } from "vitest";

/** The content of each file, by its path from the repository's root. */
type Files = ReadonlyMap<string, string>;

// The tables

/** A file imports files of its own floor or of lower ones. The longest matching prefix decides. */
const FLOORS: readonly (readonly [prefix: string, floor: number])[] = [
  ["src/base/", 0],
  ["src/core/", 1],
  ["src/reconcile/", 1],
  ["src/wire/", 2],
  ["src/driver/", 3],
  ["src/sim/", 3],
  ["src/paper/", 3],
  ["src/browser/", 4],
  ["src/lab/", 4],
  ["src/", 5],
  ["app/", 6],
  ["signaling/", 6],
  ["e2e/", 6],
  ["bench/", 6],
];

/** Files in `from` import nothing in `to`, whatever their floors. */
const WALLS: readonly { readonly from: string; readonly to: readonly string[] }[] = [
  { from: "src/sim/", to: ["src/driver/", "src/paper/"] },
  { from: "src/paper/", to: ["src/driver/"] },
  { from: "src/driver/", to: ["src/sim/", "src/paper/"] },
  { from: "src/core/", to: ["src/reconcile/"] },
  { from: "src/reconcile/", to: ["src/core/"] },
  { from: "src/browser/", to: ["src/sim/", "src/paper/", "src/lab/"] },
  { from: "src/lab/", to: ["src/driver/", "src/browser/"] },
  { from: "app/", to: ["signaling/", "e2e/"] },
  { from: "signaling/", to: ["app/", "e2e/"] },
];

/** The only parts of `src` that these folders may import, and the parts of which they may import types. */
const DOORS: readonly { readonly from: string; readonly may: readonly string[]; readonly types: readonly string[] }[] =
  [
    {
      from: "app/",
      may: [
        "src/index.ts",
        "src/bindings/hint-news.ts",
        "src/store.ts",
        "src/api.ts",
        "src/open/invite-text.ts",
        "src/open/testing/invite-variants.ts",
        "src/testing.ts",
        "src/reconcile/",
        "src/sim/",
        "src/paper/",
        "src/lab/",
        "src/core/protocol/identifiers.ts",
        "src/base/assert.ts",
        "src/base/errors.ts",
      ],
      types: ["src/core/"],
    },
    {
      from: "signaling/",
      may: [
        "src/wire/",
        "src/driver/",
        "src/core/",
        "src/base/",
        "src/api.ts",
        "src/store.ts",
        "src/open/invite.ts",
        "src/bindings/hint-news.ts",
      ],
      types: ["src/store/parts.ts"],
    },
  ];

/**
 * The tiers of the core: values import only values; mechanisms import values, and of other mechanisms only the types;
 * nodes, the files directly in `src/core`, import everything. A mechanism is a file that uses its environment. Only
 * tests and other test aids import test aids.
 */
const CORE_NODE = /^src\/core\/[^/]+\.ts$/;
const CORE_TEST_AIDS = [
  "src/core/testing/coordinator-fixture.ts",
  "src/core/testing/exchange-contents.ts",
  "src/core/testing/exchange-pair.ts",
  "src/core/testing/stub-environment.ts",
];
const CORE_ENVIRONMENT = "src/core/protocol/environment.ts";

/** No clock, no randomness and no promises here, so that the simulator can repeat every run. */
const PURE = ["src/base/", "src/core/", "src/reconcile/", "src/wire/", "src/sim/", "src/paper/", "src/lab/"];
const IMPURE_NAMES = new Set(["Date", "Promise", "setTimeout", "setInterval", "queueMicrotask", "globalThis"]);
/** Command lines and the set-up of tests. */
const IMPURE_ALLOWED = /^src\/(sim|paper)\/([a-z-]+\/)?run(-[a-z]+)*\.ts$|\.setup\.ts$/;

/** File names that say nothing about the content. */
const EMPTY_NAMES = new Set(["util", "utils", "helper", "helpers", "common", "types", "manager", "service", "misc"]);

const COLUMNS_MAX = 120;

/** Files that are run or read from outside. All others must be imported, directly or not, by one of these. */
const ENTRIES = [
  /^(start|test)\.mjs$/,
  /(^|\/)[a-z.-]+\.config\.[jt]s$/,
  /\.(test|bench|e2e|d)\.ts$/,
  /\.html$/,
  /^src\/(index|(sim|paper)\/([a-z-]+\/)?run[a-z-]*)\.ts$/,
  /\.setup\.ts$/,
  /^app\/offline\/cache-worker\.ts$/,
  /^signaling\/main\.ts$/,
  /^tool\/(package\/build-package|record\/record-(build|data|database|server)|example)\.mjs$/,
  /^e2e\/support\/seed-worker\.ts$/,
  /^examples\/first\.ts$/,
  /^(tool\/docs\/reference|bench\/compare)\/run\.ts$/,
  /^(bench|e2e\/chaos|e2e\/package)\/run(-[a-z-]+)?\.ts$/,
];

const SKIPPED_FOLDERS = new Set([
  "node_modules",
  "dist",
  ".git",
  ".tabring",
  ".svelte-check",
  "test-results",
  "playwright-report",
  "coverage",
]);
const TEXT = /(\.(ts|js|mjs|svelte|html|css|json|md|yml|yaml|txt)|(^|\/)(\.[a-z]+|LICENSE|run))$/;
const SCRIPT = /\.(ts|js|mjs|svelte|html)$/;

// The rules

const isTest = (path: string): boolean => /\.(test|bench)\.ts$/.test(path);

/** The TypeScript of a file; of a page or a component, the content of its `<script>`. */
function scriptOf(path: string, text: string): string {
  if (!/\.(svelte|html)$/.test(path)) return text;
  const scripts = [...text.matchAll(/<script\b([^>]*)>([\s\S]*?)<\/script>/g)];
  return scripts
    .map(([, attributes = "", body = ""]) => {
      const source = /\bsrc="([^"]+)"/.exec(attributes)?.[1];
      return source === undefined ? body : `import ${JSON.stringify(source.replace(/^\/(?!\/)/, "./"))};`;
    })
    .join("\n");
}

/** Each file is parsed once for all rules. */
const parsed = new Map<string, ts.SourceFile>();

function parse(path: string, text: string): ts.SourceFile {
  const id = `${path}\n${text}`;
  const source =
    parsed.get(id) ?? ts.createSourceFile(path, scriptOf(path, text), ts.ScriptTarget.ES2022, true, ts.ScriptKind.TS);
  parsed.set(id, source);
  return source;
}

function everyNode(node: ts.Node, visit: (node: ts.Node) => void): void {
  visit(node);
  ts.forEachChild(node, (child) => everyNode(child, visit));
}

interface Import {
  readonly to: string;
  readonly typeOnly: boolean;
}

const known = new Map<string, readonly Import[]>();

/**
 * The files that a file imports, also by exports, dynamic imports, `import()` types and workers. Packages are left out.
 */
function importsOf(path: string, text: string): readonly Import[] {
  const id = `${path}\n${text}`;
  const imports = known.get(id) ?? readImports(path, text);
  known.set(id, imports);
  return imports;
}

function readImports(path: string, text: string): readonly Import[] {
  const found: Import[] = [];
  const add = (specifier: ts.Node | undefined, typeOnly: boolean): void => {
    if (specifier === undefined || !ts.isStringLiteralLike(specifier) || !specifier.text.startsWith(".")) return;
    found.push({ to: posix.join(posix.dirname(path), specifier.text.replace(/\?.*$/, "")), typeOnly });
  };
  const allTypes = (names: readonly { readonly isTypeOnly: boolean }[]): boolean =>
    names.length > 0 && names.every((name) => name.isTypeOnly);
  everyNode(parse(path, text), (node) => {
    if (ts.isImportDeclaration(node)) {
      const clause = node.importClause;
      const bindings = clause?.namedBindings;
      const named = bindings !== undefined && ts.isNamedImports(bindings) && clause?.name === undefined;
      add(
        node.moduleSpecifier,
        clause?.phaseModifier === ts.SyntaxKind.TypeKeyword || (named && allTypes(bindings.elements)),
      );
    } else if (ts.isExportDeclaration(node)) {
      const clause = node.exportClause;
      const named = clause !== undefined && ts.isNamedExports(clause);
      add(node.moduleSpecifier, node.isTypeOnly || (named && allTypes(clause.elements)));
    } else if (ts.isCallExpression(node) && node.expression.kind === ts.SyntaxKind.ImportKeyword) {
      add(node.arguments[0], false);
    } else if (ts.isImportTypeNode(node) && ts.isLiteralTypeNode(node.argument)) {
      add(node.argument.literal, true);
    } else if (ts.isNewExpression(node) && node.expression.getText() === "URL") {
      const place = node.arguments?.[0];
      // The script of a worker, not a folder.
      if (place !== undefined && ts.isStringLiteralLike(place) && /\.[jt]s(\?|$)/.test(place.text)) add(place, false);
    }
  });
  return found;
}

function floorOf(path: string): number | undefined {
  const fitting = FLOORS.filter(([prefix]) => path.startsWith(prefix));
  return fitting.sort(([a], [b]) => b.length - a.length)[0]?.[1];
}

const eachImport = (
  files: Files,
  judge: (from: string, to: string, typeOnly: boolean) => string | undefined,
): string[] =>
  [...files].flatMap(([from, text]) =>
    SCRIPT.test(from)
      ? importsOf(from, text).flatMap(({ to, typeOnly }) => {
          const finding = judge(from, to, typeOnly);
          return finding === undefined ? [] : [`${from} imports ${to}: ${finding}`];
        })
      : [],
  );

function upwardImports(files: Files): string[] {
  return eachImport(files, (from, to) => {
    const [own, other] = [floorOf(from), floorOf(to)];
    return own !== undefined && other !== undefined && other > own ? `up from floor ${own} to ${other}` : undefined;
  });
}

function importsThroughWalls(files: Files): string[] {
  return eachImport(files, (from, to) => {
    const wall = WALLS.find((each) => from.startsWith(each.from) && each.to.some((prefix) => to.startsWith(prefix)));
    return wall === undefined ? undefined : "there is a wall between them";
  });
}

function importsPastDoors(files: Files): string[] {
  return eachImport(files, (from, to, typeOnly) => {
    const door = DOORS.find((each) => from.startsWith(each.from));
    if (door === undefined || !to.startsWith("src/")) return undefined;
    const open = [...door.may, ...(typeOnly ? door.types : [])].some((prefix) => to.startsWith(prefix));
    return open ? undefined : `${door.from} may import only ${door.may.join(", ")}`;
  });
}

type Tier = "value" | "mechanism" | "node" | "test aid";

/** Undefined for tests and outside the core. */
function tierOf(path: string, files: Files): Tier | undefined {
  if (!/^src\/core\/.*\.ts$/.test(path) || isTest(path)) return undefined;
  if (CORE_TEST_AIDS.includes(path)) return "test aid";
  if (CORE_NODE.test(path)) return "node";
  const usesEnvironment = importsOf(path, files.get(path) ?? "").some(({ to }) => to === CORE_ENVIRONMENT);
  return usesEnvironment ? "mechanism" : "value";
}

function importsAcrossTiers(files: Files): string[] {
  return eachImport(files, (from, to, typeOnly) => {
    const [own, other] = [tierOf(from, files), tierOf(to, files)];
    if (own === "test aid" || isTest(from) || other === undefined || other === "value") return undefined;
    if (other === "test aid") return "only tests see a test aid";
    if (own === "mechanism" && other === "mechanism" && typeOnly) return undefined;
    return own === undefined || own === "node" ? undefined : `a ${own} sees a ${other}`;
  });
}

/** Each import cycle once, as a path. */
function circles(files: Files): string[] {
  const found: string[] = [];
  const done = new Set<string>();
  const visit = (path: string, trail: readonly string[]): void => {
    const start = trail.indexOf(path);
    if (start >= 0) found.push([...trail.slice(start), path].join(" -> "));
    if (start >= 0 || done.has(path) || !SCRIPT.test(path)) return;
    for (const { to } of importsOf(path, files.get(path) ?? "")) visit(to, [...trail, path]);
    done.add(path);
  };
  for (const path of files.keys()) visit(path, []);
  return found;
}

/** True if the identifier is a global name, and not a member of something else. */
function isFree(node: ts.Identifier): boolean {
  const { parent } = node;
  if (ts.isPropertyAccessExpression(parent)) return parent.expression === node;
  if (ts.isQualifiedName(parent)) return parent.left === node;
  return !(
    (ts.isPropertyAssignment(parent) || ts.isPropertySignature(parent) || ts.isMethodDeclaration(parent)) &&
    parent.name === node
  );
}

function impurities(files: Files): string[] {
  return [...files].flatMap(([path, text]) => {
    if (!PURE.some((prefix) => path.startsWith(prefix)) || !/\.ts$/.test(path) || isTest(path)) return [];
    if (IMPURE_ALLOWED.test(path)) return [];
    const found: string[] = [];
    const source = parse(path, text);
    const report = (node: ts.Node, what: string): void => {
      found.push(`${path}:${source.getLineAndCharacterOfPosition(node.getStart()).line + 1}: ${what}`);
    };
    everyNode(source, (node) => {
      if (ts.isIdentifier(node) && IMPURE_NAMES.has(node.text) && isFree(node)) report(node, node.text);
      if (node.kind === ts.SyntaxKind.AsyncKeyword || node.kind === ts.SyntaxKind.AwaitKeyword) report(node, "async");
      if (ts.isAwaitExpression(node)) report(node, "await");
      if (ts.isPropertyAccessExpression(node) && node.getText() === "Math.random") report(node, "Math.random");
    });
    return found;
  });
}

function badNames(files: Files): string[] {
  return [...files.keys()].flatMap((path) => {
    const words = path.split(/[/.-]/).map((word) => word.toLowerCase());
    const empty = words.find((word) => EMPTY_NAMES.has(word));
    if (empty !== undefined) return [`${path}: "${empty}" says nothing about what is inside`];
    return /^src\/.*\.ts$/.test(path) && /[^a-z0-9./-]/.test(path) ? [`${path}: not kebab-case`] : [];
  });
}

function unusedFiles(files: Files): string[] {
  const reached = new Set<string>();
  const visit = (path: string): void => {
    if (reached.has(path)) return;
    reached.add(path);
    const text = files.get(path);
    if (text !== undefined && SCRIPT.test(path)) for (const { to } of importsOf(path, text)) visit(to);
  };
  for (const path of files.keys()) if (ENTRIES.some((entry) => entry.test(path))) visit(path);
  return [...files.keys()].filter((path) => SCRIPT.test(path) && !reached.has(path));
}

/** The `kind` of every member of the union `Message`. */
function messageKinds(text: string): string[] {
  const source = parse("message.ts", text);
  const members = new Set<string>();
  const kinds = new Map<string, string>();
  everyNode(source, (node) => {
    if (ts.isTypeAliasDeclaration(node) && node.name.text === "Message" && ts.isUnionTypeNode(node.type))
      for (const member of node.type.types) members.add(member.getText());
    if (ts.isInterfaceDeclaration(node))
      for (const member of node.members)
        if (ts.isPropertySignature(member) && member.name.getText() === "kind" && member.type !== undefined)
          kinds.set(node.name.text, member.type.getText().replaceAll('"', ""));
  });
  return [...members].map((name) => kinds.get(name) ?? `no kind: ${name}`);
}

function unlisted(names: readonly string[], page: string): string[] {
  return names.filter((name) => !page.includes(`\`${name}\``));
}

/** Notes outside the repository, by which it was planned. The brackets keep this line from finding itself. */
const PLANNING_NOTES = /\b(DES[I]GN|TR[A]PS)\b/;

/** Comment lines that are too long, and references to documents that a reader cannot open. */
function badComments(files: Files): string[] {
  const paths = [...files.keys()];
  return [...files].flatMap(([path, text]) => {
    if (!SCRIPT.test(path)) return [];
    return text.split("\n").flatMap((line, at) => {
      const place = `${path}:${at + 1}`;
      const note = PLANNING_NOTES.exec(line)?.[0];
      if (note !== undefined) return [`${place}: ${note} is not in the repository`];
      const isComment = /^\s*(\/\/|\/?\*|<!--)/.test(line);
      // The formatter lets some lines of markup run over by a word, and recorded builds are minified.
      const isWrapped = isComment || /\.(ts|mjs)$/.test(path);
      if (isWrapped && line.length > COLUMNS_MAX) return [`${place}: longer than ${COLUMNS_MAX} columns`];
      if (!isComment) return [];
      const documents = line.match(/[\w./-]+\.md\b/g) ?? [];
      const absent = documents.find((document) => !paths.some((known) => `/${known}`.endsWith(`/${document}`)));
      return absent === undefined ? [] : [`${place}: ${absent} is not in the repository`];
    });
  });
}

function workplaceNames(files: Files): string[] {
  return [...files].flatMap(([path, text]) =>
    text.split("\n").flatMap((line, at) => {
      const place = /(?<![\w.:/-])\/(work|root|home|tmp|Users)\/\w+/.exec(line)?.[0];
      if (place !== undefined) return [`${path}:${at + 1}: ${place} is a folder of somebody's machine`];
      const resolved =
        posix.basename(path) === "package-lock.json" && /"resolved": "(?!https:\/\/registry\.npmjs\.org\/)/.test(line);
      return resolved ? [`${path}:${at + 1}: resolved from a registry of somebody's own`] : [];
    }),
  );
}

// The tests

function readTree(): Files {
  const root = fileURLToPath(new URL("../..", import.meta.url));
  const files = new Map<string, string>();
  const read = (folder: string): void => {
    for (const entry of readdirSync(root + folder, { withFileTypes: true })) {
      const path = folder + entry.name;
      // In a work tree of git, `.git` is a file.
      if (SKIPPED_FOLDERS.has(entry.name)) continue;
      if (entry.isDirectory()) read(`${path}/`);
      else if (entry.isFile() && TEXT.test(path)) files.set(path, readFileSync(root + path, "utf8"));
    }
  };
  read("");
  return files;
}

const tree = readTree();
const files = (texts: Record<string, string>): Files => new Map(Object.entries(texts));

test("the tree is read", () => {
  for (const path of [
    "package-lock.json",
    "src/core/protocol/message.ts",
    "src/api.ts",
    ".ci/run",
    "tool/checks/tidy.test.ts",
  ])
    expect(tree.has(path), path).toBe(true);
});

describe("imports", () => {
  test("are found in all forms", () => {
    const text = `
      import a from "./a.ts"; import type { B } from "../b.ts"; import { type C } from "./c.ts";
      import "./d.ts"; import e from "yjs";
      export * from "./f.ts"; export type { G } from "./g.ts"; const h = import("./h.ts"); type I = import("./i.ts").I;
      new Worker(new URL("./j.ts?worker", import.meta.url)); new URL("../k", import.meta.url); // import "./comment.ts"
      const text = 'import "./text.ts"';`;
    const types = new Set(["b", "c", "g", "i"]);
    const expected = ["a", "c", "d", "f", "g", "h", "i", "j"].map((name) => ({
      to: `x/y/${name}.ts`,
      typeOnly: types.has(name),
    }));
    expect(importsOf("x/y/z.ts", text)).toEqual(expected.toSpliced(1, 0, { to: "x/b.ts", typeOnly: true }));
    expect(importsOf("app/index.html", `<script type="module" src="/main.ts"></script>`)).toEqual([
      { to: "app/main.ts", typeOnly: false },
    ]);
    const component = `<script lang="ts">import A from "./A.svelte";</script><p>import "./b.ts"</p>`;
    expect(importsOf("app/B.svelte", component)).toEqual([{ to: "app/A.svelte", typeOnly: false }]);
  });

  test("lead to the same floor or a lower one", () => {
    expect(upwardImports(files({ "src/base/a.ts": `import type { X } from "../core/x.ts";` }))).toHaveLength(1);
    expect(upwardImports(files({ "src/browser/a.ts": `import "../store.ts";` }))).toHaveLength(1);
    expect(upwardImports(files({ "src/store.ts": `import "./browser/a.ts";` }))).toEqual([]);
    expect(upwardImports(tree)).toEqual([]);
  });

  test("keep separate folders separate", () => {
    expect(importsThroughWalls(files({ "src/sim/a.ts": `import "../driver/b.ts";` }))).toHaveLength(1);
    expect(importsThroughWalls(files({ "src/driver/b.ts": `import type { A } from "../sim/a.ts";` }))).toHaveLength(1);
    expect(importsThroughWalls(files({ "src/sim/a.ts": `import "../wire/b.ts";` }))).toEqual([]);
    expect(importsThroughWalls(files({ "src/reconcile/a.ts": `import "../core/ring.ts";` }))).toHaveLength(1);
    expect(importsThroughWalls(tree)).toEqual([]);
  });

  test("of pages and the server use the public parts", () => {
    expect(importsPastDoors(files({ "app/a.ts": `import "../src/driver/driver.ts";` }))).toHaveLength(1);
    expect(importsPastDoors(files({ "app/a.ts": `import { x } from "../src/core/x.ts";` }))).toHaveLength(1);
    expect(
      importsPastDoors(
        files({ "app/A.svelte": `<script lang="ts">import type { X } from "../src/core/x.ts";</script>` }),
      ),
    ).toEqual([]);
    expect(importsPastDoors(files({ "signaling/a.ts": `import "../src/browser/b.ts";` }))).toHaveLength(1);
    expect(importsPastDoors(tree)).toEqual([]);
  });

  // Paper: D48, E21.
  test("inside the core: values import values, mechanisms also the types of mechanisms, nodes everything", () => {
    const [gossip, replica] = ["gossip", "replica"].map((name) => `src/core/x/${name}.ts`) as [string, string];
    const mechanism = `import type { Environment } from "../protocol/environment.ts";`;
    const findings = (texts: Record<string, string>): string[] =>
      importsAcrossTiers(files({ [gossip]: mechanism, [replica]: mechanism, ...texts }));
    expect(findings({})).toEqual([]);
    expect(findings({ [gossip]: `${mechanism} import "./replica.ts";` })).toHaveLength(1);
    expect(findings({ [gossip]: `${mechanism} import type { R } from "./replica.ts";` })).toEqual([]);
    expect(findings({ [gossip]: `${mechanism} import "../node.ts";` })).toHaveLength(1);
    expect(findings({ [gossip]: `${mechanism} import "./ring.ts";` })).toEqual([]);
    expect(findings({ "src/core/x/value.ts": `import type { G } from "./gossip.ts";` })).toHaveLength(1);
    expect(findings({ "src/core/node.ts": `import "./x/gossip.ts"; import "./x/ring.ts";` })).toEqual([]);
    expect(findings({ "src/core/node.ts": `import "./testing/exchange-pair.ts";` })).toHaveLength(1);
    expect(findings({ "src/wire/a.ts": `import "../core/testing/exchange-pair.ts";` })).toHaveLength(1);
    expect(findings({ "src/wire/a.test.ts": `import "../core/testing/exchange-pair.ts";` })).toEqual([]);
    expect(findings({ "src/core/testing/exchange-pair.ts": `import "../x/replica.ts";` })).toEqual([]);
    expect(importsAcrossTiers(tree)).toEqual([]);
  });

  test("make no cycle", () => {
    const circle = {
      "src/a.ts": `import "./b.ts";`,
      "src/b.ts": `import type { C } from "./c.ts";`,
      "src/c.ts": `import "./a.ts";`,
    };
    expect(circles(files(circle))).toEqual(["src/a.ts -> src/b.ts -> src/c.ts -> src/a.ts"]);
    expect(circles(files({ ...circle, "src/c.ts": "" }))).toEqual([]);
    expect(circles(tree)).toEqual([]);
  });
});

// Paper: D38.
test("below the driver and in the simulator there is no clock, randomness, promise or host", () => {
  for (const line of [
    "Date.now();",
    "Math.random();",
    "async function f() {}",
    "let p: Promise<void>;",
    "setTimeout(f);",
    "globalThis.x;",
  ])
    expect(impurities(files({ "src/core/a.ts": line })), line).toHaveLength(1);
  expect(impurities(files({ "src/sim/a.ts": "const g = async () => { await x; };" }))).not.toEqual([]);
  expect(
    impurities(files({ "src/core/a.ts": "x.Date; const y = { Date: 1 }; // Date.now()\nconst z = 'Promise';" })),
  ).toEqual([]);
  expect(impurities(files({ "src/driver/a.ts": "Date.now();", "src/core/a.test.ts": "Date.now();" }))).toEqual([]);
  expect(impurities(tree)).toEqual([]);
});

test("file names say what is inside", () => {
  for (const path of [
    "src/core/utils.ts",
    "src/helpers/a.ts",
    "app/cart-manager.ts",
    "src/core/types.ts",
    "src/core/MyRing.ts",
  ])
    expect(badNames(files({ [path]: "" })), path).toHaveLength(1);
  expect(badNames(files({ "src/core/handoff/hinted-handoff.test.ts": "", "app/CartPanel.svelte": "" }))).toEqual([]);
  expect(badNames(tree)).toEqual([]);
});

test("every file is used", () => {
  expect(unusedFiles(files({ "src/a.ts": "", "src/index.ts": "" }))).toEqual(["src/a.ts"]);
  expect(
    unusedFiles(files({ "src/a.ts": "", "src/b.ts": `import "./a.ts";`, "src/index.ts": `export * from "./b.ts";` })),
  ).toEqual([]);
  expect(unusedFiles(tree)).toEqual([]);
});

test("core/README.md lists every message, event, effect, answer and timer", () => {
  const message =
    `interface A { readonly kind: "replica-put"; } interface B { readonly kind: "ping" } interface C { kind: ` +
    `"x" } type Message = A | B;`;
  expect(unlisted(messageKinds(message), "`ping` and `replica-put-reply`")).toEqual(["replica-put"]);
  expect(unlisted(messageKinds(message), "`ping` and `replica-put`")).toEqual([]);

  const textOf = (name: string): string => tree.get(`src/core/protocol/${name}.ts`) ?? "";
  const namesIn = (name: string, pattern: RegExp): string[] =>
    [...textOf(name).matchAll(pattern)].map(([, found = ""]) => found);
  const names = {
    messages: messageKinds(textOf("message")),
    events: namesIn("event", /readonly kind: "([a-z-]+)"/g),
    effects: namesIn("effect", /readonly kind: "([a-z-]+)"/g),
    answers: namesIn("answer", /readonly kind: "([a-z-]+)"/g),
    timers: namesIn("timers", /^ {2}\| "([a-z-]+)"/gm),
  };
  for (const [what, all] of Object.entries(names)) {
    expect(all.length, what).toBeGreaterThan(5);
    expect(unlisted(all, tree.get("src/core/README.md") ?? ""), what).toEqual([]);
  }
});

test("comments fit the screen and refer to documents that are there", () => {
  const note = ["DES", "IGN"].join("");
  const finds = (text: string): number => badComments(files({ "a.ts": text, "docs/b.md": "" })).length;
  expect(finds(`// ${"x".repeat(117)}`)).toBe(0);
  expect(finds(`// ${"x".repeat(118)}`)).toBe(1);
  expect(finds(` * As ${note} 3 says.`)).toBe(1);
  expect(finds(`bug: "${note} 3",`)).toBe(1);
  expect(finds("/** See docs/b.md and b.md. */")).toBe(0);
  expect(finds("/** See c.md. */")).toBe(1);
  expect(badComments(tree)).toEqual([]);
});

test("nothing names the machine that it was written on", () => {
  const folder = ["", "home", "ada"].join("/");
  expect(workplaceNames(files({ "a.ts": `const x = "${folder}/x.ts";` }))).toHaveLength(1);
  expect(workplaceNames(files({ "a.md": `https://example.org${folder}` }))).toEqual([]);
  expect(
    workplaceNames(files({ "package-lock.json": `"resolved": "https://registry.example.org/a.tgz"` })),
  ).toHaveLength(1);
  expect(workplaceNames(files({ "package-lock.json": `"resolved": "https://registry.npmjs.org/a.tgz"` }))).toEqual([]);
  expect(workplaceNames(tree)).toEqual([]);
});
