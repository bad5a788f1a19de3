/** Loads the cipher of a sealed bucket (`value-cipher.ts`). Codecs are synchronous, so calls wait for it beforehand. */

import type { BucketOptions } from "../../api.ts";
import { onDemand } from "../../../host/driver/on-demand.ts";
import { SealError } from "./seal-error.ts";
import type { ValueCipher } from "./value-cipher.ts";

const cipherCode = onDemand("sealed buckets", () => import("./value-cipher.ts"));

export interface BucketSeal {
  /** Undefined until `load` has resolved. */
  cipher?: ValueCipher;
  /** Concurrent callers share one promise, so that they continue in order. After a failure, the next call retries. */
  load(): Promise<void>;
}

/** Returns undefined for a bucket that is not sealed. */
export function sealOf<Value>(cluster: string, { seal: key, sealedAs }: BucketOptions<Value>): BucketSeal | undefined {
  if (key === undefined) return undefined;
  let loading: Promise<void> | undefined;
  const load = async (): Promise<void> => {
    try {
      seal.cipher = new (await cipherCode()).ValueCipher(key, sealedAs?.cluster ?? cluster, sealedAs?.bucket);
    } catch (error) {
      loading = undefined;
      throw error;
    }
  };
  const seal: BucketSeal = { load: () => (loading ??= load()) };
  // Start now, because the page may be offline by its first call. That call reports a failure.
  seal.load().catch(() => undefined);
  return seal;
}

/** One place in a program that forgets the option would otherwise give the server the value. */
export function plaintextError(address: string): SealError {
  const message =
    `This store has opened the bucket of ${JSON.stringify(address)} with \`seal\`, but this write would store ` +
    "plaintext. Nothing was written. Pass the same `seal` wherever you open the bucket.";
  return new SealError(message, address, "unsealed");
}
