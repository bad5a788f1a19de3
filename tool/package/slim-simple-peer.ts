/**
 * Builds simple-peer as an ES module without the polyfills of Node's streams, which are four fifths of its prebuilt
 * bundle, and without the features that Tabring does not use. The package, the demo and the browser tests use this
 * module wherever the source imports that bundle.
 *
 * A bundler cannot remove them itself, because the peer's class extends the stream, and unused methods are never
 * dropped.
 */

import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { type Plugin, transformWithOxc } from "vite";

export const PREBUILT = "simple-peer/simplepeer.min.js";

/** The names that simple-peer gives its imports. `queueMicrotask` is a global, and only the stream uses `Buffer`. */
const IMPORTED = "debug getBrowserRTC randombytes stream queueMicrotask errCode { Buffer }";
const REQUIRE = /^const (.+) = require\(.*\n/gm;
/** Patterns suffice, because simple-peer is formatted in the "standard" style. */
const METHOD = /^ {2}(\w+) \(.*\) \{\n[^]*?^ {2}\}$/gm;
const DEBUG_CALL = /^ +this\._debug\([^]*?\)\n/gm;

/** The methods that are left empty, because `simple-peer-connection.ts` only negotiates a data channel. */
const UNUSED = new Set([
  // Audio and video.
  ...["addStream", "addTrack", "addTransceiver", "removeStream", "removeTrack", "replaceTrack"],
  ...["_onTrack", "_requestMissingTransceivers"],
  // The stream.
  ...["_onFinish", "_onInterval", "_write"],
  // These poll each new connection's statistics for the event `connect`. Tabring waits for the channel's `open`.
  ...["_maybeReady", "getStats"],
  "_debug",
]);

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
    withoutUnused(source).replaceAll(REQUIRE, "").replace("module.exports = Peer", "export default Peer"),
  ].join("\n");
}

function withoutUnused(source: string): string {
  return source
    .replaceAll(METHOD, (method, name: string) => (UNUSED.has(name) ? `  ${name} () {}` : method))
    .replaceAll(DEBUG_CALL, "");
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
