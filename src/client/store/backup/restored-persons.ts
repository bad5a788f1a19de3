/**
 * Decides whose persons the users have after the restore of another cluster's archive, and records that before any data
 * is written, so that an interrupted restore finds the decision again. See `core/extensions/access/person-sources.ts`.
 *
 * Limit: a restore does not lock users out. One whose first write arrives between the search for persons and the
 * decision cannot reach that write afterwards, although an erasure finds it.
 */

import type { RestoreOptions, Store } from "../../api.ts";
import { DamagedArchiveError, NotReadyError } from "../../../base/errors.ts";
import { type AccessList, EMPTY_LIST, mergeLists, sourceShape } from "../../../core/extensions/access/access-list.ts";
import { SOURCES_MAX, personsFrom, sourcesIn } from "../../../core/extensions/access/person-sources.ts";
import { isGuestId } from "../../../core/dynamo/protocol/person.ts";
import { fitting } from "../../../core/dynamo/protocol/shapes.ts";
import { USERS_BUCKET } from "../../../core/extensions/access/user-record.ts";
import { values } from "../../../core/dynamo/replica/dvvset.ts";
import { InvalidArgumentError } from "../../../host/driver/arguments.ts";
import type { ArchiveRecord } from "../../../host/wire/archive.ts";
import { visitRecords } from "../access/all-records.ts";
import { forgetAccessList, sourceOf } from "../access/user-persons.ts";
import { CANARY_BUCKET } from "../canary.ts";
import type { StoreHost } from "../parts.ts";
import { changeList } from "./archived-roles.ts";
import { PART_TIMEOUT_MS } from "./bulk-work.ts";

const NOTHING = "Nothing was restored.";
const PERSON = /(?:^|[^0-9A-Za-z])[0-9a-f]{20}(?![0-9A-Za-z])/;
const decoder = new TextDecoder();

/** The server's own code may have stored a person anywhere, so whatever has the form of one counts. */
export const mentionsPerson = (text: string): boolean => PERSON.test(text);

export function hasPerson({ key, set }: ArchiveRecord): boolean {
  const stored = values(set);
  if (stored.length === 0 || key.startsWith(`${CANARY_BUCKET}/`)) return false;
  if (key.startsWith(`${USERS_BUCKET}/`) || set.clock.some(({ actor }) => isGuestId(actor))) return true;
  return mentionsPerson(key) || stored.some((value) => mentionsPerson(decoder.decode(value)));
}

interface Target {
  readonly host: StoreHost;
  readonly store: Pick<Store, "table" | "tables">;
}

/** The cluster that made an archive, and its access list. */
interface Exporter {
  readonly cluster: string;
  readonly list: AccessList;
}

export interface PersonsPlan {
  /** The source of the persons, if the cluster has taken them over from another, now or earlier. */
  readonly personsFrom?: string;
  /** Set if the users keep the cluster's persons although the archive has others: the source of the cluster's. */
  readonly translateTo?: string;
  /** Records the decision in the cluster. */
  readonly record?: () => Promise<void>;
}

/** Announces the decision, but changes nothing. Call it only if the data that is to be restored has persons. */
export async function planPersons(target: Target, exporter: Exporter, options: RestoreOptions): Promise<PersonsPlan> {
  const { host } = target;
  const { cluster } = host.parts();
  if (exporter.cluster === cluster && sourcesIn(exporter.list).length === 0) return {};
  const archived = personsFrom(exporter.list) ?? exporter.cluster;
  const list = await changeList(host, { kind: "compare" }, `No member has reported the roles. ${NOTHING}`);
  const present = sourceOf(host, list);
  const { persons, signal, onNotice = warn } = options;
  const isKept = archived !== present && persons === "cluster";
  const isTaken = archived !== present && !isKept;
  const found = isTaken ? await findPerson(target, list, signal) : undefined;
  if (found !== undefined && persons === undefined) throw conflictError(archived, found);

  const known = new Set([cluster, ...sourcesIn(list)]);
  const added = [...new Set([archived, exporter.cluster, ...sourcesIn(exporter.list)])]
    .filter((source) => !known.has(source))
    .slice(0, Math.max(0, SOURCES_MAX - known.size));
  const version = Math.max(Math.floor(host.wall()), ...list.sources.map((source) => source.version + 1));
  const sources = [
    ...added.map((source) => ({ cluster: source, version: 0 })),
    ...(isTaken ? [{ cluster: archived, version }] : []),
  ];
  if (sources.some((source) => fitting(sourceShape, source) === undefined))
    throw new DamagedArchiveError("the id of its cluster is invalid");
  if (isTaken) onNotice(takenNotice(archived, found !== undefined));
  if (isKept) onNotice(KEPT_NOTICE);
  signal?.throwIfAborted();
  const source = isTaken ? archived : personsFrom(list);
  return {
    ...(source !== undefined && { personsFrom: source }),
    ...(isKept && { translateTo: present }),
    async record() {
      if (sources.length === 0) return;
      const change = { kind: "merge", list: mergeLists(list, { ...EMPTY_LIST, sources }) } as const;
      await changeList(host, change, "No member confirmed whose persons the users have. No data was restored.");
      forgetAccessList(host);
    },
  };
}

// oxlint-disable-next-line no-console -- Without a listener, users must not be cut off from their data in silence.
const warn = (text: string): void => console.warn(`Tabring: ${text}`);

/** Names something in the cluster that has a person. */
async function findPerson(
  { host, store }: Target,
  list: AccessList,
  signal?: AbortSignal,
): Promise<string | undefined> {
  if (list.persons.length > 0) return "a revocation";
  // Without a role, no guest has been admitted, and what looks like a person is some other id.
  const hasRoles = list.roles.length > 0;
  let found: string | undefined;
  const { hasQuorums } = await visitRecords(host, {
    prefix: hasRoles ? "" : `${USERS_BUCKET}/`,
    signal,
    needsValues: () => found === undefined,
    visit(record) {
      if (found === undefined && hasPerson(record)) found = `the key ${JSON.stringify(record.key)}`;
    },
  });
  if (found !== undefined) return found;
  if (!hasQuorums)
    throw new NotReadyError(
      `Too few members have replied to tell whether this cluster has users of its own. ${NOTHING} Start the others.`,
    );
  const patient = { signal, timeoutMs: PART_TIMEOUT_MS };
  // Only an eventual read leaves a cluster that has never had tables without their Raft group.
  for (const { name, settings } of hasRoles ? await store.tables({ reads: "eventual", ...patient }) : []) {
    // Guests cannot use the tables of the DynamoDB API.
    if (settings === undefined) continue;
    let after: string | undefined;
    do {
      const page = await store.table(name).scan({ after, ...patient });
      if (mentionsPerson(JSON.stringify(page.items))) return `the table ${JSON.stringify(name)}`;
      after = page.next;
    } while (after !== undefined);
  }
  return undefined;
}

function takenNotice(source: string, hasOwn: boolean): string {
  return (
    `Users with a login become the persons that they were in the cluster ${source}, and so keep their data. ` +
    (hasOwn ? "They cannot reach what they have stored in this cluster under {self}, and lose its groups. " : "") +
    "Guests of shared links become new persons, and cannot reach what they stored under {self}. " +
    `A route that calls \`issueGrant\` must now pass personsFrom: ${JSON.stringify(source)}.`
  );
}

const KEPT_NOTICE =
  "Users stay the persons that they are in this cluster, so they cannot reach what the archive has under {self}. " +
  "An erasure still deletes it. The archive's erased and revoked users are admitted until you erase or revoke them.";

function conflictError(source: string, found: string): Error {
  return new InvalidArgumentError(
    `The archive's users are persons of the cluster ${source}, and this cluster already has data of its own persons, ` +
      `such as ${found}. They cannot both keep their data under {self}. ${NOTHING} Restore into an empty cluster ` +
      'before users sign in, or say whose data stays within reach: set --persons (the option `persons`) to "archive" ' +
      'or "cluster".',
  );
}
