/**
 * Builds the published package into `dist`, unless it is up to date. npm runs this script after `npm install`, before
 * it packs, and twice when it installs the package from git.
 *
 *   src/, signaling/, playwright/, app/
 *                      the modules and declarations that the entry points use; see `compile.ts`
 *   signaling/main.js, command/
 *                      the `tabring` command; see `command-bundle.ts`
 *   tabring.min.js     the whole library in one file, for a script tag
 *   browser/           bundles for an import map, which load rarely used code on demand
 *   commonjs/          the library for loaders that cannot `require` an ES module; see `commonjs.ts`
 *   trace-viewer/      the page that `tabring trace` serves; see `trace-viewer.ts`
 *   checker/           the worker and the page of `tabring check`; see `checker.ts`
 *   sources/           with TABRING_SOURCE_MAPS=1, the original files, which all source maps point to
 */

import { createHash } from "node:crypto";
import { chmodSync, existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join, posix, relative, resolve } from "node:path";
import { licencesOf } from "./licences.mjs";
import { installPackages, root, runTool } from "../packages.mjs";

const LICENCES = "THIRD-PARTY-LICENSES.txt";
const STAMP = "dist/.digest";
const COMPILER = "@typescript/native/bin/tsc";
/** Source maps and their sources double the size of the package, so they are built only on request. */
const HAS_MAPS = process.env.TABRING_SOURCE_MAPS === "1";

const read = (path) => readFileSync(join(root, path), "utf8");
const manifest = JSON.parse(read("package.json"));

function write(path, text) {
  mkdirSync(dirname(join(root, path)), { recursive: true });
  writeFileSync(join(root, path), text);
}

function digestOfSources() {
  const scripts = ["src", "signaling", "cli", "playwright", "app", "tool/package", "tool/browsers"]
    .flatMap((folder) => readdirSync(join(root, folder), { recursive: true }).map((name) => join(folder, name)))
    .filter((path) => /\.(ts|mjs|svelte|css|html)$/.test(path) && !/^app.(dist|node_modules)\b/.test(path));
  const settings = readdirSync(root).filter((name) => name.endsWith(".json"));
  const hash = createHash("sha256").update(String(HAS_MAPS));
  for (const path of [...settings, ...scripts]) hash.update(path).update(read(path));
  return hash.digest("hex");
}

const declarationOf = (module) => join("dist", module.replace(/\.[jt]s$/, ".d.ts"));

function readDeclaration(module) {
  return existsSync(join(root, declarationOf(module))) ? read(declarationOf(module)) : undefined;
}

/** TypeScript emits a declaration for every source file. This deletes all but those of `modules`. */
function keepDeclarations(modules) {
  const kept = new Set([...modules].map(declarationOf));
  for (const name of readdirSync(join(root, "dist"), { recursive: true }))
    if (name.endsWith(".d.ts") && !kept.has(join("dist", name))) rmSync(join(root, "dist", name));
}

/** Node can `require` ES modules, so thin wrappers suffice, and CommonJS and ESM share one copy of each class. */
function writeCommonJs(entries) {
  for (const { require: target } of [...Object.values(manifest.exports), manifest.exports["."].node]) {
    if (target === undefined) continue;
    const from = `"./${posix.basename(target, ".cjs")}.js"`;
    const entry = target.slice("./dist/".length, -".cjs".length);
    // The `imports` of package.json resolve this name to the ES module, or else to its copy in `commonjs/`.
    const required = entries.includes(entry) ? `require("#required/${entry}")` : `require(${from})`;
    const hasDefault = /^export default /m.test(read(`dist/${entry}.d.ts`));
    // The default export is spelled out for tools that analyse the file without running it.
    const withDefault = `exports.__esModule = true;\nexports.default = ${required}.default;\n`;
    write(
      target,
      hasDefault ? `${withDefault}Object.assign(exports, ${required});\n` : `module.exports = ${required};\n`,
    );
    write(
      target.replace(/cjs$/, "d.cts"),
      `export * from ${from};\n${hasDefault ? `export { default } from ${from};\n` : ""}`,
    );
  }
}

/** Bundles modules of `dist/src` for browsers. Returns Rolldown's chunks, whose maps name files from the root. */
async function bundle(names, output, plugins = []) {
  const { build } = await import("vite");
  const postBanner = `/*! Tabring ${manifest.version}, MIT. Third-party licences: see tabring/dist/${LICENCES} */`;
  const sourcemapPathTransform = (source, mapPath) =>
    relative(root, resolve(dirname(mapPath), source)).replaceAll("\\", "/");
  const [result] = await build({
    configFile: false,
    root,
    publicDir: false,
    logLevel: "warn",
    plugins,
    build: {
      lib: { entry: names.map((name) => join(root, "dist", "src", `${name}.js`)), formats: ["es"] },
      write: false,
      sourcemap: HAS_MAPS && "hidden",
      target: "es2022",
      rolldownOptions: {
        checks: { bundlerTimings: false },
        output: { minify: true, postBanner, sourcemapPathTransform, ...output },
      },
    },
  });
  return result.output.filter(({ type }) => type === "chunk");
}

const digest = digestOfSources();
if (!existsSync(join(root, STAMP)) || read(STAMP) !== digest) {
  // After `npm start`, only the demo's packages are installed.
  if (!existsSync(join(root, "node_modules", COMPILER))) await installPackages();
  rmSync(join(root, "dist"), { recursive: true, force: true });
  const { code } = await runTool(COMPILER, ["-p", "tsconfig.package.json"]);
  if (code !== 0) process.exit(code);
  const { register } = await import("tsx/esm/api");
  const unregister = register();
  const { compile } = await import("./compile.ts");
  const { bundleCommand } = await import("./command-bundle.ts");
  const { filesOf, traced } = await import("./source-maps.ts");
  const { buildCommonJs } = await import("./commonjs.ts");
  const { ENTRIES, REQUIRED } = await import("./entries.ts");
  const { assertSupported, supportedBrowsers } = await import("../browsers/check.ts");
  const { buildTraceViewer } = await import("./trace-viewer.ts");
  const { buildChecker } = await import("./checker.ts");
  const { reachable } = await import("./reachable.ts");
  await unregister();
  const modules = await compile(HAS_MAPS);
  const files = filesOf(modules);
  // The server and the client for Node are exempt, because they never run in a browser.
  assertSupported(new Map([...files].filter(([path]) => /^src\/(?!client\/node\/|server\/)/.test(path))));
  for (const [path, text] of files) write(`dist/${path}`, text);
  const command = await bundleCommand(HAS_MAPS);
  for (const [path, text] of filesOf(command.modules)) write(`dist/${path}`, text);
  chmodSync(join(root, manifest.bin.tabring), 0o755);
  // Editors then show the same documentation of `openStore`, whichever condition TypeScript resolves.
  write("dist/src/node.d.ts", 'export * from "./index.js";\n');
  keepDeclarations(reachable(ENTRIES, readDeclaration));
  write("dist/tabring.min.d.ts", 'export * from "./src/index.js";\n');
  writeCommonJs(REQUIRED);
  const commonJs = await buildCommonJs(REQUIRED);
  for (const [path, text] of commonJs.files) write(`dist/commonjs/${path}`, text);
  const whole = await bundle(["index"], { entryFileNames: "tabring.min.js", codeSplitting: false }, [
    supportedBrowsers(),
  ]);
  const split = await bundle(["index", "presence", "crdt", "inspector"], {
    entryFileNames: "browser/[name].js",
    chunkFileNames: "browser/[name]-[hash].js",
  });
  const chunks = [...whole, ...split];
  const inputOf = (source) => modules.get(source.replace(/^dist\//, ""));
  const bundles = chunks.map(({ fileName, code, map }) => [fileName, traced(code, map, inputOf)]);
  for (const [path, text] of filesOf(new Map(bundles))) write(`dist/${path}`, text);
  const inViewer = await buildTraceViewer(join(root, "dist", "trace-viewer"));
  const inChecker = await buildChecker(join(root, "dist", "checker"));
  const inBundles = [...chunks, command, commonJs].flatMap((chunk) => chunk.moduleIds);
  write(`dist/${LICENCES}`, licencesOf([...inBundles, ...inViewer, ...inChecker]));
  write(STAMP, digest);
}
