/** The error of sealed buckets. It is separate from the cipher, which loads on demand. */

import { TabringError } from "../../../base/errors.ts";

/** A value in a sealed bucket cannot be unsealed. It was left unchanged. */
export class SealError extends TabringError {
  /** The full key, as `bucket/key`. */
  readonly key: string;
  /**
   * - "wrong-key": the value was sealed with another key.
   * - "altered": the value was modified, or copied from another key, bucket or cluster.
   * - "unsealed": the value was written without a seal, or a write would have stored it so.
   */
  readonly reason: "wrong-key" | "altered" | "unsealed";
  constructor(message: string, key: string, reason: SealError["reason"]) {
    super("seal", message);
    this.key = key;
    this.reason = reason;
  }
}
