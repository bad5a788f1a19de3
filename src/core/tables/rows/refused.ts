/** The exception that aborts the evaluation of an invalid request. */

import type { TableFailure } from "../table-request.ts";

/** Thrown for a request that cannot be served. A string argument is a sentence for the caller, without a full stop. */
export class Refused extends Error {
  readonly failure: TableFailure;

  /** In the published package, each lazy chunk has its own copy of this class, and they throw to each other. */
  static override [Symbol.hasInstance](error: unknown): boolean {
    return error instanceof Error && "failure" in error;
  }

  constructor(failure: TableFailure | string) {
    super();
    this.failure = typeof failure === "string" ? { code: "invalid", fault: failure } : failure;
  }
}

const QUOTED_LENGTH_MAX = 120;

/** Quotes a name or value for an error message. Long strings are shortened, because rejections go into the log. */
export function quoted(value: string | number): string {
  const isLong = typeof value === "string" && value.length > QUOTED_LENGTH_MAX;
  return JSON.stringify(isLong ? `${value.slice(0, QUOTED_LENGTH_MAX)}…` : value);
}
