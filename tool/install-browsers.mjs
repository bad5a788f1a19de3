/**
 * Finds the browsers that the tests need, and installs missing ones where possible. System packages are installed only
 * when running as root on Debian or a derivative, as in a container. Each function throws if its browser is missing.
 * The reverse proxies for the manual's snippets are optional, and are only unpacked, which needs no root.
 */

import { existsSync, mkdtempSync, mkdirSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { run, runTool } from "./packages.mjs";

const isDebian = process.platform === "linux" && existsSync("/etc/debian_version");
const canUseApt = isDebian && process.getuid() === 0;

let loading;
/** Loads the module lazily, because it needs packages that may not be installed yet when this file is loaded. */
const finders = () =>
  (loading ??= import("tsx/esm/api").then(({ tsImport }) => tsImport("../e2e/support/browser.ts", import.meta.url)));

/** Installs the packages one by one, so that a package that this release lacks does not block the others. */
async function aptInstall(...packages) {
  if (!canUseApt) return;
  console.log(`Installing ${packages.join(" and ")} with apt-get …`);
  const env = { DEBIAN_FRONTEND: "noninteractive" };
  await run("apt-get", ["update", "-q"], { env, quiet: true });
  for (const name of packages) await run("apt-get", ["install", "-y", "-q", name], { env, quiet: true });
}

export async function requireChromium() {
  const { findChromium } = await finders();
  // Older Debian releases have no headless shell. The tests then use the full browser, which is slower.
  if (findChromium() === undefined) await aptInstall("chromium", "chromium-headless-shell");
  if (findChromium() === undefined) {
    const args = ["install", ...(canUseApt ? ["--with-deps"] : []), "chromium"];
    console.log(`No Chromium was found. Downloading it (playwright ${args.join(" ")}) …`);
    await runTool("@playwright/test/cli.js", args);
  }
  const found = findChromium();
  if (found === undefined)
    throw new Error(
      'Chromium is missing and could not be installed. Install Chromium, Chrome or Edge, run "npx playwright install ' +
        'chromium", or set CHROMIUM_PATH to the executable.',
    );
  console.log(`Using Chromium from ${found.source}`);
}

export async function requireFirefox() {
  const { findFirefox } = await finders();
  if (findFirefox() === undefined) await aptInstall("firefox-esr");
  if (!existsSync(findFirefox() ?? ""))
    throw new Error("Firefox is missing. Install it (Debian: firefox-esr), or set FIREFOX_PATH to the executable.");
}

export async function requireWebKit() {
  const { findWebKit } = await finders();
  if (findWebKit() === undefined) await aptInstall("webkit2gtk-driver", "xvfb");
  if (findWebKit() === undefined)
    throw new Error("WebKitGTK or Xvfb is missing. On Debian or Ubuntu, install webkit2gtk-driver and xvfb.");
}

/**
 * Provides nginx and Caddy where possible, and warns about those that remain missing. That is not an error:
 * `e2e/node/proxies.test.ts` tests the proxies that it finds.
 */
export async function fetchProxies() {
  const { tsImport } = await import("tsx/esm/api");
  const { UNPACKED, findProxy } = await tsImport("../e2e/support/proxy-programs.ts", import.meta.url);
  const missing = () => ["nginx", "caddy"].filter((name) => findProxy(name) === undefined);
  // Unpacking is tried once, until `npm ci` deletes the folder.
  if (isDebian && !existsSync(UNPACKED)) await unpack(missing(), UNPACKED);
  for (const name of missing()) console.warn(`${name} is not installed, so its snippet in the manual is not tested.`);
}

async function unpack(missing, destination) {
  if (missing.length === 0) return;
  console.log(`Unpacking ${missing.join(" and ")} into ${destination} …`);
  const limit = { timeoutMs: 120_000, quiet: true };
  if (canUseApt) await run("apt-get", ["update", "-q"], limit);
  mkdirSync(destination, { recursive: true });
  for (const name of missing) {
    const folder = mkdtempSync(join(tmpdir(), "tabring-deb-"));
    // apt-get downloads into its working directory.
    await run("env", ["--chdir", folder, "apt-get", "download", "-q", name], limit);
    for (const file of readdirSync(folder)) await run("dpkg-deb", ["--extract", join(folder, file), destination]);
    rmSync(folder, { recursive: true });
  }
}
