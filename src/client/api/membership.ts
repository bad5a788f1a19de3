/** Types for the members of a cluster and for planning membership changes. */

import type { TokenSwap } from "../../core/dynamo/load/load-plan.ts";
import type { NodeId, Partition } from "../../core/dynamo/protocol/identifiers.ts";

/** A member of the cluster, as this node sees it. */
export interface NodeInfo {
  /** The member's node id. */
  readonly node: NodeId;
  /** True if the member is this node. */
  readonly self: boolean;
  /** The name that the member's application set with the `label` option. Treat it as untrusted user input. */
  readonly label?: string | undefined;
  /**
   * The member's state.
   * - "active": it is reachable and holds its partitions.
   * - "joining": it is reachable and is still copying partitions.
   * - "absent": it is unreachable. It keeps its partitions, and other nodes store hints for it.
   * - "dormant": it has been absent for so long that its partitions were reassigned. It can still return.
   * - "leaving": it is transferring its data before it leaves permanently.
   */
  readonly state: "active" | "joining" | "absent" | "dormant" | "leaving";
  /**
   * When this node last received a message from the member, in milliseconds since 1970. Undefined if it has received
   * none since it opened. For a dormant member, the time when the node that declared it dormant lost contact with it.
   */
  readonly lastContact: number | undefined;
  /** The member's share of the tokens relative to other nodes. 0 for a node that stores no data. */
  readonly capacity: number;
  /** The member's failure domain. */
  readonly zone: string;
  /** True for a server, whether or not it keeps data. */
  readonly isServer: boolean;
  /**
   * True if the member reports that its tab is in the background. Other nodes then wait longer before they consider it
   * unreachable, and prefer other coordinators.
   */
  readonly hidden: boolean;
  /** The same as `status.protocol`, which is the only version in which this node can reach the member. */
  readonly protocol: number;
  /** Whether this node can reach the member. In a large ring, it may be reachable through others without a `link`. */
  readonly reachability: "up" | "suspect" | "down";
  /** True if the member is leaving the cluster permanently. It remains a member as long as it holds data. */
  readonly leaving: boolean;
  /**
   * True if the member answers this node's pings but is too slow to answer its requests. Requests are still sent to the
   * member, but do not wait for its reply.
   */
  readonly slow: boolean;
  /** True if at least half of the other members consider the member slow. */
  readonly slowByMost: boolean;
  /**
   * The number of requests per second that the member reports serving, rounded down so that the true rate is less than
   * twice this value. 0 means fewer than 16.
   */
  readonly servedPerSecond: number;
  /** The type of link between this node and the member. Undefined if there is no link. */
  readonly link: "webrtc" | "websocket" | "relayed" | "memory" | undefined;
  /** The number of tokens that the member owns. */
  readonly tokens: number;
  /** The number of partitions of which the member has a complete copy. */
  readonly partitionsHeld: number;
  /** The number of hints that this node stores for the member. */
  readonly hintsOwed: number;
}

/**
 * A membership change.
 * - "leave": this node leaves permanently.
 * - "move": slow or overloaded nodes swap busy tokens for idle ones. Every node keeps its number of tokens.
 * - "remove": another node, which is no longer reachable, is removed permanently.
 * - "join": a new node joins, by default with capacity 1 and in its own zone. A join can only be previewed, because a
 *   node joins by opening the store.
 *
 * A "move" needs placement 3, the default, and goes by the requests of the last minute. A hot key stays hot on its n
 * owners, and with n nodes or fewer there is nothing to move. Load is never rebalanced without this request.
 */
export type OperatorChange =
  | { readonly kind: "leave" }
  | { readonly kind: "move" }
  | { readonly kind: "remove"; readonly node: string }
  | { readonly kind: "join"; readonly capacity?: number; readonly zone?: string };

/** The predicted effect of a membership change, based on this node's view. Making a plan changes nothing. */
export interface MembershipPlan {
  /** The change that was planned. */
  readonly change: OperatorChange;
  /** Identifies the ring that the plan was made for. `commit` rejects the plan if the ring has changed since. */
  readonly planned: number;
  /**
   * The partitions that nodes will have to copy. A node that has not joined yet has the placeholder id
   * `"f".repeat(32)`. `keys` and `bytes` are undefined if no holder reported them in time.
   */
  readonly moves: readonly {
    readonly partition: Partition;
    readonly to: NodeId;
    readonly keys: number | undefined;
    readonly bytes: number | undefined;
  }[];
  /** The number of tokens of each node, before and after the change. */
  readonly tokens: readonly { readonly node: NodeId; readonly before: number; readonly after: number }[];
  /** For "move", the pairs of tokens whose owners are swapped. Empty for other changes. */
  readonly swaps: readonly TokenSwap[];
  /** For "move", the requests per second that each node serves, before and after. Empty for other changes. */
  readonly load: readonly { readonly node: NodeId; readonly before: number; readonly after: number }[];
  /** The number of entries in `moves`. */
  readonly partitions: number;
  /** The total number of keys to copy, excluding moves of unknown size (see `untold`). */
  readonly keys: number;
  /** The total size of those keys and their values, in bytes. */
  readonly bytes: number;
  /** The number of moves whose size is unknown. */
  readonly untold: number;
  /** The error with which `commit` would currently reject this plan. Undefined if the plan can be committed. */
  readonly refusal: Error | undefined;
}
