/** The parts of a store that `listBuckets`, `forgetCluster` and `tabring/inspector` use. They are no API. */

import type { Device } from "../offline/device.ts";
import type { StoreHost } from "./parts.ts";

/** A registered symbol, because the store and the inspector may come from different bundles. */
export const INTERNALS = Symbol.for("tabring.internals");

export type StoreInternals = readonly [
  host: StoreHost,
  device: Device,
  /** Its keys are the names that the application has passed to `store.table`. */
  tables: ReadonlyMap<string, unknown>,
];
