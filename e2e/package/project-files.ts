/** The files of the test projects that use the package, by path. Each page runs `examples/first.ts`. */

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { transformSync } from "esbuild";
import { ROOT } from "./folders.ts";

const read = (path: string): string => readFileSync(join(ROOT, path), "utf8");
const { exports } = JSON.parse(read("package.json")) as { exports: object };
const ENTRY_POINTS = Object.keys(exports)
  .filter((path) => !path.endsWith(".json"))
  .map((path) => path.replace(".", "tabring"));

const FIRST_TS = `${read("examples/first.ts")}Object.assign(window, { store });\n`;
const FIRST_JS = transformSync(FIRST_TS, { loader: "ts" }).code;

const page = (body: string): string => `<!doctype html><meta charset="utf-8"><link rel="icon" href="data:,">${body}`;
const loading = (script: string): string => page(`<script type="module" src="./${script}"></script>`);
const strict = (options: object, include: string[]): string =>
  JSON.stringify({
    compilerOptions: {
      strict: true,
      skipLibCheck: false,
      skipDefaultLibCheck: true,
      noEmit: true,
      target: "es2022",
      lib: ["es2023", "dom"],
      types: [],
      ...options,
    },
    include,
  });

/** A project without a bundler, in which only the package is installed. */
export const PLAIN_PROJECT = {
  "site/script-tag/index.html": page(
    `<script type="module">${FIRST_JS.replace('"tabring"', '"./tabring.min.js"')}</script>`,
  ),
  "site/import-map/index.html": page(`
    <script type="importmap">{ "imports": {
      "tabring": "./index.js", "tabring/crdt": "./crdt.js", "tabring/presence": "./presence.js"
    } }</script>
    <script type="module">
      import { add, counter } from "tabring/crdt";
      import { presence } from "tabring/presence";
      ${FIRST_JS}
      presence(store, {});
      await store.bucket("visits", counter()).update("all", add(1));
    </script>`),
  "first.ts": FIRST_TS,
  "without-peers.ts": `
    export * from "tabring/crdt";
    export * from "tabring/presence";
    export * from "tabring/testing";
    export { json, openStore, QuorumError, type Store } from "tabring";`,
  "tsconfig.json": strict({ module: "preserve" }, ["*.ts"]),
  "in-node.js": `
    import assert from "node:assert/strict";
    import { openStore } from "tabring";
    import { add, counter } from "tabring/crdt";
    import { testCluster } from "tabring/testing";
    import "tabring/presence";
    import "tabring/server";
    const cluster = await testCluster(3);
    const [ada, bob] = cluster.stores.map((store) => store.bucket("votes", counter()));
    await Promise.all([ada.update("tea", add(1)), bob.update("tea", add(1))]);
    assert.equal((await ada.get("tea")).value.total, 2);
    await cluster.close();
    assert.equal(typeof openStore, "function");
    await assert.rejects(import("tabring/src/index.ts"), { code: "ERR_PACKAGE_PATH_NOT_EXPORTED" });`,
};

const EVERY_ENTRY_POINT = ENTRY_POINTS.map((name, at) => `export * as entry${at} from "${name}";`).join("\n");

/** Projects that use a bundler. Like the examples, they get their tools from `projects/package.json`. */
export const BUNDLED_PROJECTS = {
  "first.ts": FIRST_TS,
  "first.js": FIRST_JS,
  "every.mts": EVERY_ENTRY_POINT,
  "every.cts": EVERY_ENTRY_POINT,
  // The declarations of other packages are not checked: unstorage's import packages that it does not install.
  "check-every.js": `
    import assert from "node:assert/strict";
    import ts from "typescript";
    const options = { strict: true, module: ts.ModuleKind.NodeNext, types: ["node"] };
    const program = ts.createProgram(["every.mts", "every.cts", "recipes/vitest/keyv-versions.spec.ts"], options);
    const errors = program.getSourceFiles()
      .filter((file) => !program.isSourceFileDefaultLibrary(file) && !/node_modules.(?!tabring)/.test(file.fileName))
      .flatMap((file) => [...program.getSyntacticDiagnostics(file), ...program.getSemanticDiagnostics(file)]);
    assert.equal(ts.formatDiagnostics(errors, ts.createCompilerHost(options)), "");`,
  "in-node.js": `
    import assert from "node:assert/strict";
    import { createRequire } from "node:module";
    for (const name of ${JSON.stringify(ENTRY_POINTS)}) {
      const imported = Object.entries(await import(name));
      assert(imported.length > 0, name);
      for (const [key, value] of imported) assert.equal(createRequire(import.meta.url)(name)[key], value);
    }`,

  "examples/tsconfig.json": strict(
    {
      module: "preserve",
      moduleResolution: "bundler",
      skipLibCheck: true,
      jsx: "react-jsx",
      allowImportingTsExtensions: true,
      verbatimModuleSyntax: true,
      types: ["node", "vite/client"],
    },
    ["*/*"],
  ),

  "vite/index.html": loading("main.ts"),
  "vite/main.ts": FIRST_TS,
  "site/webpack/index.html": loading("main.js"),
  "site/esbuild/index.html": loading("first.js"),
  "build.js": `
    import assert from "node:assert/strict";
    import { existsSync, readdirSync } from "node:fs";
    import { resolve } from "node:path";
    import { promisify } from "node:util";
    import * as esbuild from "esbuild";
    import * as vite from "vite";
    import webpack from "webpack";

    const customLogger = vite.createLogger("warn");
    const examples = readdirSync("examples").map((name) => "examples/" + name);
    for (const root of ["vite", ...examples.filter((each) => existsSync(each + "/index.html"))]) {
      const configFile = examples.includes(root) && "examples/vite.config.ts";
      const build = { outDir: resolve("site", root), emptyOutDir: true, chunkSizeWarningLimit: Infinity };
      await vite.build({ root, base: "./", configFile, customLogger, logLevel: "warn", build });
    }
    assert(!customLogger.hasWarned, "Vite has warned");

    const { warnings } = await esbuild.build({
      entryPoints: ["first.ts"], outdir: "site/esbuild", bundle: true, format: "esm", splitting: true, minify: true,
    });
    assert.deepEqual(warnings, []);

    const stats = await promisify(webpack)({
      entry: "./first.js", output: { path: resolve("site/webpack") },
      mode: "production", optimization: { minimize: false }, performance: false,
    });
    assert(!stats.hasErrors() && !stats.hasWarnings(), stats.toString());`,

  "sveltekit/package.json": '{ "type": "module" }',
  "sveltekit/vite.config.js": `
    import adapter from "@sveltejs/adapter-static";
    import { sveltekit } from "@sveltejs/kit/vite";
    const options = { adapter: adapter({ pages: "../site/sveltekit" }), paths: { base: "/sveltekit" } };
    export default { plugins: [sveltekit(options)] };`,
  "sveltekit/src/app.html": page("%sveltekit.head%<div>%sveltekit.body%</div>"),
  // Prerendering runs the page on the server too, including its import of the package.
  "sveltekit/src/routes/+page.js": "export const prerender = true;",
  "sveltekit/src/routes/+page.svelte": `
    <script>
      import { onMount } from "svelte";
      import { openStore } from "tabring";
      onMount(async () => { ${FIRST_JS.replace(/^import .*/, "")} });
    </script>
    <p>openStore is a {typeof openStore}</p>`,
};
