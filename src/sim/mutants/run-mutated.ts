/**
 * Copies the source that a simulated node needs into a scratch folder, applies a mutant (`mutants.ts`), and
 * runs a command of the simulator there in a separate process.
 *
 * `npm run sim -- --mutant NAME ...` uses `runMutated`, so every option of the simulator also works with a
 * mutant. In that process the environment variable TABRING_MUTANT contains the mutant's name.
 */

import { type ChildProcess, spawn } from "node:child_process";
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { buildSync, transformSync } from "esbuild";
import { applicationMutants } from "./application-mutants.ts";
import { archiveMutants } from "./archive-mutants.ts";
import { backupMutants } from "./backup-mutants.ts";
import { combinedMutants } from "./combined-mutants.ts";
import { daysMutants } from "./days-mutants.ts";
import { mailboxMutants } from "./mailbox-mutants.ts";
import { dormancyMutants } from "./dormancy-mutants.ts";
import { fenceMutants } from "./fence-mutants.ts";
import { idleMutants } from "./idle-mutants.ts";
import { guardMutants } from "./guard-mutants.ts";
import { bindingMutants } from "./binding-mutants.ts";
import { writeMutants } from "./write-mutants.ts";
import { guestMutants } from "./guest-mutants.ts";
import { historyMutants } from "./history-mutants.ts";
import { logReplicaMutants } from "./log-replica-mutants.ts";
import { serverMutants } from "./server-mutants.ts";
import { capacityMutants } from "./capacity-mutants.ts";
import { indexMutants } from "./index-mutants.ts";
import { streamMutants } from "./stream-mutants.ts";
import { itemMutants } from "./item-mutants.ts";
import { lendingMutants } from "./lending-mutants.ts";
import { limitMutants } from "./limit-mutants.ts";
import { userMutants } from "./user-mutants.ts";
import { linkMutants } from "./link-mutants.ts";
import { type Mutant, type UnitTest, mutants as bucketMutants, patched, patchesOf } from "./mutants.ts";
import type { SeedsReport } from "./run-to-failure.ts";
import { conditionalPutMutants } from "./conditional-put-mutants.ts";
import { slowRequestMutants } from "./slow-request-mutants.ts";
import { slowBackgroundMutants } from "./slow-background-mutants.ts";
import { splitMutants } from "./split-mutants.ts";
import { tableMutants } from "./table-mutants.ts";

const PROJECT = fileURLToPath(new URL("../../..", import.meta.url));
const SOURCE = join(PROJECT, "src");
/** Everything that the simulator imports, directly or indirectly. */
const FOLDERS = ["base", "core", "host/wire", "sim"];
/** Seeds of whole stores need all of the source. */
const STORE_FOLDERS = ["."];
const hasWholeStores = (words: readonly string[]): boolean =>
  words.some((word) => /\b(restores|application|edits|days)\b(?!-)/.test(word));
/** This folder is inside the project so that packages resolve. Git and the tools ignore it. */
const SCRATCH = join(PROJECT, "test-results", "mutants");

export const mutants = [
  ...bucketMutants,
  ...dormancyMutants,
  ...fenceMutants,
  ...idleMutants,
  ...tableMutants,
  ...itemMutants,
  ...indexMutants,
  ...streamMutants,
  ...capacityMutants,
  ...historyMutants,
  ...logReplicaMutants,
  ...serverMutants,
  ...backupMutants,
  ...linkMutants,
  ...slowRequestMutants,
  ...conditionalPutMutants,
  ...guestMutants,
  ...lendingMutants,
  ...limitMutants,
  ...userMutants,
  ...splitMutants,
  ...slowBackgroundMutants,
  ...combinedMutants,
  ...archiveMutants,
  ...applicationMutants,
  ...guardMutants,
  ...writeMutants,
  ...bindingMutants,
  ...daysMutants,
  ...mailboxMutants,
];

/** @throws Error if there is no mutant with this name. */
export function mutantNamed(name: string): Mutant {
  const mutant = mutants.find((known) => known.name === name);
  if (mutant === undefined)
    throw new Error(`unknown mutant ${name}; choose from ${mutants.map((known) => known.name).join(", ")}`);
  return mutant;
}

/** A time limit is needed because some mutants loop forever within a step. */
const MINUTES_MAX = 60;

/** The unchanged text of a source file. */
export function sourceOf(file: string): string {
  return readFileSync(join(SOURCE, file), "utf8");
}

/** The new text of each file that the mutant changes. */
export function patchedFiles(mutant: Mutant | undefined): Map<string, string> {
  const texts = new Map<string, string>();
  for (const patch of mutant === undefined ? [] : patchesOf(mutant))
    texts.set(patch.file, patched(texts.get(patch.file) ?? sourceOf(patch.file), patch));
  return texts;
}

/**
 * Copies the source and applies the mutant; undefined leaves the source unchanged. Returns the copy of `src`, which
 * `removeTree` deletes. The folders and the files of patches are relative to `src`.
 *
 * @throws Error if a patch no longer matches the source.
 */
export function makeTree(mutant: Mutant | undefined, folders = FOLDERS): string {
  // Apply the patches before copying anything, so that a patch that does not match leaves no folder behind.
  const texts = patchedFiles(mutant);
  mkdirSync(SCRATCH, { recursive: true });
  const tree = join(mkdtempSync(join(SCRATCH, `${mutant?.name ?? "control"}-`)), "src");
  for (const folder of folders)
    cpSync(join(SOURCE, folder), join(tree, folder), { recursive: true, filter: (path) => !path.endsWith(".test.ts") });
  for (const [file, text] of texts) {
    mkdirSync(dirname(join(tree, file)), { recursive: true });
    writeFileSync(join(tree, file), text);
  }
  return tree;
}

export function removeTree(tree: string): void {
  rmSync(dirname(tree), { recursive: true, force: true });
}

/**
 * Bundles a script of a copied tree, and returns the bundle's path. Every mutant starts a new process, and compiling
 * each module separately would take longer than most mutants take to fail. The bundle is written next to the script, so
 * that paths relative to the script still resolve.
 */
export function bundleIn(tree: string, script: string): string {
  const outfile = join(tree, script.replace(/\.ts$/, ".mjs"));
  const entryPoints = [join(tree, script)];
  // Mutants contain deliberately suspicious code, so warnings are not shown.
  buildSync({ entryPoints, outfile, bundle: true, format: "esm", platform: "node", logLevel: "error" });
  return outfile;
}

/** Child processes and their folders. If this process is terminated, it kills the children and deletes the folders. */
const running = new Map<ChildProcess, string>();

function endAll(): never {
  for (const [child, tree] of running) {
    child.kill("SIGKILL");
    removeTree(tree);
  }
  process.exit(1);
}

/** Starts Node for a copied tree. Its output goes to the terminal or, with "pipe", to the caller. */
function startIn(
  tree: string,
  mutant: Mutant | undefined,
  args: readonly string[],
  output: "inherit" | "pipe",
): ChildProcess {
  const child = spawn(process.execPath, args, {
    cwd: PROJECT,
    // Each tree is used only once, so caching its compiled files would only fill the disk.
    env: { ...process.env, TABRING_MUTANT: mutant?.name ?? "", TSX_DISABLE_CACHE: "1" },
    stdio: ["ignore", output, "inherit"],
  });
  if (process.listenerCount("SIGTERM", endAll) === 0) {
    process.once("SIGTERM", endAll);
    process.once("SIGINT", endAll);
  }
  running.set(child, tree);
  child.once("close", () => running.delete(child));
  return child;
}

/** The process was stopped at its time limit. */
export class OverdueError extends Error {}

/**
 * Runs seeds in a new copy of the source; `words` are the arguments of `run-to-failure.ts`.
 *
 * @throws Error if the mutant does not match, or the process printed no report. OverdueError after `msMax`.
 */
export async function runSeeds(
  mutant: Mutant | undefined,
  words: readonly string[],
  msMax = Infinity,
): Promise<SeedsReport> {
  const tree = makeTree(mutant, hasWholeStores(words) ? STORE_FOLDERS : FOLDERS);
  try {
    const script = "sim/mutants/run-to-failure.ts";
    // A bundle lacks the module that `run-order.ts` loads by name.
    const program = hasWholeStores(words) ? ["--import", "tsx", join(tree, script)] : [bundleIn(tree, script)];
    return await reportOf(startIn(tree, mutant, [...program, ...words], "pipe"), msMax);
  } finally {
    removeTree(tree);
  }
}

/**
 * Runs a unit test with the mutant's patches. Like a scenario, it counts as seed 0.
 *
 * @throws Error if the mutant does not match or compile, or the test did not run. OverdueError after `msMax`.
 */
export async function runTest(mutant: Mutant | undefined, test: UnitTest, msMax = Infinity): Promise<SeedsReport> {
  const texts = patchedFiles(mutant);
  // A syntax error in a lazily loaded module would otherwise fail the test, and count as a catch.
  for (const [sourcefile, text] of texts) transformSync(text, { loader: "ts", sourcefile });
  const tree = makeTree(mutant, []);
  try {
    const args = ["--import", "tsx", "src/sim/mutants/run-unit-test.ts", test.file, test.title, tree, ...texts.keys()];
    return await reportOf(startIn(tree, mutant, args, "pipe"), msMax);
  } finally {
    removeTree(tree);
  }
}

async function reportOf(child: ChildProcess, msMax: number): Promise<SeedsReport> {
  const limitMs = Math.max(1, Math.min(msMax, MINUTES_MAX * 60_000));
  const overdue = setTimeout(() => child.kill("SIGKILL"), limitMs);
  let output = "";
  child.stdout?.setEncoding("utf8").on("data", (text: string) => (output += text));
  const signal = await new Promise<string | null>((resolve, reject) => {
    child.once("error", reject);
    child.once("close", (_code, by) => resolve(by));
  });
  clearTimeout(overdue);
  const line = output.trim().split("\n").at(-1) ?? "";
  if (line.startsWith("{")) return JSON.parse(line) as SeedsReport;
  if (signal === "SIGKILL") throw new OverdueError(`the process did not end within ${Math.round(limitMs / 1_000)} s`);
  throw new Error(line || "the process printed no report");
}

/**
 * Runs `npm run sim` with these arguments and a mutant. Resolves to the exit code; 2 if the mutant does not
 * exist or does not match.
 */
export async function runMutated(name: string, words: readonly string[]): Promise<number> {
  let tree: string | undefined;
  try {
    const mutant = mutantNamed(name);
    tree = makeTree(mutant, hasWholeStores(words) ? STORE_FOLDERS : FOLDERS);
    const child = startIn(tree, mutant, ["--import", "tsx", join(tree, "sim/run.ts"), ...words], "inherit");
    return await new Promise((resolve, reject) => {
      child.once("error", reject);
      child.once("exit", (code) => resolve(code ?? 1));
    });
  } catch (error) {
    process.stderr.write(`${error instanceof Error ? error.message : String(error)}\n`);
    return 2;
  } finally {
    if (tree !== undefined) removeTree(tree);
  }
}
