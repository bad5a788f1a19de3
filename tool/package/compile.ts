/**
 * Compiles each source file into one module of the package. Besides removing types and comments, it makes four changes
 * that reduce what a page loads: dynamic imports go through lazy chunks, simple-peer comes without polyfills, the
 * `memory` getters are removed, and the calls that compute a module's constants are marked as pure.
 */

import { readFileSync } from "node:fs";
import MagicString from "magic-string";
import { transformWithOxc } from "vite";
import { ENTRIES } from "./entries.ts";
import { buildLazyChunk, redirectDynamicImports, staticImportsOf } from "./lazy-chunks.ts";
import { reachable } from "./reachable.ts";
import { PREBUILT, slimSimplePeer } from "./slim-simple-peer.ts";
import { type Mapped, generated, traced, withEdits } from "./source-maps.ts";
import { ROOT, type Node, type Source, importOf, nameOf, nodesOf, parse } from "./syntax.ts";

const SLIM = "simple-peer-slim.js";

/** Returns every module by its path in `dist`. A test may add entries of its own. */
export async function compile(hasMaps: boolean, ofTest: readonly string[] = []): Promise<Map<string, Mapped>> {
  const entries = [...ENTRIES, ...ofTest].map((entry) => entry.replace(/ts$/, "js"));
  const sources = await transpile(entries, hasMaps);
  const modules = new Map<string, Mapped>([[`src/host/browser/${SLIM}`, generated(await slimSimplePeer())]]);
  const lazyEntries = new Set<string>();
  for (const source of sources.values()) {
    const edits = new MagicString(source.text);
    removeComments(source, edits);
    for (const path of redirectDynamicImports(sources, source, edits)) lazyEntries.add(path);
    for (const node of source.nodes)
      if (node.type === "ImportExpression" && importOf(node, source.path) === PREBUILT)
        edits.update(node.start, node.end, `import("./${SLIM}")`);
    removeMemoryGetters(source, edits);
    markConstantsPure(source, edits);
    modules.set(source.path, withEdits(source.transpiled, edits));
  }
  const atStart = staticImportsOf(sources, "src/index.js");
  for (const entry of lazyEntries)
    for (const [path, module] of await buildLazyChunk(modules, atStart, entry)) modules.set(path, module);
  // Many modules are now used only through their copy in a lazy chunk.
  const used = reachable(entries, (path) => modules.get(path)?.code);
  return new Map([...modules].filter(([path]) => used.has(path)));
}

type Transpiled = Source & { readonly transpiled: Mapped };

/** Removes the types from the entries and from every file that they import. All paths end in `.js`. */
async function transpile(entries: readonly string[], sourcemap: boolean): Promise<Map<string, Transpiled>> {
  const sources = new Map<string, Transpiled>();
  const paths = new Set(entries);
  const options = { target: "es2022", sourcemap, typescript: { rewriteImportExtensions: true } };
  for (const path of paths) {
    const file = path.replace(/js$/, "ts");
    const { code, map } = await transformWithOxc(readFileSync(ROOT + file, "utf8"), ROOT + file, options);
    const source = parse(path, code);
    sources.set(path, { ...source, transpiled: traced(code, map && { ...map, sources: [file] }, () => undefined) });
    for (const node of source.nodes) {
      const from = importOf(node, path) ?? "";
      if (/^(src|signaling|cli|playwright|app)\//.test(from)) paths.add(from);
    }
  }
  return sources;
}

/** Comments that instruct a bundler, or that a licence requires. */
const KEPT_COMMENT = /[@#]__[A-Z_]+__|@vite-ignore|webpack[A-Z]|@license|^!/;

/** Editors show the comments of the declarations, so the modules need none. */
function removeComments({ text, comments }: Source, edits: MagicString): void {
  for (const { start, end, value } of comments) {
    if (KEPT_COMMENT.test(value)) continue;
    const lineStart = text.lastIndexOf("\n", start) + 1;
    if (text.slice(lineStart, start).trim() === "" && text[end] === "\n") edits.remove(lineStart, end + 1);
  }
}

/** Only the simulator's exhaustive explorer reads these getters, but bundlers never remove an unused getter. */
function removeMemoryGetters({ nodes }: Source, edits: MagicString): void {
  for (const node of nodes)
    if (node.type === "MethodDefinition" && nameOf(node.key) === "memory") edits.remove(node.start, node.end);
}

/** The syntax between a module and the calls in the values of its constants. */
const AROUND_CONSTANTS =
  /^(Program|ExportNamedDeclaration|VariableDeclarat(ion|or)|(Object|Array)Expression|Property)$/;

/**
 * Lets bundlers drop an unused constant such as `const ping = message(...)`. A mark on the called function does not
 * suffice, because a lazy chunk receives that function as an argument. A call that a module makes for its effect must
 * therefore be a statement of its own.
 */
function markConstantsPure({ program }: Source, edits: MagicString): void {
  const enters = (node: Node): boolean =>
    node.type === "CallExpression" ? node.callee.type === "Identifier" : AROUND_CONSTANTS.test(node.type);
  for (const node of nodesOf(program, enters))
    if (node.type === "CallExpression") edits.appendLeft(node.start, "/* @__PURE__ */ ");
}
