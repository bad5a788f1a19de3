/**
 * A model of forgetting (`core/dynamo/horizon/horizon.ts`) for the explorer. It has one key, and uses the real records,
 * markers and pruning. Everything else is reduced to its rule: an exchange between two nodes is one atomic action, and
 * a generation can reach the floor at any moment. That makes whole lives of a cluster small enough to enumerate, with
 * members that are away for any time, a restored disk, and a client that repeats a put whose reply it never got.
 */

import { marked, pruned } from "../../core/dynamo/horizon/markers.ts";
import type { Actor, OperationId } from "../../core/dynamo/protocol/identifiers.ts";
import {
  type Clock,
  type DvvSet,
  EMPTY,
  type Sibling,
  covers,
  sync,
  update,
} from "../../core/dynamo/replica/dvvset.ts";
import { InvariantViolation } from "../checkers/invariant.ts";
import type { Explorable } from "./explorer.ts";
import type { Fingerprint } from "./fingerprint.ts";

/** The rules that a model can leave out, to show that each is needed. */
export type Rule = "fence" | "taint" | "since" | "set-aside" | "all-servers";

export interface ModelOptions {
  /** Nodes from 0 up to this number are keeping servers. */
  readonly servers: number;
  /** Tabs that hold the key follow the servers, and tabs that only keep hints for it come last. */
  readonly holders: number;
  readonly fallbacks: number;
  /** The writes in order, each at any node. A write replaces what its node has. */
  readonly writes: readonly ("put" | "delete")[];
  readonly generations: number;
  /** Whether the first write's reply is lost, so that its client sends it once more, at any time and to any node. */
  readonly retries?: boolean;
  /** This node's disk is backed up once, and restored once. */
  readonly restores?: number;
  readonly without?: Rule;
}

interface Node {
  readonly set: DvvSet;
  readonly begun: number;
  readonly generation: number;
  readonly floor: number;
  readonly synced: number;
  /** Bits of the writes that this node knows to have reached a server, and of those that have never left it. */
  readonly confirmed: number;
  readonly unsent: number;
}

interface State {
  readonly nodes: readonly Node[];
  /** The context of each write so far. */
  readonly contexts: readonly Clock[];
  /** The generation of the first write's first attempt, until its client has repeated it. */
  readonly since: number | undefined;
  readonly backup: Node | "restored" | undefined;
  /** Bits of the writes that a later write has seen, that the first server saw replaced, and that are set aside. */
  readonly replaced: number;
  readonly buried: number;
  readonly setAside: number;
}

type Action =
  | readonly ["write" | "retry" | "mark" | "begin" | "raise-floor" | "back-up" | "restore", number]
  | readonly ["meet", number, number];

const actorOf = (write: number) => String(write).padStart(48, "0") as Actor;
const bitOf = ({ operation }: Sibling): number => 1 << Number(operation);
const bitsOf = (siblings: readonly Sibling[]): number => siblings.reduce((bits, each) => bits | bitOf(each), 0);
const valuesOf = ({ siblings }: DvvSet): number => bitsOf(siblings.filter(({ value }) => value !== null));

export class HorizonModel implements Explorable<State, Action> {
  readonly #options: ModelOptions;
  readonly #all: readonly number[];
  readonly #servers: readonly number[];

  constructor(options: ModelOptions) {
    this.#options = options;
    this.#all = Array.from({ length: options.servers + options.holders + options.fallbacks }, (_, i) => i);
    this.#servers = this.#all.slice(0, options.servers);
  }

  initial(): State {
    const node = { set: EMPTY, begun: 1, generation: 1, floor: 0, synced: 1, confirmed: 0, unsent: 0 };
    const nodes = this.#all.map(() => node);
    return { nodes, contexts: [], since: undefined, backup: undefined, replaced: 0, buried: 0, setAside: 0 };
  }

  actions({ nodes, contexts, since, backup }: State): readonly Action[] {
    const { writes, generations, restores } = this.#options;
    const actions: Action[] = [];
    for (const at of this.#all) {
      const { floor, synced, begun, generation } = nodes[at]!;
      if (synced >= floor && contexts.length < writes.length) actions.push(["write", at]);
      if (synced >= floor && since !== undefined) actions.push(["retry", at]);
      for (const other of this.#all.slice(at + 1)) actions.push(["meet", at, other]);
      if (!this.#servers.includes(at) || synced < floor) continue;
      actions.push(["mark", at]);
      if (begun < generations) actions.push(["begin", at]);
      if (floor < generation) actions.push(["raise-floor", at]);
    }
    if (restores !== undefined && backup !== "restored") actions.push([backup ? "restore" : "back-up", restores]);
    return actions;
  }

  apply(state: State, action: Action): State {
    const next = this.#after(state, action);
    const [before, after] = [valuesOf(state.nodes[0]!.set), valuesOf(next.nodes[0]!.set)];
    if ((after & state.buried) !== 0) throw new InvariantViolation("no-resurrection", "a replaced value is back");
    return { ...next, buried: next.buried | (before & ~after) };
  }

  mark({ nodes, backup, ...rest }: State, into: Fingerprint): void {
    const brief = ({ set, ...numbers }: Node) => [set.clock, bitsOf(set.siblings), numbers];
    into.value(JSON.stringify([nodes.map(brief), typeof backup === "object" ? brief(backup) : backup, rest]));
  }

  atRest({ contexts }: State): boolean {
    return contexts.length === this.#options.writes.length;
  }

  /** Once everybody has met the first server, it has every value that was neither replaced nor set aside. */
  checkSettled(state: State): void {
    const end = [...this.#all.slice(1), ...this.#all.slice(1)].reduce((s, at) => this.apply(s, ["meet", 0, at]), state);
    const accounted = valuesOf(end.nodes[0]!.set) | end.replaced | end.setAside;
    const lost = this.#options.writes.findIndex((kind, i) => kind === "put" && (accounted & (1 << i)) === 0);
    if (lost >= 0) throw new InvariantViolation("no-lost-write", `write ${lost} is nowhere`);
  }

  #after(state: State, action: Action): State {
    const [kind, at] = action;
    const node = state.nodes[at]!;
    switch (kind) {
      case "write":
        return this.#write(state, at);
      case "retry": {
        const since = state.since!;
        const isRefused = since < node.floor && this.#keeps("since");
        return { ...(isRefused ? state : this.#mint(state, at, 0, since)), since: undefined };
      }
      case "mark":
        return changed(state, at, { set: marked(node.set, node.begun, 0) });
      case "begin": {
        const begun = node.begun + 1;
        const isAlone = this.#servers.length === 1 || !this.#keeps("all-servers");
        return changed(state, at, { begun, ...(isAlone && { generation: begun, synced: begun }) });
      }
      case "raise-floor":
        return changed(state, at, { floor: node.generation, set: pruned(node.set, node.generation) });
      case "back-up":
        return { ...state, backup: node };
      case "restore": {
        // What only this disk had is lost with it, which no protocol can prevent.
        const backup = state.backup as Node;
        const lost = valuesOf(node.set) & ~valuesOf(backup.set);
        // A restored disk cannot know whether its unsent writes were sent after the backup.
        const restored = changed(state, at, { ...backup, unsent: 0 });
        return { ...restored, backup: "restored", setAside: state.setAside | lost };
      }
      default:
        return this.#meet(state, at, action[2]);
    }
  }

  #write(state: State, at: number): State {
    const { set, generation } = state.nodes[at]!;
    const write = state.contexts.length;
    const isRetried = write === 0 && this.#options.retries === true;
    const replaced = state.replaced | bitsOf(set.siblings);
    const begun = { ...state, contexts: [...state.contexts, set.clock], replaced };
    const next = this.#mint(begun, at, write, generation);
    // A write that its client repeats elsewhere has left this node.
    if (isRetried) return { ...next, since: generation };
    return changed(next, at, { unsent: next.nodes[at]!.unsent | (1 << write) });
  }

  #mint(state: State, at: number, write: number, since: number): State {
    const node = state.nodes[at]!;
    if (covers(node.set.clock, { actor: actorOf(write), counter: 1 })) return state;
    const value = this.#options.writes[write] === "put" ? Uint8Array.of(write) : null;
    const version = { operation: String(write).padStart(32, "0") as OperationId, at: 0, value, checksum: 0 };
    const { set } = update(node.set, state.contexts[write]!, actorOf(write), version);
    return changed(state, at, { set: pruned(set, node.floor), synced: this.#tainted(at, node.synced, since) });
  }

  /** `a` is less than `b`, so if either is a server, `a` is. */
  #meet(state: State, a: number, b: number): State {
    const highest = (part: "begun" | "generation" | "floor") => Math.max(state.nodes[a]![part], state.nodes[b]![part]);
    const horizon = { begun: highest("begun"), generation: highest("generation"), floor: highest("floor") };
    let next = state;
    for (const at of [a, b]) next = changed(next, at, { ...horizon, set: pruned(next.nodes[at]!.set, horizon.floor) });
    const isFenced = (at: number) => next.nodes[at]!.synced < horizon.floor && this.#keeps("fence");
    const [hasServer, areServers] = [a, b].map((at) => this.#servers.includes(at));
    if (isFenced(b) && hasServer && !isFenced(a)) next = this.#judge(next, b, a);
    else if (isFenced(a) && areServers && !isFenced(b)) next = this.#judge(next, a, b);
    else if (isFenced(a) || isFenced(b)) return next;
    const [left, right] = [next.nodes[a]!, next.nodes[b]!];
    const set = sync(left.set, right.set);
    const known = { unsent: 0, confirmed: hasServer ? bitsOf(set.siblings) : left.confirmed | right.confirmed };
    // A pass: servers vouch for the generation that they have begun, and a tab for the one that all servers have.
    const passed = areServers ? { synced: horizon.begun, generation: horizon.begun } : {};
    next = changed(next, a, { set, ...known, synced: this.#tainted(a, left.synced, right.synced), ...passed });
    const synced = hasServer ? horizon.generation : this.#tainted(b, right.synced, left.synced);
    // A fallback drops its hint once a server has it.
    return changed(next, b, { set: hasServer && this.#isFallback(b) ? EMPTY : set, ...known, synced, ...passed });
  }

  #judge(state: State, at: number, server: number): State {
    const { set, unsent, confirmed } = state.nodes[at]!;
    const ring = state.nodes[server]!.set;
    const isNew = (sibling: Sibling) => (bitOf(sibling) & unsent) !== 0;
    const lacking = set.siblings.filter((sibling) => !isNew(sibling) && !covers(ring.clock, sibling.dots[0]!));
    // A delete is kept whenever it may still have work to do.
    const isKept = (sibling: Sibling) => !lacking.includes(sibling) || (sibling.value === null && ring !== EMPTY);
    const siblings = set.siblings.filter(isKept);
    const doubtful = this.#keeps("set-aside") ? bitsOf(lacking) & ~confirmed : 0;
    // The clock stays, because what a doubtful version replaced is replaced whatever becomes of that version.
    const judged = siblings.length === 0 && ring === EMPTY ? EMPTY : { clock: set.clock, siblings };
    return { ...changed(state, at, { set: judged }), setAside: state.setAside | doubtful };
  }

  /** A holder has the tombstones that cover whatever it accepts. A fallback has not. */
  #tainted(at: number, own: number, other: number): number {
    return this.#isFallback(at) && this.#keeps("taint") ? Math.min(own, other) : own;
  }

  #isFallback(at: number): boolean {
    return at >= this.#options.servers + this.#options.holders;
  }

  #keeps(rule: Rule): boolean {
    return this.#options.without !== rule;
  }
}

function changed(state: State, at: number, change: Partial<Node>): State {
  return { ...state, nodes: state.nodes.map((node, i) => (i === at ? { ...node, ...change } : node)) };
}
