/** Judges restores by what a single writer sent and saw acknowledged. It knows nothing of the log or the archive. */

import type { TableRestoreError } from "../../../base/errors.ts";
import type { Millis } from "../../../core/dynamo/protocol/identifiers.ts";
import { InvariantViolation } from "../../../sim/checkers/invariant.ts";

export interface Counter {
  readonly id: string;
  readonly n: number;
}

export type Outcome = "restored" | TableRestoreError["reason"];

const textOf = (items: Iterable<Counter>): string =>
  Array.from(items, ({ id, n }) => `${id}=${n}`)
    .sort()
    .join(" ");

export function check(holds: boolean, message: string): asserts holds {
  if (!holds) throw new InvariantViolation("look-back", message);
}

export class RestoreChecker {
  /** Each state began at some moment from `sentAt` to `ackedAt`. Without a fault, these are the same millisecond. */
  readonly states: { readonly sentAt: Millis; readonly ackedAt: Millis; readonly text: string }[] = [];

  onWritten(sentAt: Millis, ackedAt: Millis, items: Iterable<Counter>): void {
    this.states.push({ sentAt, ackedAt, text: textOf(items) });
  }

  /** `items` is undefined if the new table does not exist, and `outcome` while the restore is running. */
  onSeen(at: Millis, items: readonly Counter[] | undefined, outcome?: Outcome): void {
    if (items === undefined) return check(outcome !== "restored", `the restore to ${at} created no table`);
    const mayExist = [undefined, "restored", "interrupted", "unavailable"].includes(outcome);
    check(mayExist, `the restore to ${at} was refused as "${outcome}", but created a table`);
    const possible = this.states
      .filter(({ sentAt }, i) => sentAt <= at && at < (this.states[i + 1]?.ackedAt ?? Infinity))
      .map(({ text }) => text);
    const found = textOf(items);
    check(possible.includes(found), `the restore to ${at} shows [${found}] instead of [${possible.join("] or [")}]`);
  }
}
