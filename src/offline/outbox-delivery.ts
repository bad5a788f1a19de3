/**
 * Sends the outbox's entries (rows) when nodes are reachable: several keys at a time, and each key's entries in order.
 * Every open tab of the browser does this for all entries, so the entries of a closed tab are delivered too. Where Web
 * Locks are available, the tabs take turns. Otherwise two tabs may send the same entry, which is harmless.
 *
 * An entry that the cluster rejects stays in the outbox, is reported once, and is retried every RETRY_MS_MAX.
 * `guest-outbox.ts` handles the denials and rate limits of guests.
 */

import { AccessError, OverloadedError } from "../base/errors.ts";
import { REQUEST_MS, isAbsence } from "../store/buckets/kept-requests.ts";
import type { RequestHost } from "../store/buckets/request-host.ts";
import type { Key, Millis } from "../core/protocol/identifiers.ts";
import { descends } from "../core/replica/dvvset.ts";
import type { Device } from "./device.ts";
import { type Row, recordOf } from "./outbox.ts";

const SOON_MS: Millis = 50;
const RETRY_MS: Millis = 1_000;
const RETRY_MS_MAX: Millis = 30_000;
/** The longest that a call can reserve its entry, whatever the wall clock says. This covers the call's two attempts. */
export const HELD_MS_MAX: Millis = 5_000;
/** Stop waiting for a stored write after a quorum has had no trace of it for this long: its node has not returned. */
const TRACELESS_MS: Millis = 7 * 86_400_000;
const KEY_CONCURRENCY = 32;

export interface DeliveryHost extends Pick<
  RequestHost,
  "read" | "send" | "now" | "wall" | "after" | "closed" | "guest"
> {
  inTurnOfTabs(work: () => Promise<void>): Promise<void>;
  undeliverable(key: Key, error: Error): void;
}

export class OutboxDelivery {
  readonly #host: DeliveryHost;
  readonly #device: Device;
  #failures = new WeakMap<Row, { readonly retryAt: Millis; readonly waitMs: Millis }>();
  readonly #refused = new WeakSet<Row>();
  /** The keys to check in the next pass. Entries that need more nodes are skipped until the status changes. */
  readonly #keys = new Set<Key>();
  #reachable = 0;
  #timer: { readonly at: Millis; readonly cancel: () => void } | undefined;
  #isRunning = false;

  constructor(host: DeliveryHost, device: Device) {
    this.#host = host;
    this.#device = device;
    device.watch((keys) => this.#wake(keys));
    host.closed.addEventListener("abort", () => this.#timer?.cancel());
  }

  onStatus(): void {
    const reachable = this.#device.contact.count();
    if (reachable === this.#reachable) return;
    if (reachable > this.#reachable)
      for (const key of this.#device.outbox.keys())
        for (const row of this.#device.outbox.rowsOf(key)) this.#failures.delete(row);
    this.#reachable = reachable;
    this.#wake(this.#device.outbox.keys());
  }

  /** A guest's rights have changed, or its access has ended. */
  onAccess(): void {
    this.#failures = new WeakMap();
    this.#wake(this.#device.outbox.keys());
  }

  /** Whether the key has an entry that no node has stored yet. Later writes must queue behind such an entry. */
  isWaiting(key: Key): boolean {
    const rows = this.#device.outbox.rowsOf(key);
    return rows.some((row) => !row.isStored && row.heldUntil === undefined && !this.#isSetAside(row));
  }

  /** Whether later writes of the key may overtake this entry. */
  #isSetAside(row: Row): boolean {
    return this.#refused.has(row) || (this.#host.guest()?.outbox.deferralOf(row) ?? 0) > 0;
  }

  #wake(keys: Iterable<Key>, inMs = SOON_MS): void {
    for (const key of keys) if (this.#device.outbox.rowsOf(key).length > 0) this.#keys.add(key);
    const at = this.#host.now() + inMs;
    if (this.#keys.size === 0 || this.#isRunning || this.#host.closed.aborted) return;
    if (this.#timer !== undefined && this.#timer.at <= at) return;
    this.#timer?.cancel();
    this.#timer = { at, cancel: this.#host.after(inMs, () => void this.#run()) };
  }

  async #run(): Promise<void> {
    const { outbox, contact } = this.#device;
    const reachable = (this.#reachable = contact.count());
    const waitOf = (key: Key) => Math.min(...outbox.rowsOf(key).map((row) => this.#waitOf(row, reachable)));
    const due = [...this.#keys].filter((key) => waitOf(key) <= 0);
    this.#timer = undefined;
    this.#isRunning = true;
    const work = async (): Promise<void> => {
      for (let key = due.shift(); key !== undefined && !this.#host.closed.aborted; key = due.shift())
        await this.#deliverKey(key, reachable);
    };
    if (due.length > 0)
      await this.#host.inTurnOfTabs(async () => {
        await Promise.all(Array.from({ length: KEY_CONCURRENCY }, work));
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
    const guest = this.#host.guest()?.outbox;
    const needed = guest?.hasEnded ? 0 : row.isStored ? this.#device.contact.writersOf(row.key, row.w) : 1;
    if (reachable < needed) return Infinity;
    const retryAt = Math.max(this.#failures.get(row)?.retryAt ?? 0, guest?.resumesAt ?? 0);
    const heldMs = (row.heldUntil ?? 0) - this.#host.wall();
    return Math.max(heldMs > HELD_MS_MAX ? 0 : heldMs, retryAt - this.#host.now(), guest?.deferralOf(row) ?? 0);
  }

  async #deliverKey(key: Key, reachable: number): Promise<void> {
    const { outbox } = this.#device;
    for (const row of outbox.rowsOf(key)) {
      if (!outbox.rowsOf(key).includes(row)) continue;
      if (this.#waitOf(row, reachable) <= 0) await this.#attempt(row, reachable);
      if (!row.isStored && outbox.rowsOf(key).includes(row) && !this.#isSetAside(row)) return;
    }
  }

  async #attempt(row: Row, reachable: number): Promise<void> {
    let waitMs = Math.min(2 * (this.#failures.get(row)?.waitMs ?? RETRY_MS / 2), RETRY_MS_MAX);
    try {
      await (row.write === undefined ? this.#confirm(row) : this.#send(row, reachable));
    } catch (error) {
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

  async #send(row: Row, reachable: number): Promise<void> {
    const { outbox, contact } = this.#device;
    const { key, operation, at, pw, dw } = row;
    const w = contact.writersOf(key, row.w);
    const quorum = reachable < w ? { w: 1, pw: 0, dw: 0 } : { w, pw, dw };
    // Under last-write-wins, a late write would replace newer ones. As a sibling, readers order it by its timestamp.
    const write = { ...row.write!, operation, at, ...quorum, policy: "siblings" } as const;
    const { report } = await this.#host.send(key, write, { timeoutMs: REQUEST_MS });
    // A tab with another grant may have marked the entry as refused in the meantime.
    const isMarked = outbox.has(row) && outbox.find(key, operation) === undefined;
    if (!isMarked && !outbox.rowsOf(key).includes(row)) return;
    this.#device.wrote(key, recordOf(row), true);
    if (quorum.w === w && report.answered.length >= w) outbox.remove(row);
    else if (!row.isStored) outbox.track({ ...row, isStored: true, heldUntil: undefined });
  }

  /** Gets a quorum to acknowledge a stored write. Writing it as a new version could resurrect a replaced value. */
  async #confirm(row: Row): Promise<void> {
    const { outbox, contact } = this.#device;
    const { key, operation, pw, dw } = row;
    const w = contact.writersOf(key, row.w);
    const { set } = await this.#host.read(key, { r: w });
    const own = set.siblings.find((sibling) => sibling.operation === operation);
    if (own !== undefined) {
      const write = { value: own.value, context: [], operation, at: own.at, w, pw, dw, siblingsMax: 0 };
      if ((await this.#host.send(key, { ...write, policy: "siblings" }, {})).report.answered.length < w) return;
    } else if (!descends(set.clock, row.clock)) {
      if (this.#host.wall() - row.at < Math.min(contact.reapAfterMs, TRACELESS_MS)) return;
    }
    if (outbox.rowsOf(key).includes(row)) outbox.remove(row);
  }
}
