/**
 * The quorum of a request: what the client asks for, otherwise the defaults of the key's bucket, otherwise those of the
 * cluster. The coordinator works it out, so a request follows its bucket whichever node it enters through.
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
 * How many owners have to answer for PR or PW. A cluster with fewer members than that asks all of them. Dormant members
 * count as members here, so that a caller who insists on copies is not served by a ring that has shrunk.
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

/** How many nodes a put of the key asks for, if it asks for `w` itself. */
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

/** The write with its policy filled in. A bucket with another merge keeps siblings: the reader merges them. */
export function underPolicy(view: View, key: Key, write: ClientWrite): ClientWrite {
  if (write.policy !== undefined) return write;
  const policy = bucketOf(view.buckets, key)?.properties.policy;
  return { ...write, policy: policy === "last-write-wins" ? policy : "siblings" };
}

/** The report of a request that no coordinator has answered: what it needed, and which nodes were asked. */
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
