/**
 * The stored format of an outbox entry. Entries of every release are converted here when they are loaded, and nothing
 * is written for that. The format is that of 0.6.0, whose open tabs share the device's database with this one.
 */

import type { Millis } from "../../core/dynamo/protocol/identifiers.ts";
import { type Row, isStored } from "./outbox-row.ts";

export interface SavedRow extends Omit<Row, "state" | "order"> {
  /** Absent in entries of 0.3.0. */
  readonly order?: number;
  readonly isStored: boolean;
  readonly isOnServer?: boolean;
  /** Present in a draft. Its value has no meaning, because the holder's lease says how long the draft is held. */
  readonly heldUntil?: Millis | undefined;
  /** Releases up to 0.6.0 save a guess with an `at` of 0, and its time here. */
  readonly guessedAt?: Millis;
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

export function fromDisk({ guessedAt, heldUntil, isStored, isOnServer, ...row }: SavedRow): Row {
  const at = isStored ? row.at : (guessedAt ?? row.at);
  const fields = { ...row, at, order: row.order ?? row.madeAt ?? at };
  if (row.refusal !== undefined) return { ...fields, state: "refused" };
  if (isStored) return { ...fields, state: isOnServer === true ? "kept" : "stored", spared: undefined };
  return { ...fields, state: heldUntil === undefined ? "queued" : "draft" };
}
