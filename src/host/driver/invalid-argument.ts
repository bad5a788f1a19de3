/** The error and the warning for invalid arguments. This file has no imports, so that `json` alone stays small. */

/**
 * An argument has the wrong type, or an option has an unknown name or value. Nothing was done.
 *
 * An unknown option is rejected if it is a near miss of a known name, if it is a condition or lifetime that the call
 * lacks, or if the call configures something, uses tables or files, or is a list, backup or membership change. In the
 * last three, common options such as `timeoutMs` only log a warning, as do all other unknown options.
 */
export class InvalidArgumentError extends TypeError {
  override readonly name: string = "InvalidArgumentError";
  readonly code = "invalid-argument";
}

/** Describes a value for an error message. Omits the contents of strings and objects, which may be secret. */
export function describeValue(given: unknown): string {
  if (typeof given === "string") return "a string";
  if (typeof given === "function") return "a function";
  if (typeof given !== "object" || given === null) return String(given);
  const type = Object.prototype.toString.call(given).slice(8, -1);
  // Plain objects from another window have a different Object.prototype.
  const prototype = Object.getPrototypeOf(given) as { readonly constructor?: { readonly name?: unknown } } | null;
  if (type !== "Object" || prototype === null || Object.getPrototypeOf(prototype) === null) return `of type ${type}`;
  const name = Object.hasOwn(prototype, "constructor") ? prototype.constructor?.name : undefined;
  return typeof name === "string" && name !== "" ? `an instance of the class ${name}` : "an instance of a class";
}

const WARNINGS_MAX = 1_000;
const warned = new Set<string>();

/** Warns on the console that an option has no effect, once for each call and option. */
export function warnIgnored(call: string, option: string, advice = "Remove it."): void {
  warnOnce(`Tabring: ${call} ignores the option \`${option}\`. ${advice}`);
}

export function warnOnce(text: string): void {
  if (warned.has(text)) return;
  if (warned.size >= WARNINGS_MAX) warned.clear();
  warned.add(text);
  // oxlint-disable-next-line no-console -- Many of these calls have no store that could emit a warning event.
  console.warn(text);
}

/** For calls that take no options: warns about each option that a plain JavaScript caller passes anyway. */
export function rejectOptions(call: string, given: unknown): void {
  if (typeof given !== "object" || given === null) return;
  for (const [option, value] of Object.entries(given))
    if (value !== undefined) warnIgnored(call, option, "It has no options.");
}
