/** Describes the results of the cart's requests for the shop's ring. */

import type { BucketPutResult } from "../../src/client/api.ts";
import { QuorumError } from "../../src/base/errors.ts";
import type { Replies } from "../shop/ring/happenings.ts";

export function repliesOf({ report, reached }: Pick<BucketPutResult, "report" | "reached">): Replies {
  const { coordinator, answered, needed } = report;
  const isMet = reached || (report.counted > 0 && report.silent.length === 0);
  return {
    coordinator: answered.length > 0 ? coordinator : undefined,
    answered,
    needed,
    outcome: isMet ? "met" : "short",
  };
}

/** The error does not name the coordinator. This tab's own node was it if no other node has answered before it. */
export function refusalOf(error: unknown, self: string): Replies {
  const { answered = [], needed = 1 } = error instanceof QuorumError ? error : {};
  return { coordinator: answered[0] === self ? self : undefined, answered, needed, outcome: "refused" };
}
