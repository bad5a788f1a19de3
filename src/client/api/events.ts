/** The events of a store, by name. */

import type { Note } from "../../core/dynamo/protocol/note.ts";
import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import type { Message } from "../../core/dynamo/protocol/message.ts";
import type { Context } from "./requests.ts";
import type { MessageFault } from "./faults.ts";
import type { NodeInfo } from "./membership.ts";
import type { StoreStatus } from "./status.ts";

/** The payload of the event `conflict`. */
export interface ConflictEvent {
  /** The full key: `bucket/name`. */
  readonly key: string;
  readonly bucket: string;
  /** The key within its bucket. */
  readonly name: string;
  /** The value that reads return. Undefined if a delete has won. */
  readonly value: unknown;
  /** All distinct values that are hidden now, including those of earlier events. Never empty. */
  readonly hidden: readonly unknown[];
  /** Whether one of the hidden values was written on this device or, for a guest, by this person. */
  readonly own: boolean;
  /** Pass this to `update`, `put` or `delete` to end the conflict. Values that were hidden since then remain. */
  readonly context: Context;
}

/** The events of a store and their payloads. Subscribe with {@link Store.on}. */
export interface StoreEvents {
  /** Fires when the status may have changed. */
  status: StoreStatus;
  /** Fires when the members or their states may have changed. The payload is the result of `nodes()`. */
  membership: readonly NodeInfo[];
  /**
   * Fires when a concurrent write has hidden a value: in each page that gets, lists, updates or follows the key, and in
   * the open tabs of a device whose write creates or meets the conflict. A listener is called once for each hidden
   * version. A listener that is added later hears of the conflicts that the page has met and that still exist.
   *
   * It does not fire for equal values, for a delete that has lost, for the value of a `create` that has lost to a put
   * or update, under last-write-wins, or in buckets that merge. A bucket with a codec, schema or seal must have been
   * opened in this page.
   *
   * For a record, it fires when a field has concurrent values. `hidden` then has a copy of the record for each hidden
   * field value, and `resolving` ends the conflict. `own` may miss an edit from another tab or an earlier visit.
   */
  conflict: ConflictEvent;
  /** Fires when a get returns more than one sibling. */
  siblings: { readonly key: string; readonly siblings: number };
  /**
   * Fires when this node detects a problem in a put that it coordinated, in its copy of the tables, or in its links.
   *
   * For these kinds, `key` is the affected key and `count` is the size of the problem:
   * - "many-siblings": the key has 25 or more siblings. Read it and write with the context of that read, because at 100
   *   siblings puts fail with a `TooManySiblingsError`. Repair is not subject to this limit. It also fires if the key's
   *   siblings are too large to send to another node together.
   * - "long-clock": a put has brought the key's version vector to 64 writers, or to 128, 256 and so on.
   * - "clocks-differ": in a last-write-wins bucket, a put replaced a version whose timestamp is `count` milliseconds
   *   later than its own, which is more than ten seconds. One of the two writers has a wrong clock.
   *
   * For these kinds, `key` is the era of the tables and `count` is 1:
   * - "left-behind": some writes in this node's copy were dropped from the tables' history, or this node has found a
   *   half-applied transaction. `leftBehind()` lists the items.
   * - "diverged": this node found a copy of the tables with a different history, because a disk was restored from a
   *   backup. One history continues, and "left-behind" follows if the other had writes of its own.
   * - "doubtful": this node's copy of the tables is untrusted, because it is corrupt or was rolled back. The node
   *   cannot vote until it has a new copy.
   * - "copies-differ": this node and another have different items after the same writes. If a majority agrees, the node
   *   that it contradicts gets "doubtful" and a new copy. Otherwise both copies stay as they are.
   * - "disk-repaired": the disk had lost or changed a part of the tables, which this node writes again from memory.
   *
   * "conflicts-dropped" fires when a put or delete replaces the `count` oldest hidden values of a key whose conflicts
   * nobody resolves, so that the key stays writable. Without a listener, the store logs this to the console.
   *
   * "set-aside" fires when this node has returned after a long absence, and has `count` values of which it cannot tell
   * whether they were deleted. `key` is empty, and `setAside()` lists them.
   *
   * "storage-lost" fires when the browser's database has stopped working for this page, or was deleted. Offline writes
   * then fail, and the user should reload the page. `key` is empty, and `status.diskRefusal` has the reason.
   *
   * The remaining kinds concern links:
   * - "rtc-refused": the browser rejected the STUN or TURN address in `key`, or WebRTC altogether if `key` is empty.
   *   `status.rtcRefusal` has the reason.
   * - "mailbox-full": the server's mailbox takes no more of this cluster's writes. `key` names the limit: "cluster",
   *   "address", "server", "disk", "connections", or "refused" if the server keeps hints only for its own cluster.
   * - "mailbox-lost": the mailbox has lost this cluster's hints, or has deleted them as unused. They are
   *   deposited again.
   * - "too-many-neighbours": this node needs links to `count` members, which exceeds its limit. It reaches the rest
   *   through other members, so requests take longer. Create the cluster with fewer `partitions`.
   */
  warning: {
    readonly kind:
      | "many-siblings"
      | "conflicts-dropped"
      | "long-clock"
      | "clocks-differ"
      | "set-aside"
      | "left-behind"
      | "diverged"
      | "doubtful"
      | "copies-differ"
      | "disk-repaired"
      | "storage-lost"
      | "rtc-refused"
      | "mailbox-full"
      | "mailbox-lost"
      | "too-many-neighbours";
    readonly key: string;
    readonly count: number;
  };
  /**
   * Fires when the cluster rejects a write from the outbox, for example because the key has too many siblings or a disk
   * is full. The write stays in the outbox, counts in `unspread` and is retried. A later write to the key replaces it.
   *
   * Also fires, with the code "key-exists", when an offline `create` in a bucket that merges values is dropped because
   * the key already had a value, and with "unseen-value" when an offline removal has left a value that it never saw.
   */
  undeliverable: { readonly key: string; readonly error: Error };
  /**
   * Fires when a peer or its message is rejected because of a wrong secret, a different protocol version, different
   * parameters or malformed bytes.
   */
  refused: { readonly error: Error; readonly peer: NodeId | undefined };
  /**
   * Fires once, when `status.outdated` becomes true. Ask the user to reload the page. The cause is one of:
   * - "server", "tab", "peer": the server, a tab of this browser, or a node with the secret speaks a newer protocol.
   * - "database": a tab of a newer release has upgraded a database of this page.
   * - "schema": a newer version of the application wrote a value that this page's schema cannot read.
   */
  outdated: { readonly cause: "server" | "tab" | "peer" | "database" | "schema" };
  /** Fires for each trace event of the node. Intended for logs and tools. */
  trace: { readonly atMs: number; readonly note: Note };
  /** Fires when `faults.catchNext` intercepts a message. */
  caught: { readonly fault: MessageFault; readonly message: Message };
  /**
   * Fires when this node has left the cluster or was removed by another node. Other nodes now hold all its data. The
   * store closes and deletes its own copies.
   */
  departed: { readonly standing: "left" | "removed"; readonly by: NodeId };
}
