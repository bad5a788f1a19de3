/** A Vite plugin that embeds the build id in the page and emits the service worker with the build's file list. */

import { createHash } from "node:crypto";
import { readFile } from "node:fs/promises";
import { transform } from "esbuild";
import type { Plugin } from "vite";

export function offlineBuild(): Plugin {
  return {
    name: "offline-build",
    apply: "build",
    enforce: "post",
    generateBundle: {
      order: "post",
      async handler(_, bundle) {
        const page = bundle["index.html"];
        if (page?.type !== "asset") throw new Error("The build has no index.html.");
        const html = String(page.source);
        const files = Object.keys(bundle)
          .filter((name) => name.startsWith("assets/"))
          .sort();
        const hash = createHash("sha256")
          .update(html + files.join())
          .digest("hex")
          .slice(0, 16);
        page.source = html.replace("<title>", `<meta name="tabring-build" content="${hash} ${Date.now()}" /><title>`);
        const worker = await readFile(new URL("cache-worker.ts", import.meta.url), "utf8");
        const define = { BUILD: JSON.stringify({ hash, files }) };
        const { code } = await transform(worker, { loader: "ts", format: "iife", define });
        this.emitFile({ type: "asset", fileName: "service-worker.js", source: code });
      },
    },
  };
}
