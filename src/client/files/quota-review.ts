/**
 * A server's review of the persons that have reached their quota (`core/extensions/access/quota-reviews.ts`).
 *
 * Limits: one search of all records at a time, for all waiting persons. A long search is followed by a pause, so that
 * guests cannot keep a large disk busy.
 */

import type { Store } from "../api.ts";
import { utf8Decode } from "../../base/bytes.ts";
import { chargesOf } from "../../core/extensions/access/charges.ts";
import { type Person, personIn } from "../../core/dynamo/protocol/person.ts";
import { Rights } from "../../core/extensions/access/rights.ts";
import { decodeUser, mergeUsers, userKey } from "../../core/extensions/access/user-record.ts";
import type { GatheredRecord } from "../../core/extensions/backup/partition-read.ts";
import { withoutMarkers } from "../../core/dynamo/horizon/markers.ts";
import type { Key } from "../../core/dynamo/protocol/identifiers.ts";
import { values } from "../../core/dynamo/replica/dvvset.ts";
import { pause } from "../offline/kept-requests.ts";
import { type Removal, removeAll, visitRecords } from "../store/access/all-records.ts";
import { certainTime } from "../store/access/certain-time.ts";
import { extensionHost } from "../store/extension-host.ts";
import type { StoreHost } from "../store/parts.ts";
import { hasExpired } from "../values/expiry.ts";
import { collectUpload, leadsToChunks } from "./leftovers.ts";

/** Without a bound, one person could fill the disk by creating, filling and leaving groups. */
const EXCUSED_QUOTAS_MAX = 10;
const PAUSE_FACTOR = 4;
/** Reviews of a small cluster need no pause. */
const FREE_MS = 250;

/** For each waiting person, the rights with which it is linked. */
const queues = new WeakMap<Store, Map<Person, Rights[]>>();

export function reviewQuota(store: Store, host: StoreHost, person: Person): void {
  const running = queues.get(store);
  const access = host.driver().access!;
  const rights = access.guests().flatMap((guest) => {
    const definition = guest.person === person && access.list.roles.find(({ name }) => name === guest.role)?.role;
    return definition ? new Rights({ ...guest, definition }) : [];
  });
  const queue = (running ?? new Map<Person, Rights[]>()).set(person, rights);
  queues.set(store, queue);
  // The node is in the middle of a step. The reviews reject only when the store closes.
  if (running === undefined) queueMicrotask(() => void reviewAll(store, host, queue).catch(() => queues.delete(store)));
}

async function reviewAll(store: Store, host: StoreHost, queue: Map<Person, Rights[]>): Promise<void> {
  const { clock } = host.parts();
  while (queue.size > 0) {
    const [persons, startedAt, excused] = [new Map(queue), clock.now(), new Map<Person, number>()];
    queue.clear();
    // After a failure, the quota counts whatever has not been freed or excused, until the next review.
    await review(store, host, persons, excused).catch(() => undefined);
    for (const [person, rights] of persons) {
      const quota = Math.max(0, ...rights.map(({ terms }) => terms.definition.limits?.storedBytes ?? 0));
      const excusedBytes = Math.min(excused.get(person) ?? 0, EXCUSED_QUOTAS_MAX * quota);
      await host.driver().changeAccess({ kind: "reviewed", person, excusedBytes });
    }
    const pauseMs = PAUSE_FACTOR * (clock.now() - startedAt - FREE_MS);
    if (pauseMs > 0) await pause(clock, pauseMs, extensionHost(store, "files").over);
  }
  queues.delete(store);
}

async function review(store: Store, host: StoreHost, persons: Map<Person, Rights[]>, excused: Map<Person, number>) {
  const hasLeft = new Map<Person, (key: Key) => boolean>();
  for (const [person, rights] of persons) hasLeft.set(person, await leftGroupsOf(store, person, rights));
  const wall = certainTime(host, "");
  const [expired, uploads, usedIds] = [[] as Removal[], [] as Key[], new Set<string | undefined>()];
  const isCharged = ({ set }: GatheredRecord) => set.clock.some(({ actor }) => persons.has(personIn(actor) ?? ""));
  await visitRecords(host, {
    needsValues: isCharged,
    visit(record) {
      if (!isCharged(record)) return;
      const { key, set } = record;
      if (hasExpired(wall, set.siblings)) {
        const atMost = Math.max(...set.siblings.map(({ at }) => at));
        return void expired.push({ key, context: withoutMarkers(set.clock), atMost });
      }
      const left = [...chargesOf(key, set)].filter(([person]) => hasLeft.get(person)?.(key));
      for (const [person, bytes] of left) excused.set(person, (excused.get(person) ?? 0) + bytes);
      if (left.length === 0 && leadsToChunks(key) && values(set).length > 0) uploads.push(key);
      if (key.split("/")[1] === "files")
        for (const value of values(set)) usedIds.add(/"id":"(\w+)"/.exec(utf8Decode(value) ?? "")?.[1]);
    },
  });
  await removeAll(host, expired);
  // The ids only save reads. The collector needs its own proof that no file uses an upload.
  for (const key of uploads)
    if (!usedIds.has(key.split("/").at(-1))) await collectUpload(store, key, 0).catch(() => undefined);
}

/** Returns a test for the keys that the person could write only with a scope that has been removed. */
async function leftGroupsOf(store: Store, person: Person, rights: readonly Rights[]): Promise<(key: Key) => boolean> {
  const { removed } = mergeUsers((await store.get(userKey(person))).values.map(decodeUser));
  const former = rights.map(({ terms }) => new Rights({ ...terms, scopes: removed.map(({ scope }) => scope) }));
  return (key) => former.some((each) => each.can("write", key)) && !rights.some((each) => each.can("write", key));
}
