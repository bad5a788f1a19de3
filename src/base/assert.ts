/**
 * Assertions that stay on in production. If our own code breaks a promise, that is a bug, and it must not
 * continue unnoticed.
 */

/** Thrown if the code breaks a promise that it made to itself. Never thrown for bad input. */
export class AssertionError extends Error {
  override readonly name = "AssertionError";
}

/** Throws {@link AssertionError} unless `condition` holds. */
export function assert(condition: unknown, message: string): asserts condition {
  if (!condition) throw new AssertionError(message);
}

/** For hot paths: `if (!holds) fail(...)` builds its text only when it is needed. */
export function fail(message: string): never {
  throw new AssertionError(message);
}

/** The end of an exhaustive `switch`: it compiles only if every case of the union is handled. */
export function unreachable(value: never): never {
  throw new AssertionError(`unreachable: ${JSON.stringify(value)}`);
}
