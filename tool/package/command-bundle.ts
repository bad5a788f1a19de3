/**
 * Bundles the `tabring` command. Node takes about a millisecond to load a module, and a server has some 700, so the
 * command has its own copy of the code in a few chunks. It shares no objects with an application, as the entry points
 * do, so the copy cannot be noticed.
 */

import { dirname, relative, resolve } from "node:path";
import { type Rolldown, build } from "vite";
import { type Mapped, generated, traced } from "./source-maps.ts";
import { ROOT } from "./syntax.ts";

/** Returns the chunks by their paths in `dist`. Other packages stay outside. */
export async function bundleCommand(): Promise<Map<string, Mapped>> {
  const { output } = (await build({
    configFile: false,
    root: ROOT,
    publicDir: false,
    logLevel: "warn",
    ssr: { external: true },
    build: {
      ssr: `${ROOT}signaling/main.ts`,
      write: false,
      minify: false,
      sourcemap: "hidden",
      target: "node20",
      rolldownOptions: {
        checks: { bundlerTimings: false },
        output: {
          entryFileNames: "signaling/main.js",
          // At the same depth as the sources that find files relative to their own.
          chunkFileNames: "command/[name]-[hash].js",
          comments: false,
          sourcemapPathTransform: (source, mapPath) =>
            relative(ROOT, resolve(dirname(mapPath), source)).replaceAll("\\", "/"),
        },
      },
    },
  })) as Rolldown.RolldownOutput;
  return new Map(
    output
      .filter((each) => each.type === "chunk")
      .map(({ fileName, code, map }) => [fileName, map ? traced(code, map, () => undefined) : generated(code)]),
  );
}
