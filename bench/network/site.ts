/** Prepares what all measurements share: the pages, built with Vite's defaults, and a certificate. */

import { execFileSync } from "node:child_process";
import { mkdirSync, writeFileSync } from "node:fs";
import { join, relative } from "node:path";
import { build } from "vite";
import { pathIn } from "../../tool/record/checkout-paths.mjs";

/** The server's address in each measurement's own network. The range is reserved for benchmarks (RFC 2544). */
export const HOST = "198.18.0.1";

const PAGES = {
  list: ["pages/list.ts"],
  files: ["pages/list.ts", "pages/files.ts"],
  "y-webrtc": ["../compare/pages/y-webrtc-list.js"],
  pouchdb: ["../compare/pages/pouchdb-list.js"],
};
export type PageName = keyof typeof PAGES;

export interface Site {
  /** Has `public/`, `cert.pem` and `key.pem`. */
  readonly folder: string;
  /** The path of the module `tabring/server`. */
  readonly server: string;
}

/** With `fromSources`, the checkout's package is not built, which is quicker but splits the pages into more files. */
export async function buildSite(
  folder: string,
  checkout: string,
  pages: Iterable<PageName>,
  fromSources: boolean,
): Promise<Site> {
  const moduleOf = (name: string): string => join(checkout, fromSources ? `${name}.ts` : `dist/${name}.js`);
  if (!fromSources) execFileSync("npm", ["run", "--silent", "prepare"], { cwd: checkout, stdio: ["ignore", 2, 2] });
  for (const name of pages) {
    const root = join(folder, "sources", name);
    const paths = PAGES[name].map((script) => relative(root, join(import.meta.dirname, script)));
    const scripts = paths.map((path) => `<script type="module" src="${path}"></script>`);
    mkdirSync(root, { recursive: true });
    writeFileSync(join(root, "index.html"), `<!doctype html><link rel="icon" href="data:,">${scripts.join("")}`);
    await build({
      root,
      base: "./",
      configFile: false,
      logLevel: "error",
      define: name === "pouchdb" ? { global: "globalThis" } : {},
      resolve: { alias: { "tabring/files": moduleOf("src/files"), tabring: moduleOf("src/index") } },
      build: { outDir: join(folder, "public", name) },
    });
  }
  const request = `req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout key.pem -out cert.pem`;
  const subject = ["-subj", `/CN=${HOST}`, "-addext", `subjectAltName=IP:${HOST}`];
  execFileSync("openssl", [...request.split(" "), ...subject], { cwd: folder, stdio: "pipe" });
  return { folder, server: moduleOf(pathIn(checkout, "src/server/store-server")) };
}
