/** How `dynamodbConfig` finds the injector that a test has given a store, without importing any code for faults. */

import type { Injector } from "./injector.ts";

/** A registered symbol, because the two entry points may come from different bundles. */
export const INJECTOR = Symbol.for("tabring.dynamodb-injector");

export interface WithInjector {
  [INJECTOR]?: Injector;
}
