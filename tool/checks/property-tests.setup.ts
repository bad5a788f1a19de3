/** Gives property tests a fixed seed, so that a failure can be repeated on every machine. */

import fc from "fast-check";

fc.configureGlobal({ seed: 2_007 });
