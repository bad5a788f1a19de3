/**
 * Builds the library a second time as CommonJS, for loaders that cannot `require` an ES module, such as Jest's. The
 * `imports` of package.json keep Node and bundlers on the ES modules, so a program has only one copy of each class.
 *
 * All entry points share one file, which evaluates a module when it is first needed. With several files,
 * `jest.resetModules()` would give the code that loads on demand a second copy of the classes.
 */

import { posix } from "node:path";
import { type Plugin, type Rolldown, build } from "vite";
import { ROOT } from "./syntax.ts";

const LIBRARY = "library.cjs";
const INPUT = "\0entries";
const PACKAGE = "\0package:";
/** These dependencies are published only as ES modules, so the file includes them. */
const INCLUDED = /^(@noble\/|fractional-indexing$)/;

/**
 * `entries` are paths from the root, without an extension. Returns the files by their paths in `dist/commonjs`, and the
 * ids of the modules that they include.
 */
export async function buildCommonJs(
  entries: readonly string[],
): Promise<{ files: Map<string, string>; moduleIds: readonly string[] }> {
  const { output } = (await build({
    configFile: false,
    root: ROOT,
    publicDir: false,
    logLevel: "warn",
    plugins: [lazyModules(entries)],
    ssr: { noExternal: true },
    build: {
      ssr: true,
      write: false,
      minify: false,
      target: "es2022",
      rolldownOptions: {
        input: INPUT,
        preserveEntrySignatures: "strict",
        checks: { bundlerTimings: false, moduleLevelDirective: false },
        output: { format: "cjs", codeSplitting: false, comments: false, strict: true },
      },
    },
  })) as Rolldown.RolldownOutput;
  const files = new Map([[LIBRARY, output[0].code]]);
  for (const entry of entries) {
    const library = posix.relative(posix.dirname(entry), LIBRARY);
    files.set(`${entry}.cjs`, `module.exports = require("${library}")["${entry}"]();\n`);
  }
  return { files, moduleIds: output[0].moduleIds };
}

/** Puts each entry point and each package behind a `require`, so that an optional peer is needed only by its users. */
function lazyModules(entries: readonly string[]): Plugin {
  return {
    name: "lazy-modules",
    enforce: "pre",
    resolveId(id, importer) {
      if (id === INPUT) return id;
      if (importer?.startsWith(PACKAGE) === true) return { id, external: true };
      return /^[@a-z]/.test(id) && !INCLUDED.test(id) ? `${PACKAGE}${id}.cjs` : undefined;
    },
    load(id) {
      if (id.startsWith(PACKAGE)) return `module.exports = require("${id.slice(PACKAGE.length, -".cjs".length)}");`;
      if (id !== INPUT) return undefined;
      const pathOf = (entry: string): string => JSON.stringify(`${ROOT}${entry}.ts`);
      return `export default { ${entries.map((entry) => `"${entry}": () => require(${pathOf(entry)})`).join()} };`;
    },
  };
}
