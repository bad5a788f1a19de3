/**
 * What the recorded build of version 3 has for the simulator; see `version-1.d.ts`. The file also exports a whole
 * store, whose types lie above this folder: `src/client/testing/recorded-store.ts` adds them.
 */

import type { NodeOptions } from "../../core/node.ts";
import type { SimulatedNode } from "../world/simulator-options.ts";

export * from "./version-2.js";
export const DynamoClient: new (options: NodeOptions) => SimulatedNode;
