/** The types of paths to nested attributes, for the conditions and changes of tables. */

/**
 * Maps each path into an item to the type of its value: `{ "hold.by": string }` for `{ hold: { by: string } }`. Paths
 * with quoted names, and those of more than four steps, are accepted with any value.
 */
export type NestedValues<Item> = {
  [Entry in TopEntries<Item> | [QuotedPath, unknown] as Entry[0]]: Entry[1];
};

type QuotedPath = `${string}["${string}` | `${string}['${string}`;

type TopEntries<Item> = Item extends unknown
  ? { [Name in keyof Item & string]: Entries<Item[Name], Name, []> }[keyof Item & string]
  : never;

/** A union of `[path, value]` for all that lies inside `Value`. The length of `Depth` ends the recursion. */
type Entries<Value, Path extends string, Depth extends unknown[]> = unknown extends Value
  ? AnyInside<Path>
  : Value extends object
    ? Depth["length"] extends 3
      ? AnyInside<Path>
      : Value extends readonly (infer Element)[]
        ? EntryAndInside<Element, `${Path}[${bigint}]` | `${Path}.${bigint}`, Depth>
        : string extends keyof Value
          ? // Any name may contain further steps, so a record of objects cannot tell the type of a value.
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
