/** The parts of a store that `listBuckets` reads. */

import type { Device } from "../offline/device.ts";
import type { StoreHost } from "./parts.ts";

export type StoreInternals = readonly [host: StoreHost, device: Device];
