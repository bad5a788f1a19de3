/** Generates and simplifies histories of changes and network partitions among a few nodes that all hold one key. */

import type { Prng } from "../../../src/base/prng.ts";
import { type Groups, NODE_NAMES } from "./recording.ts";
import { shorterLists } from "./search.ts";

/** Short histories find most mistakes quickly. Long ones reach ids and counts with two digits, and long lists. */
const ROUNDS = [
  { histories: 200, steps: [5, 9] },
  { histories: 700, steps: [8, 16] },
  { histories: 80, steps: [17, 40] },
  { histories: 16, steps: [60, 100] },
] as const;
/** How many variants of a history end with a straggler. They share its calls, and so cost little. */
const STRAGGLERS = 6;

export type Step<What> =
  | { readonly do: "network"; readonly groups: Groups }
  | {
      /** A node reads, and merges any siblings. "read" writes only a merge, whereas "save" always writes. */
      readonly do: "read" | "save" | "change";
      readonly node: string;
      /** The exercise's own description of a change, such as a book to add. */
      readonly what?: What;
      /** The read lists siblings in this order of their writers. */
      readonly order?: string | undefined;
    };

export interface History<What> {
  readonly nodes: string;
  readonly steps: readonly Step<What>[];
}

export const change = <What>(node: string, what: What): Step<What> => ({ do: "change", node, what });
export const read = (node: string): Step<never> => ({ do: "read", node });

/** Sorts the groups, so that equal networks are equal data. */
export function network(...groups: Groups): Extract<Step<never>, { do: "network" }> {
  const sorted = groups.map((group) => group.split("").sort().join(""));
  return { do: "network", groups: sorted.filter((group) => group !== "").sort() };
}

/**
 * Each history gets its own mix of steps and its own few changes to choose from, because many mistakes show only when
 * some kind of step is absent or frequent (Groce et al., "Swarm Testing", 2012).
 */
function randomHistory<What>(random: Prng, changes: readonly What[], length: number): History<What> {
  // In a fan, all nodes work apart until the end, so that one merge gets many siblings.
  const isFan = length >= 8 && length <= 16 && random.chance(0.35);
  const names = NODE_NAMES.slice(0, random.pick(isFan ? [3, 3, 3, 4, 5, 6] : length < 8 ? [3] : [3, 3, 3, 4]));
  const nodes = names.join("");
  const networkChance = random.pick([0.15, 0.3, 0.3, 0.45])!;
  const changeChance = random.pick([0.6, 0.8, 0.8, 1])!;
  const favourite = random.chance(0.3) ? random.pick(names) : undefined;
  const steps: Step<What>[] = [];
  let groups: Groups = [nodes];

  const turn = (node: string, kind: "read" | "save" | "change"): void => {
    const order = random.shuffled(names).join("");
    steps.push({ do: kind, node, order, ...(kind === "change" && { what: random.pick(changes)! }) });
  };
  const anyTurn = (node: string): void =>
    turn(node, random.chance(changeChance) ? "change" : random.pick(["read", "save"] as const)!);
  const regroup = (...next: Groups): void => {
    const step = network(...next);
    groups = step.groups;
    steps.push(step);
  };
  const without = (node: string): string[] => groups.map((group) => group.replace(node, ""));

  for (let i = random.below(length / 3); i > 0; i--) anyTurn(favourite ?? random.pick(names)!);
  const first = random.pick(names)!;
  if (isFan || random.chance(0.6)) regroup(...names);
  else regroup(first, ...without(first));
  for (const node of isFan ? names : []) for (let i = random.pick([0, 1, 1, 1, 2, 2, 2, 3])!; i > 0; i--) anyTurn(node);
  while (!isFan && steps.length < length - 2) {
    const [node, other] = random.shuffled(names) as [string, string];
    if (!random.chance(networkChance)) anyTurn(favourite !== undefined && random.chance(0.6) ? favourite : node);
    else if (groups.some((group) => group.includes(node) && group.includes(other))) regroup(node, ...without(node));
    else {
      // The node moves to the other's side, so that what they merge later meets the versions that it left behind.
      regroup(...without(node).map((group) => (group.includes(other) ? group + node : group)));
      if (random.chance(0.7)) anyTurn(node);
      if (random.chance(0.3)) regroup(...names);
    }
  }
  regroup(nodes);
  const last = random.pick(names)!;
  turn(last, "read");
  // A merged value may look right, and still be unfit for the next change.
  for (let i = random.below(3); i > 0; i--) turn(last, "change");
  return { nodes, steps };
}

/**
 * Ends the history early, with an extra node that was cut off after some turn and returns with its old version.
 * This merges a late version with an early one, which shows what a value has forgotten meanwhile. In a random history,
 * a third node usually still remembers it.
 */
function withStraggler<What>(random: Prng, { nodes, steps }: History<What>): History<What> {
  const straggler = NODE_NAMES[nodes.length]!;
  const turns = steps.flatMap((step, at) => (step.do === "network" ? [] : [{ at, node: step.node }]));
  // Values forget most in a merge, and a turn that follows a change of the network is the likeliest to merge.
  const merges = turns.filter(({ at }, i) => i > 2 && steps[at - 1]!.do === "network");
  const late = random.pick(random.chance(0.6) ? merges.slice(-2) : turns.slice(1));
  const early = random.pick(turns.filter(({ at }) => at < (late?.at ?? 0)));
  if (early === undefined || late === undefined) return { nodes, steps };
  const groupsAt = (at: number): Groups =>
    steps.slice(0, at + 1).findLast((step) => step.do === "network")?.groups ?? [nodes];
  const beside = (node: string, at: number) =>
    network(...groupsAt(at).map((group) => (group.includes(node) ? group + straggler : group)));
  const away = (at: number) => network(straggler, ...groupsAt(at));
  const order = random.chance(0.5) ? nodes + straggler : straggler + nodes;
  return {
    nodes: nodes + straggler,
    steps: [
      ...steps.slice(0, late.at + 1).flatMap((step, at) => {
        if (step.do === "network") return [at < early.at ? beside(early.node, at) : away(at)];
        return at === early.at ? [step, away(at)] : [step];
      }),
      { do: "save", node: straggler, order },
      beside(late.node, late.at),
      { do: "read", node: late.node, order },
    ],
  };
}

/** `changesFor` returns the changes that one history of that length chooses from. */
export function* randomHistories<What>(
  random: Prng,
  changesFor: (random: Prng, length: number) => readonly What[],
): Generator<History<What>> {
  const [shortest, ...others] = ROUNDS.map(({ histories, steps: [min, max] }) =>
    Array.from({ length: histories }, () => random.between(min, max)),
  );
  const historyOf = (length: number) => randomHistory(random, changesFor(random, length), length);
  for (const length of shortest!) yield historyOf(length);
  // The others are mixed, so that slow code, whose search ends early, also meets long histories.
  for (const length of random.shuffled(others.flat())) {
    const history = historyOf(length);
    yield history;
    for (let i = 0; i < STRAGGLERS; i++) yield withStraggler(random, history);
  }
}

/** `heir` takes over the turns of the node that is gone. */
function withoutNode<What>({ nodes, steps }: History<What>, gone: string, heir: string): History<What> {
  // The last node takes the free name, so that the names have no gap.
  const rename = (names: string): string => names.replace(gone, "").replace(nodes.at(-1)!, gone);
  const kept = steps.map((step): Step<What> => {
    if (step.do === "network") return network(...step.groups.map(rename));
    return { ...step, node: rename(step.node === gone ? heir : step.node), order: rename(step.order ?? nodes) };
  });
  return { nodes: nodes.slice(0, -1), steps: kept };
}

export function* simplerHistories<What>(history: History<What>): Generator<History<What>> {
  const { nodes, steps } = history;
  const replaced = (at: number, step: Step<What>) => steps.map((each, i) => (i === at ? step : each));
  for (const shorter of shorterLists(steps)) yield { nodes, steps: shorter };
  if (nodes.length > 3)
    for (const node of nodes) for (const heir of nodes.replace(node, "")) yield withoutNode(history, node, heir);
  for (const [i, step] of steps.entries()) {
    if (step.do !== "network") {
      if (step.do !== "read") yield { nodes, steps: replaced(i, { do: "read", node: step.node, order: step.order }) };
      continue;
    }
    // Fewer sides are easier to follow, and often make another step unnecessary.
    for (const [j, one] of step.groups.entries())
      for (const other of step.groups.slice(j + 1)) {
        const rest = step.groups.filter((group) => group !== one && group !== other);
        yield { nodes, steps: replaced(i, network(one + other, ...rest)) };
      }
  }
  // Some steps can only go together, such as an addition and its removal.
  if (steps.length > 20) return;
  for (const i of steps.keys())
    for (let j = 0; j < i; j++) yield { nodes, steps: steps.filter((_, k) => k !== i && k !== j) };
}
