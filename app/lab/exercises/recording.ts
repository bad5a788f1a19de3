/** Plays a history on simulated nodes, one request at a time, and keeps what is needed to replay it in the lab. */

import type { Key, Millis, NodeId } from "../../../src/core/protocol/identifiers.ts";
import { Timeline } from "../../../src/lab/time/timeline.ts";
import type { LabAction, PutContext } from "../../../src/lab/worlds/actions.ts";
import { type LabOptions, defaultLabOptions } from "../../../src/lab/worlds/options.ts";
import type { Counterexample } from "./exercise.ts";

export const NODE_NAMES = ["a", "b", "c", "d", "e", "f"] as const;
/** Shorter than any message's latency, so that a condition sees every message in flight. */
const SLICE_MS: Millis = 10;
const WAIT_MS_MAX: Millis = 120_000;
/** Long enough for a write to reach the replicas that it did not wait for. */
export const SPREAD_MS: Millis = 300;

export interface Answer {
  readonly isOk: boolean;
  readonly values: readonly string[];
}

/** A cluster with one node for each capacity. */
export function clusterOf(
  seed: number,
  capacities: readonly number[],
  quorum: Pick<LabOptions["parameters"], "n" | "r" | "w">,
): LabOptions {
  const nodes = capacities.map((capacity, i) => ({ name: NODE_NAMES[i]!, capacity, zone: NODE_NAMES[i]! }));
  return { ...defaultLabOptions, seed, nodes, parameters: { ...defaultLabOptions.parameters, ...quorum } };
}

export class Recording {
  readonly timeline: Timeline;
  key: string;
  readonly #steps: Counterexample["steps"][number][] = [];

  constructor(options: LabOptions, key: string) {
    this.timeline = new Timeline({ options, acts: [] });
    this.key = key;
  }

  readonly nameOf = (id: NodeId): string => this.timeline.world.nodes.find((node) => node.id === id)!.name;

  /** The key's owners, in the order of its preference list. */
  get owners(): string[] {
    const { world } = this.timeline;
    return world.preferenceListAt(world.nodes[0]!.id, this.key as Key)!.owners.map(this.nameOf);
  }

  /** The key's record on a node's disk. */
  recordAt(name: string): ReturnType<Timeline["world"]["recordsOf"]>["record"] {
    const { world } = this.timeline;
    return world.recordsOf(world.idOf(name), this.key as Key).record;
  }

  wait(forMs: Millis): void {
    this.timeline.playTo(this.timeline.now + forMs);
  }

  waitUntil(isReached: () => boolean, sliceMs = SLICE_MS): void {
    const limit = this.timeline.now + WAIT_MS_MAX;
    while (!isReached()) {
      if (this.timeline.now > limit) throw new Error("The simulated cluster stalled. This is a fault of the checker.");
      this.wait(sliceMs);
    }
  }

  /** `meanwhile` is called repeatedly until the answer arrives, and may act on messages in flight. */
  get(node: string, meanwhile?: () => void): Answer {
    return this.#ask({ do: "get", node, key: this.key }, meanwhile);
  }

  put(node: string, value: string, context: PutContext, meanwhile?: () => void): Answer {
    return this.#ask({ do: "put", node, key: this.key, value, context }, meanwhile);
  }

  /** Ends a step of the history. */
  note(says: string, wrote?: string): void {
    this.#steps.push({ says, endsAt: this.timeline.now, wrote });
  }

  failed(failure: string): Counterexample {
    return { run: this.timeline.run, key: this.key, steps: this.#steps, failure };
  }

  #ask(request: LabAction, meanwhile?: () => void): Answer {
    const { world } = this.timeline;
    const latest = () => world.trace.findLast(({ event }) => event.what === "answered")?.event;
    const before = latest();
    this.timeline.act(request);
    this.waitUntil(() => {
      meanwhile?.();
      return latest() !== before;
    });
    const { outcome, values } = latest() as Extract<ReturnType<typeof latest>, { what: "answered" }>;
    return { isOk: outcome === "ok", values: values.flatMap((value) => value ?? []) };
  }
}
