/**
 * `tabring create`: copies the starter application into a new folder.
 *
 * The package is not on the npm registry, and the source that it was installed from may be a path on this computer or a
 * private repository. So the application gets a tarball of the running package, which also installs in a container.
 */

import { exec } from "node:child_process";
import { cp, mkdtemp, readdir, readFile, rename, rm, writeFile } from "node:fs/promises";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { basename, dirname, join, resolve } from "node:path";
import { promisify } from "node:util";
import { usageFailure } from "./arguments.ts";
import type { Command } from "./command.ts";
import { CommandFailure } from "./exit-codes.ts";
import { shownName } from "./printable.ts";

/** The parts of a `package.json` that this command reads or changes. */
interface Manifest {
  readonly version: string;
  readonly files: readonly string[];
  readonly dependencies: Readonly<Record<string, string>>;
}

/** npm packs these files although `files` does not list them. */
const ALWAYS_PACKED = ["README.md", "LICENSE"];

export const create: Command = {
  summary: "copy a small application with a login into a new folder",
  operands: ["FOLDER"],
  details: `FOLDER must be new or empty. The application shares expenses in groups. It has accounts, files, an offline
shell, tests and a Dockerfile, and uses React, Vite and Express. It gets its own copy of this Tabring, as a tarball.

  npx --package ./tabring-0.7.0.tgz tabring create my-app
  npx --package git+https://example.org/tabring.git tabring create my-app`,
  flags: {},
  isOffline: true,
  async run({ operands: [given = ""], isJson, terminal, signal }) {
    if (given === "") throw usageFailure("The folder's name is empty", "Use a name such as my-app");
    const folder = resolve(given);
    await assertEmpty(folder);
    terminal.note("Packing Tabring for the new application …");
    await createIn(folder, signal);
    if (isJson) await terminal.json({ folder });
    else if (!terminal.isQuiet) await terminal.lines(nextSteps(given, folder));
  },
};

async function assertEmpty(folder: string): Promise<void> {
  const names = await readdir(folder).catch((error: NodeJS.ErrnoException) => {
    if (error.code === "ENOENT") return [];
    throw usageFailure(`${shownName(folder)} cannot be used (${error.code})`, "Name a new or empty folder");
  });
  // A repository that was just created or cloned counts as empty.
  if (names.some((name) => name !== ".git"))
    throw usageFailure(`${shownName(folder)} is not empty`, "Name a new or empty folder");
}

/** Assembles the application in a temporary folder first, so that a failure of npm leaves nothing behind. */
async function createIn(folder: string, signal: AbortSignal): Promise<void> {
  const root = dirname(createRequire(import.meta.url).resolve("tabring/package.json"));
  const scratch = await mkdtemp(join(tmpdir(), "tabring-create-"));
  const [copy, application] = [join(scratch, "package"), join(scratch, "application")];
  let outcome = "Nothing was created.";
  try {
    await cp(join(root, "starter"), application, { recursive: true });
    // npm drops or renames a file that has the real name.
    await rename(join(application, "gitignore"), join(application, ".gitignore"));
    const tarball = await pack(root, copy, signal);
    await rename(join(copy, tarball), join(application, tarball));
    await writeManifest(application, application, (manifest) => ({
      ...manifest,
      name: packageNameOf(folder),
      dependencies: { ...manifest.dependencies, tabring: `file:${tarball}` },
    }));
    outcome = `${shownName(folder)} may be incomplete, so empty it before you try again.`;
    await cp(application, folder, { recursive: true, force: false, errorOnExist: true });
  } catch (error) {
    throw new CommandFailure("failed", `The starter could not be copied (${(error as Error).message}). ${outcome}`);
  } finally {
    await rm(scratch, { recursive: true, force: true });
  }
}

/** Packs the package in `root` by way of the new folder `copy`. Returns the name of the tarball in that folder. */
async function pack(root: string, copy: string, signal: AbortSignal): Promise<string> {
  const { files, version } = await readManifest(root);
  const published = new Set([...ALWAYS_PACKED, ...files.map((pattern) => pattern.split("/")[0])]);
  for (const name of await readdir(root))
    if (published.has(name)) await cp(join(root, name), join(copy, name), { recursive: true });
  // npm 10 runs `prepare` even with --ignore-scripts, and an installed package lacks the tools for that script.
  await writeManifest(root, copy, (manifest) => ({ ...manifest, scripts: undefined }));
  await promisify(exec)("npm pack --loglevel=error --pack-destination=.", { cwd: copy, signal });
  return `tabring-${version}.tgz`;
}

async function readManifest(folder: string): Promise<Manifest> {
  return JSON.parse(await readFile(join(folder, "package.json"), "utf8")) as Manifest;
}

async function writeManifest(from: string, to: string, change: (manifest: Manifest) => object): Promise<void> {
  await writeFile(join(to, "package.json"), `${JSON.stringify(change(await readManifest(from)), undefined, 2)}\n`);
}

/** A package named "tabring" would resolve the application's imports of Tabring to itself. */
function packageNameOf(folder: string): string {
  const name = basename(folder)
    .toLowerCase()
    .match(/[a-z\d]+/g)
    ?.join("-");
  return name === undefined || name === "tabring" ? "my-app" : name;
}

function nextSteps(given: string, folder: string): string[] {
  const path = /^[\w./\\:][\w./\\:-]*$/.test(given) ? given : `"${shownName(folder)}"`;
  return [
    `Created an application in ${shownName(folder)}. Start it with:`,
    "",
    ...(folder === process.cwd() ? [] : [`  cd ${path}`]),
    "  npm install",
    "  npm run dev",
    "",
    "Its README.md describes the files, the tests and how to deploy it.",
  ];
}
