/** The members of a cluster, and previews of membership changes. */

import type { TokenSwap } from "../core/load/load-plan.ts";
import type { NodeId, Partition } from "../core/protocol/identifiers.ts";

/** One member, as this node sees it. */
export interface NodeInfo {
  readonly node: NodeId;
  /** True for this node itself. */
  readonly self: boolean;
  /** The name that its application has given it with the option `label`. Treat it as text from a user. */
  readonly label?: string | undefined;
  /**
   * - active: it answers and holds its partitions.
   * - joining: it answers, and still copies partitions.
   * - absent: it does not answer. It keeps its partitions, and others keep hints for it.
   * - dormant: it has been absent for so long that the ring has gone on without it. It can return.
   * - leaving: it hands its data over before it leaves for good.
   */
  readonly state: "active" | "joining" | "absent" | "dormant" | "leaving";
  /**
   * When this node last heard from it, in milliseconds since 1970; undefined if it has not since it opened. For a
   * dormant member: when the node that declared it dormant began to miss it.
   */
  readonly lastContact: number | undefined;
  /** Its share of the tokens relative to other nodes; 0 for a node without data. */
  readonly capacity: number;
  /** Its failure domain. */
  readonly zone: string;
  /**
   * It reports that its tab is in the background. Other nodes then wait longer before they call it unreachable, and
   * prefer other coordinators.
   */
  readonly hidden: boolean;
  /** The newest protocol version that its build reads, as it reports. */
  readonly protocol: number;
  /** Whether this node can reach it. In a large ring that may be through other members, without a `link`. */
  readonly reachability: "up" | "suspect" | "down";
  /** It is leaving the cluster for good. It counts as a member as long as it holds data. */
  readonly leaving: boolean;
  /** It answers this node's pings, but its requests too late. Requests are still sent to it, but do not wait for it. */
  readonly slow: boolean;
  /** At least half of the other members call it slow. */
  readonly slowByMost: boolean;
  /**
   * Requests that it serves each second, as it reports, rounded down: the true number is less than twice as high. 0
   * stands for fewer than 16.
   */
  readonly servedPerSecond: number;
  /** How this node is linked to it; undefined without a link. */
  readonly link: "webrtc" | "websocket" | "relayed" | "memory" | undefined;
  /** Number of its tokens. */
  readonly tokens: number;
  /** Number of partitions that it holds completely. */
  readonly partitionsHeld: number;
  /** Hints that this node keeps for it. */
  readonly hintsOwed: number;
}

/**
 * A change of the membership.
 * - leave: this node leaves for good.
 * - move: nodes that are slow or have too many requests swap busy tokens for idle ones. Every node keeps its number of
 *   tokens.
 * - remove: another node, which no longer answers, is removed for good.
 * - join: a new node joins, by default with capacity 1 and in a zone of its own. This can only be planned: a node joins
 *   when it opens the store.
 */
export type OperatorChange =
  | { readonly kind: "leave" }
  | { readonly kind: "move" }
  | { readonly kind: "remove"; readonly node: string }
  | { readonly kind: "join"; readonly capacity?: number; readonly zone?: string };

/** What a membership change would do, as far as this node knows. Making a plan changes nothing. */
export interface MembershipPlan {
  readonly change: OperatorChange;
  /** Identifies the ring that the plan was made for. `commit` refuses the plan if the ring has changed since. */
  readonly planned: number;
  /**
   * Partitions that nodes will have to copy. A node that is still to join is called `"f" * 32`. `keys` and `bytes` are
   * undefined if no holder reported them in time.
   */
  readonly moves: readonly {
    readonly partition: Partition;
    readonly to: NodeId;
    readonly keys: number | undefined;
    readonly bytes: number | undefined;
  }[];
  /** Tokens of each node before and after. */
  readonly tokens: readonly { readonly node: NodeId; readonly before: number; readonly after: number }[];
  /** For "move": the pairs of tokens that swap their owners. Empty for other changes. */
  readonly swaps: readonly TokenSwap[];
  /** For "move": requests that each node serves a second, before and after. Empty for other changes. */
  readonly load: readonly { readonly node: NodeId; readonly before: number; readonly after: number }[];
  /** Number of moves. */
  readonly partitions: number;
  /** Keys in all moves together, without those that `untold` counts. */
  readonly keys: number;
  /** Bytes of these keys and their values. */
  readonly bytes: number;
  /** Moves of unknown size. */
  readonly untold: number;
  /** Why `commit` would refuse this plan at present; undefined if it would not. */
  readonly refusal: Error | undefined;
}
