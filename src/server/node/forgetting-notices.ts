/** Notifies the operator when members keep the cluster from forgetting deleted data, and when they no longer do. */

import type { Store } from "../../client/api.ts";
import type { ForgettingObstacle } from "../../core/dynamo/protocol/note.ts";

const REASONS: Readonly<Record<ForgettingObstacle, string>> = {
  unreachable: "keeps data and cannot be reached; start it, or remove it",
  "not-quiet": "is still comparing its records",
};

export function noticeForgetting(store: Store, notice: (text: string) => void): void {
  const resumed = "The cluster forgets deleted data again.";
  let last = resumed;
  store.on("status", ({ state, forgetting }) => {
    if (state === "closed") return;
    // A comparison ends by itself, so only the operator's cases are printed.
    const blockers = forgetting.blockedBy.filter(({ why }) => why !== "not-quiet");
    const reasons = blockers.map(({ node, why }) => `${node} ${REASONS[why]}.`);
    const text = reasons.length === 0 ? resumed : `Deleted data is kept for now. The member ${reasons.join(" ")}`;
    if (text !== last) notice((last = text));
  });
}
