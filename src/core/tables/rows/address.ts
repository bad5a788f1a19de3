/**
 * All tables share one ordered key space. An address is `table NUL hash partition NUL sort`, so the items of a
 * partition key are adjacent and ordered by sort key. The hash spreads partition keys evenly, so that groups can be
 * split.
 */

import { hexBetween, utf8Encode } from "../../../base/bytes.ts";
import { md5Of } from "../../../base/md5.ts";
import type { KeyPart } from "../table-request.ts";

/** The reserved tables for table settings and for left-behind items. No application table can have these names. */
export const SETTINGS = "";
export const LEFT_BEHIND = "~";
/** The reserved table for declared key types. */
export const KEY_TYPES = "@";
/** The reserved table for the definitions of secondary indexes. */
export const INDEXES = "%";
/** The reserved table for the capacity of tables. */
export const CAPACITY = "=";
/** The reserved table for the `history` setting of tables. */
export const HISTORY = "^";
/** The reserved table for the bumps of versions (`item-versions.ts`). */
export const BUMPS = "*bump";
/** Precedes the name of a typed table (`core/dynamodb`), so that requests for plain tables cannot refer to it. */
export const TYPED = "+";
/** The address of the rows that carry a reply in a log entry. They have version 0, so no replica applies them. */
export const REPLY_ADDRESS = "?\0";
/** Sorts after every encoded part and every hash. */
export const END = "t";

const HASH_DIGITS = 8;
const SIGN = 1n << 63n;
const ALL_BITS = (1n << 64n) - 1n;
const number = new Float64Array(1);
const bits = new BigUint64Array(number.buffer);

export function encodePart(part: KeyPart): string {
  if (typeof part === "string") return `s${part}`;
  // Adding 0 turns -0 into 0. With these bits flipped, the hex strings sort in numeric order.
  number[0] = part + 0;
  return `n${(bits[0]! ^ (part < 0 ? ALL_BITS : SIGN)).toString(16).padStart(16, "0")}`;
}

function decodePart(text: string): KeyPart {
  if (!/^n[0-9a-f]{16}$/.test(text)) return text.slice(1);
  const flipped = BigInt(`0x${text.slice(1)}`);
  bits[0] = flipped ^ (flipped < SIGN ? ALL_BITS : SIGN);
  return number[0]!;
}

export const tablePrefix = (table: string): string => `${table}\0`;

/** Without a sort key, the address is also the prefix of all items with that partition key. */
export function addressOf(table: string, [partition, sort]: readonly KeyPart[]): string {
  const part = encodePart(partition!);
  const hash = hexBetween(md5Of(utf8Encode(part)), 0, HASH_DIGITS / 2);
  return `${table}\0${hash}${part}\0${sort === undefined ? "" : encodePart(sort)}`;
}

/** The hash of the partition key, which decides the item's partition. */
export function hashIn(address: string): string {
  const start = address.indexOf("\0") + 1;
  return address.slice(start, start + HASH_DIGITS);
}

export function parseAddress(address: string): { table: string; key: KeyPart[] } {
  const [table = "", partition = "", sort = ""] = address.split("\0");
  return { table, key: [partition.slice(HASH_DIGITS), ...(sort === "" ? [] : [sort])].map(decodePart) };
}

/** The type of the partition key (place 0) or the sort key (place 1), without decoding the address. */
export function typeIn(address: string, place: number): "number" | "string" {
  const at = place === 0 ? address.indexOf("\0") + HASH_DIGITS : address.lastIndexOf("\0");
  return address[at + 1] === "n" ? "number" : "string";
}
