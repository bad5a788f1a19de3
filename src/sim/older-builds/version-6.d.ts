/** What the recorded build of version 6 (release 0.5.0) has for the simulator; see `version-3.d.ts`. */

export * from "./version-4.js";
