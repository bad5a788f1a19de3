/**
 * Derives the records of a log entry from the rows that it writes. Every write of typed items passes through here, so
 * operations need to know nothing of streams.
 */

import { TYPED } from "../../tables/rows/address.ts";
import type { Row } from "../../tables/rows/entry.ts";
import { STREAM_MARK } from "../../tables/rows/stream-rows.ts";
import type { WriteContext } from "../../tables/serving/dynamodb-engine.ts";
import { keyIn } from "../catalog/keys.ts";
import { findTable } from "../catalog/table.ts";
import { itemIn } from "../items/stored-item.ts";
import { fitsMessage } from "../message-size.ts";
import { equalValues } from "../values/compare.ts";
import { type Change, recordRows } from "./stored-record.ts";
import { KEPT_MS, type Stream, headRow, openStreamOf, tagOf, withGap } from "./stream.ts";

/** Returns the rows followed by their records. `reply` is the text that the entry also has to carry. */
export function withRecords(
  rows: readonly Row[],
  { view, index, wall }: WriteContext,
  { reply = "", isExpiry }: { readonly reply?: string; readonly isExpiry?: boolean } = {},
): readonly Row[] {
  if (view.at(STREAM_MARK) === undefined) return rows;
  const changed = new Map<string, Stream>();
  /** An archive can list one key twice. */
  const written = new Map<string, Row>();
  const records: Row[] = [];
  for (const row of rows) {
    const [address] = row;
    if (!address.startsWith(TYPED)) continue;
    const name = address.slice(TYPED.length, address.indexOf("\0"));
    const settings = findTable(view, name)?.settings;
    const before = changed.get(name) ?? (settings && openStreamOf(view, settings));
    const change = before && changeOf(before, written.get(address) ?? view.at(address), row);
    if (before === undefined || change === undefined) continue;
    const stream = {
      ...before,
      count: before.count + 1,
      tag: tagOf(`${before.tag} ${index} ${wall} ${address}`),
      // An earlier leader's clock may have been ahead, and records must expire in order.
      expiresAt: Math.max(before.expiresAt, wall + KEPT_MS),
    };
    records.push(...recordRows(stream, before.tag, { ...change, isExpiry }, index, wall));
    changed.set(name, stream);
    written.set(address, row);
  }
  if (changed.size === 0) return rows;
  const whole = [...rows, ...records, ...[...changed.values()].map((stream) => headRow(stream, index))];
  if (fitsMessage(reply, whole)) return whole;
  // The write must not fail for its stream's sake. The heads alone fit into the room that a message has to spare.
  return [...rows, ...[...changed.values()].map((stream) => headRow(withGap(stream, "size"), index))];
}

/** Undefined if the item stays the same. */
function changeOf({ key, view }: Stream, old: Row | undefined, row: Row): Change | undefined {
  if ((old?.[1] ?? null) === row[1]) return undefined;
  const [before, after] = [itemIn(old), itemIn(row)];
  // The order of attributes and of a set's members does not count.
  if (before !== undefined && after !== undefined && equalValues({ M: before }, { M: after })) return undefined;
  return {
    event: before === undefined ? "INSERT" : after === undefined ? "REMOVE" : "MODIFY",
    keys: keyIn([...key.partition, ...key.sort], (after ?? before)!),
    before: view.includes("OLD") ? before : undefined,
    after: view.includes("NEW") ? after : undefined,
  };
}
