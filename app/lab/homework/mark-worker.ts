/** Replays assignments off the main thread, so that a long run does not freeze the lecturer's page. */

import type { MarkRequest } from "./mark.ts";

// Run links use lib0's base64, which takes Node's `Buffer` unless these two globals exist when lib0 is loaded.
Object.assign(globalThis, { window: globalThis, document: {} });
const loaded = import("./mark.ts");

addEventListener("message", ({ data }: MessageEvent<MarkRequest>) => {
  loaded.then(({ markAssignment }) => postMessage(markAssignment(data))).catch(reportError);
});
