/** Plays a history on simulated nodes, one request at a time, and keeps what is needed to replay it in the lab. */

import type { Key, Millis, NodeId } from "../../../src/core/dynamo/protocol/identifiers.ts";
import { Timeline } from "../model/time/timeline.ts";
import type { LabAction, PutContext } from "../model/worlds/actions.ts";
import { type LabOptions, defaultLabOptions } from "../model/worlds/options.ts";
import { listed } from "../../shared/words.ts";
import { nodeLabel } from "../node-label.ts";
import type { Counterexample } from "./exercise.ts";

export const NODE_NAMES: readonly string[] = "abcdefghijkl".split("");
/** Shorter than any message's latency, so that a condition sees every message in flight. */
const SLICE_MS: Millis = 10;
const WAIT_MS_MAX: Millis = 120_000;
/** Long enough for a write to reach the replicas that it did not wait for. */
export const SPREAD_MS: Millis = 300;
/** The nodes need a moment to reopen their links after a heal. */
const RECONNECT_MS: Millis = 2_000;

/** The sides of a network partition, each as the names of its nodes: `["ab", "c"]`. A whole network has one. */
export type Groups = readonly string[];

export interface Answer {
  readonly isOk: boolean;
  readonly values: readonly string[];
}

/** A cluster with one node for each capacity. */
export function clusterOf(
  seed: number,
  capacities: readonly number[],
  parameters: Partial<LabOptions["parameters"]>,
): LabOptions {
  const nodes = capacities.map((capacity, i) => ({ name: NODE_NAMES[i]!, capacity, zone: NODE_NAMES[i]! }));
  return { ...defaultLabOptions, seed, nodes, parameters: { ...defaultLabOptions.parameters, ...parameters } };
}

export class Recording {
  readonly timeline: Timeline;
  key: string;
  readonly #steps: Counterexample["steps"][number][] = [];
  #groups: Groups;

  constructor(options: LabOptions, key: string) {
    this.timeline = new Timeline({ options, acts: [] });
    this.key = key;
    this.#groups = [options.nodes.map(({ name }) => name).join("")];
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

  /** Waits until the nodes on each side hold the same versions. Every node must be an owner of the key. */
  settle(): void {
    const clockAt = (node: string): string => JSON.stringify(this.recordAt(node)?.clock);
    this.wait(SPREAD_MS);
    this.waitUntil(() => this.#groups.every((group) => new Set(group.split("").map(clockAt)).size === 1), SPREAD_MS);
  }

  /** Cuts and heals links until the network has these sides, as one step of the history. */
  partition(groups: Groups): void {
    const isWithin = (group: string, outer: string): boolean => group.split("").every((node) => outer.includes(node));
    const joined = groups.filter((group) => !this.#groups.some((old) => isWithin(group, old)));
    // The lab can heal only all links at once. No message passes before the remaining ones are cut again.
    if (joined.length > 0) this.timeline.act({ do: "heal" });
    for (const [i, group] of groups.slice(0, -1).entries())
      this.timeline.act({
        do: "cut",
        side: group.split(""),
        other: groups
          .slice(i + 1)
          .join("")
          .split(""),
      });
    if (joined.length > 0) this.wait(RECONNECT_MS);
    this.#groups = groups;
    this.settle();
    this.note(partitionWords(groups, joined));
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

/** `joined` are the sides on which nodes meet again. */
function partitionWords(groups: Groups, joined: Groups): string {
  const names = (group: string): string => listed(group.split("").map(nodeLabel));
  if (groups.length === 1) return "The network heals, and the nodes exchange their versions.";
  const alone = groups.filter((group) => group.length === 1).join("");
  const together = groups.filter((group) => group.length > 1);
  if (together.length === 0) return "All nodes are cut off from each other.";
  const cuts = [
    ...(together.length > 1 ? [`${together.map(names).join(" are cut off from ")}.`] : []),
    ...(alone === "" ? [] : [`${names(alone)} ${alone.length > 1 ? "are each" : "is"} cut off from the other nodes.`]),
  ];
  return [...joined.map((group) => `${names(group)} reconnect and exchange their versions.`), ...cuts].join(" ");
}
