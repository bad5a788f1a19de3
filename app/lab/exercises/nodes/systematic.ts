/**
 * Plays every history within a bound, as delay-bounded scheduling does (Emmi, Qadeer and Rakamarić, 2011).
 *
 * An **input** is a request or a timeout, at any node. Ordinarily, messages arrive in the order of sending,
 * and the next input waits for them. A **deviation** is any other choice: an early input, another order, or a fault.
 * Nodes get their first inputs in the order A, B, C, because the other orders only rename them.
 */

import { calm } from "./calm.ts";
import { moveOn } from "./network.ts";
import { type Move, isAllowed, linksAround, requestId } from "./plan.ts";
import type { FaultKind } from "./problem.ts";
import type { Simulation } from "./simulation.ts";

export type Bound = readonly [inputs: number, deviations: number];

/** In about the order of their cost. */
export const BOUNDS: readonly Bound[] = [
  [1, 0],
  [2, 0],
  [1, 1],
  [3, 0],
  [2, 1],
  [1, 2],
  [4, 0],
  [3, 1],
  [2, 2],
  [1, 3],
  [4, 1],
  [3, 2],
  [2, 3],
  [4, 2],
];
/** Nodes that answer each other without end never leave room for the next input. */
const MOVES_MAX = 120;
const TEARS = [1, 2, 3, "promise"] as const;

interface Choice {
  readonly moves: readonly Move[];
  readonly inputs: number;
  readonly deviations: number;
}

/** Yields each history, and also those that it cut short at a known state. `begin` must always start alike. */
export function* explore(begin: () => Simulation, faults: readonly FaultKind[], bound: Bound): Generator<Simulation> {
  const seen = new Set<string>();
  /** For each point of the current history, the choices that are left. The last one is being played. */
  const path: Choice[][] = [];
  do {
    const simulation = begin();
    let [inputs, deviations] = bound;
    for (let depth = 0; !simulation.hasFailed; depth++) {
      if (depth === path.length) {
        const key = `${inputs} ${deviations} ${stateOf(simulation)}`;
        if (seen.has(key)) break;
        seen.add(key);
        path.push(choicesAt(simulation, faults, inputs > 0, deviations > 0).reverse());
      }
      const choice = path[depth]!.at(-1)!;
      if (choice.moves.length === 0) calm(simulation, true);
      if (choice.moves.length === 0 || !choice.moves.every((move) => simulation.apply(move))) break;
      inputs -= choice.inputs;
      deviations -= choice.deviations;
    }
    yield simulation;
    while (path.length > 0 && path.at(-1)!.pop() && path.at(-1)!.length === 0) path.pop();
  } while (path.length > 0);
}

function stateOf({ cluster: { nodes, network }, clients }: Simulation): string {
  const states = nodes.map(({ state, process, offsetMs }) => `${state} ${process.reaction.id} ${offsetMs}`);
  const packets = [network.flying, network.held].map((list) => list.map(({ id }) => id));
  return [clients.digest, states, ...packets, network.cuts].join(";");
}

/** A choice without moves ends the history. */
function choicesAt(
  simulation: Simulation,
  faults: readonly FaultKind[],
  hasInputs: boolean,
  mayDeviate: boolean,
): Choice[] {
  const { cluster, clients } = simulation;
  const { flying, held, cuts } = cluster.network;
  const choices: Choice[] = [];
  const offer = (inputs: number, deviations: number, ...moves: Move[]): void => {
    if ((deviations === 0 || mayDeviate) && moves.every(({ kind }) => isAllowed(kind, faults)))
      choices.push({ moves, inputs, deviations });
  };
  const offerStep = (inputs: number, node: string, move: Move): void => {
    offer(inputs, 0, move);
    // If the handler has too few effects, the restart is impossible, which ends the history.
    if (mayDeviate)
      for (const after of TEARS) offer(inputs, 1, { kind: "tear", node, after }, move, { kind: "restart", node });
  };
  const [next, ...later] = flying;
  if (simulation.moves.length > MOVES_MAX) return (offer(0, 0), choices);
  const inputs = hasInputs && (mayDeviate || next === undefined) ? inputsAt(simulation) : [];
  if (next === undefined) {
    for (const move of inputs) offerStep(1, move.node, move);
    if (choices.length === 0) offer(0, 0);
    if (hasInputs && cuts.length > 0) offer(0, 0, { kind: "cut", links: [] });
    if (hasInputs) for (const packet of held) offer(0, 0, moveOn("deliver", packet));
    for (const { id } of clients.operations)
      for (const node of cluster.names) if (clients.mayRetry(id, node)) offer(0, 1, { kind: "retry", id, node });
  } else {
    offerStep(0, next.to, faults.includes("delay") ? moveOn("deliver", next) : { kind: "wait", ms: 10, steps: 1 });
    if (!mayDeviate) return choices;
    for (const move of inputs) offer(1, 1, move);
    for (const kind of ["drop", "hold", "duplicate"] as const) offer(0, 1, moveOn(kind, next));
    for (const packet of [...later, ...held]) offer(0, 1, moveOn("deliver", packet));
  }
  if (!mayDeviate) return choices;
  // A crash anywhere between two handlers of a node has the same result, so one place is enough.
  const { node } = cluster.latest;
  offer(0, 1, { kind: "crash", node }, { kind: "restart", node });
  offer(0, 1, { kind: "destroy", node });
  for (const alone of next ? [next.from, next.to] : [])
    offer(0, 1, { kind: "cut", links: linksAround([alone], cluster.names) });
  return choices;
}

function inputsAt({ cluster, clients, problem, moves }: Simulation): Extract<Move, { kind: "request" | "timer" }>[] {
  const index = clients.operations.length;
  const offered = index < problem.requestsMax ? problem.requests(index).slice(0, 3) : [];
  const bodies = [...new Map(offered.map((body) => [JSON.stringify(body), body])).values()];
  const used = new Set(moves.flatMap((move) => (move.kind === "request" || move.kind === "timer" ? move.node : [])));
  const nodes = problem.entries === undefined ? cluster.nodes.slice(0, used.size + 1) : cluster.nodes;
  return nodes.flatMap(({ name: node, timers }) => [
    ...(clients.mayAsk(node) ? bodies : []).map(
      (body) => ({ kind: "request", node, id: requestId(index), body }) as const,
    ),
    ...(timers.length > 0 ? [{ kind: "timer", node } as const] : []),
  ]);
}
