/** Leaves the deleted keys out of one listing without decoding their records, and remembers the latest delete. */

import type { Millis } from "../../core/dynamo/protocol/identifiers.ts";
import { partitionOf } from "../../core/dynamo/ring/address.ts";
import { deletedAt } from "../wire/record.ts";
import type { RecordFilter } from "./ports.ts";

export class TombstoneFilter implements RecordFilter {
  /** Undefined while nothing has been left out. */
  omittedUntil: Millis | undefined;
  /** Undefined if the tombstones of all partitions are left out. */
  readonly #partitions: readonly boolean[] | undefined;

  /** `partitions` says for each partition whether its tombstones are left out. By default, all are. */
  constructor(partitions?: readonly boolean[]) {
    this.#partitions = partitions?.includes(false) === true ? partitions : undefined;
  }

  omits(address: string, record: Uint8Array): boolean {
    if (this.#partitions?.[partitionOf(address, this.#partitions.length)] === false) return false;
    return this.#omit(deletedAt(record));
  }

  omitsTombstones(latestAt: Millis): boolean {
    return this.#partitions === undefined && this.#omit(latestAt);
  }

  #omit(at: Millis | undefined): boolean {
    if (at !== undefined) this.omittedUntil = Math.max(this.omittedUntil ?? 0, at);
    return at !== undefined;
  }
}
