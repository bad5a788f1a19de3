/**
 * Reads and writes for buckets with `offline: "keep"`. A write is in the outbox (`drafts.ts`) before it goes to the
 * nodes (`store/buckets/kept-requests.ts`). If no node replies, a read returns what the device knows and a write stays
 * in the outbox. The result then has `local` set.
 */

import type { BucketPutResult, GetResult } from "../api.ts";
import { crc32 } from "../base/crc32.ts";
import { OperationReusedError, TimedOutError, TooManySiblingsError, WriteTooOldError } from "../base/errors.ts";
import { type Kept, endOf, isAbsence, keptGet, keptPut, pause, pauseWhile } from "../store/buckets/kept-requests.ts";
import type {
  Acknowledged,
  ReadOptions,
  RequestHost,
  WriteOptions,
  WriteTerms,
} from "../store/buckets/request-host.ts";
import { clientKey } from "../store/canary.ts";
import type { Generation } from "../core/forgetting/horizon.ts";
import type { Key, Millis } from "../core/protocol/identifiers.ts";
import { BULK_ABOVE_BYTES } from "../core/protocol/link-progress.ts";
import type { ClientWrite, RequestReport } from "../core/protocol/message.ts";
import { isSameValue } from "../core/replica/deadline.ts";
import { EMPTY, covers, equal, joinClocks } from "../core/replica/dvvset.ts";
import { loanIn } from "../driver/request-errors.ts";
import { type Deadline, within } from "../driver/time-limit.ts";
import type { StoreHost } from "../store/parts.ts";
import { encodeContext } from "../wire/context.ts";
import { hasBirthBelow } from "./dated-bases.ts";
import { hasOldActors } from "./dated-rows.ts";
import type { Device } from "./device.ts";
import type { Base, Draft } from "./draft.ts";
import type { Committed, Drafts } from "./drafts.ts";
import type { Guesses } from "./guesses.ts";
import { HELD_MS_MAX } from "./holds.ts";
import type { OutboxDelivery } from "./outbox-delivery.ts";
import { type Row, UNSENT, asStored, dotOf, needsRead, rowOf, stampOf } from "./outbox-row.ts";
import { Replaced } from "./replaced-requests.ts";

const READ_RETRY_MS: Millis = 250;
/** A quarter of a write's time limit, up to this maximum, is reserved for saving it to the device's disk. */
const SAVING_MS: Millis = 1_000;

/** The result of a read. `standing` is set if the read had the option `isBase`. */
export type Looked = Kept<GetResult> & Partial<Pick<Base, "standing">>;

export interface DeviceParts {
  readonly device: Device;
  readonly drafts: Drafts;
  readonly guesses: Guesses;
  readonly delivery: OutboxDelivery;
}

export class DeviceRequests {
  readonly #host: RequestHost;
  readonly #store: Pick<StoreHost, "assertOpen">;
  readonly #device: Device;
  readonly #drafts: Drafts;
  readonly #guesses: Guesses;
  readonly #delivery: OutboxDelivery;

  constructor(host: RequestHost, store: StoreHost, { device, drafts, guesses, delivery }: DeviceParts) {
    this.#host = host;
    this.#store = store;
    this.#device = device;
    this.#drafts = drafts;
    this.#guesses = guesses;
    this.#delivery = delivery;
  }

  /** `needsValue` means that the caller acts on the value, so a key unknown to the device is worth a longer wait. */
  async get(address: Key, given: ReadOptions, needsValue: boolean): Promise<Looked> {
    const [host, device, key] = [this.#host, this.#device, clientKey(address)];
    const options = { ...given, endsAt: endOf(host, given) };
    if (device.cache.unread.has(key)) await device.loading(key, true);
    const since = device.cache.tick;
    if (device.serves(key, options) && device.contact.isCutOff) await this.#firstLink(options);
    if (!device.serves(key, options)) {
      const got = await keptGet(host, key, options);
      device.over(key, got.set, got.reached ? since : undefined);
      return { ...host.resultOf(key, got), reached: got.reached };
    }
    const isWorthWaiting = () => needsValue && !device.knows(key);
    for (;;) {
      const request = device.contact.isCutOff ? undefined : keptGet(host, key, options, !isWorthWaiting());
      const got = await request?.catch(unlessAbsence);
      if (got === undefined) {
        await within(host, host.now() + options.endsAt.leftMs, device.refresh(key), "the device").catch(
          () => undefined,
        );
        options.signal?.throwIfAborted();
        this.#store.assertOpen();
        host.guest()?.assertAllowed("read", key);
        if (isWorthWaiting() && READ_RETRY_MS < Math.min(options.endsAt.leftMs, device.patienceMs(false))) {
          await pause(host, READ_RETRY_MS, options.signal);
          continue;
        }
      }
      const { first, report, reached } = got ?? { first: host.self(), report: this.#unanswered(), reached: false };
      const overlaid = device.over(key, got?.set ?? EMPTY, reached ? since : undefined, { isAnswered: !!got });
      const { stored } = overlaid;
      const isAnswer = got !== undefined && this.#guesses.isAnswer(got);
      if (isAnswer) this.#guesses.settle(key, stored);
      const base = given.isBase && device.baseOf(key, stored, undefined, given.replacesShown);
      const set = base ? base.set : device.outbox.over(key, stored, device.rowsToRead(key));
      const isLocal = got === undefined || overlaid.isCached || !equal(set, stored);
      const isNew = base && base.standing === "unknown" && reached && device.contact.trustsAbsence;
      return {
        ...host.resultOf(key, { set, first, report }),
        reached,
        ...(isLocal && { local: true }),
        ...(base && { standing: isNew ? "known" : base.standing }),
      };
    }
  }

  /** `given` must include the operation id, so that all attempts count as one write. */
  async put(address: Key, value: Uint8Array | null, given: WriteOptions, terms: WriteTerms): Promise<BucketPutResult> {
    const [host, device, drafts, key] = [this.#host, this.#device, this.#drafts, clientKey(address)];
    const { write, prefer } = host.prepare(key, value, given, terms);
    const options = { ...given, prefer, endsAt: endOf(host, given) };
    if (device.cache.unread.has(key)) await device.loading(key, true);
    if (device.serves(key, options) && device.contact.isCutOff) await this.#firstLink(options);
    if (!device.serves(key, options)) {
      if (given.draft !== undefined) drafts.withdraw(given.draft);
      const sending = keptPut(host, key, write, options);
      const result = await sending.finally(() => drafts.planAgain(key));
      return this.#acknowledged(rowOf(key, write), write, result);
    }
    options.signal?.throwIfAborted();
    // The guest may have learned its role while it waited for the first link.
    host.guest()?.assertAllowed("write", key);
    // The draft is under another key if the key has turned out to exist in another Unicode form.
    if (given.draft !== undefined && given.draft.key !== key) drafts.withdraw(given.draft);
    const draft = given.draft?.key === key ? given.draft : drafts.begin(key);
    try {
      return await this.#commit(draft, write, options);
    } catch (error) {
      if (error instanceof TooManySiblingsError) draft.state = "rejected";
      if (error instanceof TimedOutError) drafts.keep(draft);
      throw error;
    } finally {
      if (draft !== given.draft) drafts.end(draft);
    }
  }

  async #commit(draft: Draft, given: ClientWrite, options: WriteOptions & { readonly endsAt: Deadline }) {
    const committed = this.#drafts.commit(draft, given, options.conditions ?? {});
    try {
      return await this.#send(draft, committed, options);
    } catch (error) {
      const dot = loanIn(error);
      if (dot === undefined || !this.#device.isUsable) throw error;
      const borrowed = this.#drafts.borrow(draft, committed, dot);
      // After a reload, the former entry would be lent another dot, and could bring back a replaced value.
      await this.#briefly(this.#device.flush(), options.endsAt);
      return this.#send(draft, borrowed, options);
    }
  }

  async #send(draft: Draft, committed: Committed, options: WriteOptions & { readonly endsAt: Deadline }) {
    const [host, device, delivery, { key }] = [this.#host, this.#device, this.#delivery, draft];
    const { write, row, coversLater } = committed;
    // Members lower a guest's context to the dots that they know, so this write must not overtake one that it replaces.
    const overtakes = () => device.callsElsewhere(key).some((old) => old.write && covers(write.context, dotOf(old)));
    if (host.guest() !== undefined && !device.contact.isCutOff && overtakes())
      await pauseWhile(host, overtakes, Math.min(HELD_MS_MAX, options.endsAt.leftMs / 2), options.signal);
    const isUnchecked = needsRead(row) && options.isChecked !== true;
    const { outbox, stamps } = device;
    const isOwn = outbox.holds.isOwn(row) || (draft.row === undefined && !outbox.has(row));
    const isNew = isOwn && !stamps.isInDoubt(key, row.operation);
    // The outbox checks the context of such a write; see `dated-bases.ts`.
    const hasOldBase =
      options.isChecked !== true && !device.isCurrent(key, draft.basis ?? []) && hasBirthBelow(write, stamps.floor);
    const mustWait = isUnchecked || hasOldBase || hasOldActors(row, stamps.era) || delivery.isWaiting(key);
    if (device.contact.isCutOff || device.keepsFromReplica(write) || mustWait || this.#isReplaced(row))
      return this.#queue(isNew ? { ...row, since: UNSENT } : row, draft, options.endsAt, false);
    const sent = this.#drafts.markSent(draft, row);
    if (sent.since === UNSENT && device.contact.isLinked)
      await this.#briefly(outbox.stamp(sent, stamps.generation), options.endsAt);
    if (coversLater) await this.#briefly(device.flush(), options.endsAt);
    const endsAt = options.endsAt.part((ms) => ms - Math.min(SAVING_MS, ms / 4));
    // A large write outlasts the caller's time limit, because the outbox would otherwise send all its bytes again.
    const outlasts = endsAt.limitMs < Infinity && (write.value?.length ?? 0) > BULK_ABOVE_BYTES;
    const restamped = isNew ? (since: Generation) => outbox.restamp(sent, since) : undefined;
    const asked = { ...options, restamped, endsAt: outlasts ? endsAt.unlimited() : endsAt };
    const sender = host.guest() ? { ...host, send: delivery.requests.sendUnless(() => this.#isReplaced(row)) } : host;
    const request = keptPut(sender, key, { ...write, since: stampOf(sent) }, asked, true);
    const sending = request.catch((error: unknown) => {
      if (error instanceof Replaced) return undefined;
      // The store was closed, and has already saved the outbox entry.
      if (!device.isUsable) throw error;
      // The floor has passed the write's actors, so `Outbox.restamp` has left it to the outbox.
      if (sent.since === UNSENT && hasBirthBelow(write, Infinity) && error instanceof WriteTooOldError)
        return undefined;
      return unlessAbsence(error);
    });
    const result = await (outlasts ? unlessLate(sending, endsAt) : sending);
    if (result === undefined) {
      const queueing = this.#queue(sent, draft, options.endsAt, true);
      if (outlasts)
        delivery.holdBack(
          sent,
          this.#acceptLate(
            sent,
            write,
            queueing.then(() => sending),
          ),
        );
      return queueing;
    }
    const acknowledged = this.#acknowledged(sent, write, result);
    // After a crash, `unspread` must still count a write that only this member's own node has.
    if (!acknowledged.reached) await this.#briefly(device.draftsSaved(), options.endsAt);
    return acknowledged;
  }

  async #acceptLate(sent: Row, write: ClientWrite, sending: Promise<Kept<Acknowledged> | undefined>): Promise<void> {
    const result = await sending;
    const row = this.#device.outbox.find(sent.key, sent.operation);
    if (result !== undefined && row !== undefined && this.#device.isUsable) this.#acknowledged(row, write, result);
  }

  /** Waits for the device's disk, but not for so long that a stuck disk fails the call. */
  #briefly(saving: Promise<void>, endsAt: Deadline): Promise<void> {
    const until = this.#host.now() + Math.min(SAVING_MS, endsAt.leftMs / 4);
    return within(this.#host, until, saving, "the device's disk").catch(() => undefined);
  }

  /** Waits for a newly opened node's first link, for at most half of the call's remaining time. */
  #firstLink({ endsAt, signal }: ReadOptions & { readonly endsAt: Deadline }): Promise<void> {
    const device = this.#device;
    const msMax = Math.min(device.patienceMs(true), endsAt.leftMs / 2);
    return pauseWhile(this.#host, () => device.contact.isCutOff, msMax, signal);
  }

  async #queue(row: Row, draft: Draft, endsAt: Deadline, wasSent: boolean): Promise<BucketPutResult> {
    const { cache, outbox } = this.#device;
    const { key, operation } = row;
    const stored = cache.get(key).siblings.find((sibling) => sibling.operation === operation);
    // Another tab may have sent the write with new actors.
    if (stored !== undefined && row.steps === undefined && !isSameValue(stored.value, row.write!.value))
      throw new OperationReusedError(operation);
    // If a node already has this write, do not queue it: under a second dot it could reappear after being replaced.
    if (stored !== undefined || this.#isReplaced(row)) this.#drafts.withdraw(draft);
    else {
      const saving = outbox.queue(this.#guesses.toQueue(row, draft), wasSent);
      await within(this.#host, this.#host.now() + endsAt.leftMs, saving, "the device's disk", true);
    }
    const clock = stored === undefined ? row.clock : row.write!.context;
    const siblings = outbox.over(key, cache.get(key), this.#device.rowsToRead(key)).siblings.length;
    return { ...this.#resultOf(key, { clock, siblings, report: this.#unanswered() }), reached: false, local: true };
  }

  /**
   * Whether another tab has shown this entry and replaced it. The entry must then not be sent: members drop a dot that
   * they have not seen from a guest's context, so it would come back beside the write that replaced it.
   */
  #isReplaced(row: Row): boolean {
    const { outbox, cache } = this.#device;
    if (row.write === undefined || outbox.has(row)) return false;
    const { clock, siblings } = outbox.over(row.key, cache.get(row.key), this.#device.rowsToRead(row.key));
    return covers(clock, dotOf(row)) && siblings.every(({ operation }) => operation !== row.operation);
  }

  /** Caches a write that a node has stored, and keeps an outbox entry for it until it reaches its quorum. */
  #acknowledged(sent: Row, write: ClientWrite, result: Kept<Acknowledged>): BucketPutResult {
    const { key } = sent;
    const { contact, outbox } = this.#device;
    const { report } = result;
    // Members drop from a guest's context the dots that never left this device, but the write still replaces them here.
    const clock = this.#host.guest() ? joinClocks(result.clock, write.context) : result.clock;
    const reached = result.reached && report.answered.length >= contact.writersOf(key, write.w);
    // The coordinator ignores the chosen dot if it already has the operation under a different dot.
    const isOwnDot = sent.write !== undefined && covers(clock, dotOf(sent));
    // If the dot is unknown, the cached version takes every dot that is new to the writer, which includes the real one.
    const dots = isOwnDot ? [dotOf(sent)] : clock.filter((dot) => !covers(write.context, dot));
    if (dots.length > 0 && this.#device.isUsable) {
      const { operation, at, value } = write;
      const siblings = [{ dots, operation, at, value, checksum: value === null ? 0 : crc32(value) }];
      const isShownElsewhere = outbox.rowsOf(key).some((row) => outbox.isAnnounced(row));
      this.#device.wrote(key, { clock, siblings }, isShownElsewhere || !reached, result.siblings);
    }
    if (reached) outbox.settle({ ...sent, clock });
    else {
      const stored = isOwnDot ? asStored(sent) : asStored({ ...sent, clock }, false);
      outbox.track({ ...stored, ...this.#origin, isOnServer: contact.isOnServer(key, write, report.answered) });
    }
    return { ...this.#resultOf(key, result), reached };
  }

  get #origin(): Pick<Row, "origin"> {
    const origin = this.#host.guest()?.outbox.origin;
    return { ...(origin && { origin }) };
  }

  #resultOf(key: Key, { clock, siblings, report }: Acknowledged) {
    return { context: encodeContext({ key, clock, first: report.coordinator }), siblings, report };
  }

  /** Returns the report for a request to which no node replied. */
  #unanswered(): RequestReport {
    const counts = { counted: 0, ownersNeeded: 0, ownersAnswered: 0, strictNeeded: 0, strictAnswered: 0, inMemory: 0 };
    const nodes = { answered: [], silent: [], refused: [], hintedFor: [] };
    return { coordinator: this.#host.self(), needed: 1, ...counts, ...nodes, elapsedMs: 0 };
  }
}

/** Settles like `waiting`, or resolves with undefined at the deadline. */
function unlessLate<Result>(waiting: Promise<Result>, endsAt: Deadline): Promise<Result | undefined> {
  return new Promise(
    (resolve, reject) => void waiting.finally(endsAt.watch(() => resolve(undefined))).then(resolve, reject),
  );
}

function unlessAbsence(error: unknown): undefined {
  if (!isAbsence(error)) throw error;
  return undefined;
}
