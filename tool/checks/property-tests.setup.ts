/** Seeds all property tests, so that a failure can be reproduced on any machine. `vitest.config.ts` picks the seed. */

import * as fc from "fast-check";
import { inject } from "vitest";

declare module "vitest" {
  interface ProvidedContext {
    propertySeed: number;
  }
}

fc.configureGlobal({ seed: inject("propertySeed") });
