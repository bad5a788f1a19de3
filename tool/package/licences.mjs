/** Collects the licences of the third-party packages that are included in the prebuilt browser bundles. */

import { existsSync, readdirSync, readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { root } from "../packages.mjs";

/** The bundles contain this package's own source and none of its dependencies; see `slim-simple-peer.ts`. */
const SLIM = "simple-peer";
/** Most dependencies of this package belong to its compiler. The others are found among the bundled files. */
const COMPILER = "svelte";

function folderOf(name, dependent) {
  const places = createRequire(join(dependent, "package.json")).resolve.paths(`${name}/`);
  const folder = places.map((place) => join(place, name)).find((path) => existsSync(path));
  if (folder === undefined) throw new Error(`${name} is not installed. Run "npm install".`);
  return folder;
}

/** The licence texts of the packages that own `files`, and of their dependencies. Throws if one is missing. */
export function licencesOf(files) {
  const folders = new Set(files.flatMap((file) => /^.*node_modules[\\/](?:@[^\\/]+[\\/])?[^\\/]+/.exec(file) ?? []));
  folders.add(folderOf(SLIM, root));
  const texts = new Set();
  for (const folder of folders) {
    const { name, license, author, dependencies = {} } = JSON.parse(readFileSync(join(folder, "package.json"), "utf8"));
    if (license === undefined) throw new Error(`${name} declares no licence, so it must not be bundled.`);
    if (name !== SLIM && name !== COMPILER)
      for (const other of Object.keys(dependencies)) folders.add(folderOf(other, folder));
    const file = readdirSync(folder).find((each) => /^licen[sc]e/i.test(each));
    const text =
      file === undefined
        ? `By ${author?.name ?? author}. Its package has no licence file.`
        : readFileSync(join(folder, file), "utf8");
    texts.add(`==== ${name} (${license})\n\n${text.trim()}\n`);
  }
  return [
    "tabring.min.js and the files in browser/, checker/, command/, commonjs/, trace-viewer/ and, if present, " +
      "sources/third-party/ contain code from these packages.\n",
    ...[...texts].sort((a, b) => (a < b ? -1 : 1)),
  ].join("\n");
}
