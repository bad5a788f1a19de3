/**
 * Reads and writes for buckets with `offline: "keep"`. A request goes to the nodes first
 * (`store/buckets/kept-requests.ts`). If no node replies, a read returns what the device knows and a write goes into
 * the outbox. The result then has `local` set.
 */

import type { BucketPutResult, GetResult } from "../api.ts";
import { crc32 } from "../base/crc32.ts";
import { OperationReusedError, TimedOutError } from "../base/errors.ts";
import { type Kept, endOf, isAbsence, keptGet, keptPut, pause } from "../store/buckets/kept-requests.ts";
import type {
  Acknowledged,
  ReadOptions,
  RequestHost,
  WriteOptions,
  WriteTerms,
} from "../store/buckets/request-host.ts";
import { clientKey } from "../store/canary.ts";
import type { Key, Millis, NodeId } from "../core/protocol/identifiers.ts";
import type { ClientWrite, RequestReport } from "../core/protocol/message.ts";
import { isSameValue } from "../core/replica/deadline.ts";
import { EMPTY, covers, descends, joinClocks, update } from "../core/replica/dvvset.ts";
import { within } from "../driver/time-limit.ts";
import type { StoreHost } from "../store/parts.ts";
import { encodeContext } from "../wire/context.ts";
import type { Device } from "./device.ts";
import { HELD_MS_MAX, type OutboxDelivery } from "./outbox-delivery.ts";
import type { Row } from "./outbox.ts";

const LINK_PAUSE_MS: Millis = 20;
const READ_RETRY_MS: Millis = 250;
/** A write is saved to the outbox after this delay. Most writes are acknowledged sooner and never touch the outbox. */
const SAVE_AHEAD_MS: Millis = 100;
/** A quarter of a write's time limit, up to this maximum, is reserved for saving it to the device's disk. */
const SAVING_MS: Millis = 1_000;

export class DeviceRequests {
  readonly #host: RequestHost;
  readonly #store: Pick<StoreHost, "assertOpen">;
  readonly #device: Device;
  readonly #delivery: OutboxDelivery;

  constructor(host: RequestHost, store: StoreHost, device: Device, delivery: OutboxDelivery) {
    this.#host = host;
    this.#store = store;
    this.#device = device;
    this.#delivery = delivery;
  }

  /** `needsValue` means that the caller acts on the value, so a key unknown to the device is worth a longer wait. */
  async get(address: Key, given: ReadOptions, needsValue: boolean): Promise<Kept<GetResult>> {
    const [host, device, key] = [this.#host, this.#device, clientKey(address)];
    const options = { ...given, endsAt: endOf(host, given) };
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
        await within(host, options.endsAt, device.refresh(key), "the device").catch(() => undefined);
        options.signal?.throwIfAborted();
        this.#store.assertOpen();
        host.guest()?.assertAllowed("read", key);
        if (isWorthWaiting() && READ_RETRY_MS < Math.min(options.endsAt - host.now(), device.patienceMs(false))) {
          await pause(host, READ_RETRY_MS, options.signal);
          continue;
        }
      }
      const { first, report, reached } = got ?? { first: host.self(), report: this.#unanswered(), reached: false };
      const { set, isLocal } = device.over(key, got?.set ?? EMPTY, reached ? since : undefined);
      return { ...host.resultOf(key, { set, first, report }), reached, ...((isLocal || !got) && { local: true }) };
    }
  }

  /** `given` must include the operation id, so that all attempts count as one write. */
  async put(address: Key, value: Uint8Array | null, given: WriteOptions, terms: WriteTerms): Promise<BucketPutResult> {
    const [host, device, key] = [this.#host, this.#device, clientKey(address)];
    const { write, prefer } = host.prepare(key, value, given, terms);
    const options = { ...given, prefer, endsAt: endOf(host, given) };
    if (device.serves(key, options) && device.contact.isCutOff) await this.#firstLink(options);
    if (!device.serves(key, options) || !this.#choosesDot(key, write, prefer))
      return this.#acknowledged(key, write, await keptPut(host, key, write, options));

    options.signal?.throwIfAborted();
    // The guest may have learned its role while it waited for the first link.
    host.guest()?.assertAllowed("write", key);
    const dotted = this.#withDot(key, write);
    const row = this.#rowOf(key, dotted);
    if (device.contact.isCutOff || this.#delivery.isWaiting(key)) return this.#queue(row, options.endsAt, false);
    const leftMs = options.endsAt - host.now();
    const held = { ...row, heldUntil: host.wall() + Math.min(leftMs, HELD_MS_MAX) };
    const isRepeat = device.outbox.has(row);
    let isSaved = false;
    const cancel = host.after(SAVE_AHEAD_MS, () => (isSaved = !isRepeat && device.outbox.saveAhead(held)));
    const endsAt = options.endsAt - Math.min(SAVING_MS, leftMs / 4);
    device.inFlight.add(row);
    try {
      const sending = keptPut(host, key, dotted, { ...options, endsAt }, true).finally(cancel);
      const result = await sending.catch((error: unknown) => {
        // The store was closed, and has already saved the outbox entry.
        if (!device.isUsable) throw error;
        return unlessAbsence(error);
      });
      if (result === undefined) return await this.#queue(row, options.endsAt, true);
      if (isSaved) device.outbox.remove(held);
      return this.#acknowledged(key, dotted, result, isSaved);
    } catch (error) {
      if (isSaved && device.isUsable && !(error instanceof TimedOutError)) device.outbox.remove(held);
      throw error;
    } finally {
      device.inFlight.delete(row);
    }
  }

  /** Waits for a newly opened node's first link, for at most half of the call's remaining time. */
  async #firstLink({ endsAt, signal }: ReadOptions & { readonly endsAt: Millis }): Promise<void> {
    const [host, device] = [this.#host, this.#device];
    const until = host.now() + Math.min(device.patienceMs(true), (endsAt - host.now()) / 2);
    while (device.contact.isCutOff && host.now() < until && signal?.aborted !== true)
      await pause(host, Math.min(LINK_PAUSE_MS, until - host.now()), signal);
  }

  /**
   * Whether this store chooses the write's dot, which allows the outbox to resend the write. Two kinds of member leave
   * the choice to their node, which can always store the write on this device's disk:
   *
   * - A holder that coordinates the write and expects a quorum. Using its replica's actor keeps version vectors
   *   shorter.
   * - A member that reaps tombstones. Resending the write after reaping would resurrect a deleted value.
   */
  #choosesDot(key: Key, { w, operation }: ClientWrite, prefer: NodeId | undefined): boolean {
    const { contact, outbox } = this.#device;
    if (contact.isLight || contact.view === undefined || outbox.find(key, operation)?.write !== undefined) return true;
    const coordinates = (prefer ?? this.#host.self()) === this.#host.self() && contact.expectsQuorum(key, w);
    return contact.reapAfterMs === Infinity && !coordinates;
  }

  #withDot(key: Key, write: ClientWrite): ClientWrite {
    const { contact, outbox } = this.#device;
    const earlier = outbox.find(key, write.operation);
    if (earlier?.write !== undefined) {
      if (!isSameValue(earlier.write.value, write.value)) throw new OperationReusedError(write.operation);
      return { ...write, ...earlier.write, at: earlier.at, siblingsMax: undefined };
    }
    const policy = contact.lastWinsPolicy(key, write);
    // Under last-write-wins, a write also replaces the outbox entries of earlier sessions and other tabs.
    const replaced = policy === undefined ? [] : outbox.rowsOf(key);
    const seen = replaced.reduce((clock, row) => joinClocks(clock, row.clock), write.context);
    const context = this.#host.guest()?.rejected.cover(key, seen) ?? seen;
    return contact.dots().assign(key, { ...write, context }, policy);
  }

  async #queue(row: Row, endsAt: Millis, wasSent: boolean): Promise<BucketPutResult> {
    const { cache, outbox } = this.#device;
    const { key, operation } = row;
    const stored = cache.get(key).siblings.find((sibling) => sibling.operation === operation);
    if (stored !== undefined && !isSameValue(stored.value, row.write!.value)) throw new OperationReusedError(operation);
    // If a node already has this write, do not queue it: under a second dot it could reappear after being replaced.
    if (stored === undefined) await within(this.#host, endsAt, outbox.queue(row, wasSent), "the device's disk", true);
    else if (outbox.find(key, operation) === undefined) outbox.remove(row);
    const clock = stored === undefined ? row.clock : row.write!.context;
    const siblings = outbox.over(key, cache.get(key)).siblings.length;
    return { ...this.#resultOf(key, { clock, siblings, report: this.#unanswered() }), reached: false, local: true };
  }

  /** Caches a write that a node has stored, and keeps an outbox entry for it until it reaches its quorum. */
  #acknowledged(key: Key, write: ClientWrite, result: Kept<Acknowledged>, wasSaved = false): BucketPutResult {
    const { contact, outbox } = this.#device;
    const { report } = result;
    // Members drop from a guest's context the dots that never left this device, but the write still replaces them here.
    const clock = this.#host.guest() ? joinClocks(result.clock, write.context) : result.clock;
    const reached = result.reached && report.answered.length >= contact.writersOf(key, write.w);
    const sent = this.#rowOf(key, write);
    // The coordinator ignores the chosen dot if it already has the operation under a different dot.
    const isOwnDot = sent.write !== undefined && descends(clock, sent.clock);
    // If the dot is unknown, the cached version takes every dot that is new to the writer, which includes the real one.
    const dots = (isOwnDot ? sent.clock : clock).filter((dot) => !covers(write.context, dot));
    if (dots.length > 0 && this.#device.isUsable) {
      const { operation, at, value } = write;
      const siblings = [{ dots, operation, at, value, checksum: value === null ? 0 : crc32(value) }];
      this.#device.wrote(key, { clock, siblings }, wasSaved || !reached || outbox.rowsOf(key).length > 0);
    }
    if (reached) outbox.settle({ ...sent, clock });
    else outbox.track(isOwnDot ? { ...sent, isStored: true } : { ...sent, clock, write: undefined, isStored: true });
    return { ...this.#resultOf(key, result), reached };
  }

  #rowOf(key: Key, write: ClientWrite): Row {
    const origin = this.#host.guest()?.outbox.origin;
    return { ...rowOf(key, write), ...(origin && { origin }) };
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

function rowOf(key: Key, { value, context, actor, operation, at, w, pw, dw }: ClientWrite): Row {
  const row = { key, operation, at, w, pw, dw, isStored: false };
  if (actor === undefined) return { ...row, clock: context };
  const clock = update(EMPTY, context, actor, { operation, at, value, checksum: 0 }).set.clock;
  return { ...row, clock, write: { value, context, actor } };
}

function unlessAbsence(error: unknown): undefined {
  if (!isAbsence(error)) throw error;
  return undefined;
}
