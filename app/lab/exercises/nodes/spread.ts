/** The benchmark of an exercise in which an update at one node must spread to all nodes. */

import { type Benchmark, type Body, DELAY_MS, type Operation } from "./problem.ts";

const NODES = ["A", "B", "C", "D", "E"];
const INTERVAL_MS = 20;
/** Enough for a batch that is sent twice a second. */
const TAIL_MS = 600;

/**
 * Sends updates to node A, and reads all nodes again and again to see how long each update takes to reach them.
 *
 * ```ts
 * spreadBenchmark(20, () => ({ type: "add" }), { type: "read" }, (total, _, index) => Number(total) > index);
 * ```
 */
export function spreadBenchmark<Request extends Body>(
  count: number,
  updateOf: (index: number) => Request,
  read: Request,
  includes: (result: unknown, update: Request, index: number) => boolean,
): Omit<Benchmark<Request>, "reference"> {
  const updates = Array.from({ length: count }, (_, i) => ({
    node: "A",
    atMs: 1 + i * INTERVAL_MS,
    body: updateOf(i),
  }));
  const reads = Array.from({ length: count + TAIL_MS / INTERVAL_MS }, (_, i) =>
    NODES.map((node) => ({ node, atMs: 2 + DELAY_MS + i * INTERVAL_MS, body: read })),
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
