/** The state shared by all buckets of a store: requests, seen versions, followed keys, and per-key write queues. */

import type { Live, RefusedWrite, Store } from "../../api.ts";
import { toHex } from "../../../base/bytes.ts";
import { bucketSpelled } from "../../../core/dynamo/membership/buckets.ts";
import type { Key, Millis } from "../../../core/dynamo/protocol/identifiers.ts";
import { type Deadline, within } from "../../../host/driver/time-limit.ts";
import { ClusterContact } from "../../offline/cluster-contact.ts";
import { DeviceReads } from "../../offline/device-reads.ts";
import { Device } from "../../offline/device.ts";
import { Drafts } from "../../offline/drafts.ts";
import { FileDelivery } from "../../offline/file-delivery.ts";
import { showRefusedWrites } from "./refused-writes.ts";
import { scheduleReviews } from "../../offline/review-schedule.ts";
import { Sender } from "../../offline/sender.ts";
import type { ReportingHost } from "../../offline/stale-rows.ts";
import type { Guest } from "../access/guest.ts";
import { assertAdmitted } from "../access/store-access.ts";
import { LiveSource } from "../../values/live.ts";
import type { StoreHost } from "../parts.ts";
import { bucketOptions } from "../call-options.ts";
import { Conflicts } from "./conflicts.ts";
import { DeferredSteps } from "./deferred-steps.ts";
import { ExpiredKeys } from "./expired-keys.ts";
import { FollowedPrefixes } from "./followed-prefixes.ts";
import { Guesses } from "./guesses.ts";
import type { GuestBuckets } from "./guest-buckets.ts";
import type { KeyForms } from "./key-forms.ts";
import { EARLIER_CALL, type KeyQueues, keyQueues } from "./key-queues.ts";
import { MEMBER_IDS } from "../../values/operation-ids.ts";
import type { Version } from "../../values/version-order.ts";
import { OperationUses } from "./operation-uses.ts";
import type { Row } from "../../offline/outbox-row.ts";
import type { Acknowledged, RequestHost } from "../../offline/request-host.ts";
import { SeenVersions } from "./seen-versions.ts";
import { taskGate } from "./task-gate.ts";
import { type MergeRules, VersionReader } from "./versions.ts";

/** Keys here are full store keys: `bucket/key`. */
export interface BucketHost extends RequestHost, KeyQueues, MergeRules {
  readonly seen: SeenVersions;
  readonly guesses: Guesses;
  readonly conflicts: Conflicts;
  readonly device: Device;
  /** The reads of buckets with `offline: "keep"`. */
  readonly kept: DeviceReads;
  readonly sender: Sender;
  readonly drafts: Drafts;
  readonly files: FileDelivery;
  readonly followed: FollowedPrefixes;
  readonly expired: ExpiredKeys;
  /** The names of the buckets that this store has opened with `seal`. */
  readonly sealedBuckets: Set<string>;
  readonly operations: OperationUses;
  readonly refusedWrites: Live<readonly RefusedWrite[]>;
  cluster(): string;
  /** A put or delete replaces this many hidden values that the page has not got; see `SeenVersions.giveUpExcess`. */
  onConflictsDropped(key: Key, count: number): void;
  /** Called when the store's status may have changed. */
  onStatus(): void;
  readonly newOperation: () => string;
  /** Resolves when the calls that the sender has for the key have ended. Undefined if there are none. */
  callsEnded(forms: KeyForms, endsAt: Deadline | undefined): Promise<unknown> | undefined;
  /** Resolves when a read may start: after the key's earlier writes, and usually before its later ones. */
  afterWrites(forms: KeyForms, endsAt: Deadline | undefined): Promise<void>;
  /** See `Clock.nextTask`. */
  nextTask(): Promise<void> | undefined;
  readonly deferred: DeferredSteps;
  /** See `task-gate.ts`. */
  bulkGate(): Promise<void> | undefined;
  /** Whether the store has a device disk, which it cannot use until it has met its cluster. */
  readonly isJoining: () => boolean;
  /** False on a server and in a script. */
  isInPage(): boolean;
  /** Throws unless the store is open. */
  assertOpen(): void;
}

export function bucketHost(
  store: Pick<Store, "preferenceList">,
  storeHost: StoreHost,
  {
    undeliverable,
    onConflictsDropped,
    ...calls
  }: Omit<RequestHost, "self" | "now" | "wall" | "expiry" | "after" | "silence" | "closed" | "guest" | "ids"> &
    Pick<ReportingHost, "undeliverable"> &
    Pick<BucketHost, "onConflictsDropped">,
  closed: AbortSignal,
): BucketHost {
  const { parts, driver, wall, assertOpen } = storeHost;
  const refusedWrites = new LiveSource<readonly RefusedWrite[]>([], "live");
  let guestBuckets: GuestBuckets | undefined;
  /** Created on first use, because the store has no parts yet when it creates this host. */
  const guest = (): GuestBuckets | undefined => {
    // `StoreParts` cannot name this class, because the class imports it.
    const own = parts().guest as Guest | undefined;
    if (own === undefined || guestBuckets !== undefined) return guestBuckets;
    own.onChange(() => {
      followed.review();
      sender.lanes.retryAll();
    });
    return (guestBuckets = new own.Buckets(storeHost, { ...requests, ...calls }, device, sender.requests));
  };
  const requests: RequestHost = {
    ...calls,
    get: (...request) => (guest() ?? calls).get(...request),
    read: (...request) => (guest() ?? calls).read(...request),
    put: (...request) => (guest() ?? calls).put(...request),
    send(key, write, options) {
      const sending = (guest() ?? calls).send(key, write, options);
      conflicts.onSend(key, write, sending);
      return sending;
    },
    guest,
    ids: () => guest()?.ids ?? MEMBER_IDS,
    self: () => parts().node,
    now: () => parts().clock.now(),
    wall,
    expiry: storeHost.expiry(),
    after: (ms, callback) => parts().clock.after(ms, callback),
    silence: { now: () => driver().silence.now(), after: (ms, callback) => driver().silence.after(ms, callback) },
    closed,
  };
  const expired = new ExpiredKeys(requests);
  const inTurnOfTabs = <Result>(name: string, work: () => Promise<Result>, waitMs?: Millis) =>
    parts().inTurnOfTabs?.(`tabring/${parts().cluster}/${name}`, work, waitMs) ?? work();
  const device = new Device(new ClusterContact(store, storeHost), requests);
  const storedOf = (key: Key) => followed.recordOf(key)?.set ?? device.cache.get(key);
  const writing = {
    ...{ ...requests, undeliverable, inTurnOfTabs },
    followed: (key: Key) => followed.recordOf(key),
    isLive: (key: Key) => followed.isLive(key),
    assertAdmitted: () => assertAdmitted(storeHost),
    showStored: (row: Row, answer: Acknowledged) => followed.showStored(row, answer),
    mergerOf: (key: Key) => conflicts.readerOf(key),
  };
  const drafts = new Drafts(writing, device, (key, stored) => conflicts.suspect(key, stored));
  const plainReader = (name: string) => new VersionReader(host, name, bucketOptions(undefined));
  const onTold = (key: Key, hidden: readonly Version[]) => seen.reveal(key, hidden);
  const conflicts: Conflicts = new Conflicts({ ...requests, storedOf, plainReader, onTold }, device, drafts);
  const sender = new Sender(writing, device, drafts);
  const newOperation = () => requests.ids().own(toHex(parts().random(16)));
  const files = new FileDelivery(
    { ...requests, undeliverable, storedOf, newOperation },
    storeHost,
    device,
    drafts,
    sender,
  );
  const reviewCache = scheduleReviews(writing, storeHost, device);
  // A guest's delivery must see the outbox's progress from the start, even if no call has been made.
  device.watch(guest);
  showRefusedWrites(storeHost, device, () => guest()?.outbox, refusedWrites.emptyOnSignOut(closed, []));
  closed.addEventListener("abort", () => {
    const { count } = device.outbox;
    count.end();
    // A closed store sends nothing, and after a sign-out it counts nothing, so 0 no longer means that all is saved.
    count.set(count.current, "offline");
    refusedWrites.end();
  });
  const nextTask = () => parts().clock.nextTask?.();
  const deferred = new DeferredSteps(nextTask);
  const seen = new SeenVersions(() => device.stamps.floor, deferred.finishBefore);
  const followed: FollowedPrefixes = new FollowedPrefixes({
    ...requests,
    device,
    onRead(key, set) {
      expired.onRead(key, set);
      sender.lanes.onPushed(key);
    },
    onGone: (key) => seen.forget(key),
    follow: (...wanted) => driver().follow(...wanted),
    readKey: async (key, signal) => (await driver().get(key, undefined, undefined, signal)).set,
  });
  const queues = keyQueues(requests, deferred.finishBefore);
  const callsEnded: BucketHost["callsEnded"] = ({ all }, endsAt) => {
    const outcomes = all.flatMap((key) => sender.calls.ended(key) ?? []);
    return outcomes.length === 0 ? undefined : within(requests, endsAt, Promise.all(outcomes), EARLIER_CALL);
  };
  const waitingReads = new Set<Key>();
  const host: BucketHost = {
    ...requests,
    conflicts,
    refusedWrites,
    onConflictsDropped,
    nextTask,
    deferred,
    bulkGate: taskGate(nextTask),
    cluster: () => parts().cluster,
    assertOpen,
    isInPage: () => (parts().device ?? parts().unusedDevice) !== undefined,
    isJoining: () =>
      !device.isUsable &&
      parts().device !== undefined &&
      driver().view === undefined &&
      !storeHost.isRefused() &&
      !closed.aborted,
    operations: new OperationUses({
      ...requests,
      firstOwner: (key) => device.contact.ordererOf(key).node,
      read: (key, timeoutMs, signal) => driver().get(key, undefined, timeoutMs, signal),
    }),
    expired,
    sealedBuckets: new Set(),
    seen,
    guesses: new Guesses(() => device.contact.doubt.sharedTime),
    device,
    drafts,
    kept: new DeviceReads(requests, storeHost, device, drafts),
    sender,
    onStatus() {
      device.onStatus();
      sender.lanes.onStatus();
      files.onStatus();
      reviewCache();
      guestBuckets?.outbox.wakeRetries();
      void conflicts.readDue();
      followed.onStatus();
    },
    followed,
    files,
    newOperation,
    ...queues,
    callsEnded,
    async afterWrites(forms, endsAt) {
      const key = forms.fresh;
      // Only one read holds later writes back. With a read after each write, no two could otherwise share a request.
      if (waitingReads.has(key))
        return void (await queues
          .inTurn(key, endsAt, async () => [callsEnded(forms, endsAt)])
          .then(([ended]) => ended));
      waitingReads.add(key);
      try {
        await queues.inTurn(key, endsAt, async () => callsEnded(forms, endsAt));
      } finally {
        waitingReads.delete(key);
      }
    },
    policyOf: (bucket) => bucketSpelled(driver().view?.buckets ?? [], bucket)?.properties.policy,
    mergeNamed(merge) {
      const { merges = {} } = parts();
      return Object.hasOwn(merges, merge) ? merges[merge] : undefined;
    },
  };
  return host;
}
