/** What the recorded build of version 5 (release 0.4.0) has for the simulator; see `version-3.d.ts`. */

export * from "./version-4.js";
