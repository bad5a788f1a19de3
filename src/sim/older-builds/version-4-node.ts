/** The node of the recorded build of release 0.3.0, adapted to the way in which the simulator loads code today. */

import type { DynamoDbEngine } from "../../core/tables/serving/dynamodb-engine.ts";
import type { NodeOptions } from "../../core/node.ts";
import * as recorded from "./version-4.js";

/**
 * That release asks for the DynamoDB engine with `dynamoDb.request()`, whereas `../tables/engine-loader.ts` watches
 * `wantsDynamoDb` and then assigns the current engine. The assignment gives this node the release's own engine.
 */
export class DynamoNode extends recorded.DynamoNode {
  constructor(options: NodeOptions) {
    super(options);
    const tables = this.tables!;
    let engine: DynamoDbEngine | undefined;
    const request = (): DynamoDbEngine | undefined => {
      tables.wantsDynamoDb = engine === undefined;
      return engine;
    };
    Object.defineProperty(tables, "dynamoDb", {
      get: () => ({ request }),
      set: () => {
        engine = recorded.engine;
      },
    });
  }
}
