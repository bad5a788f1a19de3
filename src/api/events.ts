/** The events of a store, by name. */

import type { Note } from "../core/protocol/effect.ts";
import type { NodeId } from "../core/protocol/identifiers.ts";
import type { Message } from "../core/protocol/message.ts";
import type { MessageFault } from "./faults.ts";
import type { NodeInfo } from "./membership.ts";
import type { StoreStatus } from "./status.ts";

export interface StoreEvents {
  /** The status may have changed. */
  status: StoreStatus;
  /** The members, or what is known of them, may have changed. The event carries what `nodes()` returns. */
  membership: readonly NodeInfo[];
  /** A get returned more than one sibling. */
  siblings: { readonly key: string; readonly siblings: number };
  /**
   * A put that this node coordinated, or its copy of the tables, points to a problem. `count` says how large it is.
   * - many-siblings: the key has 25 siblings or more. Read it and write with the context of that read: at 100 siblings
   *   puts are refused with a `TooManySiblingsError`. Repair is never refused.
   * - long-clock: 64 or more writers are in the key's version vector.
   * - clocks-differ: the last write wins in this bucket, and the put replaced a version that is dated `count`
   *   milliseconds later than itself, more than ten seconds. One of the two writers has a wrong clock.
   * - left-behind: the tables have continued without some writes of this node's copy. `leftBehind()` lists them.
   * - diverged: this node has met a copy of the tables with another history, because a disk was restored from a
   *   backup. One history continues, and `leftBehind()` lists the writes of the other.
   * - doubtful: this node's copy of the tables is damaged or went back in time. It has no vote until it has a new one.
   *
   * For the last three, `key` is the era of the tables and `count` is 1.
   *
   * With the kind rtc-refused, the browser has refused the STUN or TURN address in `key`, or WebRTC altogether if
   * `key` is empty. `status.rtcRefusal` says why.
   *
   * With the kind too-many-neighbours, this node needs links to `count` members, which is more than it can keep. It
   * reaches the rest through other members, so requests take longer. Found the cluster with fewer `partitions`.
   */
  warning: {
    readonly kind:
      | "many-siblings"
      | "long-clock"
      | "clocks-differ"
      | "left-behind"
      | "diverged"
      | "doubtful"
      | "rtc-refused"
      | "too-many-neighbours";
    readonly key: string;
    readonly count: number;
  };
  /**
   * The cluster refuses a write that waits in the outbox, for instance because the key has too many siblings or a disk
   * is full. The write stays, counts in `unspread` and is tried again. A later write of the key replaces it.
   */
  undeliverable: { readonly key: string; readonly error: Error };
  /** A peer or its message was refused: wrong secret, other protocol version or parameters, malformed bytes. */
  refused: { readonly error: Error; readonly peer: NodeId | undefined };
  /** A step of the node worth noting, for logs and tools. */
  trace: { readonly atMs: number; readonly note: Note };
  /** `faults.catchNext` has caught this message. */
  caught: { readonly fault: MessageFault; readonly message: Message };
  /**
   * This node has left the cluster, or was removed by another node. Other nodes hold all its data. The store is closed
   * and deletes its own copies.
   */
  departed: { readonly standing: "left" | "removed"; readonly by: NodeId };
}
