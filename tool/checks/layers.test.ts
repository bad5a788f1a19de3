/**
 * Checks which files may import which. Oxlint checks for import cycles (`.oxlintrc.json`).
 *
 * Each rule maps a tree of files to a list of violations. Its test first shows that the rule detects a violation in a
 * small example, and then applies the rule to the repository.
 */

import ts from "typescript";
import { expect, test } from "vitest";
import { ENTRIES } from "../package/entries.ts";
import { importsOf } from "./imports.ts";
import { type Files, SCRIPT, files, isTest, readTree } from "./source-tree.ts";
import { parse } from "./syntax-tree.ts";

/** A file may import from its own layer and from lower layers. The longest matching prefix gives a file's layer. */
const LAYERS: readonly (readonly [prefix: string, layer: number])[] = [
  ["src/base/", 0],
  ["src/core/", 1],
  ["src/reconcile/", 1],
  ["src/host/wire/", 2],
  ["src/host/driver/", 3],
  ["src/host/mailbox/", 3],
  ["src/sim/", 3],
  ["src/host/browser/", 4],
  ["app/lab/model/", 4],
  ["src/", 5],
  ["src/sim/stores/", 5],
  ["src/server/", 6],
  ["app/", 6],
  ["signaling/", 6],
  ["cli/", 6],
  ["playwright/", 6],
  ["e2e/", 6],
  ["bench/", 6],
];

/** The order within layer 5. Apart from tests, a file imports nothing from a later folder, not even types. */
const CLIENT_ORDER = [
  "src/client/values/",
  "src/client/offline/",
  "src/client/store/",
  "src/client/files/",
  "src/client/bindings/",
  "src/client/open/",
  "src/client/react/",
  "src/client/svelte/",
];

const TABLES = "src/core/tables/";

/**
 * The order within the tables, lowest first. A file may import code from its own entry and from earlier lines, and
 * types from anywhere. The longest matching prefix gives a file's entry.
 */
const TABLE_ORDER: readonly (readonly string[])[] = [
  // The vocabulary of requests and messages.
  ["raft/public-terms.ts", "raft/era.ts", "partitions/partition-request.ts"],
  ["table-request.ts"],
  ["rows/"],
  ["group-host.ts", "group-message.ts"],
  ["raft/", "partitions/json-row.ts"],
  // The rows in which later features keep their settings. Defining and dropping a table writes them.
  [
    "capacity/capacity-setting.ts",
    "partitions/catalog.ts",
    "partitions/descriptor.ts",
    "point-in-time/history-setting.ts",
    "point-in-time/restore-marker.ts",
  ],
  ["plain/"],
  ["request-kinds.ts"],
  ["partitions/transaction-rows.ts"],
  ["capacity/", "guests/", "point-in-time/", "recovery/"],
  ["partitions/"],
  ["serving/"],
  ["application.ts"],
  ["group.ts", "member-parts.ts"],
  ["partitions/groups.ts"],
  ["table-scrub.ts"],
  ["tables.ts"],
];

/** Code in a `testing/` folder supports tests. Apart from tests, only these files may import it. */
const TESTING_FOLDER = /(^|\/)testing\//;
const TEST_CODE = /^(e2e|bench|tool|src\/sim\/stores)\/|(^|\/)testing\/|\.(test|bench)\.ts$/;

interface ForbiddenImports {
  readonly from: string;
  readonly to: readonly string[];
  /** The files in `from` to which the rule does not apply. */
  readonly except?: RegExp;
}

/** Files in `from` must not import anything in `to`, even where the layers would allow it. */
const FORBIDDEN_IMPORTS: readonly ForbiddenImports[] = [
  { from: "src/sim/", to: ["src/host/driver/", "src/host/mailbox/"], except: /^src\/sim\/stores\// },
  { from: "src/sim/", to: ["src/sim/paper/"], except: /^src\/sim\/paper\// },
  { from: "src/host/driver/", to: ["src/sim/"] },
  // What users import, the published test kit included, contains no simulator.
  { from: "src/", to: ["src/sim/", "app/"], except: /^src\/sim\/|^src\/.+\/testing\/|\.test\.ts$/ },
  { from: "src/core/", to: ["src/reconcile/"] },
  { from: "src/reconcile/", to: ["src/core/"] },
  { from: "src/host/browser/", to: ["src/sim/", "app/lab/model/"] },
  { from: "app/lab/model/", to: ["src/host/driver/", "src/host/browser/"] },
  {
    from: "app/",
    to: [
      "signaling/",
      "src/server/",
      "src/sim/stores/",
      "cli/",
      "playwright/",
      "e2e/",
      "src/client/node/",
      "src/node.ts",
    ],
  },
  { from: "src/client/open/", to: ["src/client/node/"] },
  { from: "signaling/", to: ["app/", "playwright/", "e2e/"] },
  { from: "signaling/", to: ["cli/"], except: /^signaling\/main\.ts$|\.test\.ts$/ },
  { from: "signaling/", to: ["src/server/"] },
  { from: "src/server/", to: ["app/", "playwright/", "e2e/"] },
  { from: "src/server/", to: ["cli/"], except: /\.test\.ts$/ },
  { from: "cli/", to: ["playwright/", "e2e/"] },
  // Only the exercises' commands use the lab, and they are loaded on demand.
  { from: "cli/", to: ["app/"], except: /^cli\/checker\/(?!commands\.ts)/ },
  { from: "cli/", to: ["cli/checker/"], except: /^cli\/(checker\/|command-line\.ts)/ },
  { from: "playwright/", to: ["app/", "cli/", "e2e/"] },
];

interface AllowedImports {
  readonly from: string;
  readonly modules: readonly string[];
  /** Only types may be imported from these. */
  readonly types: readonly string[];
}

/** Files in `from` may import only the listed parts of `src`. */
const ALLOWED_IMPORTS: readonly AllowedImports[] = [
  // The paper's Dynamo can be read by itself: neither its code nor its tests import a later feature, even as a type.
  { from: "src/core/dynamo/", modules: ["src/base/", "src/core/dynamo/"], types: [] },
  // Raft knows nothing of items or requests. It gets what it needs of them through `raft/application.ts`.
  {
    from: "src/core/tables/raft/",
    modules: [
      "src/base/",
      "src/core/dynamo/protocol/",
      "src/core/tables/raft/",
      "src/core/tables/rows/",
      "src/core/tables/group-message.ts",
    ],
    types: ["src/core/tables/group-host.ts"],
  },
  {
    from: "app/lab/model/",
    modules: ["src/base/", "src/core/", "src/reconcile/", "src/host/wire/", "src/sim/"],
    types: [],
  },
  // This page assembles its own stores from in-memory parts. The first matching rule applies.
  {
    from: "app/pair/",
    modules: [
      "src/client/store/store.ts",
      "src/host/driver/",
      "src/core/",
      "src/base/",
      "src/host/wire/codec.ts",
      "src/reconcile/",
    ],
    types: ["src/client/store/parts.ts"],
  },
  {
    from: "app/",
    modules: [
      "src/index.ts",
      "src/client/bindings/access-relay.ts",
      "src/client/bindings/key-reports.ts",
      "src/host/driver/device-disk.ts",
      "src/client/store/store.ts",
      "src/client/api.ts",
      "src/client/open/invite-text.ts",
      "src/client/open/testing/invite-variants.ts",
      "src/base/testing/sample.ts",
      "src/testing.ts",
      "src/reconcile/",
      "src/sim/",
      "src/core/dynamo/protocol/identifiers.ts",
      "src/base/assert.ts",
      "src/base/base64.ts",
      "src/base/bounded-map.ts",
      "src/base/crc32.ts",
      "src/base/errors.ts",
      "src/base/limits.ts",
      "src/base/prng.ts",
    ],
    types: ["src/core/", "src/host/driver/cut-keeper.ts"],
  },
  // The history of tables works on a store's internals, and its tests run whole clusters.
  {
    from: "src/server/table-history/",
    modules: [
      "src/base/",
      "src/core/",
      "src/host/driver/",
      "src/client/store/",
      "src/client/api.ts",
      "src/dynamodb.ts",
      "src/client/dynamodb/",
      "src/testing/",
      "src/client/testing/",
      "src/server/",
      "src/sim/",
    ],
    types: [],
  },
  ...["signaling/", "src/server/", "cli/", "playwright/"].map((from) => ({
    from,
    modules: [
      "src/server/",
      "src/host/wire/",
      "src/host/driver/",
      "src/host/mailbox/",
      "src/core/",
      "src/base/",
      "src/client/api.ts",
      "src/client/store/store.ts",
      "src/client/open/invite.ts",
      "src/client/node/",
      // The rooms tell light clients from members by their ids.
      "src/host/browser/light-ids.ts",
      "src/client/dynamodb/",
      "src/client/values/expiry.ts",
      "src/client/open/server-parts.ts",
      "src/client/store/internals.ts",
      "src/client/bindings/checks/",
      "src/client/store/call-options.ts",
      "src/client/values/reaction-receipts.ts",
      "src/client/store/backup/archive.ts",
      "src/client/store/backup/held-guests.ts",
      "src/client/store/buckets/value-cipher.ts",
      "src/client/values/version-order.ts",
      "src/client/bindings/access-relay.ts",
      "src/client/bindings/key-reports.ts",
    ],
    types: ["src/client/store/parts.ts"],
  })),
];

/** One entry point publishes the in-memory cluster of `src/testing/` for the tests of applications. */
const isPublishedTesting = (from: string, to: string): boolean =>
  from === "src/testing.ts" && to.startsWith("src/testing/");

/**
 * The core has three tiers:
 *
 * - A node is a file directly in `src/core`. It may import anything in the core.
 * - A mechanism is a file that uses the node's `Environment`. It may import values, and the types of other mechanisms.
 * - A value is any other file. It may import only values.
 */
type Tier = "value" | "mechanism" | "node";
const CORE_NODE = /^src\/core\/[^/]+\.ts$/;
const CORE_ENVIRONMENT = /^src\/core\/(dynamo\/)?protocol\/environment\.ts$/;

/** Applies `check` to every import. `check` returns the violation, or undefined if the import is allowed. */
const eachImport = (
  files: Files,
  check: (from: string, to: string, typeOnly: boolean) => string | undefined,
): string[] =>
  [...files].flatMap(([from, text]) =>
    SCRIPT.test(from)
      ? importsOf(from, text).flatMap(({ to, typeOnly }) => {
          const violation = check(from, to, typeOnly);
          return violation === undefined ? [] : [`${from} imports ${to}: ${violation}`];
        })
      : [],
  );

function layerOf(path: string): number | undefined {
  const matching = LAYERS.filter(([prefix]) => path.startsWith(prefix));
  return matching.sort(([a], [b]) => b.length - a.length)[0]?.[1];
}

function upwardImports(files: Files): string[] {
  return eachImport(files, (from, to) => {
    const [own, other] = [layerOf(from), layerOf(to)];
    return own !== undefined && other !== undefined && other > own
      ? `layer ${own} may not import layer ${other}`
      : undefined;
  });
}

function tableEntryOf(path: string): { prefix: string; line: number } | undefined {
  const entries = TABLE_ORDER.flatMap((prefixes, line) => prefixes.map((prefix) => ({ prefix, line })));
  const matching = entries.filter(({ prefix }) => path.startsWith(TABLES + prefix));
  return matching.sort((a, b) => b.prefix.length - a.prefix.length)[0];
}

function importsAgainstTableOrder(files: Files): string[] {
  return eachImport(files, (from, to, typeOnly) => {
    if (!from.startsWith(TABLES) || !to.startsWith(TABLES) || TEST_CODE.test(from)) return undefined;
    const [own, other] = [tableEntryOf(from), tableEntryOf(to)];
    if (own === undefined || other === undefined) return "both files need an entry in TABLE_ORDER";
    const isAllowed = typeOnly || own.prefix === other.prefix || other.line < own.line;
    return isAllowed ? undefined : `${other.prefix} does not precede ${own.prefix} in TABLE_ORDER`;
  });
}

function importsAgainstClientOrder(files: Files): string[] {
  const placeOf = (path: string) => CLIENT_ORDER.findIndex((prefix) => path.startsWith(prefix));
  return eachImport(files, (from, to) =>
    placeOf(from) < 0 || placeOf(to) <= placeOf(from) || TEST_CODE.test(from)
      ? undefined
      : "CLIENT_ORDER forbids this import",
  );
}

function codeInEntryFiles(files: Files): string[] {
  const isReexport = (node: ts.Statement) => ts.isExportDeclaration(node) && node.moduleSpecifier !== undefined;
  // Frameworks look for React's directive in the file that the application imports.
  const isDirective = (node: ts.Statement) => node.getText() === `"use client";`;
  return [...files]
    .filter(([path]) => /^src\/[^/]+\.ts$/.test(path) && ENTRIES.includes(path))
    .flatMap(([path, text]) =>
      parse(path, text)
        .statements.filter((node) => !isReexport(node) && !isDirective(node))
        .map((node) => `${path} may only export from other files: ${node.getText().split("\n")[0]}`),
    );
}

function importsOfEntryFiles(files: Files): string[] {
  return eachImport(files, (from, to) =>
    from.startsWith("src/client/") && ENTRIES.includes(to) && !TEST_CODE.test(from)
      ? "import the file that defines the name, not an entry file"
      : undefined,
  );
}

function forbiddenImports(files: Files): string[] {
  return eachImport(files, (from, to) => {
    const rule = FORBIDDEN_IMPORTS.find(
      (each) =>
        from.startsWith(each.from) && !each.except?.test(from) && each.to.some((prefix) => to.startsWith(prefix)),
    );
    return rule === undefined ? undefined : "FORBIDDEN_IMPORTS forbids this import";
  });
}

function unlistedImports(files: Files): string[] {
  return eachImport(files, (from, to, typeOnly) => {
    const rule = ALLOWED_IMPORTS.find((each) => from.startsWith(each.from));
    if (rule === undefined || !to.startsWith("src/")) return undefined;
    const isAllowed = [...rule.modules, ...(typeOnly ? rule.types : [])].some((prefix) => to.startsWith(prefix));
    return isAllowed ? undefined : `${rule.from} may import only ${rule.modules.join(", ")}`;
  });
}

function importsOfTestCode(files: Files): string[] {
  return eachImport(files, (from, to) =>
    !TESTING_FOLDER.test(to) || TEST_CODE.test(from) || isPublishedTesting(from, to)
      ? undefined
      : "only tests, benchmarks and tools may import from a testing/ folder",
  );
}

/** Returns undefined for test code and for files outside the core. */
function tierOf(path: string, files: Files): Tier | undefined {
  if (!/^src\/core\/.*\.ts$/.test(path) || isTest(path) || TESTING_FOLDER.test(path)) return undefined;
  if (CORE_NODE.test(path)) return "node";
  const usesEnvironment = importsOf(path, files.get(path) ?? "").some(({ to }) => CORE_ENVIRONMENT.test(to));
  return usesEnvironment ? "mechanism" : "value";
}

function importsAcrossTiers(files: Files): string[] {
  return eachImport(files, (from, to, typeOnly) => {
    const [own, other] = [tierOf(from, files), tierOf(to, files)];
    if (own === undefined || own === "node" || other === undefined || other === "value") return undefined;
    if (own === "mechanism" && other === "mechanism" && typeOnly) return undefined;
    return `a ${own} may not import a ${other}`;
  });
}

const tree = readTree();

test("imports are found in every syntactic form, but not in comments or strings", () => {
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
  const component = `<script lang="ts" generics="A<B>">import A from "./A.svelte";</script><p>import "./b.ts"</p>`;
  expect(importsOf("app/B.svelte", component)).toEqual([{ to: "app/A.svelte", typeOnly: false }]);
});

test.each([
  [`import { a } from "./a.ts"; export { a };`, false],
  [`import { type A, a } from "./a.ts";`, false],
  [`export { type A, a } from "./a.ts";`, false],
  [`export type * from "./a.ts";`, true],
  [`export {} from "./a.ts";`, false],
  ["void import(`./a.ts`);", false],
  [`type A = import("./a.ts").A;`, true],
  [`new URL("./a.ts", import.meta.url);`, false],
])("a file that contains only %s has one import", (text, typeOnly) => {
  expect(importsOf("b.ts", text)).toEqual([{ to: "a.ts", typeOnly }]);
});

test("a syntax error fails the check instead of hiding the file's imports", () => {
  expect(() => importsOf("b.ts", `import "./a.ts"; const = ;`)).toThrow("b.ts: ");
});

test("no file imports from a higher layer", () => {
  expect(upwardImports(files({ "src/base/a.ts": `import type { X } from "../core/x.ts";` }))).toHaveLength(1);
  expect(upwardImports(files({ "src/host/browser/a.ts": `import "../../store.ts";` }))).toHaveLength(1);
  expect(upwardImports(files({ "src/client/store/store.ts": `import "./host/browser/a.ts";` }))).toEqual([]);
  expect(upwardImports(tree)).toEqual([]);
});

test("no file has a forbidden import", () => {
  expect(forbiddenImports(files({ "src/sim/a.ts": `import "../host/driver/b.ts";` }))).toHaveLength(1);
  expect(forbiddenImports(files({ "src/host/driver/b.ts": `import "../../sim/a.ts";` }))).toHaveLength(1);
  expect(forbiddenImports(files({ "src/testing/a.ts": `import "../sim/a.ts";` }))).toHaveLength(1);
  expect(forbiddenImports(files({ "src/sim/a.ts": `import "../host/wire/b.ts";` }))).toEqual([]);
  expect(forbiddenImports(files({ "src/reconcile/a.ts": `import "../core/ring.ts";` }))).toHaveLength(1);
  expect(forbiddenImports(files({ "signaling/server.ts": `import "../cli/settings.ts";` }))).toHaveLength(1);
  expect(forbiddenImports(files({ "signaling/server.ts": `import "../src/server/http/a.ts";` }))).toHaveLength(1);
  expect(forbiddenImports(files({ "signaling/main.ts": `import "../cli/settings.ts";` }))).toEqual([]);
  expect(forbiddenImports(tree)).toEqual([]);
});

test("the demo and the server use only their allowed imports", () => {
  expect(unlistedImports(files({ "app/a.ts": `import "../src/host/driver/driver.ts";` }))).toHaveLength(1);
  expect(unlistedImports(files({ "app/a.ts": `import { x } from "../src/core/x.ts";` }))).toHaveLength(1);
  expect(
    unlistedImports(files({ "app/A.svelte": `<script lang="ts">import type { X } from "../src/core/x.ts";</script>` })),
  ).toEqual([]);
  for (const path of ["signaling/a.ts", "cli/a.ts", "playwright/a.ts"])
    expect(unlistedImports(files({ [path]: `import "../src/host/browser/b.ts";` })), path).toHaveLength(1);
  expect(unlistedImports(tree)).toEqual([]);
});

test("the folders of the tables import code only from the folders before them", () => {
  const violations = (path: string, text: string): string[] =>
    importsAgainstTableOrder(files({ [TABLES + path]: text }));
  expect(violations("plain/a.ts", `import "../serving/b.ts";`)).toHaveLength(1);
  expect(violations("guests/a.ts", `import "../capacity/b.ts";`)).toHaveLength(1);
  expect(violations("unlisted/a.ts", `import "../rows/b.ts";`)).toHaveLength(1);
  expect(violations("plain/a.ts", `import type { B } from "../serving/b.ts";`)).toEqual([]);
  expect(violations("serving/a.ts", `import "../plain/b.ts"; import "./c.ts";`)).toEqual([]);
  expect(importsAgainstTableOrder(tree)).toEqual([]);
});

test("the folders of the client import only from the folders before them", () => {
  const violations = (path: string, text: string): string[] => importsAgainstClientOrder(files({ [path]: text }));
  expect(violations("src/client/offline/a.ts", `import type { B } from "../store/b.ts";`)).toHaveLength(1);
  expect(violations("src/client/store/a.ts", `import "../offline/b.ts";`)).toEqual([]);
  expect(importsAgainstClientOrder(tree)).toEqual([]);
});

test("the entry files only export", () => {
  const violations = (text: string): string[] => codeInEntryFiles(files({ "src/react.ts": text }));
  for (const text of ["export const a = 1;", "export interface A {}", `import "./client/a.ts";`, "start();"])
    expect(violations(text), text).toHaveLength(1);
  expect(violations(`"use client"; export { a } from "./client/a.ts"; export type * from "./b.ts";`)).toEqual([]);
  expect(codeInEntryFiles(tree)).toEqual([]);
});

test("the client imports no entry file", () => {
  const violations = (path: string, text: string): string[] => importsOfEntryFiles(files({ [path]: text }));
  expect(violations("src/client/store/a.ts", `import type { Store } from "../../index.ts";`)).toHaveLength(1);
  expect(violations("src/client/a.ts", `void import("../crdt.ts");`)).toHaveLength(1);
  expect(violations("src/client/a.test.ts", `import "../crdt.ts";`)).toEqual([]);
  expect(violations("src/client/node/open-store.ts", `export * from "../../index.ts";`)).toHaveLength(1);
  expect(importsOfEntryFiles(tree)).toEqual([]);
});

test("the Dynamo folder imports nothing from later features, or from the node that joins them", () => {
  const violations = (specifier: string): string[] =>
    unlistedImports(files({ "src/core/dynamo/ring/a.test.ts": `import type { X } from "${specifier}";` }));
  for (const path of ["extensions/access/x.ts", "tables/x.ts", "dynamodb/x.ts", "protocol/event.ts", "node.ts"])
    expect(violations(`../../${path}`), path).toHaveLength(1);
  expect(violations("../replica/dvvset.ts")).toEqual([]);
  expect(unlistedImports(tree).filter((line) => line.startsWith("src/core/dynamo/"))).toEqual([]);
});

test("Raft imports nothing that knows of items or requests", () => {
  const violations = (specifier: string): string[] =>
    unlistedImports(files({ "src/core/tables/raft/a.ts": `import type { X } from "${specifier}";` }));
  for (const folder of ["recovery", "partitions", "plain", "serving"])
    expect(violations(`../${folder}/x.ts`), folder).toHaveLength(1);
  expect(violations("../table-request.ts")).toHaveLength(1);
  expect(violations("../rows/entry.ts")).toEqual([]);
});

// Paper: D48, E21.
test("in the core, values import only values, and mechanisms import only the types of other mechanisms", () => {
  const [gossip, replica] = ["gossip", "replica"].map((name) => `src/core/x/${name}.ts`) as [string, string];
  const mechanism = `import type { Environment } from "../dynamo/protocol/environment.ts";`;
  const violations = (texts: Record<string, string>): string[] =>
    importsAcrossTiers(files({ [gossip]: mechanism, [replica]: mechanism, ...texts }));
  expect(violations({})).toEqual([]);
  expect(violations({ [gossip]: `${mechanism} import "./replica.ts";` })).toHaveLength(1);
  expect(violations({ [gossip]: `${mechanism} import type { R } from "./replica.ts";` })).toEqual([]);
  expect(violations({ [gossip]: `${mechanism} import "../node.ts";` })).toHaveLength(1);
  expect(violations({ [gossip]: `${mechanism} import "./ring.ts";` })).toEqual([]);
  expect(violations({ "src/core/x/value.ts": `import type { G } from "./gossip.ts";` })).toHaveLength(1);
  expect(violations({ "src/core/node.ts": `import "./x/gossip.ts"; import "./x/ring.ts";` })).toEqual([]);
  expect(violations({ "src/core/dynamo/testing/exchange-pair.ts": `import "../x/replica.ts";` })).toEqual([]);
  expect(importsAcrossTiers(tree)).toEqual([]);
});

test("only tests, benchmarks and tools import from testing/ folders", () => {
  const violations = (path: string, specifier: string): string[] =>
    importsOfTestCode(files({ [path]: `import "${specifier}";` }));
  expect(violations("src/core/node.ts", "./testing/exchange-pair.ts")).toHaveLength(1);
  expect(violations("src/host/wire/a.ts", "../../core/testing/exchange-pair.ts")).toHaveLength(1);
  expect(violations("src/index.ts", "./testing/test-clock.ts")).toHaveLength(1);
  expect(violations("src/testing.ts", "./core/testing/exchange-pair.ts")).toHaveLength(1);
  expect(violations("src/testing.ts", "./testing/test-clock.ts")).toEqual([]);
  expect(violations("src/host/wire/a.test.ts", "../../core/testing/exchange-pair.ts")).toEqual([]);
  expect(violations("bench/a.ts", "../src/testing/test-clock.ts")).toEqual([]);
  expect(importsOfTestCode(tree)).toEqual([]);
});
