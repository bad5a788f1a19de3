/** Implements the scenario commands that limit a node's line and count what it carries: `rate`, `count`, `traffic`. */

import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import { UNLIMITED, rateOf } from "../world/lines.ts";
import type { Simulator } from "../world/simulator.ts";
import { ScenarioError } from "./scenario-words.ts";

export class ScenarioTraffic {
  linksLost = 0;
  readonly #simulator: Simulator;
  readonly #bytes = { sent: new Map<NodeId, number>(), received: new Map<NodeId, number>() };
  /** Bytes by sender, receiver and kind of message. */
  readonly #flows = new Map<string, number>();

  constructor(simulator: Simulator) {
    this.#simulator = simulator;
  }

  setRate(node: NodeId, [up = "", down = up]: readonly string[]): void {
    if (this.#simulator.network.meter === undefined) this.restart();
    this.#simulator.network.setRate(node, up === "unlimited" ? UNLIMITED : rateOf(kbitOf(up), kbitOf(down)));
  }

  restart(): void {
    const simulator = this.#simulator;
    const { sent, received } = this.#bytes;
    for (const counts of [sent, received, this.#flows]) counts.clear();
    this.linksLost = 0;
    simulator.network.meter = (from, to, { kind }, bytes) => {
      add(sent, from, bytes);
      add(received, to, bytes);
      add(this.#flows, `${simulator.nameOf(from)} > ${simulator.nameOf(to)} ${kind}`, bytes);
    };
  }

  kibOf(node: NodeId, direction: "sent" | "received"): number {
    const bytes = this.#bytes[direction];
    // Otherwise every upper bound would hold.
    if (bytes.size === 0) throw new ScenarioError("nothing was counted: counting starts at the first `rate`");
    return Math.ceil((bytes.get(node) ?? 0) / 1_024);
  }

  /** The flows of at least 16 KiB, the largest first. */
  describe(): string[] {
    const large = [...this.#flows].filter(([, bytes]) => bytes >= 16_384).sort((a, b) => b[1] - a[1]);
    return large.map(([flow, bytes]) => `${flow}: ${Math.round(bytes / 1_024)} KiB`);
  }
}

function add<Key>(counts: Map<Key, number>, key: Key, bytes: number): void {
  counts.set(key, (counts.get(key) ?? 0) + bytes);
}

function kbitOf(word: string): number {
  const match = /^([1-9]\d*)(k|M)bit$/.exec(word);
  if (match === null) throw new ScenarioError(`expected a rate such as 100kbit or 1Mbit, but got "${word}"`);
  return Number(match[1]) * (match[2] === "M" ? 1_000 : 1);
}
