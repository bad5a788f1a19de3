/**
 * A shop on a simulated cluster, for figures that measure what clients see. Clients read a cart, change it and write it
 * with the context of that read. Each request goes to a random running member, as if through a load balancer with no
 * overhead. A write prefers the node that replied first to the read as its coordinator, as in the paper (section 5).
 *
 * Limits: failed requests are reported, not retried.
 */

import { utf8Encode } from "../../../base/bytes.ts";
import { Prng } from "../../../base/prng.ts";
import { type Config, parametersFrom } from "../../../core/dynamo/protocol/config.ts";
import type { Key, Millis, NodeId, OperationId } from "../../../core/dynamo/protocol/identifiers.ts";
import type { ClientResult } from "../../../core/dynamo/protocol/message.ts";
import { DynamoNode } from "../../../core/dynamo-node.ts";
import { Simulator } from "../../world/simulator.ts";
import type { NetworkProfile } from "../../world/virtual-network.ts";
import type { StorageProfile } from "../../world/virtual-storage.ts";

const PARTITIONS = 64;
const SETTLE_MS: Millis = 30_000;
/** This many clients fill the carts in parallel. */
const FILLERS = 4;

export type Got = Extract<ClientResult, { readonly outcome: "got" }>;
export type Put = Extract<ClientResult, { readonly outcome: "put" }>;

export interface ShopOptions {
  readonly members: number;
  readonly config: Config;
  readonly network: NetworkProfile;
  readonly storage: StorageProfile;
}

export class Shop {
  readonly simulator: Simulator;
  readonly members: readonly NodeId[];
  readonly prng: Prng;

  /** Starts the cluster and waits until its members know each other. */
  constructor(seed: number, { members, config, network, storage }: ShopOptions) {
    this.prng = Prng.fromNumber(seed);
    this.simulator = new Simulator(seed, { makeNode: (options) => new DynamoNode(options), network, storage });
    const found = parametersFrom({ n: 3, r: 2, w: 2, partitions: PARTITIONS });
    const founder = this.simulator.add({ name: "n0", config, found, seeds: [] });
    for (let i = 1; i < members; i++) this.simulator.add({ name: `n${i}`, config, seeds: [founder] });
    this.simulator.runUntil(SETTLE_MS);
    this.members = this.simulator.nodes;
  }

  /** Writes to each of these carts, and returns when all writes are acknowledged. */
  fill(carts: readonly Key[]): void {
    let [next, filled] = [0, 0];
    const fillOne = (): void => {
      const cart = carts[next++];
      if (cart === undefined) return;
      this.write(cart, undefined, (put) => {
        if (put === undefined) throw new Error(`${cart} could not be filled in a run without faults`);
        filled++;
        fillOne();
      });
    };
    for (let i = 0; i < FILLERS; i++) fillOne();
    while (filled < carts.length) this.simulator.step();
  }

  /** Reads a cart. Calls `answered` once, with undefined if the read failed or no node is running. */
  read(cart: Key, answered: (got: Got | undefined, tookMs: Millis) => void): void {
    const from = this.simulator.now;
    const member = this.prng.pick(this.simulator.running);
    if (member === undefined) this.simulator.after(0, () => answered(undefined, 0));
    else
      this.simulator.get(member, cart, {}, (result) =>
        answered(result?.outcome === "got" ? result : undefined, this.simulator.now - from),
      );
  }

  /** Writes a cart with the context of the read `seen`. Calls `answered` as `read` does. Returns the operation id. */
  write(cart: Key, seen: Got | undefined, answered: (put: Put | undefined, tookMs: Millis) => void): OperationId {
    const from = this.simulator.now;
    const operation = this.prng.hex(16) as OperationId;
    const member = this.prng.pick(this.simulator.running);
    if (member === undefined) {
      this.simulator.after(0, () => answered(undefined, 0));
      return operation;
    }
    const write = { value: utf8Encode(cart), context: seen?.set.clock ?? [], operation, at: 0, w: undefined };
    this.simulator.put(member, cart, write, { prefer: seen?.first }, (result) =>
      answered(result?.outcome === "put" ? result : undefined, this.simulator.now - from),
    );
    return operation;
  }

  /**
   * Samples a pause from zero to twice the mean, in sixteenths of a millisecond so that it is exact on every machine.
   */
  gap(meanMs: Millis): Millis {
    return this.prng.below(2 * Math.round(meanMs * 16) + 1) / 16;
  }
}
