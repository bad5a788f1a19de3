/**
 * A simulated cluster of real nodes that stores one cart. It turns the world's trace into callbacks for requests, and
 * into the writes that the projector animates.
 *
 * It drives the world directly. A `Timeline` would add rewinding, which the room does not need, and would end the run
 * after 2,000 actions, which a class can reach.
 */

import type { Key, Millis, NodeId } from "../../../src/core/dynamo/protocol/identifiers.ts";
import type { DvvSet } from "../../../src/core/dynamo/replica/dvvset.ts";
import { textOf } from "../../lab/model/trace/tracer.ts";
import { mergedCopies, walkDistance } from "../../lab/model/views/key-copies.ts";
import type { PutContext } from "../../lab/model/worlds/actions.ts";
import { defaultLabOptions } from "../../lab/model/worlds/options.ts";
import { SimulatedWorld } from "../../lab/model/worlds/simulated-world.ts";
import type { TraceEvent, TraceRecord } from "../../lab/model/worlds/world.ts";
import type { Version } from "./room-messages.ts";

const CART_KEY = "carts/class" as Key;
const PARTITIONS = 16;
const STEP_MS: Millis = 20;
/** A hop stays in `hops` for this long, which is enough for the projector to show it in slow motion. */
const HOP_KEPT_MS: Millis = 2_500;
const HOPS_MAX = 40;

export interface Answer extends Pick<Extract<TraceEvent, { what: "answered" }>, "outcome" | "report"> {
  readonly versions: readonly Version[];
}

/** A message that carries a write: to the coordinator, from there to a replica, or later to an owner that missed it. */
export interface Hop {
  readonly id: number;
  readonly at: Millis;
  readonly from: string;
  readonly to: string;
  readonly leg: "request" | "copy" | "repair";
  readonly isBlocked: boolean;
}

export interface Holding {
  readonly node: string;
  readonly isOwner: boolean;
  readonly versions: readonly Version[];
  readonly hintsFor: readonly string[];
}

export class CartCluster {
  readonly #world: SimulatedWorld;
  readonly #names = new Map<NodeId, string>();
  /** The callback of each node's request in flight. A node has at most one. */
  readonly #waiting = new Map<string, (answer: Answer) => void>();
  #recordsSeen = 0;

  hops: readonly Hop[] = [];

  constructor(nodes: readonly string[], seed: number) {
    this.#world = new SimulatedWorld({
      ...defaultLabOptions,
      seed,
      nodes: nodes.map((name) => ({ name, capacity: 1, zone: name })),
      // With one token per node, each student has one place on the ring, and the owners are the next three clockwise.
      parameters: { n: 3, r: 2, w: 2, partitions: PARTITIONS, placement: 2, tokensPerNode: 1 },
      latencyMs: { min: 5, max: 15 },
      jitterMs: 2,
    });
    for (const name of nodes) this.#names.set(this.#world.idOf(name), name);
  }

  join(name: string, via: string): void {
    this.#world.act({ do: "join", name, via, capacity: 1, zone: name, light: false });
    this.#names.set(this.#world.idOf(name), name);
  }

  cut(side: readonly string[], other: readonly string[]): void {
    this.#world.act({ do: "cut", side, other });
  }

  heal(): void {
    this.#world.act({ do: "heal" });
  }

  get(node: string, r: number, onAnswer: (answer: Answer) => void): void {
    this.#waiting.set(node, onAnswer);
    this.#world.act({ do: "get", node, key: CART_KEY, r });
  }

  /** Writes at the node `version.by`. `context` selects the versions to replace. */
  put(version: Version, context: PutContext, w: number, onAnswer: (answer: Answer) => void): void {
    this.#waiting.set(version.by, onAnswer);
    this.#world.act({ do: "put", node: version.by, key: CART_KEY, value: JSON.stringify(version), context, w });
  }

  /** Advances the simulation, and calls back for the requests that end. */
  pass(ms: Millis): void {
    const world = this.#world;
    for (const until = world.now + ms; world.now < until;) {
      world.runUntil(Math.min(until, world.now + STEP_MS));
      const records = world.trace.slice(world.trace.length - (world.traceCount - this.#recordsSeen));
      this.#recordsSeen = world.traceCount;
      for (const record of records) if (record.key === CART_KEY) this.#onRecord(record);
    }
    this.hops = this.hops.filter(({ at }) => world.now - at < HOP_KEPT_MS).slice(-HOPS_MAX);
  }

  /** What each node's disk holds, clockwise from the cart. During a cut, each node has its own view of who owns it. */
  holdings(): Holding[] {
    const world = this.#world;
    const placed = [...this.#names].map(([id, node]) => {
      const token = world.viewOf(id)?.view?.members.find((member) => member.node === id)?.tokens[0];
      const records = world.recordsOf(id, CART_KEY);
      return {
        node,
        // A node that is still joining has no token yet.
        distance: walkDistance(CART_KEY, PARTITIONS, token),
        isOwner: world.preferenceListAt(id, CART_KEY)?.owners.includes(id) === true,
        versions: versionsIn(mergedCopies([records])),
        hintsFor: records.hints.map(({ target }) => this.#names.get(target)!),
      };
    });
    return placed.sort((a, b) => a.distance - b.distance);
  }

  /** The versions on any disk that no other version replaces. More than one means that there is a conflict to find. */
  siblings(): Version[] {
    const records = [...this.#names.keys()].map((id) => this.#world.recordsOf(id, CART_KEY));
    return versionsIn(mergedCopies(records));
  }

  #onRecord({ node: id, at, event }: TraceRecord): void {
    if (id === undefined) return;
    const node = this.#names.get(id)!;
    if (event.what === "answered") {
      const onAnswer = this.#waiting.get(node);
      this.#waiting.delete(node);
      onAnswer?.({ ...event, versions: parsed(event.values) });
    } else if (event.what === "sent" && (event.kind === "coordinate-put" || event.kind === "replica-put")) {
      const isRepair = event.role === "repair" || event.role === "handoff";
      const leg = event.kind === "coordinate-put" ? "request" : isRepair ? "repair" : "copy";
      const isBlocked = this.#world.cuts.some(({ from, to }) => from === id && to === event.peer);
      const to = this.#names.get(event.peer)!;
      this.hops = [...this.hops, { id: event.flight, at, from: node, to, leg, isBlocked }];
    }
  }
}

function versionsIn({ siblings }: DvvSet): Version[] {
  return parsed(siblings.map(({ value }) => textOf(value)));
}

/** Only `put` writes to this cluster, so its values need no validation. */
function parsed(texts: readonly (string | undefined)[]): Version[] {
  const versions = texts.flatMap((text) => (text === undefined ? [] : [JSON.parse(text) as Version]));
  return versions.sort((a, b) => a.number - b.number);
}
