/** Tells an argument that was left out from one that is undefined by accident. */

import { InvalidArgumentError } from "../../host/driver/invalid-argument.ts";

/**
 * Throws if an argument or option is present, but undefined or null. It is for those whose omission widens a call, such
 * as the prefix of `clear`, because `folder?.path` is then more likely a mistake than a request for everything.
 */
export function refuseMissing(what: string, holder: unknown, name: string | number, toDo: string): void {
  if (typeof holder !== "object" || holder === null || !(name in holder)) return;
  const given = (holder as Record<string, unknown>)[name];
  if (given === undefined || given === null)
    throw new InvalidArgumentError(`${what} is ${String(given)}. Nothing was sent. To ${toDo}, omit it.`);
}
