/**
 * Validates and copies the arguments of public calls before anything else happens. Each option is read only once, so
 * the caller may modify its object afterwards. An option that is undefined counts as omitted. Keys, values, quorums and
 * operation ids are validated in `request.ts`.
 *
 * A schema library would replace only the predicates. Most of this file reads options once, binds methods, suggests
 * spellings and words the errors.
 */

import { InvalidArgumentError, rejectOptions, warnIgnored, describeValue } from "./invalid-argument.ts";

export { InvalidArgumentError, rejectOptions, warnIgnored, describeValue };

export interface Kind {
  readonly wanted: string;
  /**
   * Returns the store's own copy of the argument, or undefined if the argument is invalid. `of` is the options object
   * that contains it.
   */
  own(given: unknown, of: object): unknown;
}

export type Kinds<Options> = { readonly [Name in keyof Required<Options>]: Kind };

/** The longest delay that timers accept. A longer delay would fire immediately. */
export const MILLIS_MAX = 2 ** 31 - 1;

export function kind(wanted: string, fits: (given: unknown) => boolean): Kind {
  return { wanted, own: (given) => (fits(given) ? given : undefined) };
}

/** Accepts any value. The code that uses the argument validates it. */
export const ANY: Kind = kind("given", () => true);
export const TEXT: Kind = kind("a string", (given) => typeof given === "string");
export const FLAG: Kind = kind("true or false", (given) => typeof given === "boolean");
export const OBJECT: Kind = kind("an object", (given) => typeof given === "object" && given !== null);
export const NUMBER: Kind = kind("a number", (given) => typeof given === "number" && !Number.isNaN(given));
export const MILLIS: Kind = {
  wanted: "a number of milliseconds, 0 or more",
  own: (given) => (typeof given === "number" && given >= 0 ? Math.min(given, MILLIS_MAX) : undefined),
};
export const TEXTS: Kind = {
  wanted: "an array of strings",
  own: (given) => (Array.isArray(given) && given.every((each) => typeof each === "string") ? [...given] : undefined),
};
/** Binds the function to its options object, because it may be a method of that object. */
export const FUNCTION: Kind = {
  wanted: "a function",
  own: (given, of) => (typeof given === "function" ? (given.bind(of) as unknown) : undefined),
};
export const SIGNAL: Kind = kind(
  "an AbortSignal",
  (given) =>
    typeof given === "object" &&
    given !== null &&
    "aborted" in given &&
    "addEventListener" in given &&
    typeof given.addEventListener === "function",
);

export function oneOf(...choices: readonly string[]): Kind {
  return kind(choices.map((choice) => `"${choice}"`).join(" or "), (given) => choices.some((each) => each === given));
}

export function isPlain(given: unknown): given is Readonly<Record<string, unknown>> {
  return typeof given === "object" && given !== null && !Array.isArray(given) && !ArrayBuffer.isView(given);
}

/**
 * Returns the store's own copy of the argument, or throws {@link InvalidArgumentError}. `nothing` is the sentence of
 * the error message that says what was not done, such as "Nothing was sent."
 */
export function parseArgument<Own>(what: string, given: unknown, kind: Kind, nothing: string, of: object = {}): Own {
  const own = given === undefined ? undefined : kind.own(given, of);
  if (own !== undefined) return own as Own;
  const shown = typeof given === "string" && given.length <= 40 ? JSON.stringify(given) : describeValue(given);
  throw new InvalidArgumentError(`${what} is ${shown}, but must be ${kind.wanted}. ${nothing}`);
}

/**
 * Validates the options of a call and copies them into a new plain object. An unknown option is never ignored silently.
 * If its name looks like a misspelling, the call is rejected. Otherwise `others` decides: "refused" rejects the call,
 * "warned" only logs a warning (callers often pass one object to several calls), and a function returns true for the
 * names to reject.
 */
export function parseOptions<Options extends object>(
  call: string,
  given: unknown,
  kinds: Kinds<Options>,
  nothing = "Nothing was sent.",
  others: "refused" | "warned" | ((name: string) => boolean) = "warned",
): Options {
  const taken: Record<string, unknown> = {};
  if (given === undefined || given === null) return taken as Options;
  if (!isPlain(given))
    throw new InvalidArgumentError(
      `The options of ${call} are ${describeValue(given)}, but must be an object. ${nothing} ` +
        `Valid options: ${listOf(kinds)}.`,
    );
  for (const name of Object.keys(kinds) as (keyof Options & string)[]) {
    const value = given[name];
    // Treat null as omitted, because configuration loaded from JSON has no undefined.
    if (value === undefined || (value === null && kinds[name] !== ANY)) continue;
    taken[name] = parseArgument(`The option \`${name}\` of ${call}`, value, kinds[name], nothing, given);
  }
  for (const name of Object.keys(given)) {
    if (Object.hasOwn(kinds, name) || (given[name] ?? undefined) === undefined) continue;
    if (name === "writesProtocol")
      throw new InvalidArgumentError(
        `The option \`writesProtocol\` of ${call} was removed. ${nothing} ${ONE_PROTOCOL}`,
      );
    const meant = closestTo(name, Object.keys(kinds));
    const advice = meant === undefined ? `Valid options: ${listOf(kinds)}.` : `Did you mean \`${meant}\`?`;
    if (meant !== undefined || (typeof others === "function" ? others(name) : others === "refused"))
      throw new InvalidArgumentError(`${call} has no option \`${name}\`. ${nothing} ${advice}`);
    warnIgnored(call, name, advice);
  }
  return taken as Options;
}

/** The upgrade step for a program that still passes `writesProtocol`. */
export const ONE_PROTOCOL =
  "Omit it, because a release speaks only one protocol. To be able to go back, copy the server's data folder or " +
  "export an archive before you upgrade.";

function listOf(kinds: object): string {
  return Object.keys(kinds)
    .map((name) => `\`${name}\``)
    .join(", ");
}

/**
 * Finds the option that the caller probably meant: a known name that differs only in case, is a prefix or an extension
 * of the given name, or is at most two edits away.
 */
function closestTo(name: string, known: readonly string[]): string | undefined {
  const given = name.toLowerCase();
  const isLong = (text: string) => text.length >= 4;
  return (
    known.find((each) => each.toLowerCase() === given) ??
    known
      .filter((each) => isLong(each) && isLong(given))
      .find((each) => {
        const other = each.toLowerCase();
        return other.startsWith(given) || given.startsWith(other) || editDistance(given, other) <= 2;
      })
  );
}

/** The number of letters to add, drop or replace (Levenshtein distance). */
function editDistance(a: string, b: string): number {
  let row = Array.from({ length: b.length + 1 }, (_, i) => i);
  for (let i = 1; i <= a.length; i++) {
    const next = [i];
    for (let j = 1; j <= b.length; j++)
      next.push(Math.min(row[j]! + 1, next[j - 1]! + 1, row[j - 1]! + (a[i - 1] === b[j - 1] ? 0 : 1)));
    row = next;
  }
  return row[b.length]!;
}
