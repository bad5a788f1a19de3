/**
 * The size limit of an update. Concurrent values that are each within the limit can merge to one that exceeds it. Such
 * a set or record cannot grow, but it must be possible to remove its items one at a time.
 */

import { ValueTooLargeError } from "../../../base/errors.ts";
import { MERGED_VALUE_BYTES_MAX, VALUE_BYTES_MAX } from "../../../core/dynamo/protocol/identifiers.ts";
import type { Version } from "../../values/version-order.ts";
import { withTags } from "../type-tags.ts";

/** A write that removes little can add more to a record's history, such as the name of a new writer. */
const HISTORY_GROWTH_BYTES_MAX = 4_096;

/** Throws a `ValueTooLargeError` unless `value` may replace these versions, which merge to `before()`. */
export function assertFits(
  bytes: Uint8Array,
  value: unknown,
  versions: readonly Pick<Version, "value">[],
  before: () => unknown,
): void {
  if (bytes.length <= VALUE_BYTES_MAX) return;
  const excessBytes = versions.reduce((rest, version) => rest - (version.value?.length ?? 0), bytes.length);
  const growth = excessBytes > HISTORY_GROWTH_BYTES_MAX ? Infinity : lengthOf(value) - lengthOf(before());
  if (!(growth < 0 || (growth === 0 && excessBytes <= 0))) throw new ValueTooLargeError(bytes.length, VALUE_BYTES_MAX);
  if (bytes.length > MERGED_VALUE_BYTES_MAX) throw new ValueTooLargeError(bytes.length, MERGED_VALUE_BYTES_MAX);
}

/** The length of what the application sees, without a history. It is 0 for a codec's value that has no JSON. */
function lengthOf(value: unknown): number {
  try {
    return JSON.stringify(withTags(value)).length;
  } catch {
    return 0;
  }
}
