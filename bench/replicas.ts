/** A common interface for Tabring, the baseline and the other libraries. Runs in a tab. */

import type { Peer, PeerModule } from "./compare/peers.ts";
import type { Store } from "../src/index.ts";
import type { System } from "./closed-loop.ts";
import type { Baseline } from "./baseline.ts";
import type { Receipts } from "./receipts.ts";

export type Entries = readonly (readonly [key: string, value: Uint8Array])[];

export interface Replica extends System {
  /** Starts reporting changes of at least these keys. A change with `isEarly` is reported again when it is stored. */
  watch(keys: readonly string[], show: (value: Uint8Array, isEarly?: boolean) => void): void;
  /** Writes a key that is watched. */
  change(key: string, value: Uint8Array): Promise<unknown>;
  /** Writes to all tabs. Tabring resolves when all tabs have stored the entries; for other systems, use `watch`. */
  spread(entries: Entries): Promise<unknown>;
}

export function tabringReplica(store: Store): Replica {
  // A YCSB update does not read the value that it replaces. Such blind puts would pile up siblings, so use
  // last-write-wins, as the baseline does.
  const policy = "last-write-wins";
  // The defaults of `store.bucket(name)`, but with raw bytes instead of JSON.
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

export function baselineReplica(baseline: Baseline): Replica {
  const put = baseline.put.bind(baseline);
  return {
    get: baseline.get.bind(baseline),
    put,
    watch: (_, show) => (baseline.onPut = (value, isStored) => show(value, !isStored)),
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
