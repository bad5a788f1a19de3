/** On a full disk, Tabring still reads, deletes values and removes scopes. It refuses other writes. */

import { type Bucket, QuorumError } from "tabring";

/** Also true if a server has reached its data limit, or its disk refuses writes for another reason. */
export const isFull = (error: unknown): boolean =>
  error instanceof QuorumError && error.operation === "put" && error.refused.length > 0;

/** Deleting a key that has no value needs space, so a full disk refuses it. That does no harm. */
export async function ensureDeleted<Value>(bucket: Bucket<Value>, key: string): Promise<void> {
  try {
    await bucket.delete(key);
  } catch (error) {
    if (!isFull(error)) throw error;
    const { value, reached } = await bucket.get(key);
    if (value !== undefined || !reached) throw error;
  }
}
