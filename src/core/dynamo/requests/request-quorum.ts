/**
 * Resolves the quorum of a request from the client's options, then the defaults of the key's bucket, then those of the
 * cluster. The coordinator does this, so the bucket's settings apply no matter which node accepted the request.
 */

import { bucketOf } from "../membership/buckets.ts";
import type { ForwardedRequest } from "./forwarded-request.ts";
import type { Key, NodeId } from "../protocol/identifiers.ts";
import { type View, isDormant } from "../membership/membership.ts";
import type { ClientWrite, RequestReport } from "../protocol/message.ts";

/** N; R or W; PR or PW. */
export interface Quorum {
  readonly n: number;
  readonly replicas: number;
  readonly owners: number;
  /** Puts only: how many acknowledgements must be strict commits (DW). Default 0. */
  readonly strict?: number;
  /** Puts only: whether replicas may acknowledge from memory. */
  readonly buffered?: boolean;
}

/**
 * How many owners must reply for PR or PW. A cluster with fewer members requires all of them. Dormant members count as
 * members here, so that a shrunken ring cannot satisfy a caller that requires several copies.
 */
export function ownersNeeded(asked: number, owners: number, view: View | undefined): number {
  if (asked <= owners) return asked;
  const dormant = view?.members.filter((member) => isDormant(member) && member.capacity > 0).length ?? 0;
  return Math.min(asked, owners + dormant, Math.max(owners, view?.parameters.n ?? 0));
}

export function getQuorum(view: View, key: Key, r: number | undefined, pr: number | undefined): Quorum {
  const defaults = bucketOf(view.buckets, key)?.properties;
  return { n: view.parameters.n, replicas: r ?? defaults?.r ?? view.parameters.r, owners: pr ?? defaults?.pr ?? 0 };
}

/** The effective W for a put of the key, given the put's own `w` option. */
export function writersOf(view: View, key: Key, w: number | undefined): number {
  return w ?? bucketOf(view.buckets, key)?.properties.w ?? view.parameters.w;
}

export function putQuorum(view: View, key: Key, write: ClientWrite): Quorum {
  const defaults = bucketOf(view.buckets, key)?.properties;
  return {
    n: view.parameters.n,
    replicas: writersOf(view, key, write.w),
    owners: write.pw ?? defaults?.pw ?? 0,
    strict: write.dw ?? defaults?.dw ?? 0,
    buffered: defaults?.buffered ?? false,
  };
}

/** Returns the write with its policy filled in. A bucket with a merge function keeps siblings, which readers merge. */
export function underPolicy(view: View, key: Key, write: ClientWrite): ClientWrite {
  if (write.policy !== undefined) return write;
  const policy = bucketOf(view.buckets, key)?.properties.policy;
  return { ...write, policy: policy === "last-write-wins" ? policy : "siblings" };
}

/** The report for a request that no coordinator answered: the required quorum, and the nodes that were asked. */
export function unansweredReport(
  self: NodeId,
  view: View,
  what: ForwardedRequest,
  asked: readonly NodeId[],
): RequestReport {
  const {
    replicas,
    owners,
    strict = 0,
  } = what.kind === "get" ? getQuorum(view, what.key, what.r, what.pr) : putQuorum(view, what.key, what.write);
  return {
    coordinator: self,
    needed: Math.max(replicas, owners, strict),
    counted: 0,
    ownersNeeded: owners,
    ownersAnswered: 0,
    strictNeeded: strict,
    strictAnswered: 0,
    inMemory: 0,
    answered: [],
    silent: asked,
    refused: [],
    hintedFor: [],
    elapsedMs: 0,
  };
}
