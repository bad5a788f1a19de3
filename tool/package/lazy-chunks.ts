/**
 * Turns the code behind each dynamic `import()` into a lazy chunk: a file that imports no other module of this package
 * and receives its dependencies as arguments instead.
 *
 * Older versions of Rollup, which Vite 5 to 7 build with, move shared code into the page's entry chunk. A chunk that
 * imported the code from there would wait for the page's top-level `await`, which may itself be waiting for that chunk.
 * Self-contained chunks also keep bundlers from splitting the code that a page needs at startup into many small files.
 *
 * For `import("./a.js")` there are two files:
 *
 *   a.lazy.js   `a.js`, bundled with those of its imports that a page has not loaded at startup
 *   a.load.js   imports `a.lazy.js` on demand and passes it the remaining dependencies
 *
 * No bundler has an option for this, and the package cannot configure the application's bundler.
 */

import { dirname, posix, relative, resolve } from "node:path";
import MagicString from "magic-string";
import { type Rolldown, build } from "vite";
import { type Mapped, generated, hasMap, traced, withEdits } from "./source-maps.ts";
import { type Source, type Sources, importOf, nameOf, parse } from "./syntax.ts";

/** A page uses little or none of these modules at startup. They are stateless, so each lazy chunk gets its own copy. */
const COPIED = new Set([
  "src/base/rolling-window.js",
  "src/core/dynamo/replica/history-ledger.js",
  "src/core/extensions/backup/partition-reader.js",
  "src/core/extensions/follow/known-ranges.js",
  "src/core/dynamo/load/load-plan.js",
  "src/core/dynamo/load/load.js",
  "src/core/dynamo/membership/membership-plan.js",
  "src/core/extensions/overlay/absent-members.js",
  "src/core/extensions/overlay/liveness.js",
  "src/core/extensions/overlay/neighbours.js",
  "src/core/extensions/overlay/router.js",
  "src/core/dynamo/repair/merkle-forest.js",
  "src/core/dynamo/replica/key-cache.js",
  "src/core/dynamo/replica/leaf-sums.js",
  "src/core/dynamo/ring/token-claims.js",
  "src/core/dynamo/ring/token-spacing.js",
  "src/core/dynamo/statistics/statistics.js",
  "src/core/extensions/tombstones/reaping.js",
  "src/client/offline/link-disk.js",
  "src/client/open/guest-database.js",
  "src/host/wire/signaling-news.js",
]);

/** The chunks that every guest loads. */
const OF_GUESTS = new Set([
  "src/client/open/open-guest.js",
  "src/core/light-client.js",
  "src/host/browser/webrtc-transport.js",
]);
/** Much of these stateless modules serves only members. The other chunks get a copy, so that guests do not load it. */
const COPIED_FOR_MEMBERS = new Set([
  "src/host/browser/slots.js",
  "src/core/dynamo/horizon/markers.js",
  "src/core/dynamo/horizon/settings.js",
  "src/core/dynamo/membership/acquaintance.js",
  "src/core/dynamo/membership/server-starts.js",
  "src/core/dynamo/membership/sole-server.js",
  "src/core/dynamo/replica/write-ages.js",
  "src/core/tables/table-request.js",
  "src/host/wire/fence-fields.js",
  "src/host/wire/membership-messages.js",
  "src/host/wire/overlay-messages.js",
  "src/host/wire/record.js",
  "src/host/wire/repair-messages.js",
  "src/host/wire/request-messages.js",
]);

/** Classes that one chunk throws and another recognizes, so there must be a single copy. */
const SHARED = new Set(["src/host/driver/no-room.js"]);

const withSuffix = (path: string, suffix: "load" | "lazy"): string => path.replace(/js$/, `${suffix}.js`);
const specifier = (from: string, to: string): string =>
  to.startsWith("src/") ? `"./${posix.relative(posix.dirname(from), to)}"` : `"${to}"`;

/** Replaces each `import()` of one of our modules with a call of its loader. Returns the paths of those modules. */
export function redirectDynamicImports(sources: Sources, { path, nodes }: Source, edits: MagicString): string[] {
  const calls = nodes.filter((node) => node.type === "ImportExpression" && sources.has(importOf(node, path) ?? ""));
  return calls.map((call, i) => {
    const entry = importOf(call, path)!;
    edits.update(call.start, call.end, `load$${i}()`);
    edits.append(`import load$${i} from ${specifier(path, withSuffix(entry, "load"))};\n`);
    return entry;
  });
}

/** The path of `entry`, and every module and package that it imports statically, directly or indirectly. */
export function staticImportsOf(sources: Sources, entry: string): Set<string> {
  const paths = new Set([entry]);
  for (const path of paths)
    for (const statement of sources.get(path)?.program.body ?? []) {
      const from = importOf(statement, path);
      if (from !== undefined) paths.add(from);
    }
  return paths;
}

/** Returns the loader and the lazy chunk for the module at `path`. `atStart` has the modules loaded at startup. */
export async function buildLazyChunk(
  modules: ReadonlyMap<string, Mapped>,
  atStart: ReadonlySet<string>,
  path: string,
): Promise<[path: string, module: Mapped][]> {
  const isCopied = (id: string): boolean => COPIED.has(id) || (COPIED_FOR_MEMBERS.has(id) && !OF_GUESTS.has(path));
  const isPassed = (id: string): boolean =>
    !isCopied(id) && (atStart.has(id) || SHARED.has(id) || id.endsWith(".load.js"));
  const bundled = await bundle(modules, path, isPassed);
  const { text, program } = parse(path, bundled.code);
  const edits = new MagicString(text);
  const loaderImports: string[] = [];
  const packageImports: string[] = [];
  const passed: string[] = [];
  const returned: string[] = [];
  for (const statement of program.body) {
    if (statement.type === "ExportNamedDeclaration")
      returned.push(...statement.specifiers.map(({ exported, local }) => `${nameOf(exported)}: ${nameOf(local)}`));
    else if (statement.type !== "ImportDeclaration") continue;
    else if (!isPassed(statement.source.value)) packageImports.push(text.slice(statement.start, statement.end));
    else if (statement.specifiers.length > 0) {
      const clause = text.slice(statement.start, statement.source.start);
      loaderImports.push(`${clause}${specifier(path, statement.source.value)};`);
      passed.push(...statement.specifiers.map(({ local }) => local.name));
    }
    edits.remove(statement.start, statement.end);
  }
  const [chunk, parameters] = [withSuffix(path, "lazy"), passed.join(", ")];
  // The parentheses tell JavaScript engines that the function is about to run, so they compile it while they parse the
  // file. Otherwise they parse the whole chunk again at the call, on the main thread.
  edits.trim().prepend([...packageImports, `export default (function (${parameters}) {\n`].join("\n"));
  edits.append(`\nreturn { ${returned.join(", ")} };\n});`);
  const imported = `import(${specifier(path, chunk)})`;
  const load = `export default () => ${imported}.then((lazy$) => lazy$.default(${parameters}));`;
  return [
    [withSuffix(path, "load"), generated([...loaderImports, load].join("\n"))],
    [chunk, withEdits(bundled, edits)],
  ];
}

/** Bundles `input` with its imports, except for other packages and the modules that the loader passes in. */
async function bundle(
  modules: ReadonlyMap<string, Mapped>,
  input: string,
  isPassed: (id: string) => boolean,
): Promise<Mapped> {
  // Rolldown treats module ids as paths from the working directory and rewrites them. This restores the ids.
  const sourcemapPathTransform = (source: string, mapPath: string): string =>
    relative(".", resolve(dirname(mapPath), source)).replaceAll("\\", "/");
  const { output } = (await build({
    configFile: false,
    logLevel: "warn",
    plugins: [
      {
        name: "modules",
        enforce: "pre",
        resolveId(from, importer = "") {
          const id = from.startsWith(".") ? posix.join(posix.dirname(importer), from) : from;
          return { id, external: isPassed(id) || !modules.has(id), moduleSideEffects: false };
        },
        load: (id) => modules.get(id)?.code,
      },
    ],
    build: {
      write: false,
      minify: false,
      sourcemap: [...modules.values()].some(hasMap) && "hidden",
      target: "es2022",
      rolldownOptions: { input, preserveEntrySignatures: "strict", output: { sourcemapPathTransform } },
    },
  })) as Rolldown.RolldownOutput;
  return traced(output[0].code, output[0].map, (id) => modules.get(id));
}
