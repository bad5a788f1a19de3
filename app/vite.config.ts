import { fileURLToPath } from "node:url";
import { svelte } from "@sveltejs/vite-plugin-svelte";
import { defineConfig } from "vite";
import { supportedBrowsers } from "../tool/browsers/check.ts";
import { CSS_TARGET } from "../tool/browsers/minimum-versions.ts";
import { offlineBuild } from "./offline/offline-build.ts";

const here = fileURLToPath(new URL(".", import.meta.url));

export default defineConfig({
  root: here,
  // Relative addresses, so that the build works in any folder and behind a proxy with a path.
  base: "./",
  plugins: [
    svelte({ configFile: fileURLToPath(new URL("svelte.config.js", import.meta.url)) }),
    offlineBuild(),
    supportedBrowsers(),
  ],
  // Inline no assets, so that a strict Content-Security-Policy needs no exception.
  build: {
    outDir: "dist",
    emptyOutDir: true,
    // With the browsers as target, private fields would become slow WeakMaps. `supportedBrowsers` checks the result.
    target: "es2022",
    cssTarget: CSS_TARGET,
    assetsInlineLimit: 0,
    // The time that plugins take is no news to somebody who runs `npm start`.
    rolldownOptions: { checks: { bundlerTimings: false } },
    modulePreload: { polyfill: false },
  },
  server: { fs: { allow: [".."] } },
});
