/** The page of `run.ts`. The build replaces its import of the library with that of the checkout that it measures. */

import { type Store, openStore, parseInvite } from "../../src/index.ts";

const KNOWN_KEYS = 256;
const MANY = 8;
const VALUE = "x".repeat(200);

let store: Store;
let name = "";
let count = 0;
const notes = () => store.bucket<{ readonly text: string; readonly n: number }>(name);
const known = (): string => `known-${count++ % KNOWN_KEYS}`;
const fresh = (): string => `new-${count++}`;
const note = () => ({ text: VALUE, n: count });

/** Each call resolves with the number of keys that it wrote. */
const WORKLOADS = {
  "put of a new key": async () => confirmed(await notes().put(fresh(), note())),
  "put of a known key": async () => confirmed(await notes().put(known(), note())),
  update: async () => confirmed((await notes().update(known(), (old) => ({ ...old!, n: old!.n + 1 }))).result),
  putMany: async () => {
    await notes().putMany(Array.from({ length: MANY }, () => [known(), note()] as const));
    return MANY;
  },
};
export type Workload = keyof typeof WORKLOADS;

/** A write that only reached the outbox would make a broken build look fast. */
function confirmed({ reached }: { readonly reached: boolean }): number {
  if (!reached) throw new Error("A write did not reach its quorum, so the measurement is void.");
  return 1;
}

const writes = {
  async open(link: string, bucket: string): Promise<void> {
    name = bucket;
    store = await openStore(parseInvite(link)!);
    await store.ready();
  },

  isLinked: (): boolean => store.status.reachable >= 2 && store.status.partitionsJoining === 0,

  async load(): Promise<void> {
    await notes().putMany(Array.from({ length: KNOWN_KEYS }, () => [known(), note()] as const));
  },

  async turn(workload: Workload, inFlight: number, durationMs: number): Promise<{ keys: number; elapsedMs: number }> {
    const startedAt = performance.now();
    let keys = 0;
    const loop = async (): Promise<void> => {
      while (performance.now() < startedAt + durationMs) {
        const written = await WORKLOADS[workload]();
        keys += written;
      }
    };
    await Promise.all(Array.from({ length: inFlight }, loop));
    return { keys, elapsedMs: performance.now() - startedAt };
  },
};

export type WritesPage = { writes: typeof writes };
Object.assign(globalThis, { writes });
