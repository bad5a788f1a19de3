/** For tests: a backup of an in-memory disk. */

import { MemoryDisk, STORE_NAMES } from "../../host/driver/memory-storage.ts";

/** A copy as of this moment, like `tabring snapshot` of a running server. */
export function backupOf({ stores }: MemoryDisk): MemoryDisk {
  const copy = new MemoryDisk();
  for (const store of STORE_NAMES)
    copy.apply(stores[store].keys().map((key) => ({ store, key, value: stores[store].get(key)! })));
  return copy;
}
