/**
 * `npm test` loads this into every Node process. Node 20 optimises functions so early that tests and tools spend a
 * quarter of their time compiling. Later versions have a cheaper compiler for that, and lack the first flag.
 */

import { setFlagsFromString } from "node:v8";

if (process.versions.node.startsWith("20.")) {
  setFlagsFromString("--interrupt-budget=300000");
  setFlagsFromString("--semi-space-growth-factor=8");
}
