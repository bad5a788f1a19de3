/**
 * Decides which writes of guests need the application's check, and what the check is shown. A check is code, so only
 * the members whose host was given it can run it. A role therefore names the checks that it requires, and a member that
 * lacks one of them refuses the write.
 *
 * Limit: a put is checked against the versions that its member has read. A write that another member accepts at the
 * same time is not among them, so the put may not replace it.
 */

import { composed } from "../../../base/spellings.ts";
import type { Key, Millis } from "../../dynamo/protocol/identifiers.ts";
import type { ClientWrite } from "../../dynamo/protocol/message.ts";
import { type DvvSet, type Sibling, covers, joinClocks } from "../../dynamo/replica/dvvset.ts";
import { earlierMint, isBloated, mint, reusesOperation } from "../../dynamo/replica/mint.ts";
import type { GuestTerms } from "./rights.ts";
import type { Role } from "./role.ts";

export type WriterTerms = Pick<GuestTerms, "person" | "role" | "scopes">;

export type Age = Pick<Sibling, "at" | "operation">;

/** A guest's write, with all values as they are stored. */
export interface CheckedWrite {
  /** The bucket or table, as the guest has spelled it. */
  readonly name: string;
  readonly isTable: boolean;
  /** The key without the bucket's name. */
  readonly key: string;
  readonly writer: WriterTerms;
  /** The source of users' persons (`person-sources.ts`), if that is not the cluster itself. The store adds it. */
  readonly personsFrom?: string | undefined;
  /** Null for a delete. */
  readonly value: Uint8Array | null;
  /** The values that the write replaces, and those that stay beside it as siblings. */
  readonly replaced: readonly Uint8Array[];
  readonly kept: readonly Uint8Array[];
  /** In a bucket: what orders the write and the stored values by age. `stored` follows `replaced`, and then `kept`. */
  readonly ages?: { readonly own: Age; readonly stored: readonly Age[] };
  readonly wall: Millis;
  /**
   * In a bucket: the versions of another key. If that has not been read yet, the result is undefined, the check's
   * verdict is ignored, and the check runs again after the read.
   */
  readonly versionsOf?: (key: Key) => readonly Sibling[] | undefined;
}

/** The checks that a host gives its node. */
export interface ValueChecks {
  /** The buckets and tables that have a check, in composed form. */
  readonly names: readonly string[];
  readonly reads?: GuestTerms["checkReads"];
  /** Undefined if the write passes, and otherwise the text of `check-issues.ts`. It must not throw. */
  issuesOf(write: CheckedWrite): string | undefined;
}

export const bucketIn = (key: Key): string => key.split("/", 1)[0]!;

export function hasCheck(checks: ValueChecks | undefined, name: string): checks is ValueChecks {
  return checks?.names.includes(composed(name)) === true;
}

export function requiresCheck({ checked }: Role, name: string): boolean {
  return checked?.some((each) => composed(each) === composed(name)) === true;
}

/** The checks that apply to some write of the role, although the role does not require them. */
export function unrequiredChecks(role: Role, checks: Pick<ValueChecks, "names"> | undefined): string[] {
  const firsts = [...(role.write ?? []), ...(role.tables?.write ?? [])].map((pattern) => pattern.split("/")[0]!);
  const mayWrite = (name: string) => firsts.some((first) => /^$|[*{]/.test(first) || composed(first) === name);
  return checks?.names.filter((name) => mayWrite(name) && !requiresCheck(role, name)) ?? [];
}

export type PutVerdict =
  /** `isRetry` means that the write is stored already. */
  { readonly write: ClientWrite; readonly isRetry?: boolean } | { readonly issues: string };

/** `given` has its policy and a verified context, and `before` is what the member has read. */
export function checkPut(
  checks: ValueChecks,
  key: Key,
  given: ClientWrite,
  before: DvvSet,
  terms: Pick<CheckedWrite, "writer" | "wall" | "versionsOf">,
): PutVerdict {
  const write = withKnownEffect(given, before);
  const name = bucketIn(key);
  const live = before.siblings.filter(({ value }) => value !== null);
  const replaced = live.filter((each) => isCovered(each, write));
  const kept = live.filter((each) => !isCovered(each, write));
  const ages = { own: write, stored: [...replaced, ...kept] };
  const values = { value: write.value, replaced: valuesOf(replaced), kept: valuesOf(kept), ages };
  const issues = checks.issuesOf({ name, isTable: false, key: key.slice(name.length + 1), ...terms, ...values });
  if (issues === undefined) return { write };
  // With `siblingsMax` 0, no coordinator stores the value, even if it lacks the version that this member has read.
  const unstorable = { ...write, siblingsMax: 0 };
  // The first attempt has passed, and may itself be the reason why this one does not.
  if (earlierMint(before, write) !== undefined)
    return reusesOperation(before, write) ? { issues } : { write: unstorable, isRetry: true };
  // An update that has lost a race must be told so, because it then runs again on the current value.
  const hasLostRace = write.siblingsMax === 1 && isBloated(before, mint(before, write, write.actor!, 0).set, write);
  return hasLostRace ? { write: unstorable } : { issues };
}

const valuesOf = (live: readonly Sibling[]): Uint8Array[] => live.map(({ value }) => value!);

const isCovered = ({ dots }: Sibling, { context }: ClientWrite): boolean => dots.every((dot) => covers(context, dot));

/**
 * Under last-write-wins, a put replaces whatever its coordinator has, which may be a version that the check has not
 * seen. It is therefore turned into a put that replaces exactly what was read or, if it is not the newest, into a
 * sibling that readers order by its timestamp.
 */
function withKnownEffect(write: ClientWrite, { clock, siblings }: DvvSet): ClientWrite {
  if (write.policy !== "last-write-wins") return write;
  const isNewest = siblings.every((each) => each.at <= write.at || isCovered(each, write));
  // The entry of the write's own actor determines its dot, so it must not change.
  const others = isNewest ? clock.filter(({ actor }) => actor !== write.actor) : [];
  return { ...write, policy: "siblings", context: joinClocks(write.context, others) };
}
