/** JSON in which the members of every object are sorted, because some SDKs write a map in another order each time. */

export const canonicalJson = (value: object): string =>
  JSON.stringify(value, (_name, part: unknown) =>
    typeof part === "object" && part !== null && !Array.isArray(part)
      ? Object.fromEntries(Object.entries(part).sort(([a], [b]) => (a < b ? -1 : 1)))
      : part,
  );
