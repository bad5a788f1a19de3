/** What the recorded build of version 4 (release 0.3.0) has for the simulator; see `version-3.d.ts`. */

export * from "./version-3.js";
