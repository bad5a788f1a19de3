/** Unit tests in one run: in Node, and in a browser with its own IndexedDB, locks and WebRTC. */

import { readFileSync, readdirSync } from "node:fs";
import { availableParallelism } from "node:os";
import { fileURLToPath } from "node:url";
import { svelte } from "@sveltejs/vite-plugin-svelte";
import { playwright } from "@vitest/browser-playwright";
import { defineConfig } from "vitest/config";
import type { BrowserConfigOptions } from "vitest/node";
import { chromiumLaunch } from "./e2e/support/browser.ts";
import { ENTRY_POINTS } from "./tool/package/entry-points.ts";
import { pageSnippets } from "./tool/docs/page-snippets.ts";

// Otherwise Vite finds these packages in the first run on a fresh machine, and reloads the page under a test.
const optimizeDeps = {
  include: [
    "svelte/reactivity",
    "@noble/ciphers/chacha.js",
    "@noble/ciphers/utils.js",
    "@noble/hashes/hkdf.js",
    "@noble/hashes/hmac.js",
    "@noble/hashes/legacy.js",
    "@noble/hashes/sha2.js",
    "fast-check",
    "idb",
    "simple-peer/simplepeer.min.js",
    "valibot",
    "keyv",
    "react",
    "react-dom/client",
    "unstorage",
    "y-protocols/awareness",
    "yjs",
  ],
};

const chromium = (): BrowserConfigOptions => ({
  enabled: true,
  headless: true,
  screenshotFailures: false,
  provider: playwright({ launchOptions: chromiumLaunch() }),
  instances: [{ browser: "chromium" }],
});

/** Tests that only compute. `npm test` runs them in Chromium, which starts slowly but is faster than Node 20. */
function pureTests(): string[] {
  if (process.env["TABRING_PURE_IN_BROWSER"] !== "1") return [];
  return ["src/core", "src/lab", "src/paper", "src/reconcile", "src/sim", "src/wire", "app/lab"]
    .flatMap((folder) => readdirSync(folder, { recursive: true, encoding: "utf8" }).map((name) => `${folder}/${name}`))
    .filter((path) => /^[^.]+\.test\.ts$/.test(path) && !/"node:|\bBuffer\b/.test(readFileSync(path, "utf8")))
    .map((path) => path.replaceAll("\\", "/"));
}

const pure = pureTests();

/** The examples import the package by its name. */
const ownPackage = Object.entries(ENTRY_POINTS).map(([name, path]) => ({
  find: new RegExp(`^${name}$`),
  replacement: fileURLToPath(new URL(path, import.meta.url)),
}));
const react18 = [{ find: /^(react|react-dom)(\/.*)?$/, replacement: "$1-18$2" }];

export default defineConfig({
  test: {
    // Long enough for property tests on a slow machine. A test that hangs still fails.
    testTimeout: 120_000,
    // Vitest leaves one core free by default.
    maxWorkers: availableParallelism(),
    restoreMocks: true,
    setupFiles: ["./tool/checks/property-tests.setup.ts"],
    unstubGlobals: true,
    projects: [
      {
        extends: true,
        plugins: [svelte({ configFile: false }), pageSnippets("node")],
        resolve: { alias: ownPackage },
        test: {
          name: "node",
          environment: "node",
          // Files share a process and load common modules once, which takes a third of the time. It is safe because
          // the modules keep nothing but caches.
          isolate: false,
          include: ["{src,signaling,app,e2e,bench,tool}/**/*.test.ts"],
          exclude: ["**/*.browser.test.ts", "**/node_modules/**", "**/dist/**", ...pure],
        },
      },
      {
        extends: true,
        plugins: [pageSnippets("browser")],
        optimizeDeps,
        test: {
          name: "browser",
          include: ["{src,app}/**/*.browser.test.ts", "tool/docs/page-snippets-run.test.ts"],
          browser: chromium(),
        },
      },
      {
        extends: true,
        resolve: { alias: [...ownPackage, ...react18] },
        optimizeDeps: {
          entries: ["src/bindings/react.test.ts", "src/bindings/react.browser.test.ts"],
          include: ["react/jsx-dev-runtime", "fast-check", "simple-peer/simplepeer.min.js"],
        },
        test: {
          name: "react-18",
          include: ["src/bindings/react.test.ts", "src/bindings/react.browser.test.ts"],
          browser: chromium(),
        },
      },
      { extends: true, optimizeDeps, test: { name: "pure", include: pure, isolate: false, browser: chromium() } },
    ],
  },
});
