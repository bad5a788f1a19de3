/**
 * Memoizes a real node as a transition table: the node's memory is a state, and each event leads to another state and
 * some effects. A node can be neither copied nor reset, but it is deterministic and has few states in a small world: a
 * hundred thousand node states combine into many millions of world states. A real node therefore takes each step once,
 * and the result is looked up afterwards.
 *
 * A state is identified by the fingerprint of the node's `memory`. Node instances are kept for the latest KEPT_MAX
 * states; others are recreated by replaying their events. Nodes with equal `memory` must behave identically, which
 * `verify` checks by also taking each new step from a second path. Limits: KEPT_MAX nodes, `statesMax` states.
 */

import type { Effect } from "../../core/protocol/effect.ts";
import type { NodeEvent } from "../../core/protocol/event.ts";
import type { NodeOptions, NodeView } from "../../core/node.ts";
import { SearchOverflowError } from "./explorer.ts";
import { fingerprintOf } from "./fingerprint.ts";
import type { SimulatedNode } from "../world/simulator-options.ts";
import { SimulationError } from "../world/host.ts";

const KEPT_MAX = 2_048;

/** The interface that the explorer needs from a node. `DynamoNode` implements it. */
export interface ExploredNode extends SimulatedNode {
  /** The node's entire state, as plain data. */
  readonly memory: unknown;
}

/** The types of the options, events, effects and view of one kind of node. */
export interface NodeKind {
  readonly options: { readonly id: string };
  readonly event: { readonly kind: string };
  readonly effect: unknown;
  readonly view: unknown;
}

interface WholeNodes extends NodeKind {
  readonly options: NodeOptions;
  readonly event: NodeEvent;
  readonly effect: Effect;
  readonly view: NodeView;
}

interface Stepping<K extends NodeKind> {
  readonly memory: unknown;
  step(event: K["event"]): readonly K["effect"][];
  inspect(): K["view"];
}

export interface LocalState<K extends NodeKind = WholeNodes> {
  /** Counted from 0 in order of discovery. */
  readonly number: number;
  readonly options: K["options"];
  /** How the state was first reached; undefined for a new node. */
  readonly before: { readonly state: LocalState<K>; readonly event: K["event"] } | undefined;
}

/** The result of a step. */
export interface LocalStep<K extends NodeKind = WholeNodes> {
  /** Counted from 0 in the order in which steps were first taken. */
  readonly number: number;
  readonly event: K["event"];
  readonly effects: readonly K["effect"][];
  readonly after: LocalState<K>;
}

interface Entry<K extends NodeKind> extends LocalState<K> {
  node: Stepping<K> | undefined;
  view: K["view"] | undefined;
  /** A second path to this state, for `verify`. */
  other: { readonly state: LocalState<K>; readonly event: K["event"] } | undefined;
  readonly steps: Map<number, LocalStep<K>>;
}

/** Two nodes with the same `memory` behaved differently. */
export class IncompleteMemoryError extends Error {
  override readonly name = "IncompleteMemoryError";
}

export class NodeStates<K extends NodeKind = WholeNodes> {
  readonly #makeNode: (options: K["options"]) => Stepping<K>;
  readonly #statesMax: number;
  readonly #verify: boolean;
  readonly #entries: Entry<K>[] = [];
  readonly #byMemory = new Map<string, Entry<K>>();
  readonly #steps: LocalStep<K>[] = [];
  /** The states that were given a node instance, oldest first. Some may no longer have it. */
  #kept: Entry<K>[] = [];

  constructor(makeNode: (options: K["options"]) => Stepping<K>, statesMax: number, verify: boolean) {
    this.#makeNode = makeNode;
    this.#statesMax = statesMax;
    this.#verify = verify;
  }

  /** The number of states found so far. */
  get size(): number {
    return this.#entries.length;
  }

  /** The state of a new node. */
  start(options: K["options"]): LocalState<K> {
    return this.#enter(this.#makeNode(options), options, undefined);
  }

  /**
   * The result of an event in this state. `name` must identify the event; `event` is called only for a step
   * that was not taken before.
   */
  step(state: LocalState<K>, name: number, event: () => K["event"]): LocalStep<K> {
    const entry = state as Entry<K>;
    let step = entry.steps.get(name);
    if (step === undefined) entry.steps.set(name, (step = this.#take(entry, event())));
    return step;
  }

  /** The result of the node's `inspect` in this state. */
  viewOf(state: LocalState<K>): K["view"] {
    const entry = state as Entry<K>;
    if (entry.view === undefined) {
      if (entry.node === undefined) {
        entry.node = this.#remade(entry);
        this.#keep(entry);
      }
      entry.view = entry.node.inspect();
    }
    return entry.view;
  }

  #take(entry: Entry<K>, event: K["event"]): LocalStep<K> {
    const node = this.#remade(entry);
    entry.node = undefined;
    const effects = stepped(node, event);
    const after = this.#enter(node, entry.options, { state: entry, event });
    if (this.#verify && entry.other !== undefined) this.#compare(entry.other, event, effects, after);
    const step: LocalStep<K> = { number: this.#steps.length, event, effects, after };
    this.#steps.push(step);
    return step;
  }

  #enter(node: Stepping<K>, options: K["options"], before: LocalState<K>["before"]): Entry<K> {
    const name = fingerprintOf([options.id, node.memory]);
    let entry = this.#byMemory.get(name);
    if (entry === undefined) {
      if (this.#entries.length >= this.#statesMax)
        throw new SearchOverflowError(`more than ${this.#statesMax} states of single nodes`);
      const number = this.#entries.length;
      entry = { number, options, before, node: undefined, view: undefined, other: undefined, steps: new Map() };
      this.#entries.push(entry);
      this.#byMemory.set(name, entry);
    } else entry.other ??= before;
    if (entry.node === undefined) {
      entry.node = node;
      this.#keep(entry);
    }
    return entry;
  }

  /**
   * Returns a node in this state. If no instance is cached, takes the node of the nearest earlier state and replays the
   * events since then.
   */
  #remade(entry: Entry<K>): Stepping<K> {
    const events: K["event"][] = [];
    let at: Entry<K> = entry;
    while (at.node === undefined && at.before !== undefined) {
      events.push(at.before.event);
      at = at.before.state as Entry<K>;
    }
    const node = at.node ?? this.#makeNode(at.options);
    at.node = undefined;
    for (let i = events.length - 1; i >= 0; i--) node.step(events[i]!);
    return node;
  }

  #keep(entry: Entry<K>): void {
    this.#kept.push(entry);
    if (this.#kept.length < 2 * KEPT_MAX) return;
    const older = this.#kept.slice(0, -KEPT_MAX);
    this.#kept = this.#kept.slice(-KEPT_MAX);
    const stay = new Set(this.#kept);
    for (const old of older) if (!stay.has(old)) old.node = undefined;
  }

  #compare(
    way: { readonly state: LocalState<K>; readonly event: K["event"] },
    event: K["event"],
    effects: readonly K["effect"][],
    after: Entry<K>,
  ): void {
    const events = [event, way.event];
    let at = way.state;
    for (; at.before !== undefined; at = at.before.state) events.push(at.before.event);
    const node = this.#makeNode(at.options);
    let did: readonly K["effect"][] = [];
    for (let i = events.length - 1; i >= 0; i--) did = node.step(events[i]!);
    const same =
      fingerprintOf(did) === fingerprintOf(effects) &&
      this.#byMemory.get(fingerprintOf([at.options.id, node.memory])) === after;
    if (!same)
      throw new IncompleteMemoryError(
        `two nodes with the same memory differ after ${event.kind}: their \`memory\` is incomplete`,
      );
  }
}

function stepped<K extends NodeKind>(node: Stepping<K>, event: K["event"]): readonly K["effect"][] {
  try {
    return node.step(event);
  } catch (error) {
    const text = error instanceof Error ? (error.stack ?? error.message) : String(error);
    throw new SimulationError(`a node threw an exception in step() on ${event.kind}: ${text}`);
  }
}
