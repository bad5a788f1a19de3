/**
 * Builds simple-peer as an ES module without the polyfills of Node's streams, which are four fifths of its prebuilt
 * bundle. The package, the demo and the browser tests use this module wherever the source imports that bundle.
 */

import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { type Plugin, transformWithOxc } from "vite";

export const PREBUILT = "simple-peer/simplepeer.min.js";

/** The names that simple-peer gives its imports. `queueMicrotask` is a global, and only the stream uses `Buffer`. */
const IMPORTED = "debug getBrowserRTC randombytes stream queueMicrotask errCode { Buffer }";
const REQUIRE = /^const (.+) = require\(.*\n/gm;

export async function slimSimplePeer(): Promise<string> {
  const { resolve } = createRequire(import.meta.url);
  const read = (name: string): string => readFileSync(resolve(name), "utf8");
  const source = read("simple-peer/index.js");
  if ([...source.matchAll(REQUIRE)].map(([, name]) => name).join(" ") !== IMPORTED)
    throw new Error("simple-peer has changed its imports. Update tool/package/simple-peer-stand-ins.ts.");
  const standIns = await transformWithOxc(read("./simple-peer-stand-ins.ts"), "stand-ins.ts", { target: "es2022" });
  return [
    `/*! simple-peer\n\n${read("simple-peer/LICENSE").trim()}\n*/`,
    standIns.code.replaceAll(/^export /gm, ""),
    source.replaceAll(REQUIRE, "").replace("module.exports = Peer", "export default Peer"),
  ].join("\n");
}

/** For builds and tests that start from the source. */
export function withSlimSimplePeer(): Plugin {
  // Without the folder, the chunk's name would begin with an underscore, and GitHub Pages would not serve it.
  const id = "\0slim/simple-peer";
  return {
    name: "slim-simple-peer",
    enforce: "pre",
    resolveId: { filter: { id: /^simple-peer\// }, handler: (from) => (from === PREBUILT ? id : undefined) },
    load: { filter: { id: new RegExp(`^${id}$`) }, handler: slimSimplePeer },
  };
}
