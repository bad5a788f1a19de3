/** The error that counters, sets and records share. */

import { TabringError } from "../../base/errors.ts";

/**
 * A key in a bucket of counters, sets or records holds a different kind of value. The value was left unchanged.
 *
 * ```ts
 * import { WrongKindError, counter } from "tabring/crdt";
 *
 * const votes = store.bucket("votes", counter());
 * await votes.get("tea").catch((error: unknown) => console.log(error instanceof WrongKindError));
 * ```
 */
export class WrongKindError extends TabringError {
  constructor(wanted: string) {
    super(
      "wrong-kind",
      `The stored value is not a ${wanted}. It was left unchanged. ` +
        `Keep ${wanted}s in a separate bucket, or delete the key.`,
    );
  }
}
