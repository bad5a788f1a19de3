/** Compiles the source into the package's modules: one for each source file, written so that bundles get small. */

import { readFileSync } from "node:fs";
import { transformWithOxc } from "vite";
import { inlinedConstants } from "./constants.ts";
import { ENTRIES } from "./entries.ts";
import { lateFiles, lateImports, loadedWith } from "./late-modules.ts";
import { shortNames, shortened } from "./short-names.ts";
import { type Edit, ROOT, type Source, type Sources, edited, importOf, nameOf, parse, replacing } from "./syntax.ts";

/** The text of each module, by its path in `dist`. */
export async function compile(): Promise<Map<string, string>> {
  const modules = await readModules(ENTRIES.map((entry) => entry.replace(/ts$/, "js")));
  const names = shortNames(await readModules(ENTRIES), ENTRIES);
  const files = new Map<string, string>();
  const allLate = new Set<string>();
  for (const module of modules.values()) {
    const { late, edits } = lateImports(modules, module);
    for (const path of late) allLate.add(path);
    files.set(
      module.path,
      edited(module.text, [
        ...edits,
        ...withoutMemory(module),
        ...inlinedConstants(modules, module),
        ...shortened(names, module),
      ]),
    );
  }
  const atStart = loadedWith(modules, "src/index.js");
  for (const late of allLate) for (const [path, text] of await lateFiles(files, atStart, late)) files.set(path, text);
  return files;
}

/** The entries and all that they import. A path that ends in `.js` is read without its types. */
async function readModules(entries: readonly string[]): Promise<Sources> {
  const modules = new Map<string, Source>();
  const paths = new Set(entries);
  const options = { target: "es2022", sourcemap: false, typescript: { rewriteImportExtensions: true } };
  for (const path of paths) {
    const file = ROOT + path.replace(/js$/, "ts");
    const text = readFileSync(file, "utf8");
    const module = parse(path, path.endsWith(".ts") ? text : (await transformWithOxc(text, file, options)).code);
    modules.set(path, module);
    for (const node of module.nodes) {
      const from = importOf(node, path) ?? "";
      if (/^(src|signaling)\//.test(from)) paths.add(from);
    }
  }
  return modules;
}

/** Only the explorer of small worlds reads the `memory` of a node and its parts. Bundlers keep unused getters. */
function withoutMemory({ nodes }: Source): Edit[] {
  return nodes.flatMap((node) =>
    node.type === "MethodDefinition" && nameOf(node.key) === "memory" ? [replacing(node, "")] : [],
  );
}
