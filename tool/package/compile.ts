/**
 * Compiles each source file into one module of the package. Besides removing types, it makes three changes that reduce
 * what a page loads: dynamic imports go through lazy chunks, simple-peer comes without polyfills, and the `memory`
 * getters are removed.
 */

import { readFileSync } from "node:fs";
import MagicString from "magic-string";
import { transformWithOxc } from "vite";
import { ENTRIES } from "./entries.ts";
import { buildLazyChunk, redirectDynamicImports, staticImportsOf } from "./lazy-chunks.ts";
import { PREBUILT, slimSimplePeer } from "./slim-simple-peer.ts";
import { type Mapped, generated, traced, withEdits } from "./source-maps.ts";
import { ROOT, type Source, importOf, nameOf, parse } from "./syntax.ts";

const SLIM = "simple-peer-slim.js";

/** Returns every module by its path in `dist`. */
export async function compile(): Promise<Map<string, Mapped>> {
  const sources = await transpile(ENTRIES.map((entry) => entry.replace(/ts$/, "js")));
  const modules = new Map<string, Mapped>([[`src/browser/${SLIM}`, generated(await slimSimplePeer())]]);
  const lazyEntries = new Set<string>();
  for (const source of sources.values()) {
    const edits = new MagicString(source.text);
    for (const path of redirectDynamicImports(sources, source, edits)) lazyEntries.add(path);
    for (const node of source.nodes)
      if (node.type === "ImportExpression" && importOf(node, source.path) === PREBUILT)
        edits.update(node.start, node.end, `import("./${SLIM}")`);
    removeMemoryGetters(source, edits);
    modules.set(source.path, withEdits(source.transpiled, edits));
  }
  const atStart = staticImportsOf(sources, "src/index.js");
  for (const entry of lazyEntries)
    for (const [path, module] of await buildLazyChunk(modules, atStart, entry)) modules.set(path, module);
  return modules;
}

type Transpiled = Source & { readonly transpiled: Mapped };

/** Removes the types from the entries and from every file that they import. All paths end in `.js`. */
async function transpile(entries: readonly string[]): Promise<Map<string, Transpiled>> {
  const sources = new Map<string, Transpiled>();
  const paths = new Set(entries);
  const options = { target: "es2022", sourcemap: true, typescript: { rewriteImportExtensions: true } };
  for (const path of paths) {
    const file = path.replace(/js$/, "ts");
    const { code, map } = await transformWithOxc(readFileSync(ROOT + file, "utf8"), ROOT + file, options);
    const source = parse(path, code);
    sources.set(path, { ...source, transpiled: traced(code, { ...map!, sources: [file] }, () => undefined) });
    for (const node of source.nodes) {
      const from = importOf(node, path) ?? "";
      if (/^(src|signaling|cli|playwright)\//.test(from)) paths.add(from);
    }
  }
  return sources;
}

/** Only the simulator's exhaustive explorer reads these getters, but bundlers never remove an unused getter. */
function removeMemoryGetters({ nodes }: Source, edits: MagicString): void {
  for (const node of nodes)
    if (node.type === "MethodDefinition" && nameOf(node.key) === "memory") edits.remove(node.start, node.end);
}
