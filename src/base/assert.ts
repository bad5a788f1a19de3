/** Assertions that stay enabled in production. A violated invariant is a bug, and must not go unnoticed. */

/** Thrown when an internal invariant is violated. Never thrown for bad input. */
export class AssertionError extends Error {
  override readonly name = "AssertionError";
}

/** Throws {@link AssertionError} unless `condition` holds. */
export function assert(condition: unknown, message: string): asserts condition {
  if (!condition) throw new AssertionError(message);
}

/** For hot paths: `if (!holds) fail(...)` builds the message only on failure. */
export function fail(message: string): never {
  throw new AssertionError(message);
}

/** The default case of an exhaustive `switch`. It compiles only if every member of the union is handled. */
export function unreachable(value: never): never {
  throw new AssertionError(`unreachable: ${JSON.stringify(value)}`);
}
