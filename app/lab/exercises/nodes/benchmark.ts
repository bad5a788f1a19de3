/** Measures a solution's messages and latency in a history without faults. */

import { calm } from "./calm.ts";
import type { Costs } from "./history.ts";
import { requestId } from "./plan.ts";
import type { Benchmark, Body, Operation, Violation } from "./problem.ts";
import type { Simulation } from "./simulation.ts";

/** `excess` is present if the solution is over the budget, and has broken no other promise. */
export function measure(simulation: Simulation, benchmark: Benchmark<Body>): { costs: Costs; excess?: Violation } {
  const { cluster, clients, problem, traffic } = simulation;
  const {
    nodeCount,
    requests,
    budget,
    reference,
    latency = { of: "until the reply", measure: untilReply },
  } = benchmark;
  const until = (isDone: () => boolean) => isDone() || simulation.wait(problem.timeoutMs + 1, Infinity, isDone);
  for (const [index, { node, atMs, body }] of [...requests].sort((a, b) => a.atMs - b.atMs).entries()) {
    if (atMs > cluster.nowMs) simulation.wait(atMs - cluster.nowMs);
    until(() => clients.mayAsk(node));
    simulation.apply({ kind: "request", node, id: requestId(index), body });
  }
  until(() => clients.calls.length === 0);
  const { messages } = traffic;
  calm(simulation, true);
  const latencies = latency.measure(
    benchmark.latency ? clients.operations : clients.operations.slice(0, requests.length),
  );
  const messagesPerRequest = Math.round((10 * messages) / latencies.length) / 10;
  const latencyMs = Math.round(latencies.reduce((sum, each) => sum + each, 0) / latencies.length);
  const costs = { latencyOf: latency.of, yours: { messagesPerRequest, latencyMs }, reference };
  if (budget === undefined || messagesPerRequest <= budget.perRequest || simulation.hasFailed) return { costs };
  const says =
    `Without any fault, ${nodeCount} nodes sent ${messagesPerRequest} messages for each request, ` +
    `but the budget is ${budget.perRequest}.`;
  return { costs, excess: { promise: "budget", says } };
}

function untilReply(operations: readonly Operation[]): number[] {
  return operations.flatMap(({ sent, reply }) => (reply === undefined ? [] : [reply.atMs - sent.atMs]));
}
