/** Finds out whether Vite's development server could serve a data folder, and whether the plugin prevents that. */

import { existsSync, readFileSync } from "node:fs";
import { dirname, join, resolve } from "node:path";

const CONFIGURATIONS = ["js", "mjs", "cjs", "ts", "mts", "cts"].map((extension) => `vite.config.${extension}`);
/** A workspace may have Vite only in its root, and a small project may have nothing but a page. */
const SIGNS = [...CONFIGURATIONS, "node_modules/vite", "index.html"];

/** The data folders that the Vite plugin protects in this process. */
export const guardedFolders = new Set<string>();

/** The folders at or above this one that Vite may use as its root, nearest first. */
export function viteProjectsAround(folder: string): string[] {
  const here = resolve(folder);
  const above = dirname(here) === here ? [] : viteProjectsAround(dirname(here));
  return SIGNS.some((name) => existsSync(join(here, name))) ? [here, ...above] : above;
}

function mentions(path: string, text: string): boolean {
  try {
    return readFileSync(path, "utf8").includes(text);
  } catch {
    return false;
  }
}

const hasPlugin = (project: string): boolean =>
  CONFIGURATIONS.some((name) => mentions(join(project, name), "tabring/vite"));

/** Vite serves its root, and the whole workspace around it. Other projects may have Vite only for their tools. */
const isServed = (project: string): boolean =>
  [...CONFIGURATIONS, "index.html", "pnpm-workspace.yaml"].some((name) => existsSync(join(project, name))) ||
  mentions(join(project, "package.json"), '"workspaces"');

/** The warning for a folder or file that an installed Vite would serve. `what` names the content and its path. */
export function exposureWarnings(folder: string, what: string): string[] {
  const projects = guardedFolders.has(folder) ? [] : viteProjectsAround(folder);
  const hasVite = projects.some((project) => existsSync(join(project, "node_modules/vite")));
  if (!hasVite || !projects.some(isServed) || projects.some(hasPlugin)) return [];
  return [
    `Warning: Vite's development server would serve ${what}, and an outdated Vite also the secret's key. Add the ` +
      "plugin from tabring/vite to Vite's configuration, or keep the data folder outside the project.",
  ];
}
