/** The compared libraries, and the properties that can be measured without a browser. */

import { execSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { basename, join } from "node:path";
import { fileURLToPath } from "node:url";
import { gzipSync } from "node:zlib";
import { build } from "esbuild";
import ts from "typescript";

export const HERE = import.meta.dirname;
export const ROOT = join(HERE, "..", "..");

export interface Library {
  readonly title: string;
  readonly npm: string;
  /** The name of the library's server in `server.js`. */
  readonly server: string;
  readonly page: URL;
}

const TABRING = new URL("./pages/tabring.js", import.meta.url);

export const LIBRARIES: readonly Library[] = [
  { title: "Tabring", npm: "tabring", server: "tabring", page: TABRING },
  { title: "Tabring, `--keep`", npm: "tabring", server: "tabring-keep", page: TABRING },
  { title: "Trystero", npm: "trystero", server: "trystero", page: new URL("./pages/trystero.js", import.meta.url) },
  { title: "y-webrtc", npm: "y-webrtc", server: "y-webrtc", page: new URL("./pages/y-webrtc.js", import.meta.url) },
  { title: "PouchDB", npm: "pouchdb-browser", server: "pouchdb", page: new URL("./pages/pouchdb.js", import.meta.url) },
  { title: "RxDB", npm: "rxdb", server: "rxdb", page: new URL("./pages/rxdb.js", import.meta.url) },
  { title: "TinyBase", npm: "tinybase", server: "tinybase", page: new URL("./pages/tinybase.js", import.meta.url) },
];

/** Prints to stderr only, because stdout may be JSON. */
export function installLibraries(): void {
  execSync("npm install --no-audit --no-fund --loglevel=error", { cwd: HERE, stdio: ["ignore", 2, 2] });
}

export function versionOf({ npm }: Pick<Library, "npm">): string {
  const folder = npm === "tabring" ? ROOT : join(HERE, "node_modules", npm);
  return (JSON.parse(readFileSync(join(folder, "package.json"), "utf8")) as { version: string }).version;
}

/** Counts the page's lines, excluding empty lines and the first and last line of `share`. */
export function linesOf({ page }: Library): number {
  return (
    readFileSync(page, "utf8")
      .split("\n")
      .filter((line) => line.trim() !== "").length - 2
  );
}

/** Reports where the library's type declarations come from. */
export function typesOf({ npm }: Library): string {
  const from = join(npm === "tabring" ? ROOT : HERE, "page.ts");
  const options = { module: ts.ModuleKind.ESNext, moduleResolution: ts.ModuleResolutionKind.Bundler };
  const file = ts.resolveModuleName(npm, from, options, ts.sys).resolvedModule?.resolvedFileName ?? "";
  if (!/\.d\.[cm]?ts$/.test(file)) return "none";
  return file.includes("/node_modules/@types/") ? "from `@types`" : "included";
}

/** Bundles a page, and returns its minified scripts by file name. The entry point is `page.js`. */
export async function scriptsOf({ page }: Pick<Library, "page">): Promise<ReadonlyMap<string, Uint8Array>> {
  const { outputFiles } = await build({
    entryPoints: { page: fileURLToPath(page) },
    alias: { tabring: join(ROOT, "dist/src/index.js") },
    define: { global: "globalThis" },
    bundle: true,
    splitting: true,
    minify: true,
    legalComments: "none",
    format: "esm",
    target: "es2022",
    outdir: "scripts",
    write: false,
  });
  return new Map(outputFiles.map(({ path, contents }) => [basename(path), contents]));
}

export function gzippedBytes(scripts: Iterable<Uint8Array>): number {
  return [...scripts].reduce((sum, script) => sum + gzipSync(script, { level: 9 }).length, 0);
}
