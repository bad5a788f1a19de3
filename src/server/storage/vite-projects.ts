/** Refuses a folder or an archive that the operator has named, if Vite's development server would serve it. */

import { existsSync, readFileSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { InvalidArgumentError } from "../../host/driver/arguments.ts";
import { dataHome } from "./project-records.ts";

const CONFIGURATIONS = ["js", "mjs", "cjs", "ts", "mts", "cts"].map((extension) => `vite.config.${extension}`);

/** The data folders that the Vite plugin protects in this process. */
export const guardedFolders = new Set<string>();

/** The folder and those above it, nearest first. */
const around = (folder: string): string[] => [folder, ...(dirname(folder) === folder ? [] : around(dirname(folder)))];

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

/** The project whose development server would serve this absolute path, unless a plugin prevents it. */
function servingProject(path: string): string | undefined {
  const folders = around(path);
  const project = folders.includes(dataHome() ?? "") ? undefined : folders.find(isServed);
  return project && around(project).some((each) => existsSync(join(each, "node_modules/vite"))) ? project : undefined;
}

/** `nothing` is the error's sentence about what was not done. @throws InvalidArgumentError */
export function assertNotServed(folder: string, nothing: string): void {
  const path = resolve(folder);
  if (around(path).some((each) => guardedFolders.has(each) || hasPlugin(each))) return;
  const project = servingProject(path);
  if (project === undefined) return;
  throw new InvalidArgumentError(
    `${path} is inside ${project}, so Vite's development server would serve the data and the cluster's secret. ` +
      `${nothing} Choose a folder outside the project, and move any existing data there. Or add the plugin from ` +
      "tabring/vite to Vite's configuration.",
  );
}

/** The plugin is no excuse, because an archive can have any name. @throws InvalidArgumentError */
export function assertArchiveNotServed(realPath: string): void {
  const project = servingProject(realPath);
  if (project === undefined) return;
  throw new InvalidArgumentError(
    `${realPath} is inside ${project}, so Vite's development server would serve the data. No archive was saved. ` +
      "Name a file outside the project.",
  );
}
