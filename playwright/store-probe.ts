/**
 * Reads a store's state as JSON, for the waits. The same function runs on the server's store and, sent as text, in each
 * page, so it must not refer to anything outside its own body.
 */

import type { NodeInfo, Store, StoreStatus } from "../src/client/api.ts";
import type { Clock } from "../src/core/dynamo/replica/dvvset.ts";
import type { AddressRange } from "../src/core/dynamo/ring/address.ts";
import type { ScanRange, Storage } from "../src/host/driver/ports.ts";

export interface StoreState {
  readonly status: StoreStatus;
  readonly nodes: readonly NodeInfo[];
  readonly outbox: number;
  /** The client requests and disk writes in progress. */
  readonly pending: number;
  readonly ringDigest: string;
  /** The partitions of which this node has a complete copy. */
  readonly held: readonly number[];
  /** The end of this node's log of the tables. Undefined if it has no copy of them. */
  readonly tables: string | undefined;
}

export interface StoreProbe {
  state(): StoreState;
  /** Reads the stored Merkle leaf sums; see `leaf-journal.ts`. Playwright 1.49 cannot pass a `Uint8Array`. */
  leaves(range: ScanRange): Promise<{ readonly entries: [string, number[]][]; readonly done: boolean }>;
  /** The keys and clocks of the first records in a range of addresses. */
  clocks(range: AddressRange): Promise<[key: string, clock: Clock][]>;
}

export function probeOf(store: Store): StoreProbe {
  // The public inspector reads only single keys. The fixture has the same version as the store, so it reads the disk.
  const disk = (): Storage => (store.faults as unknown as { readonly storage: Storage }).storage;
  return {
    state() {
      const { status } = store;
      const { view } = store.inspector;
      const ring = store.ring();
      const tables = view?.tables?.role === "away" ? undefined : view?.tables;
      return {
        status,
        nodes: store.nodes(),
        outbox: store.unspread.current,
        pending: (view?.requests ?? 0) + (view?.sizes["stores"] ?? 0),
        ringDigest: String(view?.ringDigest),
        // A member that keeps copies must have every partition.
        held: [...ring.owners.keys()].filter(
          (partition) => view?.copies?.isWhole || ring.holds(status.node, partition),
        ),
        tables: tables && `entry ${tables.lastIndex} of term ${tables.terms.at(-1) ?? 0} in era ${tables.era}`,
      };
    },
    async leaves(range) {
      const { entries, done } = await disk().scan("leaves", range);
      return { entries: entries.map(([key, bytes]) => [key, Array.from(bytes)]), done };
    },
    async clocks(range) {
      const { entries } = await disk().scan("records", { ...range, countMax: 32, bytesMax: 16 * 1_048_576 });
      // An address is eight digits of the ring position, followed by the key.
      const keys = entries.map(([address]) => address.slice(8));
      const records = await Promise.all(keys.map((key) => store.inspector.recordsOf(key)));
      return keys.map((key, i) => [key, records[i]!.record?.set.clock ?? []]);
    },
  };
}
