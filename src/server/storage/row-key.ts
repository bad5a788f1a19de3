/**
 * The key of a row in the database: the digit of its store, followed by the key as text that SQLite orders as
 * JavaScript does. SQLite compares UTF-8 and cannot hold a lone surrogate, so each UTF-16 unit from U+D800 up becomes a
 * code point of its own above U+FFFF. U+0000 would end the text, so it and U+0001 are escaped.
 */

import type { StoreName } from "../../host/driver/ports.ts";

/** By digit. A check of the database begins with the stores that must be sound before the node starts. */
export const STORES: readonly StoreName[] = ["meta", "leaves", "records", "hints", "history"];

const SHIFT = 0x10000 - 0xd800;

export function encodeKey(key: string): string {
  // oxlint-disable-next-line no-control-regex
  return key.replaceAll(/[\0\x01\ud800-\uffff]/g, (unit) => {
    const code = unit.charCodeAt(0);
    return code < 2 ? String.fromCharCode(1, code + 1) : String.fromCodePoint(code + SHIFT);
  });
}

export function decodeKey(text: string): string {
  // oxlint-disable-next-line no-control-regex
  return text.replaceAll(/[\x01\ud800-\udbff][^]/g, (pair) =>
    String.fromCharCode(pair[0] === "\x01" ? pair.charCodeAt(1) - 1 : pair.codePointAt(0)! - SHIFT),
  );
}

export const rowKeyOf = (store: StoreName, key: string): string => STORES.indexOf(store) + encodeKey(key);
