/** The nodes of the recorded builds of release 0.4.0 and later. */

import type { NodeOptions } from "../../core/node.ts";
import type { DynamoDbEngine } from "../../core/tables/serving/dynamodb-engine.ts";
import * as version5 from "./version-5.js";
import * as version6 from "./version-6.js";

/** When `../tables/engine-loader.ts` assigns the current DynamoDB engine, the node gets the release's own instead. */
function nodeOf(recorded: typeof version5): typeof version5.DynamoNode {
  return class extends recorded.DynamoNode {
    constructor(options: NodeOptions) {
      super(options);
      let engine: DynamoDbEngine | undefined;
      Object.defineProperty(this.tables, "dynamoDb", {
        get: () => engine,
        set: () => {
          engine = recorded.engine;
        },
      });
    }
  };
}

/** The previous release, 0.5.0, which random seeds mix with the current build. */
export const DynamoNode = nodeOf(version6);
/** Release 0.4.0, for scenarios and fixed tests. */
export const Version5Node = nodeOf(version5);
