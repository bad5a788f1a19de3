/** Reads a range of a node's records or hints from outside the node. */

import { TabringError } from "../../base/errors.ts";
import type { DvvSet } from "../../core/dynamo/replica/dvvset.ts";
import type { AddressRange } from "../../core/dynamo/ring/address.ts";
import { decodeRecord } from "../wire/record.ts";
import type { Storage } from "./ports.ts";

export const PAGE = { countMax: 512, bytesMax: 1_048_576 };

export async function* entriesOf(
  disk: Pick<Storage, "scan">,
  store: "records" | "hints",
  range: AddressRange,
): AsyncGenerator<readonly [address: string, bytes: Uint8Array]> {
  for (let { after } = range; ;) {
    const { entries, done } = await disk.scan(store, { ...range, after, ...PAGE });
    yield* entries;
    if (done) return;
    after = entries.at(-1)![0];
  }
}

/** Undefined for a corrupt record, which nobody can recover from that disk. */
export function setOf(bytes: Uint8Array): DvvSet | undefined {
  try {
    return decodeRecord(bytes).set;
  } catch (error) {
    if (error instanceof TabringError) return undefined;
    throw error;
  }
}
