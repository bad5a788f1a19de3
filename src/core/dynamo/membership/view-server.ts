/**
 * Serves a member's view to gossiping peers and to light clients (paper, section 6.4). The member keeps no state per
 * client, so the cost is proportional to the number of requests (DynamoDB, ATC 2022, section 4.4: MemDS). A client
 * first asks whether the view differs, which takes a few bytes. Only if it does, the client sends its versions and gets
 * the newer entries.
 */

import { type View, newer } from "./membership.ts";
import type { GossipVersions, ViewReply, ViewRequest } from "../protocol/message.ts";
import { type Ring, claimsDigest, settingsDigest } from "../ring/ring.ts";

type Versions = Omit<GossipVersions, "kind">;

/** The versions of all entries of a view. A node without a view has none, so it lacks everything. */
export function versionsOf(view: View | undefined): Versions {
  return {
    members: (view?.members ?? []).map(({ node, incarnation, version }) => ({ node, incarnation, version })),
    claims: view === undefined ? undefined : claimsDigest(view.claims),
    buckets: view === undefined ? undefined : settingsDigest(view),
  };
}

/** The entries that a node with these versions lacks. All but the members rarely differ, and are sent in full. */
export function updatesFor(known: Versions, view: View): NonNullable<ViewReply["news"]> {
  const { parameters, members, claims, buckets, state } = view;
  const theirs = new Map(known.members.map((entry) => [entry.node, entry]));
  return {
    parameters,
    members: members.filter((member) => {
      const entry = theirs.get(member.node);
      return entry === undefined || newer(member, entry);
    }),
    claims: known.claims === claimsDigest(claims) ? undefined : claims,
    ...(known.buckets === settingsDigest(view) ? { buckets: undefined } : { buckets, state }),
  };
}

/** Builds the reply to a view request. `ring` is undefined if this node has not contacted any member yet. */
export function viewReplyTo(ring: Ring | undefined, { request, digest, known }: ViewRequest): ViewReply {
  const reply = { kind: "view-reply", request, digest: ring?.digest ?? 0, news: undefined } as const;
  if (ring === undefined) return { ...reply, outcome: "unknown" };
  if (ring.digest === digest) return { ...reply, outcome: "same" };
  if (known === undefined) return { ...reply, outcome: "differs" };
  return { ...reply, outcome: "news", news: updatesFor(known, ring.view) };
}
