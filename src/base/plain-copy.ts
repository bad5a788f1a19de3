/**
 * Deep-copies plain data, so that a caller cannot mutate the node's own objects. Arrays, plain objects and bytes are
 * copied; errors, functions and class instances are not.
 */

export function plainCopy<Data>(data: Data): Data {
  return copyOf(data) as Data;
}

function copyOf(data: unknown): unknown {
  if (typeof data !== "object" || data === null) return data;
  if (data instanceof Uint8Array) return new Uint8Array(data);
  if (Array.isArray(data)) return data.map(copyOf);
  if (Object.getPrototypeOf(data) !== Object.prototype) return data;
  // A spread defines its properties, so a field named `__proto__` stays an ordinary field.
  const copy: Record<string, unknown> = { ...data };
  for (const name of Object.keys(copy)) copy[name] = copyOf(copy[name]);
  return copy;
}
