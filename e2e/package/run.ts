/**
 * Installs the package as users do, from a tarball and from a git URL, into fresh folders outside the repository.
 * Checks the installed package, and builds the examples and one project for each bundler, which the Playwright project
 * "package" then runs, and the starter, which `run-starter.ts` tests. The folders remain until the next run; `--clean`
 * removes them and does nothing else.
 *
 * All versions are pinned: the package's dependencies by the repository's lock file, the tools by that of `projects/`,
 * and the starter's packages by its own.
 */

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { pathToFileURL } from "node:url";
import { publint } from "publint";
import { checkContainerRecipe } from "./container-recipe.ts";
import { makeFolder, outside, removeFolder, ROOT, USER_ENV } from "./folders.ts";
import { BUNDLED_PROJECTS, PLAIN_PROJECT } from "./project-files.ts";
import { assertFrames, TRACES } from "./stack-traces.ts";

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

function run(cwd: string, command: string, ...args: string[]): string {
  const shell = command === "npm" && process.platform === "win32";
  const { status, stdout, stderr, error } = spawnSync(command, args, { cwd, env: USER_ENV, encoding: "utf8", shell });
  if (status !== 0)
    throw new Error(`${command} ${args.join(" ")} failed in ${cwd}:\n${error?.message ?? stdout + stderr}`);
  return stdout;
}

const node = (cwd: string, ...args: string[]): string => run(cwd, process.execPath, ...args);
const tool = (script: string): string => outside("tarball", "node_modules", script);
const readJson = (path: string): object => JSON.parse(readFileSync(path, "utf8")) as object;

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
function install(folder: string, manifest: object, source: string): void {
  const { packages } = readJson(join(ROOT, "package-lock.json")) as {
    packages: Record<string, { version: string; dev?: true; devOptional?: true }>;
  };
  const versions = Object.entries(packages)
    .filter(([path, { dev, devOptional }]) => path.lastIndexOf("node_modules/") === 0 && !dev && !devOptional)
    .map(([path, { version }]) => [path.replace("node_modules/", ""), version] as const);
  writeFiles(folder, { "package.json": JSON.stringify({ ...manifest, overrides: Object.fromEntries(versions) }) });
  run(folder, "npm", "install", source);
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

removeFolder();
if (process.argv.includes("--clean")) process.exit();
makeFolder();
const [fromTarball, fromGit] = [outside("tarball"), outside("git")];
const tarball = (): string => outside(readdirSync(outside()).find((name) => name.endsWith(".tgz"))!);

await step("npm pack", () => run(ROOT, "npm", "pack", "--pack-destination", outside()));

await step("installs from the tarball", () => {
  copySources(join(ROOT, "e2e/package/projects"), fromTarball);
  copySources(join(ROOT, "examples"), join(fromTarball, "examples"));
  copySources(join(ROOT, "e2e/package/recipes"), join(fromTarball, "recipes"));
  writeFiles(fromTarball, BUNDLED_PROJECTS);
  install(fromTarball, readJson(join(fromTarball, "package.json")), tarball());
});

await step("installs from a git URL", () => {
  // A fresh repository includes uncommitted changes, and does not depend on this clone's history or git settings.
  const repository = outside("repository");
  copySources(ROOT, repository);
  const settings = ["user.name=Test", "user.email=test@example.org", "commit.gpgsign=false", "core.hooksPath=none"];
  for (const words of ["init -q", "add -A", "commit -qm package"])
    run(repository, "git", ...settings.flatMap((setting) => ["-c", setting]), ...words.split(" "));
  writeFiles(fromGit, PLAIN_PROJECT);
  install(fromGit, { type: "module" }, `git+${pathToFileURL(repository).href}`);
  const dist = join(fromGit, "node_modules/tabring/dist");
  cpSync(join(dist, "tabring.min.js"), join(fromGit, "site/script-tag/tabring.min.js"));
  cpSync(join(dist, "browser"), join(fromGit, "site/import-map"), { recursive: true });
});
if (process.exitCode === 1) process.exit();

await step("both installations have the same files, including licences but no demo or test code", () => {
  const filesIn = (folder: string): string[] =>
    readdirSync(join(folder, "node_modules/tabring/dist"), { recursive: true, encoding: "utf8" }).sort();
  assert.deepEqual(filesIn(fromGit), filesIn(fromTarball));
  assert.deepEqual(
    filesIn(fromGit).filter((path) => /\.test\.|^(sources.)?(app|e2e|src.(sim|lab|paper))\b/.test(path)),
    [],
  );
  assert.deepEqual(
    ONLY_ON_REQUEST.filter((name) => existsSync(join(fromGit, "node_modules", name))),
    [],
  );
  const licences = readFileSync(join(fromGit, "node_modules/tabring/dist/THIRD-PARTY-LICENSES.txt"), "utf8");
  for (const name of ["@noble/hashes", "idb", "simple-peer"]) assert(licences.includes(`==== ${name} (`), name);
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

for (const { title, program, frames } of TRACES)
  await step(`a stack trace through ${title} points into the original TypeScript`, () => {
    const args = ["--enable-source-maps", "--input-type=module", "--eval", program];
    assertFrames(spawnSync(process.execPath, args, { cwd: fromGit, env: USER_ENV, encoding: "utf8" }).stderr, frames);
  });

await step("publint reports nothing", async () => {
  const { messages } = await publint({ pack: { tarball: new Uint8Array(readFileSync(tarball())).buffer } });
  assert.deepEqual(messages, []);
});
await step("arethetypeswrong reports nothing", () =>
  node(ROOT, "node_modules/@arethetypeswrong/cli/dist/index.js", tarball()),
);
await step("runs in Node without the optional peers", () => node(fromGit, "in-node.js"));
await step("import and require load every entry point", () => node(fromTarball, "in-node.js"));
await step("Jest 29 and 30 load the package with their default configuration", () => {
  for (const jest of ["jest-29", "jest"])
    node(join(fromTarball, "recipes/jest"), tool(`${jest}/bin/jest.js`), "--runInBand", "--testTimeout=60000");
});
await step("the manual's recipes for Vitest pass", () =>
  node(join(fromTarball, "recipes/vitest"), tool("vitest/vitest.mjs"), "run", "--testTimeout=60000"),
);
await step("the command of the manual's container serves its service name", () => checkContainerRecipe(fromTarball));
await step("the types pass TypeScript 7 in strict mode, with nothing else installed", () =>
  node(fromGit, join(ROOT, "node_modules/@typescript/native/bin/tsc")),
);
await step("the types of every entry point pass in strict mode", () => node(fromTarball, "check-every.js"));
await step("the installed command creates the starter, which installs, builds and passes the lint rules", () => {
  const starter = outside("starter");
  node(outside(), join(fromGit, "node_modules/tabring/dist/signaling/main.js"), "create", "starter");
  const namesIn = (folder: string): string[] => readdirSync(folder).map((name) => name.replace(/^\./, ""));
  assert.deepEqual(namesIn(starter).sort(), [...namesIn(join(ROOT, "starter")), basename(tarball())].sort());
  run(starter, "npm", "install");
  run(starter, "npm", "run", "build");
  // The repository lacks the starter's packages, so its types are known only here.
  cpSync(join(ROOT, ".oxlintrc.json"), join(starter, ".oxlintrc.json"));
  run(starter, "npm", "exec", "--prefix", ROOT, "--no", "--", "oxlint", "--max-warnings", "0");
});
await step("the examples pass the type check", () =>
  node(
    join(fromTarball, "examples"),
    tool("svelte-check/bin/svelte-check"),
    "--tsconfig",
    "tsconfig.json",
    "--fail-on-warnings",
  ),
);
await step("Vite, React, esbuild, webpack and the examples build", () => node(fromTarball, "build.js"));
await step("SvelteKit builds and renders on the server", () => {
  node(join(fromTarball, "sveltekit"), tool("vite/bin/vite.js"), "build");
  assert.match(readFileSync(join(fromTarball, "site/sveltekit/index.html"), "utf8"), /openStore is a function/);
});
