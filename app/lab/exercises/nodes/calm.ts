/** The end of a history: the faults stop, the nodes get time to settle, and the final requests are sent. */

import { moveOn } from "./network.ts";
import { type Plan, requestId } from "./plan.ts";
import type { Simulation } from "./simulation.ts";

/** How long the nodes are watched after the final requests. */
const REST_MS = 2_000;

export function play(simulation: Simulation, { moves, isOpen, finals }: Plan): Simulation {
  for (const move of moves) simulation.apply(move);
  if (isOpen !== true) calm(simulation, false, finals);
  return simulation;
}

/** `mayProbe` tries the final requests early if the nodes are busy. That disturbs them, so a failure needs a replay. */
export function calm(simulation: Simulation, mayProbe: boolean, finals?: readonly number[]): void {
  const { cluster, clients, problem } = simulation;
  if (simulation.hasFailed) return;
  endFaults(simulation);
  const owed = clients.owed();
  const isAnswered = () => owed.every(({ call }) => call.operation.reply !== undefined);
  if (!isAnswered()) simulation.wait(problem.timeoutMs + 1, Infinity, isAnswered);
  const endMs = cluster.nowMs + problem.settleMs;
  for (let [pauseMs, { steps }] = [50, cluster]; mayProbe && cluster.nowMs + pauseMs < endMs; pauseMs *= 2) {
    simulation.wait(pauseMs);
    if (cluster.violation !== undefined) return;
    // Waiting costs nothing while the nodes are idle.
    if (cluster.steps - steps <= 3 * cluster.names.length) continue;
    if (probe(simulation)) return;
    steps = cluster.steps;
  }
  simulation.wait(Math.max(0, endMs - cluster.nowMs));
  finish(simulation, problem.timeoutMs, finals);
  const budget = problem.benchmark?.budget;
  if (budget !== undefined) simulation.traffic.rest(budget.perSecondAtRest);
  if (budget !== undefined || (!mayProbe && clients.reports.length > 0)) simulation.wait(REST_MS);
}

function endFaults(simulation: Simulation): void {
  const { cluster, clients, moves } = simulation;
  // A crash that has not happened yet is taken back, also for a student who steers from a later step.
  for (const node of cluster.nodes.filter(({ tear }) => tear !== undefined)) {
    node.tear = undefined;
    moves[moves.findLastIndex((move) => move.kind === "tear" && move.node === node.name)] = {
      kind: "wait",
      ms: 0,
      steps: 0,
    };
  }
  simulation.calmFrom = moves.length;
  if (cluster.network.alone !== undefined) clients.hangUp(cluster.network.alone);
  for (const kind of ["cut", "mute"] as const) simulation.apply({ kind, links: [] });
  for (const node of cluster.names) simulation.apply({ kind: "restart", node });
  for (const packet of cluster.network.held.slice()) simulation.apply(moveOn("deliver", packet));
  for (const { id, node, reply, sent } of clients.operations) {
    const isUntroubled = sent.atMs > cluster.disturbedAtMs;
    if (reply === undefined && !isUntroubled)
      [node, ...cluster.names].some((each) => simulation.apply({ kind: "retry", id, node: each }));
  }
}

/** Returns false if it was too early for the final requests. */
function probe(simulation: Simulation): boolean {
  const { cluster, clients } = simulation;
  const isEnd = finish(simulation, 120);
  const isAboutFinals = cluster.violation?.about?.some((each) => "isFinal" in each && each.isFinal);
  if (!isEnd && isAboutFinals !== true) return true;
  cluster.violation = undefined;
  for (const operation of clients.operations) operation.isFinal = false;
  return false;
}

/** Returns true if `checkEnd` has failed. */
function finish(simulation: Simulation, graceMs: number, chosen?: readonly number[]): boolean {
  const { cluster, clients, problem } = simulation;
  for (const [index, final] of (problem.finalRequests?.(clients.observed()) ?? []).entries()) {
    if (chosen?.includes(index) === false) continue;
    const id = requestId(10_000 + clients.operations.length);
    if (!simulation.apply({ kind: "request", id, isAlone: false, ...final }, true)) continue;
    const operation = clients.operations.at(-1)!;
    const isAnswered = () => operation.reply !== undefined;
    if (!isAnswered()) simulation.wait(problem.timeoutMs + 1, Infinity, isAnswered);
  }
  if (chosen !== undefined) return false;
  for (let leftMs = graceMs; !simulation.hasFailed; leftMs -= 40) {
    const violation = problem.checkEnd?.(clients.observed());
    if (violation === undefined) break;
    if (leftMs <= 0) return ((cluster.violation = violation), true);
    simulation.wait(40);
  }
  return false;
}
