/** A ring of simulated nodes that starts fully formed, and the requests that the benchmark sends to it. */

import { setImmediate as turn } from "node:timers/promises";
import { Prng } from "../src/base/prng.ts";
import { defaultConfig, parametersFrom } from "../src/core/dynamo/protocol/config.ts";
import type { Key, NodeId, OperationId } from "../src/core/dynamo/protocol/identifiers.ts";
import type { ClientResult } from "../src/core/dynamo/protocol/message.ts";
import { standingView } from "../src/sim/world/preformed-view.ts";
import type { Simulator } from "../src/sim/world/simulator.ts";
import { Items, keyOf, range } from "./items.ts";

/** Long enough for the check at startup that a node holds no records of other nodes' partitions. */
const START_MS = 24_000;
const SLICE_MS = 100;
const REPORT_MS = 10_000;

export class SimulatedRing {
  readonly ids: readonly NodeId[];
  readonly #simulator: Simulator;
  readonly #linksMax: number;
  readonly #progress: (text: string) => void;
  readonly #random: Prng;
  #reportedAt = performance.now();
  #gets = 0;
  #found = 0;

  constructor(simulator: Simulator, nodes: number, linksMax: number, progress: (text: string) => void) {
    this.#simulator = simulator;
    this.#linksMax = linksMax;
    this.#progress = progress;
    this.#random = Prng.fromNumber(nodes);
    this.ids = range(0, nodes).map(() => this.#hex() as NodeId);
  }

  /** In a ring with more nodes than partitions, the extra nodes have no token. */
  async start(partitions: number): Promise<void> {
    this.#progress(`${this.ids.length} nodes start`);
    const members = this.ids.map((node) => ({ node, capacity: 1, zone: node }));
    const view = standingView(parametersFrom({ partitions }), members, this.#random);
    const shelves = { records: [], hints: [], history: [] };
    for (const id of this.ids) {
      const disk = { meta: { incarnation: 1, view, unopened: [] }, shelves, leaves: [] };
      this.#simulator.add({ ...this.#hostOf(id), disk });
    }
    await this.pass(START_MS);
  }

  addNewcomer(): NodeId {
    return this.#simulator.add(this.#hostOf(this.#hex() as NodeId));
  }

  /** A thousand nodes take minutes. Without progress reports, the runner would abort the measurement as stalled. */
  async pass(ms: number): Promise<void> {
    const simulator = this.#simulator;
    for (const end = simulator.now + ms; simulator.now < end; await turn()) {
      simulator.runUntil(Math.min(end, simulator.now + SLICE_MS));
      if (performance.now() - this.#reportedAt < REPORT_MS) continue;
      this.#reportedAt = performance.now();
      this.#progress(`${this.ids.length} nodes, ${(simulator.now / 1_000).toFixed(1)} simulated seconds`);
    }
  }

  /** Puts the item at a random node, and then gets it at another random node. */
  putAndGet(number: number, ended?: () => void): void {
    const [simulator, key] = [this.#simulator, keyOf(number) as Key];
    const operation = this.#hex() as OperationId;
    const write = { value: Items.of({}).next(number), context: [], operation, at: 1, w: undefined };
    const read = (result: ClientResult | undefined): void => {
      this.#gets++;
      if (result?.outcome === "got" && result.set.siblings.length > 0) this.#found++;
      ended?.();
    };
    simulator.put(this.#random.pick(this.ids)!, key, write, {}, () =>
      simulator.after(0, () => simulator.get(this.#random.pick(this.ids)!, key, {}, read)),
    );
  }

  /** Runs until this many gets have ended. Rejects unless all of them found their item. */
  async untilRead(gets: number): Promise<void> {
    while (this.#gets < gets) await this.pass(20);
    if (this.#found < gets) throw new Error(`${gets - this.#found} gets did not find what was put just before.`);
  }

  #hex(): string {
    return range(0, 4)
      .map(() => this.#random.uint32().toString(16).padStart(8, "0"))
      .join("");
  }

  #hostOf(id: NodeId) {
    return {
      id,
      name: id,
      config: { ...defaultConfig, zone: id, linksMax: this.#linksMax },
      seeds: this.ids.slice(0, 1),
    };
  }
}
