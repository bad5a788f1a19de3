/**
 * Combinators for declaring binary formats. A field is a writer and a reader for one type of value, and larger fields
 * are composed of smaller ones. The declaration of a message is thus its grammar, and writer and reader cannot
 * disagree.
 *
 * Any bytes that `read` accepts, `write` reproduces exactly.
 *
 * The constructors of fields are marked as free of side effects, so that bundlers drop the messages that a page does
 * not use.
 */

import { assert } from "../../base/assert.ts";
import {
  type Decoder,
  type Encoder,
  malformed,
  readBoolean,
  readByte,
  readChoice,
  readCount,
  readHex,
  readMillis,
  readText,
  readUint,
  readUint32,
  writeBoolean,
  writeByte,
  writeChoice,
  writeCount,
  writeHex,
  writeMillis,
  writeText,
  writeUint,
  writeUint32,
} from "./primitives.ts";

/** `whole` is the enclosing struct. During reading it contains only the fields that precede this one. */
export interface Field<T, Whole = unknown> {
  write(encoder: Encoder, value: T, whole: Whole): void;
  read(decoder: Decoder, whole: Whole): T;
}

/** A field that does not depend on other fields. */
export interface PlainField<T> extends Field<T> {
  write(encoder: Encoder, value: T): void;
  read(decoder: Decoder): T;
}

/** A field for each property of `T`, in wire order. */
export type Fields<T> = { readonly [Name in keyof T]-?: Field<T[Name], T> };

/* @__NO_SIDE_EFFECTS__ */
export function byte(what: string): PlainField<number> {
  return { write: writeByte, read: (decoder) => readByte(decoder, what) };
}
/* @__NO_SIDE_EFFECTS__ */
export function uint(what: string, min?: number, max?: number): PlainField<number> {
  return { write: writeUint, read: (decoder) => readUint(decoder, what, min, max) };
}
/* @__NO_SIDE_EFFECTS__ */
export function uint32(what: string): PlainField<number> {
  return { write: writeUint32, read: (decoder) => readUint32(decoder, what) };
}
/* @__NO_SIDE_EFFECTS__ */
export function millis(what: string): PlainField<number> {
  return { write: writeMillis, read: (decoder) => readMillis(decoder, what) };
}
/* @__NO_SIDE_EFFECTS__ */
export function boolean(what: string): PlainField<boolean> {
  return { write: writeBoolean, read: (decoder) => readBoolean(decoder, what) };
}
/** A property that is either true or absent. */
/* @__NO_SIDE_EFFECTS__ */
export function flag(what: string): PlainField<true | undefined> {
  return {
    write: (encoder, isSet) => writeBoolean(encoder, isSet === true),
    read: (decoder) => readBoolean(decoder, what) || undefined,
  };
}
/* @__NO_SIDE_EFFECTS__ */
export function text(what: string, bytesMin: number, bytesMax: number): PlainField<string> {
  return { write: writeText, read: (decoder) => readText(decoder, what, bytesMin, bytesMax) };
}
/* @__NO_SIDE_EFFECTS__ */
export function hex(what: string, length: number): PlainField<string> {
  return {
    write: (encoder, name) => writeHex(encoder, name, length),
    read: (decoder) => readHex(decoder, what, length),
  };
}
/* @__NO_SIDE_EFFECTS__ */
export function choice<T>(what: string, choices: readonly T[]): PlainField<T> {
  return {
    write: (encoder, value) => writeChoice(encoder, choices, value),
    read: (decoder) => readChoice(decoder, what, choices),
  };
}

/** A presence byte, then the value if there is one. */
/* @__NO_SIDE_EFFECTS__ */
export function optional<T, Whole>(what: string, field: Field<T, Whole>): Field<T | undefined, Whole> {
  return {
    write(encoder, value, whole) {
      writeBoolean(encoder, value !== undefined);
      if (value !== undefined) field.write(encoder, value, whole);
    },
    read: (decoder, whole) => (readBoolean(decoder, what) ? field.read(decoder, whole) : undefined),
  };
}

/** A field that is present only if the preceding fields satisfy `hasBytes`. Otherwise its value is `empty`. */
/* @__NO_SIDE_EFFECTS__ */
export function when<T, Whole, Empty extends undefined | readonly never[]>(
  hasBytes: (whole: Whole) => boolean,
  field: Field<T>,
  empty: Empty,
): Field<T | Empty, Whole> {
  return {
    write(encoder, value, whole) {
      if (hasBytes(whole)) return field.write(encoder, value as T, whole);
      assert(value === undefined || (Array.isArray(value) && value.length === 0), "a value that would not be written");
    },
    read: (decoder, whole) => (hasBytes(whole) ? field.read(decoder, whole) : empty),
  };
}

/** Adds validation: the reader rejects the value if `validate` returns a description of a problem. */
/* @__NO_SIDE_EFFECTS__ */
export function checked<T, Whole>(
  field: Field<T, Whole>,
  validate: (value: T, whole: Whole) => string | undefined,
): Field<T, Whole> {
  return {
    write: (encoder, value, whole) => field.write(encoder, value, whole),
    read(decoder, whole) {
      const value = field.read(decoder, whole);
      const fault = validate(value, whole);
      if (fault !== undefined) throw malformed(fault);
      return value;
    },
  };
}

/**
 * A count, then the items. The reader rejects a count above `countMax`, or one that cannot fit into the remaining bytes
 * given that each item takes at least `bytesEach`.
 */
/* @__NO_SIDE_EFFECTS__ */
export function list<T>(what: string, countMax: number, bytesEach: number, item: Field<T>): Field<readonly T[]> {
  return {
    write(encoder, items) {
      writeCount(encoder, items.length);
      for (const each of items) item.write(encoder, each, undefined);
    },
    read(decoder) {
      const count = readCount(decoder, what, countMax, bytesEach);
      const items: T[] = [];
      while (items.length < count) items.push(item.read(decoder, undefined));
      return items;
    },
  };
}

/** The writer asserts that there are at most `countMax` items. Callers must split a longer list into pages. */
/* @__NO_SIDE_EFFECTS__ */
export function paged<T>(countMax: number, items: Field<readonly T[]>): Field<readonly T[]> {
  return {
    write(encoder, page, whole) {
      assert(page.length <= countMax, `a page has ${page.length} items, over ${countMax}`);
      items.write(encoder, page, whole);
    },
    read: (decoder, whole) => items.read(decoder, whole),
  };
}

/** Exactly `count` items, so the count is not written. */
/* @__NO_SIDE_EFFECTS__ */
export function exactly<T>(count: number, item: PlainField<T>): PlainField<readonly T[]> {
  return {
    write(encoder, items) {
      assert(items.length === count, `${items.length} items instead of ${count}`);
      for (const each of items) item.write(encoder, each);
    },
    read: (decoder) => Array.from({ length: count }, () => item.read(decoder)),
  };
}

/** Whether the items are in strictly ascending order of `rankOf`. */
export function ascends<T>(items: readonly T[], rankOf: (item: T) => string | number): boolean {
  return items.every((item, i) => i === 0 || rankOf(items[i - 1]!) < rankOf(item));
}

/** The fields in sequence. */
/* @__NO_SIDE_EFFECTS__ */
export function struct<T extends object>(fields: Fields<T>): Field<T> {
  const names = Object.keys(fields) as (keyof T)[];
  const parts: readonly Field<T[keyof T], T>[] = names.map((name) => fields[name]);
  return {
    write(encoder, value) {
      for (let i = 0; i < names.length; i++) parts[i]!.write(encoder, value[names[i]!], value);
    },
    read(decoder) {
      const value = {} as T;
      for (let i = 0; i < names.length; i++) value[names[i]!] = parts[i]!.read(decoder, value);
      return value;
    },
  };
}

/** The body of a message. `kind` takes no bytes here: codec.ts writes it before the body. */
/* @__NO_SIDE_EFFECTS__ */
export function message<M extends { readonly kind: string }>(
  kind: M["kind"],
  fields: Fields<Omit<M, "kind">>,
): Field<M> {
  const constant: PlainField<M["kind"]> = { write() {}, read: () => kind };
  return struct({ kind: constant, ...fields } as unknown as Fields<M>);
}

/** A tagged union: the index of the variant's name in `variants`, then its fields. `T[Tag]` is the name. */
/* @__NO_SIDE_EFFECTS__ */
export function variant<T extends object, Tag extends keyof T>(
  tag: Tag,
  what: string,
  variants: { readonly [Name in T[Tag] & string]: Fields<Omit<Extract<T, Record<Tag, Name>>, Tag>> },
): Field<T> {
  const names = Object.keys(variants) as (T[Tag] & string)[];
  const structs = new Map(names.map((name) => [name, struct(variants[name]) as Field<object>]));
  return {
    write(encoder, value) {
      const name = value[tag] as T[Tag] & string;
      writeChoice(encoder, names, name);
      structs.get(name)!.write(encoder, value, undefined);
    },
    read(decoder) {
      const name = readChoice(decoder, what, names);
      return { [tag]: name, ...structs.get(name)!.read(decoder, undefined) } as T;
    },
  };
}
