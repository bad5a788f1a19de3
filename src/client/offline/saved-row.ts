/** The stored format of an outbox entry. */

import type { Millis } from "../../core/dynamo/protocol/identifiers.ts";
import { type Row, isStored } from "./outbox-row.ts";

export interface SavedRow extends Omit<Row, "state"> {
  readonly isStored: boolean;
  readonly isOnServer?: boolean;
  /** Present in a draft. Its value has no meaning. */
  readonly heldUntil?: Millis | undefined;
  /** The name of the batch that has the entry (`draft-log.ts`). Announced, but never stored. */
  readonly batch?: string | undefined;
}

export function toDisk(row: Row, batch?: string): SavedRow {
  const { state, ...fields } = row;
  return Object.assign(
    fields,
    { isStored: isStored(row) },
    state === "kept" ? { isOnServer: true } : state === "draft" ? { heldUntil: 0 } : undefined,
    batch === undefined ? undefined : { batch },
  );
}

export function fromDisk({ heldUntil, isStored, isOnServer, batch: _, ...fields }: SavedRow): Row {
  if (fields.refusal !== undefined) return { ...fields, state: "refused" };
  if (isStored) return { ...fields, state: isOnServer === true ? "kept" : "stored", spared: undefined };
  return Object.assign(fields, { state: heldUntil === undefined ? "queued" : "draft" } as const);
}
