/** A client's request on its way to a coordinator, and how it is forwarded. */

import type { Key, NodeId } from "../protocol/identifiers.ts";
import type { ClientWrite } from "../protocol/message.ts";

/**
 * How many times a request may be forwarded. After the last hop the receiver coordinates it, so that two nodes that
 * each consider the other the owner do not forward it forever.
 */
export const HOPS_MAX = 2;

export type ForwardedRequest =
  | { readonly kind: "get"; readonly key: Key; readonly r: number | undefined; readonly pr: number | undefined }
  | { readonly kind: "put"; readonly key: Key; readonly write: ClientWrite };

export type ForwardedPut = ForwardedRequest & { readonly kind: "put" };

/** How a request is forwarded. */
export interface ForwardingPlan {
  /** The node to ask first, if it is a quorum member. */
  readonly prefer?: NodeId | undefined;
  /** The only node that may be asked, whether or not it is a quorum member. This node then never coordinates. */
  readonly pinnedTo?: NodeId | undefined;
  /** The nodes to ask in place of the quorum members. If none answers, the request fails unless `countsHere`. */
  readonly among?: readonly NodeId[] | undefined;
  /** Nodes that must not be asked. */
  readonly tried?: readonly NodeId[];
  /** True if this node is also a quorum member. It then coordinates after `prefer` or `among` have failed. */
  readonly countsHere?: boolean;
  /** How many nodes have forwarded the request, this one included. A light client does not count. */
  readonly hops: number;
}
