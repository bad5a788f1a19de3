/**
 * A backup brings back deleted accounts, removed members and old passwords. The server therefore prints a line for each
 * such change, and `repeat-changes.ts` reads those lines after a restore. Keep the output away from the data folder.
 */

import { z } from "zod";

const PREFIX = "Access change: ";

const AccessChange = z.union([
  z.object({ kind: z.enum(["deletion", "password"]), user: z.string() }),
  z.object({ kind: z.enum(["removal", "leaving", "new-link"]), user: z.string(), group: z.string() }),
]);
export type AccessChange = z.infer<typeof AccessChange>;
const Logged = AccessChange.and(z.object({ at: z.coerce.date() }));

export function logChange(change: AccessChange): void {
  console.log(PREFIX + JSON.stringify({ at: new Date(), ...change }));
}

/** Skips all other output, and what a logger has put at the start of each line. Throws if a line is incomplete. */
export function changesIn(output: string, since: Date): AccessChange[] {
  return output
    .split("\n")
    .filter((line) => line.includes(PREFIX))
    .map((line) => Logged.parse(JSON.parse(line.slice(line.indexOf(PREFIX) + PREFIX.length))))
    .filter(({ at }) => at >= since);
}
