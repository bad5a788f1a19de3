/** Finds the browsers for the tests and provides launch options. `tool/install-browsers.mjs` installs missing ones. */

import { existsSync, readdirSync } from "node:fs";
import { delimiter, join } from "node:path";
import { chromium, type LaunchOptions } from "@playwright/test";

/** The environment variable that selects the browser. It takes precedence over any installed browser. */
export const CHROMIUM_PATH = "CHROMIUM_PATH";

const PATH = (process.env["PATH"] ?? "").split(delimiter).filter((folder) => folder !== "");

/** The usual install locations of Chromium, Chrome and Edge. */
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
      const folders = [...PATH, "/usr/bin", "/snap/bin"];
      return names.flatMap((name) => folders.map((folder) => join(folder, name)));
    }
  }
}

export interface FoundBrowser {
  /** Describes where the browser was found, for the log. */
  readonly source: string;
  readonly launch: Pick<LaunchOptions, "executablePath" | "channel">;
}

/**
 * Tries `CHROMIUM_PATH`, then Playwright's own download, then the system's browsers. Returns undefined if there is no
 * browser, and throws if `CHROMIUM_PATH` is set to a file that does not exist.
 */
export function findChromium(): FoundBrowser | undefined {
  const named = process.env[CHROMIUM_PATH];
  if (named !== undefined && named !== "") {
    if (!existsSync(named)) throw new Error(`${CHROMIUM_PATH} is set to ${named}, which does not exist.`);
    return { source: `${CHROMIUM_PATH}: ${named}`, launch: { executablePath: named } };
  }
  // Playwright returns the path of its full browser even if it has not been downloaded. `channel` selects that browser,
  // because by default Playwright starts its headless shell.
  if (existsSync(chromium.executablePath()))
    return { source: `Playwright's download: ${chromium.executablePath()}`, launch: { channel: "chromium" } };
  const found = systemPlaces().find((place) => existsSync(place));
  return found === undefined ? undefined : { source: `the system: ${found}`, launch: { executablePath: found } };
}

/**
 * The launch options for Playwright and Vitest. WebRTC between tabs on one machine needs no flags, because the
 * `*.local` ICE candidates connect.
 *
 * The headless shell is the same engine without windows and toolbars, and uses less CPU. Tests of the back/forward
 * cache, of browser settings and of killed processes need the full browser, and pass "whole".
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

/**
 * Launch options for tests that measure nothing. Their tabs are too short-lived to benefit from V8's optimizing
 * compiler, so it is turned off.
 */
export function briefLaunch(...flags: readonly string[]): LaunchOptions {
  const { args = [], ...launch } = chromiumLaunch();
  const engine = "--no-turbofan --invocation-count-for-maglev=3000 --min-semi-space-size=16";
  return { ...launch, args: [...args, `--js-flags=${engine}`, ...flags] };
}

const onPath = (name: string): string | undefined =>
  PATH.map((folder) => join(folder, name)).find((path) => existsSync(path));

/** Returns `FIREFOX_PATH`, or else the path of an installed Firefox, or undefined if there is none. */
export function findFirefox(): string | undefined {
  const elsewhere = [
    "/Applications/Firefox.app/Contents/MacOS/firefox",
    join(process.env["ProgramFiles"] ?? "", "Mozilla Firefox", "firefox.exe"),
  ];
  return (
    process.env["FIREFOX_PATH"] ??
    onPath("firefox-esr") ??
    onPath("firefox") ??
    elsewhere.find((path) => existsSync(path))
  );
}

/** Returns the three programs that a test in WebKitGTK needs, or undefined if one of them is not installed. */
export function findWebKit(): { driver: string; display: string; browser: string } | undefined {
  const [driver, display] = [onPath("WebKitWebDriver"), onPath("Xvfb")];
  if (driver === undefined || display === undefined) return undefined;
  const browser = ["/usr/libexec", ...readdirSync("/usr/lib").map((name) => join("/usr/lib", name))]
    .flatMap((folder) => ["webkit2gtk-4.1", "webkit2gtk-4.0"].map((name) => join(folder, name, "MiniBrowser")))
    .find((path) => existsSync(path));
  return browser === undefined ? undefined : { driver, display, browser };
}
