/** Computes how many more servers may fail, in the worst case, from what one server knows. */

import {
  type Member,
  type View,
  hasDeparted,
  holds,
  isKeeper,
  isServer,
  stays,
} from "../../core/dynamo/membership/membership.ts";
import type { StoreStatus } from "../../client/api.ts";

/** How many more servers may fail, as one server sees it. A count is -1 if too many have failed already. */
export interface Redundancy {
  /** The lower of `buckets` and `tables`. One server must remain in any case. */
  readonly mayFail: number;
  /** Until some key has fewer copies on servers than its quorums ask for. Undefined if no server keeps data. */
  readonly buckets?: number | undefined;
  /** Until the tables, or a partition of one, lose their majority. Undefined if there are no tables. */
  readonly tables?: number | undefined;
  /** One sentence for each thing that is missing. It names servers by the start of their ids, and has no address. */
  readonly missing: readonly string[];
}

export interface ServerFacts {
  readonly self: string;
  readonly view: View;
  readonly tables: StoreStatus["tables"];
  /** Why the server does not count, as the rest of a sentence about it. */
  readonly faultOf: (server: Member) => string | undefined;
  readonly areLinked: (one: string, other: string) => boolean;
}

type Votes = Pick<NonNullable<StoreStatus["tables"]>, "needed" | "reached">;

export const shortId = (node: string): string => node.slice(0, 6);

export function redundancyOf({ self, view, tables, faultOf, areLinked }: ServerFacts): Redundancy {
  const servers = view.members.filter((member) => isServer(member) && !hasDeparted(member));
  const missing: string[] = [];
  const counted: Member[] = [];
  for (const server of servers.sort((a, b) => Number(b.node === self) - Number(a.node === self))) {
    // Two servers that talk through a third are separated when that one fails.
    const apart = counted.find(({ node }) => !areLinked(node, server.node));
    const fault = faultOf(server) ?? (apart && `has no direct link to server ${shortId(apart.node)}`);
    if (fault === undefined) counted.push(server);
    else if (servers.length > 1) missing.push(`Server ${shortId(server.node)} ${fault}.`);
  }

  const keepers = servers.filter(isKeeper).filter(stays).length;
  const copies = Math.min(...view.claims.map((_, p) => counted.filter((server) => holds(server, p)).length));
  const quorum = Math.min(keepers, Math.max(view.parameters.r, view.parameters.w));
  const buckets = keepers === 0 ? undefined : Math.max(-1, copies - quorum);

  const groups = tables === undefined ? [] : [tables, ...(tables.partitions ?? [])];
  const votes = tables && Math.min(...groups.map((group) => spareVoters(group, servers, counted)));
  if (groups.some(({ available }) => !available)) missing.push("The tables have no majority.");
  else if (votes !== undefined && votes < 1 && counted.length >= 3)
    missing.push("The tables do not have three working voters.");
  const mayFail = Math.min(counted.length - 1, buckets ?? Infinity, votes ?? Infinity);
  return { mayFail, buckets, tables: votes, missing };
}

/** The servers with the most votes fail first. The votes of reachable tabs stay. */
function spareVoters({ needed, reached }: Votes, servers: readonly Member[], counted: readonly Member[]): number {
  const votesOf = ({ node }: Member): number => reached.find((seat) => seat.node === node)?.votes ?? 0;
  const ofTabs = reached.filter((seat) => !servers.some(({ node }) => node === seat.node)).map(({ votes }) => votes);
  const left = counted.map(votesOf).sort((a, b) => a - b);
  while (left.length > 0 && [...ofTabs, ...left].reduce((a, b) => a + b) >= needed) left.pop();
  return counted.length - left.length - 1;
}

/** Such as "1 more server may fail (buckets: 1, tables: 1)." */
export function redundancySummary({ mayFail, buckets, tables }: Redundancy): string {
  const parts = Object.entries({ buckets, tables }).flatMap(([name, count]) =>
    count === undefined ? [] : `${name}: ${count < 0 ? "below quorum" : count}`,
  );
  const details = parts.length > 0 ? ` (${parts.join(", ")})` : "";
  return `${Math.max(0, mayFail)} more server${mayFail === 1 ? "" : "s"} may fail${details}.`;
}
