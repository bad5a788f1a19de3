/**
 * Checks the Node version, installs the packages in the lock file, and runs programs. `npm start` and `npm test` load
 * this file before anything is installed, so it may import only Node's built-in modules.
 */

import { spawn } from "node:child_process";
import { copyFileSync, existsSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { constants, setPriority } from "node:os";
import { basename, join } from "node:path";
import { fileURLToPath } from "node:url";

/** The repository root. */
export const root = fileURLToPath(new URL("..", import.meta.url));

const NODE_MIN = 26;

/** Exits with an explanation if Node is too old. */
export function requireNode() {
  if (Number.parseInt(process.versions.node) >= NODE_MIN) return;
  console.error(`Tabring needs Node ${NODE_MIN} or newer; this is ${process.versions.node}.`);
  console.error("Install a newer version from https://nodejs.org/ and run the same command again.");
  process.exit(1);
}

/**
 * Runs a program and resolves with its exit code.
 *
 * - `capture` also returns the program's standard output as `output`.
 * - `quiet` prints the program's output only if it fails. It implies `capture`.
 * - `background` runs the program at low priority.
 * - A program that is still running after `timeoutMs` is killed, and counts as failed. With the promise `timedFrom`,
 *   that time starts when the promise resolves.
 */
export function run(
  command,
  args,
  {
    env = {},
    background = false,
    quiet = false,
    capture = false,
    timeoutMs = 0,
    timedFrom = Promise.resolve(),
    shell = false,
  } = {},
) {
  return new Promise((resolve) => {
    const child = spawn(command, args, {
      cwd: root,
      env: { ...process.env, ...env },
      shell,
      stdio: ["ignore", quiet || capture ? "pipe" : "inherit", quiet ? "pipe" : "inherit"],
    });
    const name = `${basename(command)} ${args.join(" ")}`;
    const onTimeout = () => {
      // `kill` returns false if the program has already exited.
      if (child.kill("SIGKILL")) console.error(`${name} exceeded its time limit of ${timeoutMs / 60_000} minutes.`);
    };
    if (timeoutMs > 0) void timedFrom.then(() => setTimeout(onTimeout, timeoutMs).unref());
    if (background && child.pid !== undefined) setPriority(child.pid, constants.priority.PRIORITY_LOW);
    const stop = () => child.kill();
    process.once("exit", stop);
    let [output, errors] = ["", ""];
    child.stderr?.setEncoding("utf8").on("data", (text) => (errors += text));
    child.stdout?.setEncoding("utf8").on("data", (text) => (output += text));
    child.on("error", (error) => {
      console.error(`${command} could not be started: ${error.message}`);
      resolve({ code: 1, output });
    });
    child.on("close", (code, signal) => {
      process.off("exit", stop);
      if (!quiet || code !== 0) process.stdout.write(output + errors);
      if (signal !== null) console.error(`${name} was stopped by ${signal}.`);
      resolve({ code: code ?? 1, output });
    });
  });
}

/** Runs a script from `node_modules` with the current Node binary. This needs no shell, so it works everywhere. */
export function runTool(script, args, options) {
  return run(process.execPath, [join(root, "node_modules", script), ...args], options);
}

const readJson = (...path) => JSON.parse(readFileSync(join(root, ...path), "utf8"));

/** npm's record of what it has installed. */
const INSTALLED = join("node_modules", ".package-lock.json");

/**
 * Returns true if the packages `names`, or by default all in the lock file, are installed, and no package has another
 * version than the locked one. Optional packages, which are binaries for other systems, may be missing.
 */
function packagesPresent(names) {
  if (!existsSync(join(root, INSTALLED))) return false;
  const installed = readJson(INSTALLED).packages;
  const isNeeded = (path) =>
    names === undefined || path in installed || names.includes(path.replace("node_modules/", ""));
  return Object.entries(readJson("package-lock.json").packages).every(
    ([path, wanted]) =>
      path === "" || wanted.optional || !isNeeded(path) || installed[path]?.version === wanted.version,
  );
}

/** Runs an npm command that installs packages into `folder`. Returns true if it succeeded. */
async function install(command, folder) {
  // Skip scripts: our `prepare` script builds the package, which neither `npm start` nor `npm test` needs.
  const flags = ["--include=dev", "--ignore-scripts", "--no-save", "--no-audit", "--no-fund"];
  // npm passes its settings on to scripts, so those of `npm pack --dry-run` or `npm install --global` would apply here.
  const args = [command, `--prefix=${folder}`, ...flags, "--no-dry-run", "--no-global"];
  // Prefer the npm that started this process. Otherwise use the one on the PATH, which needs a shell on Windows.
  const npm = process.env.npm_execpath;
  const { code } =
    npm !== undefined && basename(npm) === "npm-cli.js"
      ? await run(process.execPath, [npm, ...args])
      : await run("npm", args, { shell: process.platform === "win32" });
  return code === 0;
}

function exitUninstalled() {
  console.error(
    "The packages could not be installed; see npm's output above. Check the network, and that this folder is writable.",
  );
  process.exit(1);
}

/** Installs the packages of the lock file if necessary. Exits if that fails. */
export async function installPackages() {
  if (packagesPresent()) return;
  console.log("Installing the packages of package-lock.json …");
  // `npm ci` first deletes all packages, which a running demo may be using, so avoid it if some are merely missing.
  const command = packagesPresent([]) ? "install" : "ci";
  if (!(await install(command, ".")) || !packagesPresent()) exitUninstalled();
}

/** The development dependencies that build and serve the demo. `e2e/package/run.ts` checks that they suffice. */
const DEMO_PACKAGES = [
  "@codemirror/commands",
  "@codemirror/lang-javascript",
  "@codemirror/language",
  "@codemirror/state",
  "@codemirror/view",
  "@jitl/quickjs-wasmfile-release-sync",
  "@lezer/highlight",
  "@mdn/browser-compat-data",
  "@sveltejs/vite-plugin-svelte",
  "acorn",
  "csv-parse",
  "esbuild",
  "fflate",
  "lean-qr",
  "lib0",
  "markdown-it",
  "postal-mime",
  "quickjs-emscripten-core",
  "svelte",
  "tsx",
  "vite",
  "y-protocols",
  "yjs",
];

/** Like `installPackages`, but a fresh clone gets only the packages that the demo needs. */
export async function installDemoPackages() {
  const { dependencies, optionalDependencies, devDependencies } = readJson("package.json");
  if (packagesPresent([...Object.keys(dependencies), ...DEMO_PACKAGES])) return;
  if (existsSync(join(root, "node_modules"))) return installPackages();
  console.log("Installing the demo's packages …");
  // npm has no flag that selects packages, but it skips the entries of a lock file that package.json does not need.
  const selected = Object.fromEntries(DEMO_PACKAGES.map((name) => [name, devDependencies[name]]));
  const folder = join(root, ".installing");
  mkdirSync(folder, { recursive: true });
  writeFileSync(
    join(folder, "package.json"),
    JSON.stringify({ dependencies, optionalDependencies, devDependencies: selected }),
  );
  copyFileSync(join(root, "package-lock.json"), join(folder, "package-lock.json"));
  const isInstalled = await install("ci", basename(folder));
  if (isInstalled) renameSync(join(folder, "node_modules"), join(root, "node_modules"));
  rmSync(folder, { recursive: true });
  if (!isInstalled) exitUninstalled();
}
