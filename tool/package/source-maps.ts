/**
 * Carries source maps through the steps of the package build, and writes them out, if the build was asked for them.
 *
 * During the build, a map names its sources by their paths from the repository's root. In the package, all maps point
 * into `dist/sources`, which holds each source file once. The sources cannot sit next to the modules, because
 * TypeScript would then check them instead of the declarations.
 */

import { readFileSync } from "node:fs";
import { posix } from "node:path";
import remapping, { type EncodedSourceMap } from "@jridgewell/remapping";
import type MagicString from "magic-string";
import { ROOT } from "./syntax.ts";

/** Generated code, with a map that leads back to the original source files. */
export interface Mapped {
  readonly code: string;
  readonly map: EncodedSourceMap;
}

/** The fields of a map that Oxc, Rolldown and magic-string all provide. */
interface ToolMap {
  readonly sources: readonly (string | null)[];
  readonly names: readonly string[];
  readonly mappings: string;
}

/**
 * Extends the map of one build step back to the original sources. `inputOf` returns the result of the previous step
 * for each of the map's sources, or undefined if that source is an original file.
 */
export function traced(
  code: string,
  map: ToolMap | null | undefined,
  inputOf: (source: string) => Mapped | undefined,
): Mapped {
  if (!map) return generated(code);
  const step: EncodedSourceMap = {
    version: 3,
    sources: [...map.sources],
    names: [...map.names],
    mappings: map.mappings,
  };
  const { sources, names, mappings } = remapping(step, (source, context) => {
    const input = context.depth === 1 ? inputOf(source) : undefined;
    // Otherwise the input's sources would be resolved against the input's folder instead of the root.
    if (input !== undefined) context.source = "";
    return input?.map;
  });
  return { code, map: { version: 3, sources, names, mappings: mappings as string } };
}

export const hasMap = ({ map }: Mapped): boolean => map.sources.length > 0;

/** Applies `edits`, which were made on the code of `input`. */
export function withEdits(input: Mapped, edits: MagicString): Mapped {
  if (!edits.hasChanged()) return input;
  if (!hasMap(input)) return generated(edits.toString());
  return traced(edits.toString(), edits.generateMap({ source: "input", hires: "boundary" }), () => input);
}

/** The contents of the files in `dist` for these modules, by path: code, source maps and one copy of each source. */
export function filesOf(modules: ReadonlyMap<string, Mapped>): Map<string, string> {
  const files = new Map<string, string>();
  for (const [path, { code, map }] of modules) {
    const sources = map.sources.map((source) => {
      // npm omits every folder named `node_modules` from a package.
      const copy = `sources/${source!.replace(/^.*node_modules\//, "third-party/")}`;
      if (!files.has(copy)) files.set(copy, readFileSync(ROOT + source, "utf8"));
      return posix.relative(posix.dirname(path), copy);
    });
    const comment = sources.length === 0 ? "" : `//# sourceMappingURL=${posix.basename(path)}.map\n`;
    files.set(path, `${code.trimEnd()}\n${comment}`);
    if (sources.length > 0) files.set(`${path}.map`, JSON.stringify({ ...map, sources }));
  }
  return files;
}

/** Code that has no counterpart in the sources, or that was built without source maps. */
export const generated = (code: string): Mapped => ({
  code,
  map: { version: 3, sources: [], names: [], mappings: "" },
});
