import { fileURLToPath } from "node:url";
import { svelte } from "@sveltejs/vite-plugin-svelte";
import { defineConfig } from "vite";
import { supportedBrowsers } from "../tool/browsers/check.ts";
import { CSS_TARGET } from "../tool/browsers/minimum-versions.ts";
import { withSlimSimplePeer } from "../tool/package/slim-simple-peer.ts";
import { demoManual } from "../tool/site/demo-manual.ts";
import { offlineBuild } from "./offline/offline-build.ts";
import { shopChunks } from "./shop-chunks.ts";

const here = fileURLToPath(new URL(".", import.meta.url));

export default defineConfig({
  root: here,
  // Relative URLs let the build work in any folder, and behind a proxy that adds a path prefix.
  base: "./",
  plugins: [
    svelte({ configFile: fileURLToPath(new URL("svelte.config.js", import.meta.url)) }),
    withSlimSimplePeer(),
    demoManual(),
    offlineBuild(),
    // This check takes a third of the build's time and does not change the output, so `npm start` omits it.
    process.env["TABRING_OMIT_BROWSER_CHECK"] !== "1" && supportedBrowsers(),
  ],
  build: {
    outDir: "dist",
    emptyOutDir: true,
    // Targeting the minimum browsers would compile private fields to slow WeakMaps. Instead, `supportedBrowsers`
    // checks that those browsers can run the output.
    target: "es2022",
    cssTarget: CSS_TARGET,
    // Inlined assets would need an exception in a strict Content-Security-Policy.
    assetsInlineLimit: 0,
    // Warnings about slow plugins would only distract from the output of `npm start`.
    // Legal comments stay, because they hold the licence of simple-peer.
    rolldownOptions: {
      checks: { bundlerTimings: false },
      output: {
        comments: { legal: true },
        codeSplitting: { groups: [shopChunks()] },
      },
    },
    modulePreload: { polyfill: false },
  },
  server: { fs: { allow: [".."] } },
});
