/** Tabring, the floor and the other libraries behind one interface, in a tab. */

import type { Peer, PeerModule } from "./compare/peers.ts";
import type { Store } from "../src/index.ts";
import type { System } from "./closed-loop.ts";
import type { Floor } from "./baseline.ts";
import type { Receipts } from "./receipts.ts";

export type Entries = readonly (readonly [key: string, value: Uint8Array])[];

export interface Replica extends System {
  /** From now on reports changes: of these keys at least. `isEarly`: it is reported again when it is stored. */
  watch(keys: readonly string[], show: (value: Uint8Array, isEarly?: boolean) => void): void;
  /** Writes a key that is watched. */
  change(key: string, value: Uint8Array): Promise<unknown>;
  /** Writes for all tabs. Tabring resolves when all have stored it; of the others, `watch` tells. */
  spread(entries: Entries): Promise<unknown>;
}

export function tabringReplica(store: Store): Replica {
  // An update of YCSB has not read what it replaces. A blind put would pile up siblings, so the last write wins, as
  // in the floor.
  const policy = "last-write-wins";
  // What `store.bucket(name)` does by default, but with bytes for JSON.
  const watched = store.bucket<Uint8Array>("watched", {
    codec: { encode: (value) => value, decode: (bytes) => bytes },
    conflicts: "newest",
    overwrites: "seen",
    offline: "keep",
  });
  return {
    get: async (key) => (await store.get(key)).values[0],
    put: async (key, value) => void (await store.put(key, value, { policy })),
    watch: (keys, show) => keys.forEach((key) => watched.live(key).subscribe((value) => value && show(value))),
    change: (key, value) => watched.put(key, value),
    spread: (entries) => Promise.all(entries.map(([key, value]) => store.put(key, value, { policy, w: 3, pw: 3 }))),
  };
}

export function floorReplica(floor: Floor): Replica {
  const put = floor.put.bind(floor);
  return {
    get: floor.get.bind(floor),
    put,
    watch: (_, show) => (floor.onPut = (value, isStored) => show(value, !isStored)),
    change: put,
    spread: (entries) => Promise.all(entries.map(([key, value]) => put(key, value))),
  };
}

export async function peerReplica(
  script: string,
  server: unknown,
  receipts: Receipts,
): Promise<Replica & Pick<Peer, "isLinked">> {
  const [encoder, decoder] = [new TextEncoder(), new TextDecoder()];
  const bytesOf = (value: Uint8Array | string): Uint8Array =>
    typeof value === "string" ? encoder.encode(value) : value;
  // Only `put` needs receipts, so a tab that watches sends none.
  let show = (value: Uint8Array): void => receipts.report(value);
  const library = (await import(/* @vite-ignore */ script)) as PeerModule;
  const peer = await library.open(server, (value) => show(bytesOf(value)));
  const { isText = false } = peer;
  const spread = async (entries: Entries): Promise<unknown> =>
    peer.write(isText ? entries.map(([key, value]) => [key, decoder.decode(value)]) : entries);
  return {
    isText,
    isLinked: (others) => peer.isLinked(others),
    get: async (key) => bytesOf((await peer.read(key)) ?? ""),
    put: async (key, value) => void (await Promise.all([receipts.expect(value), spread([[key, value]])])),
    watch: (_, listener) => (show = listener),
    change: (key, value) => spread([[key, value]]),
    spread,
  };
}
