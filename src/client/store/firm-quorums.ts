/**
 * Holds a request to its `pr`, `pw` and `dw`. A coordinator lowers every quorum to the size of a small ring. That suits
 * `r` and `w`, but a caller passes the other three only to get a guarantee, so such an answer becomes an error here.
 */

import { QuorumError } from "../../base/errors.ts";
import { bucketOf } from "../../core/dynamo/membership/buckets.ts";
import type { View } from "../../core/dynamo/membership/membership.ts";
import type { Key } from "../../core/dynamo/protocol/identifiers.ts";
import type { RequestReport } from "../../core/dynamo/protocol/message.ts";

type Asked = Partial<Record<"pr" | "pw" | "dw", number | undefined>>;

/** Rejects with a `QuorumError` if the request has succeeded with fewer owners or flushes than it asked for. */
export function heldToQuorum<Answer extends { readonly report: RequestReport }>(
  operation: "get" | "put",
  view: View | undefined,
  key: Key,
  asked: Asked,
  request: Promise<Answer>,
): Promise<Answer> {
  const own = view && bucketOf(view.buckets, key)?.properties;
  const owners = (operation === "get" ? (asked.pr ?? own?.pr) : (asked.pw ?? own?.pw)) ?? 0;
  const flushes = operation === "get" ? 0 : (asked.dw ?? own?.dw ?? 0);
  // No ring is smaller than one node.
  if (owners <= 1 && flushes <= 1) return request;
  return request.then((answer) => {
    const { coordinator, counted, answered, ownersNeeded, ownersAnswered, strictNeeded, strictAnswered } =
      answer.report;
    // A coordinator that has needed none knows other settings of the bucket than this node, and its settings decide.
    const lacksOwners = ownersNeeded > 0 && ownersAnswered < owners;
    const lacksFlushes = strictNeeded > 0 && strictAnswered < flushes;
    if (!lacksOwners && !lacksFlushes) return answer;
    throw new QuorumError(
      operation,
      Math.max(owners, flushes),
      answered,
      [],
      { needed: owners, answered: ownersAnswered },
      { needed: flushes, answered: strictAnswered },
      { coordinator, counted, replicas: answer.report.needed },
    );
  });
}
