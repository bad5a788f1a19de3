/** Finds a Chromium for the tests and says how to start it. `test.mjs` installs one if there is none. */

import { existsSync } from "node:fs";
import { join } from "node:path";
import { chromium, type LaunchOptions } from "@playwright/test";

/** The environment variable that names the browser to use. It is looked at first. */
export const CHROMIUM_PATH = "CHROMIUM_PATH";

/** The usual places of Chromium, Chrome and Edge. */
function systemPlaces(): readonly string[] {
  switch (process.platform) {
    case "darwin":
      return ["Chromium", "Google Chrome", "Microsoft Edge"].map(
        (name) => `/Applications/${name}.app/Contents/MacOS/${name}`,
      );
    case "win32":
      return ["ProgramFiles", "ProgramFiles(x86)", "LocalAppData"].flatMap((variable) => {
        const folder = process.env[variable];
        return folder === undefined
          ? []
          : [
              "Google\\Chrome\\Application\\chrome.exe",
              "Chromium\\Application\\chrome.exe",
              "Microsoft\\Edge\\Application\\msedge.exe",
            ].map((place) => join(folder, place));
      });
    default: {
      const names = [
        "chromium",
        "chromium-browser",
        "google-chrome",
        "google-chrome-stable",
        "chrome",
        "microsoft-edge",
      ];
      const folders = [
        ...(process.env["PATH"] ?? "").split(":").filter((folder) => folder !== ""),
        "/usr/bin",
        "/snap/bin",
      ];
      return names.flatMap((name) => folders.map((folder) => join(folder, name)));
    }
  }
}

export interface FoundBrowser {
  /** Says in words which of the three ways found it. */
  readonly source: string;
  readonly launch: Pick<LaunchOptions, "executablePath" | "channel">;
}

/**
 * Looks at `CHROMIUM_PATH`, then at Playwright's own download, then at the system's browsers. Undefined if
 * there is none; throws if `CHROMIUM_PATH` names no file.
 */
export function findChromium(): FoundBrowser | undefined {
  const named = process.env[CHROMIUM_PATH];
  if (named !== undefined && named !== "") {
    if (!existsSync(named)) throw new Error(`${CHROMIUM_PATH} names ${named}, but there is no such file.`);
    return { source: `${CHROMIUM_PATH}: ${named}`, launch: { executablePath: named } };
  }
  // Playwright names the place of its full browser even if it was not downloaded. By default it starts
  // another one, the headless shell.
  if (existsSync(chromium.executablePath()))
    return { source: `Playwright's download: ${chromium.executablePath()}`, launch: { channel: "chromium" } };
  const found = systemPlaces().find((place) => existsSync(place));
  return found === undefined ? undefined : { source: `the system's: ${found}`, launch: { executablePath: found } };
}

/**
 * The options with which Playwright and Vitest start the browser. WebRTC between tabs of one machine needs no
 * flag, because its `*.local` candidates connect.
 *
 * The headless shell is the same engine without windows and toolbars, and needs less of the processor. Tests of the
 * back/forward cache, of settings and of killed processes ask for the whole browser.
 */
export function chromiumLaunch(wanted: "shell" | "whole" = "shell"): LaunchOptions {
  const found = findChromium();
  if (found === undefined)
    throw new Error(
      `No Chromium was found. Run "npm test", which installs one where it can, ` +
        `or "npx playwright install chromium", or install Chrome or Chromium, or set ${CHROMIUM_PATH} to one.`,
    );
  const shell = `${found.launch.executablePath}-headless-shell`;
  const takesShell = wanted === "shell" && !process.env[CHROMIUM_PATH] && existsSync(shell);
  return {
    ...(takesShell ? { executablePath: shell } : found.launch),
    args: [
      "--disable-background-networking",
      "--disable-component-update",
      "--disable-sync",
      "--no-first-run",
      "--disable-quic",
    ],
  };
}

/** For tests that measure nothing. Their tabs close before optimised code has paid for its compilation. */
export function briefLaunch(...flags: readonly string[]): LaunchOptions {
  const { args = [], ...launch } = chromiumLaunch();
  const engine = "--no-turbofan --invocation-count-for-maglev=3000 --min-semi-space-size=16";
  return { ...launch, args: [...args, `--js-flags=${engine}`, ...flags] };
}
