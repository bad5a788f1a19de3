/** An empty reply to a `follow-request`. */

import type { FollowPage, FollowRequest } from "./message.ts";

export function emptyPage({ request }: FollowRequest, outcome: FollowPage["outcome"]): FollowPage {
  const nothing = { records: [], next: undefined, serves: [], until: undefined, unreached: [], isFull: false };
  return { kind: "follow-page", request, outcome, ...nothing, log: "0".repeat(16), upTo: 0 };
}
