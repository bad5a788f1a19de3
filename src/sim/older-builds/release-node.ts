/** The node of the recorded build of the previous release, 0.4.0. */

import type { NodeOptions } from "../../core/node.ts";
import type { DynamoDbEngine } from "../../core/tables/serving/dynamodb-engine.ts";
import * as recorded from "./version-5.js";

/** When `../tables/engine-loader.ts` assigns the current DynamoDB engine, this node gets the release's own instead. */
export class DynamoNode extends recorded.DynamoNode {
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
}
