/**
 * Bundles the `tabring` command. Node takes about a millisecond to load a module, and a server has some 700, so the
 * command has its own copy of the code in a few chunks. It shares no objects with an application, as the entry points
 * do, so the copy cannot be noticed.
 */

import { dirname, relative, resolve } from "node:path";
import { type Rolldown, build } from "vite";
import { type Mapped, traced } from "./source-maps.ts";
import { ROOT } from "./syntax.ts";

/** The command uses little of these packages. All others stay outside, so that their fixes need no new release. */
const INCLUDED = ["valibot", "big.js", "csv-parse"];

/**
 * Each chunk has these files and whatever they import, unless an earlier chunk has it. The development mode loads the
 * first two, and a server all three. Without this list, the same code would be in about 60 chunks.
 */
const CHUNKS = {
  commands: /cli[\\/](command-line|process-output)\.ts$/,
  node: /[\\/](cli[\\/]dynamodb-dev|table-start|client-tables|table-calls|dynamodb[\\/]engine)\.ts$/,
  server: /cli[\\/]serve\.ts$/,
};

/** Returns the chunks by their paths in `dist`, and the ids of the modules that they include. */
export async function bundleCommand(
  hasMaps: boolean,
): Promise<{ modules: Map<string, Mapped>; moduleIds: readonly string[] }> {
  const { output } = (await build({
    configFile: false,
    root: ROOT,
    publicDir: false,
    logLevel: "warn",
    ssr: { noExternal: INCLUDED },
    build: {
      ssr: `${ROOT}signaling/main.ts`,
      write: false,
      // Minifying would save a fifteenth of the start, but make stack traces unreadable.
      minify: false,
      sourcemap: hasMaps && "hidden",
      target: "node26",
      rolldownOptions: {
        checks: { bundlerTimings: false, ineffectiveDynamicImport: false },
        output: {
          entryFileNames: "signaling/main.js",
          // At the same depth as the sources that find files relative to their own.
          chunkFileNames: "command/[name].js",
          codeSplitting: {
            groups: Object.entries(CHUNKS).map(([name, test], i, all) => ({ name, test, priority: all.length - i })),
          },
          comments: false,
          sourcemapPathTransform: (source, mapPath) =>
            relative(ROOT, resolve(dirname(mapPath), source)).replaceAll("\\", "/"),
        },
      },
    },
  })) as Rolldown.RolldownOutput;
  const chunks = output.filter((each) => each.type === "chunk");
  return {
    modules: new Map(chunks.map(({ fileName, code, map }) => [fileName, traced(code, map, () => undefined)])),
    moduleIds: chunks.flatMap(({ moduleIds }) => moduleIds),
  };
}
