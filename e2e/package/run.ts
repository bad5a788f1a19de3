/**
 * Installs the package as users do, from a tarball, into fresh folders outside the repository. Checks the installed
 * package, and builds the examples and one project for each bundler, which the Playwright project "package" then runs,
 * and the starter, which `run-starter.ts` tests. The folders remain until the next run; `--clean` removes them and does
 * nothing else.
 *
 * TABRING_FULL=1 adds the steps that build the package again, and those that repeat a check with a second tool.
 *
 * All versions are pinned: the package's dependencies by the repository's lock file, the tools by that of `projects/`,
 * and the starter's packages by its own.
 */

import assert from "node:assert/strict";
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { pathToFileURL } from "node:url";
import { publint } from "publint";
import { ENGINE_FLAGS } from "../../src/sim/engine-flags.mjs";
import { assertFoldersSupported } from "../../tool/browsers/check.ts";
import { exampleSolutionsIn } from "../support/example-solutions.ts";
import { FULL } from "../support/full.ts";
import { checkContainerRecipe } from "./container-recipe.ts";
import { checkFirstStart } from "./first-start.ts";
import { makeFolder, outside, removeFolder, ROOT } from "./folders.ts";
import { BUNDLED_PROJECTS, PLAIN_PROJECT } from "./project-files.ts";
import { assertTrace, BUNDLE_TRACES, MODULE_TRACES } from "./stack-traces.ts";
import { runAsUser } from "./user-command.ts";

/** The limits of the unpacked package leave room for ordinary growth, but not for another build of the library. */
const BYTES_MAX = 25_000_000;
const FILES_MAX = 1_900;

const GENERATED = new Set(["node_modules", "dist", ".git", ".tabring", ".svelte-check", ".temp", "test-results"]);
const ONLY_ON_REQUEST = [
  "lean-qr",
  "svelte",
  "yjs",
  "y-protocols",
  "react",
  "vite",
  "keyv",
  "unstorage",
  "typescript",
  "@tanstack/db",
];

const run = (cwd: string, command: string, ...args: string[]): string => runAsUser(command, args, { cwd });
const node = (cwd: string, ...args: string[]): string => run(cwd, process.execPath, ...args);
/** Runs a compiler or a test runner. */
const build = (cwd: string, ...args: string[]): string => node(cwd, ...ENGINE_FLAGS, ...args);
const tool = (script: string): string => outside("tarball", "node_modules", script);
const readJson = (path: string): object => JSON.parse(readFileSync(path, "utf8")) as object;
const filesIn = (folder: string): string[] =>
  readdirSync(join(folder, "node_modules/tabring/dist"), { recursive: true, encoding: "utf8" }).sort();

function copySources(from: string, to: string): void {
  cpSync(from, to, { recursive: true, filter: (path) => !GENERATED.has(basename(path)) });
}

function writeFiles(folder: string, files: Record<string, string>): void {
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), text);
  }
}

/** Overrides pin a dependency's version without installing it, so an undeclared dependency is still detected. */
function install(folder: string, manifest: object, source: string, variables = {}): void {
  const { packages } = readJson(join(ROOT, "package-lock.json")) as {
    packages: Record<string, { version: string; dev?: true; devOptional?: true }>;
  };
  const versions = Object.entries(packages)
    .filter(([path, { dev, devOptional }]) => path.lastIndexOf("node_modules/") === 0 && !dev && !devOptional)
    .map(([path, { version }]) => [path.replace("node_modules/", ""), version] as const);
  writeFiles(folder, { "package.json": JSON.stringify({ ...manifest, overrides: Object.fromEntries(versions) }) });
  runAsUser("npm", ["install", source], { cwd: folder, variables });
}

/** Lints code whose packages the repository lacks, so that its types are known only in `folder`. */
function lint(folder: string): void {
  cpSync(join(ROOT, ".oxlintrc.json"), join(folder, ".oxlintrc.json"));
  run(folder, "npm", "exec", "--prefix", ROOT, "--no", "--", "oxlint", "--max-warnings", "0");
}

/** A failed step sets the exit code, and the remaining steps still run. */
async function step(title: string, go: () => unknown): Promise<void> {
  const startedMs = performance.now();
  try {
    await go();
    console.log(`ok     ${title} (${((performance.now() - startedMs) / 1000).toFixed(1)} s)`);
  } catch (error) {
    console.log(`FAILED ${title}\n${String(error)}`);
    process.exitCode = 1;
  }
}

async function fullStep(title: string, go: () => unknown): Promise<void> {
  if (FULL) await step(title, go);
}

removeFolder();
if (process.argv.includes("--clean")) process.exit();
makeFolder();
const [fromTarball, plain, clone] = [outside("tarball"), outside("plain"), outside("clone")];
const tarball = (): string => outside(readdirSync(outside()).find((name) => name.endsWith(".tgz"))!);

await step("npm pack", () => run(ROOT, "npm", "pack", "--pack-destination", outside()));

await step("installs from the tarball", () => {
  copySources(join(ROOT, "e2e/package/projects"), fromTarball);
  copySources(join(ROOT, "examples"), join(fromTarball, "examples"));
  copySources(join(ROOT, "e2e/package/recipes"), join(fromTarball, "recipes"));
  writeFiles(fromTarball, BUNDLED_PROJECTS);
  const manifest = readJson(join(fromTarball, "package.json")) as { devDependencies: Record<string, string> };
  if (!FULL) delete manifest.devDependencies["jest-29"];
  install(fromTarball, manifest, tarball());
});

await step("installs from the tarball with nothing else", () => {
  writeFiles(plain, PLAIN_PROJECT);
  install(plain, { type: "module" }, tarball());
  const dist = join(plain, "node_modules/tabring/dist");
  cpSync(join(dist, "tabring.min.js"), join(plain, "site/script-tag/tabring.min.js"));
  cpSync(join(dist, "browser"), join(plain, "site/import-map"), { recursive: true });
});
if (process.exitCode === 1) process.exit();

await step("the package is within its size limit", () => {
  const installed = join(plain, "node_modules/tabring");
  const files = readdirSync(installed, { recursive: true, encoding: "utf8" })
    .map((path) => statSync(join(installed, path)))
    .filter((file) => file.isFile());
  const bytes = files.reduce((sum, { size }) => sum + size, 0);
  assert(bytes <= BYTES_MAX, `The package has ${bytes} bytes, but BYTES_MAX is ${BYTES_MAX}.`);
  assert(files.length <= FILES_MAX, `The package has ${files.length} files, but FILES_MAX is ${FILES_MAX}.`);
});

await step("the package includes licences, but no demo or test code", () => {
  assert.deepEqual(
    filesIn(plain).filter((path) => /\.test\.|^(e2e|src.(sim|lab|paper))\b/.test(path)),
    [],
  );
  // These modules are `tabring/exercises`.
  assert.deepEqual(
    filesIn(plain).flatMap((path) => (/^app\b.*\.js$/.test(path) ? basename(path) : [])),
    ["format.js", "problem.js", "spread.js"],
  );
  assert.deepEqual(
    ONLY_ON_REQUEST.filter((name) => existsSync(join(plain, "node_modules", name))),
    [],
  );
  const licences = readFileSync(join(plain, "node_modules/tabring/dist/THIRD-PARTY-LICENSES.txt"), "utf8");
  for (const name of ["@noble/hashes", "idb", "simple-peer", "csv-parse", "@jitl/quickjs-wasmfile-release-sync"])
    assert(licences.includes(`==== ${name} (`), name);
});

await step("neither the package nor the built demo contains an example solution of an exercise", () => {
  assert.deepEqual([join(plain, "node_modules/tabring"), join(ROOT, "app/dist")].flatMap(exampleSolutionsIn), []);
});

await step("the package includes the manual, and every page and image that the manual links to", () => {
  const installed = join(fromTarball, "node_modules/tabring");
  const manual = readdirSync(join(ROOT, "docs")).flatMap((name) => (name.endsWith(".md") ? `docs/${name}` : []));
  const missing = ["README.md", "CHANGELOG.md", "SECURITY.md", ...manual].flatMap((page) =>
    [...readFileSync(join(installed, page), "utf8").matchAll(/\]\((?![a-z]+:)([^)#\s]+)/g)]
      .map(([, target]) => target!)
      // Other pages may link to tests and other files that only the repository has. The README may not.
      .filter((target) => page === "README.md" || /\.(md|webp|svg|png)$/.test(target))
      .filter((target) => !existsSync(join(installed, dirname(page), target)))
      .map((target) => `${page} links to ${target}`),
  );
  assert.deepEqual(missing, []);
});

await step("npm start serves the demo in a fresh clone", () => {
  copySources(ROOT, clone);
  return checkFirstStart(clone);
});
await fullStep("after npm start, npx installs the remaining packages and builds the command", () => {
  const { version } = readJson(join(ROOT, "package.json")) as { version: string };
  assert.equal(run(clone, "npm", "exec", "--no", "--", "tabring", "--version").trim(), version);
});

await fullStep("installs the same files from a git URL, with source maps that point into the TypeScript", () => {
  // A fresh repository includes uncommitted changes, and does not depend on this clone's history or git settings.
  const [repository, fromGit] = [outside("repository"), outside("git")];
  copySources(ROOT, repository);
  const settings = ["user.name=Test", "user.email=test@example.org", "commit.gpgsign=false", "core.hooksPath=none"];
  for (const words of ["init -q", "add -A", "commit -qm package"])
    run(repository, "git", ...settings.flatMap((setting) => ["-c", setting]), ...words.split(" "));
  install(fromGit, { type: "module" }, `git+${pathToFileURL(repository).href}`, { TABRING_SOURCE_MAPS: "1" });
  assert.deepEqual(
    filesIn(fromGit).filter((path) => !/^sources\b|\.map$/.test(path)),
    filesIn(plain),
  );
  for (const trace of [...MODULE_TRACES, ...BUNDLE_TRACES]) assertTrace(fromGit, trace);
  assert.deepEqual(exampleSolutionsIn(join(fromGit, "node_modules/tabring")), []);
});

await step("publint reports nothing", async () => {
  const { messages } = await publint({ pack: { tarball: new Uint8Array(readFileSync(tarball())).buffer } });
  assert.deepEqual(messages, []);
});
await fullStep("arethetypeswrong reports nothing", () =>
  node(ROOT, "node_modules/@arethetypeswrong/cli/dist/index.js", tarball()),
);
await step("runs in Node without the optional peers", () => node(plain, "in-node.js"));
await step("import and require load every entry point", () => node(fromTarball, "in-node.js"));
const jest = (name: string): string =>
  build(join(fromTarball, "recipes/jest"), tool(`${name}/bin/jest.js`), "--runInBand", "--testTimeout=60000");
await step("Jest 30 loads the package with its default configuration", () => jest("jest"));
await fullStep("Jest 29 loads the package with its default configuration", () => jest("jest-29"));
await step("the manual's recipes for Vitest, and the tests with Keyv 5 and 6, pass", () =>
  node(join(fromTarball, "recipes/vitest"), tool("vitest/vitest.mjs"), "run", "--testTimeout=60000"),
);
await step("the command of the manual's container serves its service name", () => checkContainerRecipe(fromTarball));
await step("the types pass TypeScript 7 in strict mode, with nothing else installed", () =>
  node(plain, join(ROOT, "node_modules/@typescript/native/bin/tsc")),
);
await step("the types of every entry point pass in strict mode", () => build(fromTarball, "check-every.js"));
await step("the installed command creates the starter, which installs, builds and passes the lint rules", () => {
  const starter = outside("starter");
  node(outside(), join(plain, "node_modules/tabring/dist/signaling/main.js"), "create", "starter");
  const namesIn = (folder: string): string[] => readdirSync(folder).map((name) => name.replace(/^\./, ""));
  assert.deepEqual(namesIn(starter).sort(), [...namesIn(join(ROOT, "starter")), basename(tarball())].sort());
  run(starter, "npm", "install");
  run(starter, "npm", "run", "build");
  lint(starter);
});
await step("the test with Keyv 5 and 6 passes the lint rules", () => {
  const folder = join(fromTarball, "keyv-lint");
  writeFiles(folder, {
    "tsconfig.json": JSON.stringify({
      compilerOptions: { module: "preserve", skipLibCheck: true, noUncheckedIndexedAccess: true, types: ["node"] },
    }),
    "keyv.spec.ts": readFileSync(join(fromTarball, "recipes/vitest/keyv-versions.spec.ts"), "utf8"),
  });
  lint(folder);
});
await step("the examples pass the type check", () =>
  build(
    join(fromTarball, "examples"),
    tool("svelte-check/bin/svelte-check"),
    "--tsconfig",
    "tsconfig.json",
    "--fail-on-warnings",
  ),
);
await step("Vite, React, esbuild, webpack and the examples build", () => build(fromTarball, "build.js"));
await step("the builds of the starter and the examples run in the oldest supported browsers", () =>
  assertFoldersSupported([outside("starter", "dist"), join(fromTarball, "site/examples")]),
);
await step("SvelteKit builds and renders on the server", () => {
  build(join(fromTarball, "sveltekit"), tool("vite/bin/vite.js"), "build");
  assert.match(readFileSync(join(fromTarball, "site/sveltekit/index.html"), "utf8"), /openStore is a function/);
});
