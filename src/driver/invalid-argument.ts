/** The error and the warning for wrong arguments. It imports nothing, so that `json` alone stays small. */

/** An argument has the wrong type, or an option has an unknown name or value. Nothing was done. */
export class InvalidArgumentError extends TypeError {
  override readonly name: string = "InvalidArgumentError";
  readonly code = "invalid-argument";
}

/** Describes a value in words. Leaves out its content, which may be a secret. */
export function describeValue(given: unknown): string {
  if (typeof given === "string") return "text";
  if (typeof given === "function") return "a function";
  if (typeof given !== "object" || given === null) return String(given);
  return `of type ${Object.prototype.toString.call(given).slice(8, -1)}`;
}

const WARNINGS_MAX = 1_000;
const warned = new Set<string>();

/** Warns on the console that an option has no effect, once for each call and option. */
export function warnIgnored(call: string, option: string, advice = "Remove it."): void {
  const text = `Tabring: ${call} ignores the option \`${option}\`. ${advice}`;
  if (warned.has(text)) return;
  if (warned.size >= WARNINGS_MAX) warned.clear();
  warned.add(text);
  // oxlint-disable-next-line no-console -- Many of these calls have no store whose listeners could be told.
  console.warn(text);
}

/** For a call that has no options: warns of each one that plain JavaScript passes as a further argument. */
export function rejectOptions(call: string, given: unknown): void {
  if (typeof given !== "object" || given === null) return;
  for (const [option, value] of Object.entries(given))
    if (value !== undefined) warnIgnored(call, option, "It has no options.");
}
