/** A look inside the node, for tools. */

import type { NodeView } from "../core/node.ts";
import type { StatisticsSnapshot } from "../core/statistics/statistics.ts";
import type { NodeObserver } from "../driver/driver.ts";
import type { DiskRecords } from "../driver/disk-records.ts";

export type { DiskRecords, NodeObserver };

/**
 * Shows the inside of this node to tools that draw or record what it does. The data is the node's own and changes from
 * release to release, so applications should not depend on it. It costs nothing while nobody uses it.
 */
export interface StoreInspector {
  /**
   * Reports every step of the node, and every change of a record or a hint on its disk, until you call the returned
   * function. Times of events are those of `performance.now()`. The observer gets copies. It is called in the middle of
   * a step, so it must not call the store before it has returned.
   */
  observe(observer: NodeObserver): () => void;
  /** What the node knows, owes and works on; undefined until its disk is open. */
  readonly view: NodeView | undefined;
  /** What the node has counted since it was opened. */
  readonly statistics: StatisticsSnapshot | undefined;
  /**
   * What this node's disk holds for a key, whichever nodes own the key. Rejects with a `StorageError` if the disk does
   * not answer or the store is closed, and with a `NotReadyError` if its code cannot be loaded.
   */
  recordsOf(key: string | Uint8Array): Promise<DiskRecords>;
}
