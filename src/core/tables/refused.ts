/** How the evaluation of a request ends when the request does not fit its table. */

import type { TableFailure } from "./table-request.ts";

/** Ends the work on a request that cannot be served. A string is a sentence for the caller, without its full stop. */
export class Refused extends Error {
  readonly failure: TableFailure;
  constructor(failure: TableFailure | string) {
    super();
    this.failure = typeof failure === "string" ? { code: "invalid", fault: failure } : failure;
  }
}

const QUOTED_LENGTH_MAX = 120;

/** A name or a value for a message. Refusals are logged, so a long string is shortened. */
export function quoted(value: string | number): string {
  const isLong = typeof value === "string" && value.length > QUOTED_LENGTH_MAX;
  return JSON.stringify(isLong ? `${value.slice(0, QUOTED_LENGTH_MAX)}…` : value);
}
