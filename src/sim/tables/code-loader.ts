/**
 * Gives simulated nodes the code for DynamoDB's requests and for partitions, as the driver does: only when a node asks
 * for it, after a delay, and again after each restart.
 */

import { DynamoNode } from "../../core/dynamo-node.ts";
import { engine } from "../../core/dynamodb/engine.ts";
import type { NodeOptions } from "../../core/node.ts";
import type { Millis, NodeId } from "../../core/protocol/identifiers.ts";
import type { LazyCode } from "../../core/tables/lazy-code.ts";
import { partitionCode } from "../../core/tables/partitions/partition-code.ts";
import type { Simulator } from "../world/simulator.ts";

/** How long loading takes, and whether it then fails, so that the node has to ask again. */
export type Loading = (node: NodeId) => { readonly delayMs: Millis; readonly fails?: boolean };

/** A node that has to load the code for partitions, like one in a page. */
export class LazyNode extends DynamoNode {
  constructor(options: NodeOptions) {
    super(options);
    this.tables!.partitionCode.code = undefined;
  }
}

export class CodeLoader {
  readonly #simulator: Simulator;
  readonly #loading: Loading;

  constructor(simulator: Simulator, loading: Loading) {
    this.#simulator = simulator;
    this.#loading = loading;
  }

  /** Call this after each step of a node. */
  onStep(node: NodeId): void {
    const tables = this.#simulator.tablesOf(node);
    this.#serve(node, tables?.dynamoDb, engine);
    this.#serve(node, tables?.partitionCode, partitionCode);
  }

  #serve<Code>(node: NodeId, lazy: LazyCode<Code> | undefined, code: Code): void {
    if (lazy?.beginLoading() !== true) return;
    const { delayMs, fails = false } = this.#loading(node);
    this.#simulator.after(delayMs, () => lazy.endLoading(fails ? undefined : code));
  }
}
