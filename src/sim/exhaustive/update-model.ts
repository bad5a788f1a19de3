/**
 * A model of updates for the explorer: their way through two holders (`core/dynamo/requests/update-route.ts`), and the
 * rules by which a page runs its functions again (`client/offline/drafts.ts`). It has one key and three holders on
 * three devices, and uses the real records and conditions. There is no time, so any wait may end at any moment.
 *
 * A call is a letter, and appends that letter to the value.
 */

import type { Actor, OperationId } from "../../core/dynamo/protocol/identifiers.ts";
import type { ClientWrite } from "../../core/dynamo/protocol/message.ts";
import {
  type Clock,
  type Dot,
  type DvvSet,
  EMPTY,
  counterOf,
  covers,
  joinClocks,
  sync,
} from "../../core/dynamo/replica/dvvset.ts";
import { earlierMint, isRival, mint } from "../../core/dynamo/replica/mint.ts";
import { dotOfWrite } from "../../core/dynamo/replica/operation-dots.ts";
import { InvariantViolation } from "../checkers/invariant.ts";
import type { Explorable } from "./explorer.ts";
import type { Fingerprint } from "./fingerprint.ts";

/**
 * The rules that a model can leave out, to show that each is needed.
 *
 * - "traces": a function never runs on a record with a trace of an earlier result of its call.
 * - "traces-of-unsent": that includes the results that the page itself has never sent.
 * - "superseding": a new result replaces the earlier ones, or else leaves a witness of them.
 * - "other-device": the orderer does not accept an update of its own device.
 * - "second-check": nor does it accept that of another device.
 * - "one-at-a-time": a node that has passed an update on lets no other through.
 * - "orderer-stores": before it goes on, that node stores the accepted update, whose record may still be on its way.
 * - "whole-chain": the calls that were built on a rejected result run again too.
 * - "stamps": a request from before the cluster's floor is refused.
 */
export type Rule =
  | "traces"
  | "traces-of-unsent"
  | "superseding"
  | "other-device"
  | "second-check"
  | "one-at-a-time"
  | "orderer-stores"
  | "whole-chain"
  | "stamps";

/**
 * Each fault of a world happens at most as often as the world lists it.
 *
 * - "bypass": a writer sends its update to the second holder, although the others use the first.
 * - "silence": a writer stops waiting, and repeats its request.
 * - "timeout": an orderer stops waiting for the next node.
 * - "crash": a node replicates an update, and restarts before it has stored it.
 * - "takeover": another tab goes on with a page's saved result, while that page is only frozen.
 * - "dead-link": the first writer shares a device with the first holder, and that device is cut off throughout.
 * - "forget": the key is deleted, and its tombstone is forgotten, while an old request is still on its way.
 */
export type Fault = "bypass" | "silence" | "timeout" | "crash" | "takeover" | "dead-link" | "forget";

export interface ModelOptions {
  /** The calls of each page. */
  readonly pages: readonly string[];
  readonly faults: readonly Fault[];
  /** Whether the faults leave no reason for a conflict. */
  readonly isOrdered?: boolean;
  readonly without?: Rule;
}

/** A page's result, which appends the first `calls` of its unfinished calls. */
interface Result {
  readonly value: string;
  readonly actor: Actor;
  readonly context: Clock;
  readonly spared: readonly OperationId[];
  readonly calls: number;
}

interface Page {
  readonly state: "ready" | "sent" | "rejected" | "done";
  readonly calls: string;
  readonly result: Result;
  /** The dots of the earlier results, and how many of `calls` each has. */
  readonly traces: readonly (Dot & { readonly calls: number })[];
  readonly wasSent: boolean;
  /** All that the page has read, and how many actors it has used. */
  readonly cache: DvvSet;
  readonly actors: number;
}

interface Request {
  readonly result: Result;
  readonly at: number;
  /** Undefined if the page has stopped waiting. */
  readonly page: number | undefined;
  /** Whether the orderer has passed it on, and which node is waiting for it. */
  readonly isPassed: boolean;
  readonly orderer: number | undefined;
}

interface State {
  readonly nodes: readonly DvvSet[];
  readonly pages: readonly Page[];
  readonly requests: readonly Request[];
  readonly faults: readonly Fault[];
  readonly isForgotten: boolean;
}

type Action =
  | readonly ["send" | "pass" | "accept" | "accept-and-crash" | "repair", number, number]
  | readonly ["reject" | "stop-waiting" | "reopen" | "take-over" | "forget", number]
  | readonly ["run-again", page: number, unread: number, shown: number];

const NODES = [0, 1, 2];
const bytesOf = (text: string) => Uint8Array.from(text, (letter) => letter.charCodeAt(0));
const valuesOf = ({ siblings }: DvvSet) => siblings.map(({ value }) => String.fromCharCode(...value!));
const actorOf = (name: string) => name.padEnd(48, "0") as Actor;
const replaced = <Item>(items: readonly Item[], at: number, item: Item) =>
  items.map((old, i) => (i === at ? item : old));

const witnessOf = ({ actor, counter }: Dot): Dot => ({ actor: actorOf(`w${actor.slice(0, 3)}`), counter });

/** Pages that have finished are all alike, which keeps the search small. */
const DONE: Page = {
  ...{ state: "done", calls: "", traces: [], wasSent: false, cache: EMPTY, actors: 0 },
  result: { value: "", actor: actorOf(""), context: [], spared: [], calls: 0 },
};

function writeOf({ value, actor, context, spared }: Result): ClientWrite {
  const operation = `${actor.slice(0, 4)}${dotOfWrite({ actor, context }).counter}` as OperationId;
  return { value: bytesOf(value), actor, context, operation, spared, siblingsMax: 1, at: 0, w: 2 };
}

/** The page's other calls were built on the acknowledged result. */
function afterAcknowledgement(page: Page): Page {
  const base = page.result;
  const calls = page.calls.slice(base.calls);
  const context = joinClocks(base.context, [dotOfWrite(base)]);
  const result = { ...base, value: base.value + calls, context, calls: calls.length };
  return calls === "" ? DONE : { ...page, state: "ready", calls, result, traces: [], wasSent: false };
}

export class UpdateModel implements Explorable<State, Action> {
  readonly #options: ModelOptions;

  constructor(options: ModelOptions) {
    this.#options = options;
  }

  initial(): State {
    const pages = this.#options.pages.map((calls): Page => {
      const result = { value: calls[0]!, actor: actorOf(calls[0]!), context: [], spared: [], calls: 1 };
      return { state: "ready", calls, result, traces: [], wasSent: false, cache: EMPTY, actors: 1 };
    });
    return { nodes: NODES.map(() => EMPTY), pages, requests: [], faults: this.#options.faults, isForgotten: false };
  }

  actions(state: State): readonly Action[] {
    const { nodes, pages, requests, faults, isForgotten } = state;
    const isCut = faults.includes("dead-link");
    const actions: Action[] = [];
    for (const [at, page] of pages.entries()) {
      const orderer = isCut && at > 0 ? 1 : 0;
      if (page.state === "ready") actions.push(["send", at, orderer]);
      // A page also reads before it sends a result that has waited.
      const mayRead =
        page.state === "rejected" || (page.state === "ready" && pages.length > this.#options.pages.length);
      if (page.state === "ready" && faults.includes("bypass")) actions.push(["send", at, 1]);
      if (page.state === "sent" && faults.includes("silence")) actions.push(["stop-waiting", at]);
      if (page.state !== "done" && at === 0 && faults.includes("takeover")) actions.push(["take-over", at]);
      for (const unread of !mayRead ? [] : isCut ? [0] : NODES)
        for (const shown of this.#read(state, at, unread).siblings.keys())
          actions.push(["run-again", at, unread, shown]);
    }
    for (const [at, request] of requests.entries()) {
      if (request.orderer !== undefined && faults.includes("timeout")) actions.push(["reopen", at]);
      actions.push(...this.#decisionsOn(state, request, at));
    }
    for (const from of NODES)
      for (const to of NODES)
        if (!(isCut && from * to === 0) && !nodes[from]!.clock.every((dot) => covers(nodes[to]!.clock, dot)))
          actions.push(["repair", from, to]);
    if (!isForgotten && faults.includes("forget") && pages.every((page) => page.state === "done"))
      actions.push(["forget", 0]);
    return actions;
  }

  apply(state: State, action: Action): State {
    const next = this.#after(state, action);
    for (const value of next.nodes.flatMap(valuesOf)) {
      if (next.isForgotten) throw new InvariantViolation("no-resurrection", `the deleted value "${value}" is back`);
      if (new Set(value).size < value.length) throw new InvariantViolation("once", `"${value}" has a call twice`);
    }
    return next;
  }

  mark({ nodes, requests, pages, ...rest }: State, into: Fingerprint): void {
    const brief = (set: DvvSet) => [set.clock, valuesOf(set)];
    const records = [nodes.map(brief), pages.map(({ cache, ...page }) => [brief(cache), page])];
    const sorted = requests.map((request) => JSON.stringify(request)).sort();
    into.value(JSON.stringify([records, sorted, rest]).replaceAll("0".repeat(44), ""));
  }

  atRest({ pages, requests }: State): boolean {
    return requests.length === 0 && pages.every((page) => page.state === "done");
  }

  checkSettled({ nodes, isForgotten }: State): void {
    if (isForgotten) return;
    const values = valuesOf(nodes.reduce(sync));
    for (const call of this.#options.pages.join(""))
      if (!values.some((value) => value.includes(call)))
        throw new InvariantViolation("no-lost-write", `${call} is in none of ${values.join(", ")}`);
  }

  /** What a node can do with a request, unless it is waiting for another. */
  #decisionsOn({ nodes, requests, faults, isForgotten }: State, request: Request, at: number): Action[] {
    const { without } = this.#options;
    const node = request.at;
    if (without !== "one-at-a-time" && requests.some(({ orderer }) => orderer === node)) return [];
    const [set, write] = [nodes[node]!, writeOf(request.result)];
    const hasLost = earlierMint(set, write) === undefined && set.siblings.some((one) => isRival(one, write));
    if (hasLost || (isForgotten && without !== "stamps")) return [["reject", at]];
    const isCut = faults.includes("dead-link");
    const isAlone = without === (isCut && node === 0 ? "other-device" : "second-check");
    if (!request.isPassed && !isAlone)
      return isCut && node === 0 ? [] : NODES.slice(node + 1).map((to) => ["pass", at, to]);
    // The second copy of the quorum. A device that is cut off has only its own.
    const copies = isCut && node === 0 ? [0] : NODES.filter((other) => other !== node && !(isCut && other === 0));
    const kinds = faults.includes("crash") ? (["accept", "accept-and-crash"] as const) : (["accept"] as const);
    return kinds.flatMap((kind) => copies.map((copy) => [kind, at, copy] as const));
  }

  #after(state: State, action: Action): State {
    const { nodes, pages, requests } = state;
    const at = action[1];
    const spent = (fault: Fault) => state.faults.filter((_, i) => i !== state.faults.indexOf(fault));
    switch (action[0]) {
      case "send": {
        const request = { result: pages[at]!.result, at: action[2], page: at, isPassed: false, orderer: undefined };
        const sent = replaced<Page>(pages, at, { ...pages[at]!, state: "sent", wasSent: true });
        return {
          ...state,
          pages: sent,
          requests: [...requests, request],
          faults: action[2] ? spent("bypass") : state.faults,
        };
      }
      case "pass": {
        const request = { ...requests[at]!, at: action[2], isPassed: true, orderer: requests[at]!.at };
        return { ...state, requests: replaced(requests, at, request) };
      }
      case "reopen":
        return {
          ...state,
          requests: replaced(requests, at, { ...requests[at]!, orderer: undefined }),
          faults: spent("timeout"),
        };
      case "stop-waiting":
        return {
          ...state,
          pages: replaced(pages, at, { ...pages[at]!, state: "ready" }),
          requests: requests.map((request) => (request.page === at ? { ...request, page: undefined } : request)),
          faults: spent("silence"),
        };
      case "reject":
        return this.#answered(state, at, (page) => ({ ...page, state: "rejected" }));
      case "accept": {
        const { at: node, orderer = node } = requests[at]!;
        const copies = [node, action[2], this.#options.without === "orderer-stores" ? node : orderer];
        return this.#answered(this.#accepted(state, at, copies), at, afterAcknowledgement);
      }
      case "accept-and-crash": {
        const next = { ...this.#accepted(state, at, [action[2]]), faults: spent("crash") };
        return this.#answered(next, at, (page) => ({ ...page, state: "ready" }));
      }
      case "run-again":
        return {
          ...state,
          pages: replaced(pages, at, this.#runAgain(pages[at]!, at, this.#read(state, at, action[2]), action[3])),
        };
      case "take-over": {
        const { result, calls } = pages[at]!;
        const heir: Page = { ...pages[at]!, state: "ready", calls: calls.slice(0, result.calls) };
        return { ...state, pages: [...pages, heir], faults: spent("takeover") };
      }
      case "repair":
        return { ...state, nodes: replaced(nodes, action[2], sync(nodes[action[2]]!, nodes[at]!)) };
      case "forget":
        return { ...state, nodes: NODES.map(() => EMPTY), isForgotten: true };
    }
  }

  #read({ nodes, pages }: State, page: number, unread: number): DvvSet {
    return nodes.filter((_, at) => at !== unread).reduce(sync, pages[page]!.cache);
  }

  #accepted(state: State, at: number, copies: readonly number[]): State {
    const { result, at: node } = state.requests[at]!;
    const [before, write] = [state.nodes[node]!, writeOf(result)];
    const set = earlierMint(before, write) ? before : mint(before, write, result.actor, 0).set;
    const nodes = state.nodes.map((old, i) => (copies.includes(i) ? sync(old, set) : old));
    if (this.#options.isOrdered === true && nodes.reduce(sync).siblings.length > 1)
      throw new InvariantViolation("no-fabrication", `${valuesOf(nodes.reduce(sync)).join(" and ")} conflict`);
    return { ...state, nodes };
  }

  #answered(state: State, at: number, change: (page: Page) => Page): State {
    const { page } = state.requests[at]!;
    const pages = page === undefined ? state.pages : replaced(state.pages, page, change(state.pages[page]!));
    return { ...state, pages, requests: state.requests.filter((_, i) => i !== at) };
  }

  /** Runs the page's calls on one version of the record, and leaves the others in place. */
  #runAgain(page: Page, at: number, cache: DvvSet, shown: number): Page {
    const { without, pages } = this.#options;
    const { clock, siblings } = cache;
    const former = page.result;
    const own = { ...dotOfWrite(former), calls: former.calls };
    const all = [...page.traces, own];
    const known = without === "traces" ? [] : without === "traces-of-unsent" && !page.wasSent ? page.traces : all;
    const found = known.filter((dot) => covers(clock, dot) || covers(clock, witnessOf(dot)));
    const ended = Math.max(0, ...found.map(({ calls }) => calls));
    const calls = page.calls.slice(ended);
    if (calls === "") return DONE;
    if (ended === 0 && !siblings.some((one) => isRival(one, writeOf(former))))
      return { ...page, state: "ready", cache };
    const hidden = siblings.filter((_, i) => i !== shown);
    const hiddenDots = hidden.flatMap(({ dots }) => dots);
    const seen = clock.flatMap(({ actor, counter }) => {
      const below = Math.min(counter, ...hiddenDots.flatMap((dot) => (dot.actor === actor ? dot.counter - 1 : [])));
      return below > 0 ? { actor, counter: below } : [];
    });
    // Superseding a result that has replaced a hidden version would erase that version.
    const mayReplace = !hiddenDots.some((dot) => covers(joinClocks(former.context, [dotOfWrite(former)]), dot));
    const marks = without === "superseding" ? [] : all.filter((dot) => dot.calls > ended);
    const context = marks.reduce<Clock>(
      (joined, { actor, counter }) =>
        joinClocks(joined, [mayReplace ? { actor, counter } : witnessOf({ actor, counter })]),
      seen,
    );
    const name = pages[at]?.[0] ?? "t";
    const isNext = former.actor.startsWith(name) && counterOf(context, former.actor) === own.counter;
    const actor = isNext ? former.actor : actorOf(`${name}${page.actors}`);
    const isStale = without === "whole-chain" && calls.length > former.calls;
    const value = isStale ? former.value + calls.slice(former.calls) : valuesOf(cache)[shown]! + calls;
    const result = { value, actor, context, spared: hidden.map(({ operation }) => operation), calls: calls.length };
    const traces = known.flatMap((dot) => (dot.calls > ended ? { ...dot, calls: dot.calls - ended } : []));
    return { state: "ready", calls, result, traces, wasSent: false, cache, actors: page.actors + Number(!isNext) };
  }
}
