/** Unit tests. Most run in Node; those that need real IndexedDB, Web Locks or WebRTC run in Chromium. */

import { rmSync } from "node:fs";
import { availableParallelism, tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { svelte } from "@sveltejs/vite-plugin-svelte";
import { playwright } from "@vitest/browser-playwright";
import { defineConfig } from "vitest/config";
import type { BrowserConfigOptions } from "vitest/node";
import { chromiumLaunch } from "./e2e/support/browser.ts";
import { FULL } from "./e2e/support/full.ts";
import { ENGINE_FLAGS } from "./src/sim/engine-flags.mjs";
import { ENTRY_POINTS, NODE_ENTRY_POINTS } from "./tool/package/entry-points.ts";
import { withSlimSimplePeer } from "./tool/package/slim-simple-peer.ts";
import { pageSnippets } from "./tool/docs/page-snippets.ts";
import { plainExports } from "./tool/suites/plain-exports.ts";
import { excludedFiles } from "./tool/suites/unit-suites.ts";

// Without this list, Vite discovers these packages during the first run on a machine, and reloads the page mid-test.
const optimizeDeps = {
  include: [
    "svelte",
    "svelte/reactivity",
    "zod",
    "@aws-sdk/client-dynamodb",
    "@aws-sdk/client-dynamodb-streams",
    "@aws-sdk/lib-dynamodb",
    "@noble/ciphers/chacha.js",
    "@noble/ciphers/utils.js",
    "@noble/curves/abstract/modular.js",
    "@noble/curves/abstract/montgomery.js",
    "@noble/hashes/hkdf.js",
    "@noble/hashes/hmac.js",
    "@noble/hashes/legacy.js",
    "@noble/hashes/sha2.js",
    "@noble/hashes/utils.js",
    "@tanstack/db",
    "@tanstack/react-db",
    "fast-check",
    "fractional-indexing",
    "idb",
    "jsonc-parser",
    "valibot",
    "keyv",
    "react",
    "react-dom",
    "react-dom/client",
    "unstorage",
    "y-protocols/awareness",
    "yjs",
  ],
};

// No test may put a default data folder into the real home folder. The workers and their children inherit this.
const dataHome = (process.env["XDG_DATA_HOME"] = join(tmpdir(), `tabring-data-home-${process.pid}`));
process.once("exit", () => rmSync(dataHome, { recursive: true, force: true }));

const chromium = (): BrowserConfigOptions => ({
  enabled: true,
  headless: true,
  screenshotFailures: false,
  provider: playwright({ launchOptions: chromiumLaunch() }),
  instances: [{ browser: "chromium" }],
});

/** Property tests are deterministic by default. `npm run test:long` sets PROPERTY_SEED to a new number every day. */
const propertySeed = Number(process.env["PROPERTY_SEED"] ?? 2_007);
if (!Number.isSafeInteger(propertySeed)) throw new Error("PROPERTY_SEED must be an integer.");

/** The test commands set TABRING_SUITE, because Vitest's `--exclude` flag has no effect on projects. */
const exclude = ["**/node_modules/**", "**/dist/**", ...excludedFiles(process.env["TABRING_SUITE"])];

/** The examples import the package by its name. */
const aliasesOf = (entries: typeof ENTRY_POINTS) =>
  Object.entries(entries).map(([name, path]) => ({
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
    provide: { propertySeed, isFullSize: FULL },
    unstubGlobals: true,
    coverage: {
      provider: "v8",
      // Report on the library and the server. The simulator, the lab and the paper's experiments are not shipped.
      include: ["{src,signaling,cli,playwright}/**/*.ts"],
      exclude: ["src/sim/**", "**/*.d.ts", "{src/*/**,signaling,cli}/testing/**"],
      reporter: ["text-summary", "html"],
      reportOnFailure: true,
    },
    projects: [
      {
        extends: true,
        plugins: [svelte({ configFile: false }), pageSnippets("node"), plainExports()],
        resolve: { alias: aliasesOf(NODE_ENTRY_POINTS) },
        test: {
          name: "node",
          environment: "node",
          // Test files share a process and load common modules only once, which is three times as fast. This is safe
          // because the only module-level state is caches, and the cryptography that a setup file resets.
          isolate: false,
          execArgv: [...ENGINE_FLAGS],
          setupFiles: ["./tool/checks/host-crypto.setup.ts", "./tool/checks/pending-loads.setup.ts"],
          include: ["{src,signaling,cli,playwright,app,e2e,bench,tool}/**/*.test.ts"],
          exclude: ["**/*.browser.test.ts", ...exclude],
        },
      },
      {
        extends: true,
        plugins: [svelte({ configFile: false }), pageSnippets("browser"), withSlimSimplePeer()],
        optimizeDeps,
        test: {
          name: "browser",
          // Otherwise the browser loads the whole library again for each file.
          isolate: false,
          include: ["{src,app}/**/*.browser.test.ts", "tool/docs/page-snippets-run.test.ts"],
          exclude,
          browser: chromium(),
        },
      },
      {
        extends: true,
        resolve: { alias: [...aliasesOf(ENTRY_POINTS), ...react18] },
        optimizeDeps: {
          entries: ["src/client/bindings/react.test.ts", "src/client/bindings/react.browser.test.ts"],
          include: ["react/jsx-dev-runtime", "fast-check", "simple-peer/simplepeer.min.js"],
        },
        test: {
          name: "react-18",
          include: ["src/client/bindings/react.test.ts", "src/client/bindings/react.browser.test.ts"],
          exclude,
          browser: chromium(),
        },
      },
    ],
  },
});
