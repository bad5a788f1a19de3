/**
 * A version is a log index, and a restored server uses indexes again. So a caller sends a hash of the item that it has
 * seen along with the version, and the leader compares both. Older builds drop the hash and compare only the version.
 */

import { hash52 } from "../../base/hash52.ts";
import { SETTINGS, addressOf } from "./address.ts";
import type { Row } from "./entry.ts";
import { parsed, storedSettings } from "./group-message.ts";
import { keyNames } from "./key-checker.ts";
import type { Rows } from "./rows.ts";
import type { FoundItem, ItemWrite } from "./table-request.ts";

export const hashOf = ({ text }: Pick<FoundItem, "text">): number | undefined =>
  text === undefined ? undefined : hash52(text);

/** Whether the row is in the state that the write has named by `version`. True if there is no such condition. */
export function isAt(version: number | undefined, { textHash }: ItemWrite, [, text, stored]: Row): boolean {
  return version === undefined || (version === stored && (textHash === undefined || textHash === hash52(text ?? "")));
}

const namesBySettings = new WeakMap<Row, readonly string[] | undefined>();

/** Adds `keyNames` to each item that exists. `tableAt` gives the table of the item at a position. */
export function withKeyNames(items: readonly FoundItem[], tableAt: (i: number) => string, rows: Rows): FoundItem[] {
  const namesOf = (table: string): readonly string[] | undefined => {
    const row = rows.get(addressOf(SETTINGS, [table]));
    if (row !== undefined && !namesBySettings.has(row)) {
      const settings = parsed(storedSettings, row[1]);
      namesBySettings.set(row, settings && keyNames(settings));
    }
    return row && namesBySettings.get(row);
  };
  let last: { readonly table: string; readonly names: readonly string[] | undefined } | undefined;
  return items.map((found, i) => {
    if (found.text === undefined || found.version === 0) return found;
    const table = tableAt(i);
    if (last?.table !== table) last = { table, names: namesOf(table) };
    return last.names === undefined ? found : { ...found, keyNames: last.names };
  });
}
