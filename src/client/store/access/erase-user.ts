/** `Store.eraseUser`: locks a user out for good, and then deletes its data until a search finds no more. */

import type { EraseOptions, EraseReport, Role, Store } from "../../api.ts";
import { utf8Decode } from "../../../base/bytes.ts";
import { composed } from "../../../base/spellings.ts";
import { filesOfChunk } from "../../../core/extensions/access/file-parts.ts";
import type { Person } from "../../../core/dynamo/protocol/person.ts";
import { Rights } from "../../../core/extensions/access/rights.ts";
import type { GatheredRecord } from "../../../core/extensions/backup/partition-read.ts";
import { SET_ASIDE_KEYS, SET_ASIDE_VALUES, isSetAside } from "../../../core/extensions/forgetting/set-aside.ts";
import { isKeeper } from "../../../core/dynamo/membership/membership.ts";
import { values } from "../../../core/dynamo/replica/dvvset.ts";
import { FLAG, FUNCTION, InvalidArgumentError, type Kinds, SIGNAL, TEXTS } from "../../../host/driver/arguments.ts";
import { parseArgument, parseOptions } from "../../../host/driver/arguments.ts";
import { RECEIPTS } from "../../values/reaction-receipts.ts";
import { PART_TIMEOUT_MS, WRITE_CONCURRENCY, forEachConcurrently } from "../backup/bulk-work.ts";
import { partway } from "../backup/rewritten-versions.ts";
import type { StoreHost } from "../parts.ts";
import { removeAll, visitRecords } from "./all-records.ts";
import { USER } from "./new-grant.ts";
import { type Claim, RemovalPlan, documentOf, fileOfPart } from "./removal-plan.ts";
import { eraseRecord, scopes } from "./user-calls.ts";
import { everyPersonOf, readAccessList } from "./user-persons.ts";

const NOTHING = "Nothing was changed.";
const OPTIONS: Kinds<EraseOptions> = { user: USER, dryRun: FLAG, owns: FUNCTION, keep: TEXTS, signal: SIGNAL };
/** Something that keeps writing the user's keys, such as the server's own code, must not keep the call from ending. */
const SEARCHES_MAX = 4;

export interface EraseHost {
  readonly host: StoreHost;
  readonly store: Pick<Store, "bucket" | "status" | "table" | "tables">;
}

/** What one search has found. */
interface Found extends Pick<EraseReport, "deleted" | "kept" | "complete"> {
  remove(): Promise<void>;
}

export async function eraseUser(at: EraseHost, given: unknown): Promise<EraseReport> {
  const options = parseOptions<EraseOptions>("eraseUser", given, OPTIONS, NOTHING, "refused");
  const { user, dryRun = false, signal } = options;
  parseArgument("The option `user` of eraseUser", user, USER, NOTHING);
  const list = await readAccessList(at.host);
  const roles = list.roles.map(({ role }) => role);
  const owner = new Owner(everyPersonOf(at.host, list, user), roles, options);
  const search = () => Promise.all([findKeys(at, owner, signal), findItems(at, owner, signal)]);
  const [removedScopes, deleted] = [await scopes(at, user), new Set<string>()];
  const reportOf = (found: readonly Found[], isDone: boolean): EraseReport => ({
    deleted: [...deleted].sort(),
    kept: found.flatMap(({ kept }) => kept).sort(),
    scopes: removedScopes,
    complete: isDone && found.every(({ complete }) => complete),
  });
  signal?.throwIfAborted();
  try {
    const locks = dryRun ? [] : await Promise.all(owner.persons.map((person) => eraseRecord(at, user, person)));
    const isLockedOut = locks.every(({ reached }) => reached);
    for (let searches = 1; ; searches++) {
      const found = await search();
      const names = found.flatMap((each) => each.deleted);
      for (const name of names) deleted.add(name);
      // A write that was admitted before the lock may land behind the first search, so that one proves nothing.
      if (dryRun || (names.length === 0 && searches > 1)) return reportOf(found, isLockedOut);
      for (const each of found) await each.remove();
      if (searches === SEARCHES_MAX) return reportOf(found, false);
    }
  } catch (error) {
    throw dryRun ? error : partway(error, "The user may be partly erased. Repeat the call to finish.");
  }
}

/** Says what belongs to the user, apart from who has written it. */
export class Owner {
  /** Several, if the cluster has restored archives of other clusters. */
  readonly persons: readonly Person[];
  readonly options: EraseOptions;
  readonly #private: readonly Rights[];
  /** The first segments of the patterns by which guests write to tables without `{self}`. */
  readonly #sharedTables: readonly string[];

  constructor(persons: readonly Person[], roles: readonly Role[], options: EraseOptions) {
    this.persons = persons;
    this.options = options;
    const patterns = (of: (role: Role) => readonly string[] | undefined, hasSelf = true): string[] =>
      roles
        .flatMap((role) => of(role) ?? [])
        .filter((pattern) => pattern.includes("{self}") === hasSelf)
        // The user may have left the group since.
        .map((pattern) => pattern.replaceAll("{scope}", "*"));
    // What the server has written for the user is private too. An item has no author, and may be another guest's.
    const readOrWritten = ({ read = [], write = [] }: Pick<Role, "read" | "write"> = {}) => [...read, ...write];
    const definition = {
      write: patterns(readOrWritten),
      documents: { write: patterns(({ documents }) => readOrWritten(documents)) },
      tables: { write: patterns(({ tables }) => tables?.write) },
    };
    this.#private = persons.map((person) => new Rights({ person, role: "", scopes: [], definition }));
    this.#sharedTables = patterns(({ tables }) => tables?.write, false).map((pattern) => pattern.split("/")[0]!);
  }

  isPrivate(action: "write" | "write-table", target: string): boolean {
    return this.#private.some((rights) => target.includes(rights.terms.person) && rights.can(action, target));
  }

  sharesTable(name: string): boolean {
    return this.#sharedTables.some((each) => each === name || each === "*" || each === "");
  }

  keeps(name: string): boolean {
    return this.options.keep?.some((prefix) => composed(name).startsWith(composed(prefix))) === true;
  }

  claims(name: string, value: unknown): boolean {
    return this.persons.some((person) => {
      const verdict: unknown = this.options.owns?.(name, value, person) ?? false;
      if (typeof verdict === "boolean") return verdict;
      throw new InvalidArgumentError("The option `owns` of eraseUser must return true or false, and cannot be async.");
    });
  }

  claimOf(key: string, stored: readonly Uint8Array[]): Claim {
    const name = fileOfPart(key) ?? documentOf(key) ?? key;
    if (this.keeps(name) || this.keeps(key)) return "none";
    const isClaimed = (value: Uint8Array) => this.claims(name, name === key ? jsonIn(value) : undefined);
    if (this.options.owns !== undefined && stored.length > 0 && stored.every(isClaimed)) return "all";
    return this.isPrivate("write", key) ? "private" : "sole";
  }
}

function jsonIn(value: Uint8Array): unknown {
  try {
    return JSON.parse(utf8Decode(value) ?? "");
  } catch {
    return undefined;
  }
}

async function findKeys({ host, store }: EraseHost, owner: Owner, signal: AbortSignal | undefined): Promise<Found> {
  const plan = new RemovalPlan(owner.persons);
  const setAside = new Map<string, GatheredRecord>();
  const isShown = (key: string): boolean => owner.options.owns !== undefined && filesOfChunk(key).length === 0;
  const { hasQuorums, hasAll } = await visitRecords(host, {
    signal,
    needsValues: (copy) => plan.needsValues(copy) || isSetAside(copy.key) || isShown(copy.key),
    visit(record) {
      const { key, set } = record;
      if (isSetAside(key) && values(set).length > 0) setAside.set(key, record);
      if (!key.startsWith("$tabring-") && !key.startsWith(RECEIPTS)) plan.add(record, owner.claimOf(key, values(set)));
    },
  });
  // A value that was set aside has lost its author, so only its key or its content can make it the user's.
  const undecided: string[] = [];
  for (const [key, record] of setAside) {
    if (!key.startsWith(SET_ASIDE_VALUES)) continue;
    const listed = setAside.get(SET_ASIDE_KEYS + key.slice(SET_ASIDE_VALUES.length));
    const claim = listed && owner.claimOf(utf8Decode(values(listed.set)[0]!) ?? "", values(record.set));
    if (claim === "all" || claim === "private") for (const each of [record, listed!]) plan.add(each, "all");
    else undecided.push(key);
  }
  const { removals, deleted, kept } = plan.result();
  // Without a server, a dormant member may have the only copy of a write.
  const hasHolders = store.status.dormant === 0 || host.driver().view!.members.some(isKeeper);
  const complete = hasQuorums && hasAll && hasHolders;
  const remove = async (): Promise<void> => {
    await removeAll(host, removals, signal);
    // A running reaction may still store a copy of a deleted value, which the next search has to find.
    const keys = removals.map(({ key }) => key);
    await host.parts().awaitReactions?.(keys, signal);
  };
  return { deleted, kept: [...kept, ...undecided], complete, remove };
}

async function findItems({ store }: EraseHost, owner: Owner, signal: AbortSignal | undefined): Promise<Found> {
  const [removals, kept] = [new Map<string, (signal: AbortSignal) => Promise<unknown>>(), [] as string[]];
  const patient = { signal, timeoutMs: PART_TIMEOUT_MS };
  // Only an eventual read leaves a cluster that has never had tables without their Raft group.
  const hasTables = (await store.tables({ reads: "eventual", ...patient })).length > 0;
  for (const { name, settings } of hasTables ? await store.tables(patient) : []) {
    // Items have no author, so nothing tells which of these the user has written.
    if (settings === undefined || owner.sharesTable(name)) kept.push(`table:${name}`);
    if (settings === undefined) continue;
    const [table, attributes] = [store.table(name), [settings.partition, settings.sort ?? []].flat()];
    let after: string | undefined;
    do {
      const page = await table.scan({ after, ...patient });
      for (const item of page.items) {
        const key = Object.fromEntries(attributes.map((attribute) => [attribute, item[attribute]]));
        const parts = attributes.map((attribute) => String(item[attribute]));
        const path = `table:${name}/${parts.join("/")}`;
        const isOwn = owner.isPrivate("write-table", `${name}/${parts[0]}`) || owner.claims(path, item);
        if (isOwn && !owner.keeps(path)) removals.set(path, (own) => table.delete(key, { ...patient, signal: own }));
        else if (isOwn || owner.persons.some((person) => path.includes(person))) kept.push(path);
      }
      after = page.next;
    } while (after !== undefined);
  }
  const remove = () =>
    forEachConcurrently(WRITE_CONCURRENCY, [...removals.values()], async (each, own) => void (await each(own)), signal);
  return { deleted: [...removals.keys()], kept, complete: true, remove };
}
