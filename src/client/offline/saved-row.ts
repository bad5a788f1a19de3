/** The stored format of an outbox entry. */

import type { Millis } from "../../core/dynamo/protocol/identifiers.ts";
import { type Row, isStored } from "./outbox-row.ts";

export interface SavedRow extends Omit<Row, "state"> {
  readonly isStored: boolean;
  readonly isOnServer?: boolean;
  /** Present in a draft. Its value has no meaning, because the holder's lease says how long the draft is held. */
  readonly heldUntil?: Millis | undefined;
}

export function toDisk(row: Row): SavedRow {
  const { state, ...fields } = row;
  return {
    ...fields,
    isStored: isStored(row),
    ...(state === "kept" && { isOnServer: true }),
    ...(state === "draft" && { heldUntil: 0 }),
  };
}

export function fromDisk({ heldUntil, isStored, isOnServer, ...fields }: SavedRow): Row {
  if (fields.refusal !== undefined) return { ...fields, state: "refused" };
  if (isStored) return { ...fields, state: isOnServer === true ? "kept" : "stored", spared: undefined };
  return { ...fields, state: heldUntil === undefined ? "queued" : "draft" };
}
