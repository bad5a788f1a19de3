/**
 * Sends the outbox's entries (rows) when nodes are reachable: several keys at a time, and each key's entries in order.
 * Every open tab of the browser does this for all entries, so the entries of a closed tab are delivered too. Where Web
 * Locks are available, the tabs take turns. Otherwise two tabs may send the same entry, which is harmless.
 *
 * A light client needs only one link, because the member at its other end gathers the quorum.
 *
 * An entry that the cluster rejects stays in the outbox, is reported once, and is retried every RETRY_MS_MAX.
 * `guest-outbox.ts` handles the denials and rate limits of guests. An entry that is too old to be sent again
 * (`write-stamps.ts`) becomes a refused write.
 *
 * A member with `reapAfterMs` does not resend a write that a node has stored, or that it first sent longer ago than
 * that time, because the value may have been deleted without a trace. The entry only awaits confirmation.
 */

import { AccessError, OperationReusedError, OverloadedError, WriteTooOldError } from "../base/errors.ts";
import { PACED_MAX, UNPACED_MAX } from "../store/buckets/guest-support.ts";
import { endOf, isAbsence, keptGet, pause } from "../store/buckets/kept-requests.ts";
import type { RequestHost } from "../store/buckets/request-host.ts";
import { pruned, withoutMarkers } from "../core/forgetting/markers.ts";
import type { Key, Millis } from "../core/protocol/identifiers.ts";
import { EMPTY, descends } from "../core/replica/dvvset.ts";
import { within } from "../driver/time-limit.ts";
import { ContextChecks } from "./context-checks.ts";
import { hasBirthBelow } from "./dated-bases.ts";
import { hasOldActors, isUnsentPartOf } from "./dated-rows.ts";
import type { Device } from "./device.ts";
import type { Guesses } from "./guesses.ts";
import {
  CLEARS_NOTHING,
  type Row,
  UNSENT,
  asStored,
  isUnsentFile,
  needsRead,
  recordOf,
  stampOf,
  withNewDot,
} from "./outbox-row.ts";
import { Replaced, ReplacedRequests } from "./replaced-requests.ts";
import type { Restamped } from "./write-stamps.ts";

const SOON_MS: Millis = 50;
const RETRY_MS: Millis = 1_000;
const RETRY_MS_MAX: Millis = 30_000;
/** Stop waiting for a stored write after a quorum has had no trace of it for this long: its node has not returned. */
const TRACELESS_MS: Millis = 7 * 86_400_000;
/** For this long after an entry's first stamp, an attempt counts as its first. Later, another tab may have made one. */
const NEW_MS: Millis = 60_000;
const KEY_CONCURRENCY = 32;
/** No further key is started while this many bytes are in flight. On a slow link they would only wait in its queue. */
const IN_FLIGHT_BYTES_MAX = 1_048_576;

export interface DeliveryHost extends Pick<
  RequestHost,
  "read" | "send" | "self" | "now" | "wall" | "after" | "silence" | "closed" | "guest"
> {
  inTurnOfTabs(work: () => Promise<void>): Promise<void>;
  undeliverable(key: Key, error: Error): void;
}

export class OutboxDelivery {
  readonly requests: ReplacedRequests;
  readonly #host: DeliveryHost;
  readonly #device: Device;
  readonly #guesses: Guesses;
  readonly #contexts: ContextChecks;
  #failures = new WeakMap<Row, { readonly retryAt: Millis; readonly waitMs: Millis }>();
  readonly #refused = new WeakSet<Row>();
  /** When this tab gave an entry its first stamp, by the wall clock, which also advances during sleep. */
  readonly #stampedAt = new WeakMap<Row, Millis>();
  /** The keys to check in the next pass. Entries that need more nodes are skipped until the status changes. */
  readonly #keys = new Set<Key>();
  /** The operation ids of the entries that are held back. */
  readonly #inTransit = new Set<string>();
  #reachable = 0;
  #present = 0;
  #timer: { readonly at: Millis; readonly cancel: () => void } | undefined;
  #isRunning = false;

  constructor(host: DeliveryHost, device: Device, guesses: Guesses) {
    this.#guesses = guesses;
    this.#host = host;
    this.#device = device;
    this.#contexts = new ContextChecks(host, device);
    this.requests = new ReplacedRequests((...request) => host.send(...request), device.contact);
    device.watch((keys) => {
      this.requests.review();
      this.#wake(keys);
    });
    host.closed.addEventListener("abort", () => this.#timer?.cancel());
  }

  onStatus(): void {
    const { contact, outbox } = this.#device;
    this.requests.review();
    const [reachable, present] = [contact.count(), contact.presentHolders];
    if (reachable === this.#reachable && present === this.#present) return;
    if (reachable > this.#reachable || present !== this.#present) this.#failures = new WeakMap();
    [this.#reachable, this.#present] = [reachable, present];
    // Hints and repair now spread the writes that only this member's own node has.
    for (const key of contact.isLight ? [] : outbox.keys())
      for (const row of outbox.rowsOf(key))
        if (row.since === UNSENT && (row.isStored || outbox.holds.isInCall(row))) void this.#stamp(row);
    this.#wake(outbox.keys());
  }

  /** A guest's rights have changed, or its access has ended. */
  onAccess(): void {
    this.#failures = new WeakMap();
    this.#wake(this.#device.outbox.keys());
  }

  /** Whether the key has an entry that no node has stored yet. Later writes must queue behind such an entry. */
  isWaiting(key: Key): boolean {
    const { outbox } = this.#device;
    return outbox.rowsOf(key).some((row) => !row.isStored && !outbox.holds.isInCall(row) && !this.#isSetAside(row));
  }

  /** Does not send the entry until `sending` has settled: its call has ended, but its request is still in flight. */
  holdBack({ key, operation }: Row, sending: Promise<unknown>): void {
    this.#inTransit.add(operation);
    void Promise.allSettled([sending]).then(() => {
      this.#inTransit.delete(operation);
      this.#wake([key]);
    });
  }

  /** Makes one attempt to send an entry that is not otherwise sent from here. */
  async send(row: Row): Promise<void> {
    const { outbox } = this.#device;
    // An interrupted delete must read its key first. It spares later versions by their time, but members lower that of
    // a guest whose clock is ahead.
    const isInterrupted = (each: Row) =>
      (each.clearsUntil ?? CLEARS_NOTHING) > CLEARS_NOTHING &&
      !(outbox.holds.isOwn(each) && outbox.holds.isInCall(each));
    for (const removal of outbox.rowsOf(row.key).filter(isInterrupted)) {
      await pause(this.#host, outbox.holds.heldElsewhereMs(removal), this.#host.closed);
      await this.#check(removal);
      if (!outbox.rowsOf(row.key).includes(row)) return;
    }
    return this.#send(row, this.#device.contact.count()).catch((error: unknown) => {
      if (error instanceof WriteTooOldError) this.#onTooOld(row, error);
      if (!(error instanceof Replaced)) throw error;
    });
  }

  /** Stamps an entry that is about to leave the device. Returns undefined if it cannot leave now. */
  #stamp(row: Row): Promise<void> | undefined {
    const { outbox, contact, stamps } = this.#device;
    if (!contact.isLinked) return undefined;
    if (row.since === UNSENT) this.#stampedAt.set(row, this.#host.wall());
    return within(this.#host, this.#host.now() + RETRY_MS, outbox.stamp(row, stamps.generation), "").catch(() => {});
  }

  #isNew(row: Row): boolean {
    if (this.#device.stamps.isInDoubt(row.key, row.operation)) return false;
    return Math.abs(this.#host.wall() - (this.#stampedAt.get(row) ?? -Infinity)) < NEW_MS;
  }

  /** Returns whether the application has to decide about the write. */
  #onTooOld(row: Row, { message, reason, role, action, target, allowed }: WriteTooOldError): boolean {
    const { outbox } = this.#device;
    if (!outbox.rowsOf(row.key).includes(row)) return false;
    // A keeping server had the write, so it has been replaced or deleted.
    if (row.isOnServer === true) outbox.remove(row);
    // The only attempt had actors that have become too old; see `Outbox.restamp`.
    else if (row.since === UNSENT && hasBirthBelow(row.write, Infinity)) outbox.amend(row, { ...row });
    // Later edits of a Yjs document depend on this piece. Applying it twice is harmless, and it cannot bring a deleted
    // document back, because the marker of the deletion is a value, which is never forgotten.
    else if (row.key.startsWith("$yjs/") && row.write !== undefined)
      outbox.amend(row, { ...withNewDot(row), isStored: false, since: UNSENT });
    else {
      outbox.refuse(row, { message, reason, role, action, target, allowed });
      return true;
    }
    return false;
  }

  /** Whether later writes of the key may overtake this entry. */
  #isSetAside(row: Row): boolean {
    return this.#refused.has(row) || (this.#host.guest()?.outbox.deferralOf(row) ?? 0) > 0;
  }

  #wake(keys: Iterable<Key>, inMs = SOON_MS): void {
    const { outbox } = this.#device;
    const isOwnCall = (row: Row) => outbox.holds.isOwn(row) && outbox.holds.isInCall(row);
    for (const key of keys) if (!outbox.rowsOf(key).every(isOwnCall)) this.#keys.add(key);
    const at = this.#host.now() + inMs;
    if (this.#keys.size === 0 || this.#isRunning || this.#host.closed.aborted) return;
    if (this.#timer !== undefined && this.#timer.at <= at) return;
    this.#timer?.cancel();
    this.#timer = { at, cancel: this.#host.after(inMs, () => void this.#run()) };
  }

  async #run(): Promise<void> {
    const { outbox, contact } = this.#device;
    this.#timer = undefined;
    this.#isRunning = true;
    // The status may report a new link only later, and would then find no change to wake the waiting keys for.
    this.onStatus();
    const reachable = this.#reachable;
    const waitOf = (key: Key) => Math.min(...outbox.rowsOf(key).map((row) => this.#waitOf(row, reachable)));
    const due = [...this.#keys].filter((key) => waitOf(key) <= 0);
    if (due.length > 0)
      await this.#host.inTurnOfTabs(async () => {
        await this.#deliverKeys(due, reachable);
        // The next tab to take a turn must see which entries have been removed.
        await this.#device.flush();
      });
    this.#isRunning = false;
    if (contact.count() !== reachable) return this.#wake(outbox.keys());
    let nextMs = Infinity;
    for (const key of this.#keys)
      if (waitOf(key) === Infinity) this.#keys.delete(key);
      else nextMs = Math.min(nextMs, waitOf(key));
    this.#wake([], Math.max(SOON_MS, nextMs));
  }

  /** The time until the entry is due. Infinity while too few nodes are reachable to make progress. */
  #waitOf(row: Row, reachable: number): Millis {
    const { outbox, contact, stamps } = this.#device;
    const guest = this.#host.guest()?.outbox;
    if (isUnsentFile(row) || (outbox.holds.isOwn(row) && outbox.holds.isInCall(row))) return Infinity;
    if (this.#inTransit.has(row.operation)) return Infinity;
    if (guest?.hasEnded !== true) {
      if (this.#copiesPossible(reachable) < (row.isStored ? contact.writersOf(row.key, row.w) : 1)) return Infinity;
      if (needsRead(row) && !contact.reachesRing) return Infinity;
      if (!row.isStored && this.#device.keepsFromReplica(row.write)) return Infinity;
    }
    // A draft that includes this entry's changes under their old actors could later give them other new ones.
    const isAwaited = (draft: Row) => outbox.holds.isInCall(draft) && hasOldActors(draft, stamps.era);
    const draft = outbox.rowsOf(row.key).find((each) => isAwaited(each) && isUnsentPartOf(row, each));
    if (draft !== undefined) return outbox.holds.heldElsewhereMs(draft) || Infinity;
    const retryAt = Math.max(this.#failures.get(row)?.retryAt ?? 0, guest?.resumesAt ?? 0);
    return Math.max(outbox.holds.heldElsewhereMs(row), retryAt - this.#host.now(), guest?.deferralOf(row) ?? 0);
  }

  #copiesPossible(reachable: number): number {
    const { contact } = this.#device;
    return contact.isLight && reachable > 0 ? Math.max(reachable, contact.presentHolders) : reachable;
  }

  async #deliverKeys(keys: readonly Key[], reachable: number): Promise<void> {
    const inFlight = new Set<Promise<void>>();
    const pacer = keys.length > UNPACED_MAX ? this.#host.guest()?.pacer : undefined;
    const countMax = pacer ? PACED_MAX : KEY_CONCURRENCY;
    let bytes = 0;
    for (const key of keys) {
      while (inFlight.size >= countMax || bytes >= IN_FLIGHT_BYTES_MAX) await Promise.race(inFlight);
      const size = this.#device.outbox.rowsOf(key).reduce((most, row) => Math.max(most, bytesOf(row)), 0);
      const leave = pacer && (await pacer.enter(size, () => this.#host.closed.aborted));
      if (this.#host.closed.aborted) break;
      const delivery: Promise<void> = this.#deliverKey(key, reachable).then(() => {
        leave?.();
        inFlight.delete(delivery);
        bytes -= size;
      });
      inFlight.add(delivery);
      bytes += size;
    }
    await Promise.all(inFlight);
  }

  async #deliverKey(key: Key, reachable: number): Promise<void> {
    const { outbox } = this.#device;
    for (const row of outbox.rowsOf(key)) {
      if (!outbox.rowsOf(key).includes(row) || outbox.holds.isInCall(row)) continue;
      if (this.#waitOf(row, reachable) <= 0) await this.#attempt(row, reachable);
      if (!row.isStored && outbox.rowsOf(key).includes(row) && !this.#isSetAside(row)) return;
    }
  }

  async #attempt(row: Row, reachable: number): Promise<void> {
    let waitMs = Math.min(2 * (this.#failures.get(row)?.waitMs ?? RETRY_MS / 2), RETRY_MS_MAX);
    try {
      if (row.write === undefined) await this.#confirm(row);
      else await (needsRead(row) ? this.#check(row) : this.#send(row, reachable));
    } catch (error) {
      if (error instanceof Replaced) return;
      if (error instanceof WriteTooOldError)
        return this.#onTooOld(row, error) ? this.#host.undeliverable(row.key, error) : undefined;
      // A restored profile has given the write other actors than the copy that has arrived.
      if (error instanceof OperationReusedError && row.steps !== undefined) return this.#device.outbox.remove(row);
      if (await this.#host.guest()?.outbox.onFailure(row, error)) return;
      const isPassing = isAbsence(error) || error instanceof OverloadedError || error instanceof AccessError;
      if (!isPassing && row.write !== undefined) {
        if (!this.#refused.has(row)) this.#host.undeliverable(row.key, error as Error);
        this.#refused.add(row);
        waitMs = RETRY_MS_MAX;
      }
    }
    this.#failures.set(row, { retryAt: this.#host.now() + waitMs, waitMs });
  }

  /** Reads the key of an entry that was made without knowing it. The entry that results is sent in the next pass. */
  async #check({ key }: Row): Promise<void> {
    const device = this.#device;
    const since = device.cache.tick;
    try {
      const got = await keptGet(this.#host, key, {});
      const { stored } = device.over(key, got.set, got.reached ? since : undefined);
      if (this.#guesses.isAnswer(got)) this.#guesses.settle(key, stored);
    } catch (error) {
      if (!(error instanceof AccessError)) throw error;
      // A guest may be allowed to write a key that it cannot read. If it is not, the put is refused.
      this.#guesses.settle(key, EMPTY);
    }
  }

  async #send(row: Row, reachable: number): Promise<void> {
    const { outbox, contact } = this.#device;
    const { key, operation, at, pw, dw, reapAfterMs, sentAt } = row;
    if (reapAfterMs !== undefined) {
      if (sentAt === undefined) return outbox.amend(row, { ...row, sentAt: this.#host.wall() });
      if (this.#host.wall() - sentAt >= reapAfterMs) return outbox.track(asStored(row));
    }
    const isUnsent = (each: Row) => each.since === UNSENT || this.#isNew(each);
    this.#device.redate(key, isUnsent);
    if (row.steps !== undefined && !outbox.rowsOf(key).includes(row)) return;
    while (isUnsent(row) && this.#contexts.isDue(row)) {
      await this.#contexts.check(row);
      if (!outbox.rowsOf(key).includes(row)) return;
    }
    if (row.since === UNSENT || (this.#isNew(row) && row.since !== this.#device.stamps.generation)) {
      await this.#stamp(row);
      if (!outbox.rowsOf(key).includes(row)) return;
    }
    const restamped: Restamped | undefined = this.#isNew(row) ? (since) => outbox.restamp(row, since) : undefined;
    const w = contact.writersOf(key, row.w);
    // Under last-write-wins, a late write would replace newer ones. As a sibling, readers order it by its timestamp.
    const write = { ...row.write!, operation, at, policy: "siblings" } as const;
    const request = this.requests.sendUnless(() => !outbox.has(row));
    const send = (quorum: Pick<Row, "w" | "pw" | "dw">) =>
      request(key, { ...write, ...quorum, since: stampOf(row) }, { endsAt: endOf(this.#host, {}), restamped });
    const asked =
      this.#copiesPossible(reachable) < w
        ? undefined
        : await send({ w, pw, dw }).catch((error: unknown) => {
            // A light client cannot know which nodes its member reaches. One copy takes the write off the device.
            if (row.isStored || !contact.isLight || !isAbsence(error)) throw error;
            return undefined;
          });
    const { siblings, report } = asked ?? (await send({ w: 1, pw: 0, dw: 0 }));
    this.#stampedAt.delete(row);
    // A tab with another grant may have marked the entry as refused in the meantime.
    const isMarked = outbox.has(row) && outbox.find(key, operation) === undefined;
    if (!isMarked && !outbox.rowsOf(key).includes(row)) return;
    this.#device.wrote(key, recordOf(row), true, siblings);
    if (asked !== undefined && asked.report.answered.length >= w) outbox.remove(row);
    else if (!row.isStored)
      outbox.track({ ...asStored(row), isOnServer: contact.isOnServer(key, row, report.answered) });
  }

  /** Gets a quorum to acknowledge a stored write. Writing it as a new version could resurrect a replaced value. */
  async #confirm(row: Row): Promise<void> {
    const { outbox, contact } = this.#device;
    const { key, operation, pw, dw } = row;
    const w = contact.writersOf(key, row.w);
    const { set } = await this.#host.read(key, { r: w });
    const own = set.siblings.find((sibling) => sibling.operation === operation);
    // The key may have forgotten some of the entries that the write had seen.
    const { clock } = pruned({ clock: row.clock, siblings: [] }, this.#device.stamps.floor);
    if (own !== undefined) {
      const write = { value: own.value, context: [], operation, at: own.at, w, pw, dw, siblingsMax: 0 };
      if ((await this.#host.send(key, { ...write, policy: "siblings" }, {})).report.answered.length < w) return;
    } else if (!descends(withoutMarkers(set.clock), withoutMarkers(clock))) {
      // No trace is left of a write that was replaced before the floor.
      if ((stampOf(row) ?? Infinity) < this.#device.stamps.floor) return outbox.remove(row);
      if (this.#host.wall() - row.at < Math.min(contact.reapAfterMs, TRACELESS_MS)) return;
    }
    if (outbox.rowsOf(key).includes(row)) outbox.remove(row);
  }
}

function bytesOf({ write }: Row): number {
  return write?.value?.length ?? 0;
}
