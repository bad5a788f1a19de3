/** Types for paths to nested attributes, used in the conditions and updates of tables. */

/**
 * Maps each path within an item to the type of its value: `{ hold: { by: string } }` gives `{ "hold.by": string }`.
 * Paths with quoted names or more than four segments accept any value.
 */
export type NestedValues<Item> = {
  [Entry in TopEntries<Item> | [QuotedPath, unknown] as Entry[0]]: Entry[1];
};

type QuotedPath = `${string}["${string}` | `${string}['${string}`;

type TopEntries<Item> = Item extends unknown
  ? { [Name in keyof Item & string]: Entries<Item[Name], Name, []> }[keyof Item & string]
  : never;

/** A union of `[path, value]` for everything nested in `Value`. The length of `Depth` bounds the recursion. */
type Entries<Value, Path extends string, Depth extends unknown[]> = unknown extends Value
  ? AnyInside<Path>
  : Value extends object
    ? Depth["length"] extends 3
      ? AnyInside<Path>
      : Value extends readonly (infer Element)[]
        ? EntryAndInside<Element, `${Path}[${bigint}]` | `${Path}.${bigint}`, Depth>
        : string extends keyof Value
          ? // A record's key may contain dots, so the value type is unknown unless the values are scalars.
            [`${Path}.${string}`, Value[keyof Value] extends Scalar ? Value[keyof Value] : unknown]
          : {
              [Name in keyof Value & Step]: EntryAndInside<Value[Name], `${Path}.${Name}`, Depth>;
            }[keyof Value & Step]
    : never;

type EntryAndInside<Value, Path extends string, Depth extends unknown[]> =
  | [Path, Exclude<Value, undefined>]
  | Entries<Value, Path, [...Depth, unknown]>;
type AnyInside<Path extends string> = [`${Path}.${string}` | `${Path}[${string}`, unknown];
type Step = string | number;
type Scalar = string | number | boolean | null | undefined;
