/** For tests: members on separate devices without a keeping server, which open and close in turn. */

import { onTestFinished } from "vitest";
import { MemoryCluster, nodeId } from "../../testing/memory-cluster.ts";

/** Longer than it takes the open members to go on without the closed ones. */
export const DORMANT_MS = 70_000;

export async function closingDevices(size: number, config: Parameters<typeof MemoryCluster.of>[3] = {}) {
  const cluster = await MemoryCluster.of(size, "devices", {}, config);
  onTestFinished(() => cluster.close());
  const at = (n: number) => cluster.stores.findLast((store) => store.status.node === nodeId(n))!;
  const run = <Result>(work: Promise<Result>) => cluster.clock.during(work);
  const pass = (ms: number) => cluster.clock.pass(ms);
  const close = async (...all: number[]) => {
    for (const n of all) await run(at(n).close()).then(() => pass(1_000));
  };
  /** Opens a node, and introduces it to the open members. */
  const open = async (n: number, { light = false, passMs = DORMANT_MS } = {}) => {
    const store = await cluster.start(n, light);
    for (const peer of cluster.hub.transports.keys()) cluster.hub.transports.get(nodeId(n))!.connect(peer);
    await pass(passMs);
    return store;
  };
  /** Lets member 2 work alone and close. Member 1, which has missed that, is then the only one that is open. */
  const afterLoneVisit = async (work: () => Promise<unknown>) => {
    await close(...Array.from({ length: size }, (_, i) => size - i).filter((n) => n !== 2));
    await pass(DORMANT_MS);
    await run(work());
    await pass(5_000);
    await close(2);
    return open(1);
  };
  return { cluster, at, run, pass, close, open, afterLoneVisit };
}
