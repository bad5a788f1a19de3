/**
 * Ensures that each key attribute of a table has one type, so that seat 12 and seat "12" cannot both be sold.
 *
 * A table may declare its key types. Otherwise a key must have a type that some item in the table already has. This is
 * derived from the rows, so it needs no migration, and stored tables with mixed types stay readable.
 * The rows count their key types, so that a wrong type does not cost a scan of the table.
 */

import { KEY_TYPES, addressOf, parseAddress, tablePrefix, typeIn } from "../rows/address.ts";
import type { Row } from "../rows/entry.ts";
import * as shapes from "../group-message.ts";
import { Refused, quoted } from "../rows/refused.ts";
import type { RowView } from "../rows/row-view.ts";
import type { KeyPart, KeyType, TableSettings } from "../table-request.ts";

/** The types of the partition key and the sort key, in that order. */
export type DeclaredTypes = readonly (KeyType | undefined)[];

export const keyNames = ({ partition, sort }: TableSettings): string[] =>
  sort === undefined ? [partition] : [partition, sort];

/** In the stored format, a table's key types have a row of their own beside its settings. */
export const typesAddress = (table: string): string => addressOf(KEY_TYPES, [table]);

export function declaredTypes(table: string, view: RowView): DeclaredTypes {
  const text = view.at(typesAddress(table))?.[1];
  const declared = text === undefined ? undefined : shapes.parsed(shapes.keyTypes, text);
  return [declared?.partitionType, declared?.sortType];
}

/** The same value in the other type: "12" for 12, and 12 for "12". Undefined for a string that no number prints as. */
export function twinOf(part: KeyPart): KeyPart | undefined {
  if (typeof part === "number") return String(part);
  return Number.isFinite(Number(part)) && String(Number(part)) === part ? Number(part) : undefined;
}

/** Checks the keys of one request. */
export class KeyChecker {
  readonly #view: RowView;
  /** Caches the types found to be allowed for each key part, so that a batch checks each only once. */
  readonly #allowed = new Set<string>();
  /** The request's rows by address, because a batch may have a thousand. */
  #written: ReadonlyMap<string, Row> | undefined;

  constructor(view: RowView) {
    this.#view = view;
  }

  /** Checks a key or a query bound against the table's types. Undefined parts are skipped. */
  assertKnownTypes(table: string, settings: TableSettings, key: readonly (KeyPart | undefined)[]): void {
    const declared = declaredTypes(table, this.#view);
    for (const [place, part] of key.entries()) {
      if (part === undefined || fits(part, declared[place])) continue;
      const name = `${table} ${place} ${typeof part}`;
      if (this.#allowed.has(name)) continue;
      // Stored tables may have items that violate the declaration. They must stay accessible.
      const held = this.#heldType(table, place, typeof part) ?? declared[place];
      if (held !== undefined && held !== typeof part) throw wrongType(table, settings, place, part, held);
      this.#allowed.add(name);
    }
  }

  /** Checks the key of an item that the request creates. `rows` are all the rows that the request writes. */
  assertNewKey(table: string, settings: TableSettings, key: readonly KeyPart[], rows: readonly Row[]): void {
    const declared = declaredTypes(table, this.#view);
    const prefix = tablePrefix(table);
    for (const [place, part] of key.entries()) {
      const type = declared[place];
      if (type !== undefined && !fits(part, type)) throw wrongType(table, settings, place, part, type);
      if (typeof part === "number" && Math.abs(part) > Number.MAX_SAFE_INTEGER)
        throw new Refused(
          `The key attribute ${quoted(keyNames(settings)[place]!)} is ${part}. Beyond Number.MAX_SAFE_INTEGER, ` +
            "different integers round to the same key. Use strings for such keys",
        );
      // The first items of a table set its types, so they must agree with each other.
      const isOther = ([address]: Row): boolean => address.startsWith(prefix) && typeIn(address, place) !== typeof part;
      if (type === undefined && this.#isEmpty(prefix) && rows.some(isOther))
        throw new Refused(
          `The transaction has both a number and a string for the key attribute ${quoted(keyNames(settings)[place]!)}`,
        );
    }
    this.#written ??= new Map(rows.map((row) => [row[0], row]));
    // A table that holds both types accepts both, but not the same key in both types.
    const [partitions = [], sorts = [undefined]] = key.map((part, place) =>
      declared[place] === "mixed" ? [part] : [part, twinOf(part) ?? part],
    );
    for (const twin of partitions.flatMap((partition) => sorts.map((sort) => [partition, sort].slice(0, key.length)))) {
      if (twin.every((part, place) => part === key[place])) continue;
      const address = addressOf(table, twin as KeyPart[]);
      if (typeof (this.#written.get(address) ?? this.#view.at(address))?.[1] === "string")
        throw new Refused(
          `The key ${JSON.stringify(key)} differs only in type from the key ${JSON.stringify(twin)} of another item ` +
            `in the table "${table}"`,
        );
    }
  }

  #isEmpty(prefix: string): boolean {
    return this.#view.within(prefix)[Symbol.iterator]().next().done === true;
  }

  /** Returns `wanted` if some item has that type, otherwise the type of all items; undefined for an empty table. */
  #heldType(table: string, place: number, wanted: string): string | undefined {
    const counts = this.#view.keyCounts?.(tablePrefix(table));
    if (counts !== undefined) {
      const numbers = counts[place + 1]!;
      if (counts[0] === 0) return undefined;
      return numbers === 0 ? "string" : numbers === counts[0] ? "number" : wanted;
    }
    let held: string | undefined;
    for (const [address] of this.#view.within(tablePrefix(table)))
      if ((held = typeIn(address, place)) === wanted) break;
    return held;
  }
}

/** The key types after a `setTable` with these settings. A call that declares none leaves them unchanged. */
export function mergedTypes(table: string, settings: TableSettings, view: RowView): DeclaredTypes {
  const wanted = [settings.partitionType, settings.sortType];
  return declaredTypes(table, view).map((before, place) => {
    const type = wanted[place];
    if (type === undefined || type === before) return before;
    const name = quoted(keyNames(settings)[place]!);
    if (before !== undefined)
      throw new Refused(`The table "${table}" exists with the type "${before}" for its key attribute ${name}`);
    if (type === "mixed") return type;
    for (const [address] of view.within(tablePrefix(table)))
      if (typeIn(address, place) !== type)
        throw new Refused(
          `The key attribute ${name} cannot be declared a ${type}, because the table "${table}" has an item with ` +
            `the key ${JSON.stringify(parseAddress(address).key)}. Delete or rewrite such items first`,
        );
    return type;
  });
}

const fits = (part: KeyPart, type: KeyType | undefined): boolean => type === "mixed" || type === typeof part;

function wrongType(table: string, settings: TableSettings, place: number, part: KeyPart, type: string): Refused {
  return new Refused(
    `The key attribute ${quoted(keyNames(settings)[place]!)} has the type ${type} in the table "${table}", but the ` +
      `request has the ${typeof part} ${quoted(part)}`,
  );
}
