/**
 * A model checker: visits and checks every state that a small world can reach. The search is breadth first, so the path
 * to a violation is a shortest one and needs no shrinking. A search ends as complete (a proof), overflowed (more than
 * `statesMax` states) or violated.
 *
 * States are identified by 64-bit fingerprints (`fingerprint.ts` gives the risk of a collision). For each state, the
 * table keeps its fingerprint, its predecessor and the action between them. The states themselves are kept only for the
 * current and the next depth.
 */

import { Fingerprint } from "./fingerprint.ts";

/** A world whose states are immutable values. */
export interface Explorable<State, Action> {
  initial(): State;
  /** The actions enabled in this state, always in the same order. */
  actions(state: State): readonly Action[];
  /** The state after this action. Throws if an invariant fails. */
  apply(state: State, action: Action): State;
  /** Adds to the fingerprint everything that distinguishes this state from others. */
  mark(state: State, into: Fingerprint): void;
  /** Whether the state is quiescent: no mandatory action is pending, although optional ones may be enabled. */
  atRest(state: State): boolean;
  /** Checks a quiescent state. Throws if an invariant fails. */
  checkSettled(state: State): void;
}

/** Thrown by a world whose own lookup tables are full. */
export class SearchOverflowError extends Error {
  override readonly name = "SearchOverflowError";
}

export interface SearchOutcome<Action> {
  /** The number of distinct states. */
  readonly states: number;
  /** The number of actions taken, including those that led to known states. */
  readonly transitions: number;
  /** The number of quiescent states. */
  readonly finals: number;
  /** The length of the shortest path to the farthest state. */
  readonly depthMax: number;
  /** Whether every state was visited and checked. */
  readonly complete: boolean;
  readonly overflowed: boolean;
  /** The first violation found, and a shortest path to it. */
  readonly violation: { readonly error: unknown; readonly path: readonly Action[] } | undefined;
}

/** Fingerprints of states in order of discovery, in an open-addressing hash table that doubles up to its limit. */
class StateTable {
  readonly #statesMax: number;
  #size = 0;
  #high = new Uint32Array(1_024);
  #low = new Uint32Array(1_024);
  #parents = new Uint32Array(1_024);
  #actions = new Uint16Array(1_024);
  /** State numbers plus one; 0 is an empty slot. At most half full. */
  #slots = new Uint32Array(2_048);

  constructor(statesMax: number) {
    this.#statesMax = statesMax;
  }

  get size(): number {
    return this.#size;
  }

  /** Adds a state. Returns "full" if the state is new but the table has no room for it. */
  add(high: number, low: number, parent: number, action: number): "new" | "known" | "full" {
    let slot = this.#find(high, low);
    if (this.#slots[slot] !== 0) return "known";
    if (this.#size >= this.#statesMax) return "full";
    if (this.#size === this.#high.length) {
      this.#grow();
      slot = this.#find(high, low);
    }
    this.#high[this.#size] = high;
    this.#low[this.#size] = low;
    this.#parents[this.#size] = parent;
    this.#actions[this.#size] = action;
    this.#slots[slot] = ++this.#size;
    return "new";
  }

  /** The indexes of the actions on the path to a state. */
  pathTo(state: number): number[] {
    const path: number[] = [];
    for (let at = state; at !== 0; at = this.#parents[at]!) path.push(this.#actions[at]!);
    return path.reverse();
  }

  #find(high: number, low: number): number {
    const mask = this.#slots.length - 1;
    let slot = low & mask;
    for (;;) {
      const state = this.#slots[slot]!;
      if (state === 0 || (this.#low[state - 1] === low && this.#high[state - 1] === high)) return slot;
      slot = (slot + 1) & mask;
    }
  }

  #grow(): void {
    const size = 2 * this.#size;
    const enlarged = <T extends Uint32Array | Uint16Array>(old: T, fresh: T): T => {
      fresh.set(old);
      return fresh;
    };
    this.#high = enlarged(this.#high, new Uint32Array(size));
    this.#low = enlarged(this.#low, new Uint32Array(size));
    this.#parents = enlarged(this.#parents, new Uint32Array(size));
    this.#actions = enlarged(this.#actions, new Uint16Array(size));
    this.#slots = new Uint32Array(2 * size);
    for (let state = 0; state < this.#size; state++)
      this.#slots[this.#find(this.#high[state]!, this.#low[state]!)] = state + 1;
  }
}

/** `shouldStop` is asked before each state is expanded. If it returns true, the search ends as overflowed. */
export function explore<State, Action>(
  world: Explorable<State, Action>,
  statesMax: number,
  shouldStop = (): boolean => false,
): SearchOutcome<Action> {
  const table = new StateTable(statesMax);
  const print = new Fingerprint();
  let transitions = 0;
  let finals = 0;
  let depthMax = 0;

  const add = (state: State, parent: number, action: number): "new" | "known" | "full" => {
    world.mark(state, print.reset());
    return table.add(print.high, print.low, parent, action);
  };
  const pathTo = (start: State, number: number): Action[] => {
    let at = start;
    return table.pathTo(number).map((choice) => {
      const action = world.actions(at)[choice]!;
      at = world.apply(at, action);
      return action;
    });
  };
  const outcome = (end: "complete" | "overflowed" | SearchOutcome<Action>["violation"]): SearchOutcome<Action> => ({
    states: table.size,
    transitions,
    finals,
    depthMax,
    complete: end === "complete",
    overflowed: end === "overflowed",
    violation: typeof end === "string" ? undefined : end,
  });
  const failed = (error: unknown, path: () => Action[]): SearchOutcome<Action> =>
    outcome(error instanceof SearchOverflowError ? "overflowed" : { error, path: path() });

  let start: State;
  try {
    start = world.initial();
  } catch (error) {
    return failed(error, () => []);
  }
  if (add(start, 0, 0) === "full") return outcome("overflowed");
  let layer = [start];
  /** The number of the layer's first state. */
  let first = 0;
  for (;;) {
    const next: State[] = [];
    for (let i = 0; i < layer.length; i++) {
      if (shouldStop()) return outcome("overflowed");
      const state = layer[i]!;
      const number = first + i;
      if (world.atRest(state)) {
        finals++;
        try {
          world.checkSettled(state);
        } catch (error) {
          return failed(error, () => pathTo(start, number));
        }
      }
      const actions = world.actions(state);
      for (let choice = 0; choice < actions.length; choice++) {
        const action = actions[choice]!;
        transitions++;
        let after: State;
        try {
          after = world.apply(state, action);
        } catch (error) {
          return failed(error, () => [...pathTo(start, number), action]);
        }
        const found = add(after, number, choice);
        if (found === "new") next.push(after);
        else if (found === "full") return outcome("overflowed");
      }
    }
    if (next.length === 0) return outcome("complete");
    first += layer.length;
    layer = next;
    depthMax++;
  }
}
