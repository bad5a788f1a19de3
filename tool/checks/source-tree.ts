/** Reads the repository's text files for the checks in this folder. */

import { readdirSync, readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";

/** File contents by path, relative to the repository root. */
export type Files = ReadonlyMap<string, string>;

const SKIPPED_FOLDERS = new Set([
  "node_modules",
  "dist",
  ".git",
  ".tabring",
  ".svelte-check",
  "test-results",
  "playwright-report",
  "coverage",
]);
const TEXT = /(\.(ts|js|mjs|svelte|html|css|json|md|yml|yaml|txt)|(^|\/)(\.[a-z]+|LICENSE|run))$/;
export const SCRIPT = /\.(ts|js|mjs|svelte|html)$/;

export const isTest = (path: string): boolean => /\.(test|bench)\.ts$/.test(path);

/** Builds a small tree on which a test can show that a check detects a violation. */
export const files = (texts: Record<string, string>): Files => new Map(Object.entries(texts));

export function readTree(): Files {
  const root = fileURLToPath(new URL("../..", import.meta.url));
  const files = new Map<string, string>();
  const read = (folder: string): void => {
    for (const entry of readdirSync(root + folder, { withFileTypes: true })) {
      const path = folder + entry.name;
      // Skip by name, not by type: in a git worktree, `.git` is a file.
      if (SKIPPED_FOLDERS.has(entry.name)) continue;
      if (entry.isDirectory()) read(`${path}/`);
      else if (entry.isFile() && TEXT.test(path)) files.set(path, readFileSync(root + path, "utf8"));
    }
  };
  read("");
  return files;
}

/** Returns the code in a file. For an HTML page or a Svelte component, this is the content of its `<script>` tags. */
export function scriptOf(path: string, text: string): string {
  if (!/\.(svelte|html)$/.test(path)) return text;
  const scripts = [...text.matchAll(/<script\b((?:"[^"]*"|[^>"])*)>([\s\S]*?)<\/script>/g)];
  return scripts
    .map(([, attributes = "", body = ""]) => {
      const source = /\bsrc="([^"]+)"/.exec(attributes)?.[1];
      return source === undefined ? body : `import ${JSON.stringify(source.replace(/^\/(?!\/)/, "./"))};`;
    })
    .join("\n");
}
