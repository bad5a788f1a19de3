/** The type of the values that buckets and tables accept. */

/** What a write takes under a schema: its input, a value that was read, or such a value with some new input in it. */
export type Writable<Output, Input> = Input | Output | MixedParts<Output, Input>;

type MixedParts<Output, Input> = [Output] extends [Input]
  ? never
  : Input extends readonly (infer Item)[]
    ? Output extends readonly (infer Shown)[]
      ? readonly Writable<Shown, Item>[]
      : never
    : Input extends object
      ? { [Name in keyof Input]: Name extends keyof Output ? Writable<Output[Name], Input[Name]> : Input[Name] }
      : never;
