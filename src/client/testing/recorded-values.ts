/**
 * For tests: converts the values of a recorded IndexedDB database to and from JSON. Plain JSON would lose bytes,
 * undefined fields and Infinity, which is the stamp of an unsent write.
 */

/** @throws TypeError if the value contains an object that this format cannot represent. */
export function formatValue(value: unknown): string {
  return JSON.stringify(tagged(value));
}

export function parseValue(text: string): unknown {
  return untagged(JSON.parse(text));
}

function tagged(value: unknown): unknown {
  if (value === undefined) return { $undefined: true };
  if (value instanceof Uint8Array) return { $bytes: Buffer.from(value).toString("base64") };
  if (typeof value === "number" && !Number.isFinite(value)) return { $number: String(value) };
  return typeof value === "object" && value !== null ? mapFields(value, tagged) : value;
}

function untagged(value: unknown): unknown {
  if (typeof value !== "object" || value === null) return value;
  if ("$undefined" in value) return undefined;
  if ("$bytes" in value) return new Uint8Array(Buffer.from(value.$bytes as string, "base64"));
  return "$number" in value ? Number(value.$number) : mapFields(value, untagged);
}

function mapFields(value: object, convert: (field: unknown) => unknown): unknown {
  if (Array.isArray(value)) return value.map(convert);
  if (value.constructor !== Object) throw new TypeError(`A ${value.constructor.name} cannot be recorded.`);
  return Object.fromEntries(Object.entries(value).map(([name, field]) => [name, convert(field)]));
}
