/** The error for wrong arguments. It imports nothing, so that `json` alone stays small. */

/** An argument has the wrong type, or an option has an unknown name or value. Nothing was done. */
export class InvalidArgumentError extends TypeError {
  override readonly name: string = "InvalidArgumentError";
  readonly code = "invalid-argument";
}

/** Describes a value in words. Leaves out its content, which may be a secret. */
export function wordsFor(given: unknown): string {
  if (typeof given === "string") return "text";
  if (typeof given === "function") return "a function";
  if (typeof given !== "object" || given === null) return String(given);
  return `of type ${Object.prototype.toString.call(given).slice(8, -1)}`;
}
