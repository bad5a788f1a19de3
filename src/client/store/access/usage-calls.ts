/** An operator's calls to see which guests use the space, and to free it. */

import type { ReclaimOptions, ReclaimReport, UsageOptions, UsageReport } from "../../api.ts";
import { NotReadyError } from "../../../base/errors.ts";
import { composed } from "../../../base/spellings.ts";
import { ListClient } from "../../../core/extensions/access/list-client.ts";
import type { Person } from "../../../core/dynamo/protocol/person.ts";
import {
  FLAG,
  InvalidArgumentError,
  type Kinds,
  SIGNAL,
  TEXT,
  kind,
  parseArgument,
  parseOptions,
} from "../../../host/driver/arguments.ts";
import { partway } from "../backup/rewritten-versions.ts";
import { USER } from "./new-grant.ts";
import type { StoreHost } from "../parts.ts";
import { PERSON } from "./member-calls.ts";
import { removeAll, visitRecords } from "./all-records.ts";
import { type Claim, RemovalPlan, fileOfPart } from "./removal-plan.ts";
import { personsOf, recentAccessList, sourceOf } from "./user-persons.ts";

// It shares most of its code with `reclaim`, and so its lazy chunk.
export { eraseUser } from "./erase-user.ts";

const NOTHING = "Nothing was changed.";
const DOCUMENTS = "$yjs/";
const LIMIT = kind(
  "a whole number from 1 to 10,000",
  (given) => Number.isInteger(given) && Number(given) >= 1 && Number(given) <= 10_000,
);
const USAGE: Kinds<UsageOptions> = { person: PERSON, user: USER, limit: LIMIT };
const RECLAIM: Kinds<ReclaimOptions> = {
  person: PERSON,
  user: USER,
  prefix: TEXT,
  shared: FLAG,
  dryRun: FLAG,
  signal: SIGNAL,
};

export async function usage(host: StoreHost, given: unknown): Promise<UsageReport> {
  const { limit = 100, ...whom } = parseOptions("usage", given, USAGE, NOTHING, "refused");
  const reports = await Promise.all(
    ((await personsIn(host, "usage", whom, given)) ?? [undefined]).map(async (person) => {
      const result = await host.driver().changeAccess({ kind: "usage", person }, ListClient);
      if (result.outcome === "changed") return result.usage!;
      throw new NotReadyError(`No member reported the usage. ${NOTHING} Retry.`);
    }),
  );
  return {
    bytes: reports.reduce((sum, { bytes }) => sum + bytes, 0),
    persons: reports
      .flatMap(({ persons }) => persons)
      .sort((a, b) => b.bytes - a.bytes)
      .slice(0, limit),
    complete: reports.every(({ isComplete, isCounting }) => isComplete && !isCounting),
  };
}

export async function reclaim(host: StoreHost, given: unknown): Promise<ReclaimReport> {
  const {
    prefix = "",
    shared = false,
    dryRun = false,
    signal,
    ...whom
  } = parseOptions("reclaim", given, RECLAIM, NOTHING, "refused");
  const persons = await personsIn(host, "reclaim", whom, given);
  if (persons === undefined) throw new InvalidArgumentError(`reclaim needs \`person\` or \`user\`. ${NOTHING}`);
  const plan = new RemovalPlan(persons);
  // An application's own keys may look like the records of uploads.
  const isBelow = (key: string): boolean =>
    [key, fileOfPart(key) ?? key].some((name) => composed(name).startsWith(composed(prefix)));
  const claimOf = (key: string): Claim =>
    key.startsWith(DOCUMENTS) && !prefix.startsWith(DOCUMENTS) ? "none" : shared ? "last" : "sole";
  const { hasQuorums } = await visitRecords(host, {
    // The parts of a file are elsewhere in its bucket, and members compare only one Unicode spelling.
    prefix: /^[ -.0-~]*\//.exec(prefix)?.[0] ?? "",
    signal,
    needsValues: (copy) => plan.needsValues(copy),
    visit(record) {
      if (isBelow(record.key) && !record.key.startsWith("$tabring-")) plan.add(record, claimOf(record.key));
    },
  });
  const { removals, bytes, spared, kept } = plan.result();
  try {
    if (!dryRun) await removeAll(host, removals, signal);
  } catch (error) {
    throw partway(error, "Some of the person's values may have been deleted. It is safe to repeat the call.");
  }
  return { keys: removals.length, bytes, spared, kept: kept.length, complete: hasQuorums };
}

/** An option that is present but undefined is rejected, because ignoring it would widen the call. */
async function personsIn(
  host: StoreHost,
  call: string,
  { person, user }: UsageOptions,
  given: unknown,
): Promise<Person[] | undefined> {
  const options = (given ?? {}) as Record<string, unknown>;
  for (const [name, wanted] of Object.entries({ person: PERSON, user: USER, prefix: TEXT }))
    if (name in options) parseArgument(`The option \`${name}\` of ${call}`, options[name], wanted, NOTHING);
  if (person !== undefined && user !== undefined)
    throw new InvalidArgumentError(`${call} takes either \`person\` or \`user\`. ${NOTHING}`);
  if (user !== undefined) return personsOf(sourceOf(host, await recentAccessList(host)), user);
  return person === undefined ? undefined : [person];
}
