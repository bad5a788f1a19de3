/** The workloads of the exercises in which an update at one node must spread to all nodes. */

import type { Prng } from "../../../../src/base/prng.ts";
import { nodeNames } from "./plan.ts";
import { type Body, DELAY_MS, type Operation, type Problem } from "./problem.ts";

const NODES = nodeNames(5);
const INTERVAL_MS = 20;
/** Enough for a batch that is sent twice a second. */
const TAIL_MS = 600;

/** Ascending times, mostly so close that the requests' messages overlap. */
export function timesOf(random: Prng, count: number): number[] {
  let atMs = 4;
  return Array.from({ length: count }, () => (atMs += random.pick([1, 1, 4, 12, 25, 25, 60, 150, 400])!));
}

/**
 * One update at A while B is cut off, which refutes a node that gives up or lets its pauses grow without limit. There
 * are two lengths, because one retry may by luck come just after a cut heals.
 */
export function longCuts<Request extends Body>(body: Request) {
  return [24_000, 30_000].map((forMs) => {
    const outages = [{ kind: "cut", links: [["A", "B"]], atMs: 1, forMs } as const];
    return { nodeCount: 2, workload: { requests: [{ client: 0, node: "A", atMs: 5, body }], outages } };
  });
}

/** Updates at one of two nodes, while all messages `from` one of them are lost. */
export function oneWay<Request extends Body>(
  count: number,
  updateOf: (index: number) => Request,
  from: "A" | "B",
  forMs: number,
  node = "A",
) {
  const requests = Array.from({ length: count }, (_, i) => ({ client: i, node, atMs: 5 + i, body: updateOf(i) }));
  const outages = [{ kind: "slow", from, to: from === "A" ? "B" : "A", atMs: 0, forMs, delayMs: Infinity } as const];
  return { nodeCount: 2, workload: { requests, outages } };
}

/** Sends updates to node A, and reads all nodes again and again to see how long each update takes to reach them. */
export function spreadBenchmark<Request extends Body>(
  count: number,
  updateOf: (index: number) => Request,
  read: Request,
  includes: (result: unknown, update: Request, index: number) => boolean,
): Problem<Request>["benchmark"] {
  const updates = Array.from({ length: count }, (_, i) => ({
    client: i,
    node: "A",
    atMs: 1 + i * INTERVAL_MS,
    body: updateOf(i),
  }));
  const reads = Array.from({ length: count + TAIL_MS / INTERVAL_MS }, (_, i) =>
    NODES.map((node, k) => ({ client: count + k, node, atMs: 2 + DELAY_MS + i * INTERVAL_MS, body: read })),
  );
  function measure(operations: readonly Operation<Request>[]): number[] {
    const readsAt = NODES.map((name) =>
      operations.filter(({ node, body }) => node === name && body.type === read.type),
    );
    const sent = operations.filter(({ body }) => body.type !== read.type);
    return sent.map(({ body, sent: { atMs } }, index) => {
      const first = readsAt.map((all) => all.find(({ reply }) => reply && includes(reply.result, body, index)));
      return Math.max(...first.map((each) => each?.reply?.atMs ?? atMs)) - atMs;
    });
  }
  const latency = { of: "until a read at every node shows the update", measure };
  return { nodeCount: NODES.length, requests: [...updates, ...reads.flat()], latency };
}
