/** Types for inspecting a node's internal state. */

import type { NodeView } from "../../core/node.ts";
import type { StatisticsSnapshot } from "../../core/dynamo/statistics/statistics.ts";
import type { NodeObserver } from "../../host/driver/driver.ts";
import type { DiskRecords } from "../../host/driver/disk-records.ts";

export type { DiskRecords, NodeObserver };

/**
 * Exposes this node's internal state to tools that visualize or record it. The data changes between releases, so
 * applications should not depend on it. The inspector has no overhead while it is unused.
 */
export interface StoreInspector {
  /**
   * Reports every step of the node, and every change to a record or hint on its disk, until you call the returned
   * function. Event times come from `performance.now()`. The observer receives copies. It runs in the middle of a step,
   * so it must not call the store synchronously.
   */
  observe(observer: NodeObserver): () => void;
  /** A snapshot of the node's state and pending work. Undefined until its disk is open. */
  readonly view: NodeView | undefined;
  /** The node's metrics since it was opened. */
  readonly statistics: StatisticsSnapshot | undefined;
  /**
   * Reads what this node's disk holds for a key, whether or not this node owns the key. `isCopy` is set if the node has
   * a record although it is only a fallback of the key. Such a record counts in no quorum.
   *
   * Rejects with a `StorageError` if the disk does not respond or the store is closed, and with a `NotReadyError` if
   * the code for this method cannot be loaded.
   */
  recordsOf(key: string | Uint8Array): Promise<DiskRecords & { readonly isCopy?: true }>;
}
