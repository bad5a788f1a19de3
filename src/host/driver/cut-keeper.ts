/**
 * The hooks with which the demo makes a simulated partition outlast its page (`app/state/tab-cut.ts`). It passes them
 * to `openStore` as `cutKeeper`, which is not part of the API. Such a store also sends `cut-notices.ts`.
 */

import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import type { DeviceDisk } from "./device-disk.ts";

export type Cut = "none" | "all" | readonly NodeId[];

export interface KeptNode {
  readonly node: NodeId;
  /** Whether this is the node of a closed tab, which the page runs for its vote. */
  readonly isSpare: boolean;
  setCut(cut: Cut): void;
}

export interface CutKeeper {
  /** Whether the page may open the database of this node. */
  mayClaim(node: NodeId, isSpare: boolean): boolean;
  /** Wraps the cache and the outbox that the tabs share. */
  wrap(disk: DeviceDisk): DeviceDisk;
  /** Called before the node opens its disk or any link. The result is called when the node closes. */
  attach(node: KeptNode): () => void;
  /** `store.faults` has set the partition. */
  onCut(cut: Cut): void;
}

export function cutKeeperOf(options: object): CutKeeper | undefined {
  return (options as { readonly cutKeeper?: CutKeeper }).cutKeeper;
}
