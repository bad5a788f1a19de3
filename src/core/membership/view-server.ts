/**
 * What a member tells others of its view: the news for a peer that gossips, and the answer to a light client (paper,
 * section 6.4). The member remembers nothing about the client, so many that ask at once cost no more than their number
 * (DynamoDB, ATC 2022, section 4.4: MemDS). The client first asks whether the view differs, which takes a few bytes.
 * Only if it does, it sends the versions that it has, and gets the newer entries.
 */

import { bucketsDigest } from "./buckets.ts";
import { type View, newer } from "./membership.ts";
import type { GossipVersions, ViewReply, ViewRequest } from "../protocol/message.ts";
import { type Ring, claimsDigest } from "../ring/ring.ts";

type Versions = Omit<GossipVersions, "kind">;

/** The versions of all entries of a view. A node without a view has none, so it lacks everything. */
export function versionsOf(view: View | undefined): Versions {
  return {
    members: (view?.members ?? []).map(({ node, incarnation, version }) => ({ node, incarnation, version })),
    claims: view === undefined ? undefined : claimsDigest(view.claims),
    buckets: view === undefined ? undefined : bucketsDigest(view.buckets),
  };
}

/** What a node with these versions lacks. Claims and buckets seldom differ, so they are sent whole. */
export function updatesFor(
  known: Versions,
  { parameters, members, claims, buckets }: View,
): NonNullable<ViewReply["news"]> {
  const theirs = new Map(known.members.map((entry) => [entry.node, entry]));
  return {
    parameters,
    members: members.filter((member) => {
      const entry = theirs.get(member.node);
      return entry === undefined || newer(member, entry);
    }),
    claims: known.claims === claimsDigest(claims) ? undefined : claims,
    buckets: known.buckets === bucketsDigest(buckets) ? undefined : buckets,
  };
}

/** The reply of a node with this ring. Without a ring the node has not met any member itself. */
export function viewReplyTo(ring: Ring | undefined, { request, digest, known }: ViewRequest): ViewReply {
  const reply = { kind: "view-reply", request, digest: ring?.digest ?? 0, news: undefined } as const;
  if (ring === undefined) return { ...reply, outcome: "unknown" };
  if (ring.digest === digest) return { ...reply, outcome: "same" };
  if (known === undefined) return { ...reply, outcome: "differs" };
  return { ...reply, outcome: "news", news: updatesFor(known, ring.view) };
}
