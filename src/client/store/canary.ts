/** The canary's reserved bucket and its interval. `host/driver/running-canary.ts` has the canary itself. */

import { InvalidKeyError } from "../../base/errors.ts";
import type { Key } from "../../core/dynamo/protocol/identifiers.ts";
import { parseKey } from "../../host/driver/request.ts";

/** Clients may not use keys of this bucket. */
export const CANARY_BUCKET = "$canary";
export const CANARY_INTERVAL_MS = 10_000;
export const CANARY_INTERVAL_MS_MIN = 1_000;
export const CANARY_INTERVAL_MS_MAX = 3_600_000;

export const LIGHT_CANARY = "A light client gets a new id each time it opens, so each canary would leave a key behind";

/** Returns an error message if the interval is invalid, or undefined if it is valid. */
export function validateCanaryInterval(intervalMs: number): string | undefined {
  return Number.isFinite(intervalMs) && intervalMs >= CANARY_INTERVAL_MS_MIN && intervalMs <= CANARY_INTERVAL_MS_MAX
    ? undefined
    : `The canary's interval is ${intervalMs} ms, ` +
        `but must be from ${CANARY_INTERVAL_MS_MIN} to ${CANARY_INTERVAL_MS_MAX}`;
}

/** Parses the key of a client's request. Throws an `InvalidKeyError` for keys of the canary's bucket. */
export function clientKey(key: unknown): Key {
  const parsed = parseKey(key);
  if (parsed.startsWith(`${CANARY_BUCKET}/`))
    throw new InvalidKeyError(
      `Keys of the bucket ${CANARY_BUCKET} are reserved for the store. Nothing was sent. Use another bucket name.`,
    );
  return parsed;
}
