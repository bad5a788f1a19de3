/** A common interface for a table and a bucket of the same store, which get the same values. Runs in a tab. */

import type { ReadOptions, Store } from "../src/index.ts";
import type { System } from "./closed-loop.ts";
import { tabringReplica } from "./replicas.ts";

export const TABLE = "bench";

export type Keeping = "table" | "eventual" | "bucket";

export function systemOf(store: Store, keeping: Keeping): System {
  if (keeping === "bucket") return { ...tabringReplica(store), isText: true };
  const [encoder, decoder] = [new TextEncoder(), new TextDecoder()];
  const table = store.table<{ key: string; text: string }>(TABLE);
  const options: ReadOptions = { reads: keeping === "eventual" ? "eventual" : "strong" };
  return {
    isText: true,
    get: async (key) => encoder.encode((await table.get({ key }, options)).item?.text),
    put: async (key, value) => void (await table.put({ key, text: decoder.decode(value) })),
  };
}
