/** What the recorded build of version 4 (release 0.3.0) has for the simulator; see `version-3.d.ts`. */

import type { DynamoDbEngine } from "../../core/tables/serving/dynamodb-engine.ts";

export * from "./version-3.js";
export const engine: DynamoDbEngine;
