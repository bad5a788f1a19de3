/**
 * Gives simulated nodes the code that evaluates DynamoDB's requests, as the driver does: only when a node asks for it,
 * after a delay, and again after each restart.
 */

import { engine } from "../../core/dynamodb/engine.ts";
import type { Millis, NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import type { Tables } from "../../core/tables/tables.ts";
import type { Simulator } from "../world/simulator.ts";

/** How long loading takes, and whether it then fails, so that the node has to ask again. */
export type Loading = (node: NodeId) => { readonly delayMs: Millis; readonly fails?: boolean };

export class EngineLoader {
  readonly #simulator: Simulator;
  readonly #loading: Loading;
  readonly #inProgress = new WeakSet<Tables>();

  constructor(simulator: Simulator, loading: Loading) {
    this.#simulator = simulator;
    this.#loading = loading;
  }

  /** Call this after each step of a node. */
  onStep(node: NodeId): void {
    const tables = this.#simulator.tablesOf(node);
    if (tables?.wantsDynamoDb !== true) return;
    tables.wantsDynamoDb = false;
    if (this.#inProgress.has(tables)) return;
    this.#inProgress.add(tables);
    const { delayMs, fails = false } = this.#loading(node);
    this.#simulator.after(delayMs, () => {
      if (fails) this.#inProgress.delete(tables);
      else tables.dynamoDb = engine;
    });
  }
}
