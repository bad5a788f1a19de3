/**
 * Sends the writes again that members have refused only because of a restore, as far as a device can tell. A lost write
 * may depend on another one that a different device has yet to bring back, on a group that the operator has yet to add,
 * or on a delete that makes room in its quota. The guest may not read what a check has missed, so it has to try.
 *
 * The entry stays refused during an attempt, so the application lists it without interruption, and can discard it at
 * any time. It keeps its dot, so it takes effect once however many tabs send it, and it passes today's role and checks.
 *
 * Limits: one request at a time. After a round without success, the pause doubles up to PAUSE_MS.max, or is as long as
 * BYTES_PER_MS requires. A write that the role forbids costs no request. The rounds end RETRIED_MS after the restore.
 */

import { AccessError, WriteTooOldError } from "../../base/errors.ts";
import { startsOf } from "../../core/dynamo/membership/server-starts.ts";
import type { Millis } from "../../core/dynamo/protocol/identifiers.ts";
import { type DvvSet, covers } from "../../core/dynamo/replica/dvvset.ts";
import { isWitnessed } from "../../core/dynamo/replica/witnesses.ts";
import { loanIn } from "../../host/driver/request-errors.ts";
import type { Device } from "./device.ts";
import type { GuestDelivery } from "./guest-support.ts";
import { keptGet } from "./kept-requests.ts";
import { asLostFrom } from "./lost-writes.ts";
import { type Row, UNSENT, dotOf, isStale, isStored, needsRead } from "./outbox-row.ts";
import type { RequestHost } from "./request-host.ts";
import { PASSING, chainsOf, followsRestore } from "./restore-refusals.ts";
import type { RowRequests } from "./row-requests.ts";

const PAUSE_MS = { min: 1_000, max: 300_000 };
const BYTES_PER_MS = 10;
const REQUEST_BYTES = 512;
/** Devices keep their receipts for as long. */
const RETRIED_MS = 30 * 86_400_000;

const asQueued = (row: Row): Row => ({ ...row, state: "queued", refusal: undefined });

export class RestoreRetries {
  readonly #host: RequestHost;
  readonly #device: Device;
  readonly #requests: RowRequests;
  readonly #guest: Pick<GuestDelivery, "refusalOf">;
  /** The operations that have gone back to the outbox since the rights changed; at most one for each refusal. */
  readonly #requeued = new Set<string>();
  #pauseMs: Millis = PAUSE_MS.min;
  /** Until then, another round would exceed BYTES_PER_MS. */
  #notBefore: Millis = 0;
  #refusals = 0;
  #isRunning = false;
  #cancelTimer: (() => void) | undefined;

  constructor(host: RequestHost, device: Device, requests: RowRequests, guest: Pick<GuestDelivery, "refusalOf">) {
    this.#host = host;
    this.#device = device;
    this.#requests = requests;
    this.#guest = guest;
    device.watch(() => {
      const before = this.#refusals;
      this.#refusals = device.outbox.refused.size;
      if (this.#refusals > before) this.#hurry();
    });
    host.closed.addEventListener("abort", () => this.#cancelTimer?.());
  }

  /** Schedules a round, unless there is one. */
  wake(): void {
    if (this.#isRunning || this.#cancelTimer !== undefined || this.#host.closed.aborted) return;
    if ([...this.#device.outbox.refused].some(followsRestore)) this.#schedule(PAUSE_MS.min);
  }

  onRightsChanged(): void {
    this.#requeued.clear();
    this.#hurry();
  }

  #hurry(): void {
    this.#pauseMs = PAUSE_MS.min;
    this.#cancelTimer?.();
    this.#cancelTimer = undefined;
    this.wake();
  }

  #schedule(ms: Millis): void {
    this.#cancelTimer = this.#host.after(Math.max(ms, Math.ceil(this.#notBefore - this.#host.now())), () => {
      this.#cancelTimer = undefined;
      void this.#run();
    });
  }

  get #canSend(): boolean {
    const { contact, isOpen } = this.#device;
    return isOpen && !this.#host.closed.aborted && contact.isLinked;
  }

  #isDue(row: Row): boolean {
    const { receipts, contact, outbox } = this.#device;
    if (!followsRestore(row) || !outbox.refused.has(row) || this.#guest.refusalOf(row) !== undefined) return false;
    // The operator has chosen to discard the writes from before a rollback.
    if (row.at < startsOf(contact.view).rolledBack * 1_000) return false;
    return this.#host.wall() - Math.max(row.at, receipts.reviewed?.lossFoundAt ?? 0) < RETRIED_MS;
  }

  async #run(): Promise<void> {
    // The next change of the store's status wakes this again.
    if (!this.#canSend) return;
    const { outbox } = this.#device;
    const chains = chainsOf(outbox.refused);
    const due = [...outbox.refused].filter((row) => this.#isDue(row)).sort((a, b) => a.order - b.order);
    const stuck = new Set<string>();
    if (due.length === 0) return;
    let bytes = 0;
    let hasProgress = false;
    this.#isRunning = true;
    for (const row of due) {
      // After a refused step, only the last one has a chance, because it does not need the others.
      if (!this.#canSend || !this.#isDue(row) || (stuck.has(row.key) && !chains.has(row))) continue;
      // The sender has the key, and a key has one request in flight.
      if (outbox.rowsOf(row.key).some((each) => !isStored(each))) continue;
      await this.#attempt(row, chains.get(row) ?? [row]).catch((error: unknown) => this.#onFailure(row, error));
      if (!outbox.has(row)) hasProgress = true;
      else {
        stuck.add(row.key);
        bytes += REQUEST_BYTES + (row.write!.value?.length ?? 0);
      }
    }
    this.#isRunning = false;
    this.#pauseMs = hasProgress ? PAUSE_MS.min : Math.min(2 * this.#pauseMs, PAUSE_MS.max);
    this.#notBefore = this.#host.now() + bytes / BYTES_PER_MS;
    if (!this.#host.closed.aborted) this.#schedule(this.#pauseMs);
  }

  /** `chain` has the entries that are settled with this one. */
  async #attempt(row: Row, chain: readonly Row[]): Promise<void> {
    const { outbox } = this.#device;
    const settle = () =>
      outbox.together(() => chain.filter((each) => outbox.refused.has(each)).forEach((each) => outbox.remove(each)));
    if (row.file !== undefined || needsRead(row) || row.since === UNSENT) return this.#requeue(row);
    const real = await this.#read(row);
    if (!outbox.refused.has(row)) return;
    if (real !== undefined && (covers(real.clock, dotOf(row)) || isWitnessed(real.clock, dotOf(row)))) {
      // A write that was never accepted can also be covered by a later one that lacks it, so the user has to decide.
      if (row.lost || real.siblings.some(({ operation }) => operation === row.operation)) settle();
      else outbox.amend(row, { ...row, refusal: { ...row.refusal!, followsRestore: false } });
      return;
    }
    if (real !== undefined && !row.lost && isStale(row, real)) return this.#requeue(row);
    const last = real !== undefined && row.lost ? asLostFrom(real, asQueued(row)) : asQueued(row);
    const batch = { rows: [last], last, drafts: [], draft: undefined, departure: "any-node", waitMs: 0 } as const;
    const attempt = { isConditional: last.spared !== undefined, isPatient: true, signal: this.#host.closed };
    this.#requests.acknowledged(last, last.write!, await this.#requests.send(batch, attempt));
    settle();
  }

  /** Undefined if the guest may only write the key. */
  async #read({ key }: Row): Promise<DvvSet | undefined> {
    try {
      return (await keptGet(this.#host, key, {})).set;
    } catch (error) {
      if (error instanceof AccessError && error.reason === "rights") return undefined;
      throw error;
    }
  }

  /** After any other failure, the entry stays as it is until the next round. */
  #onFailure(row: Row, error: unknown): Promise<void> | undefined {
    const { outbox } = this.#device;
    if (error instanceof WriteTooOldError || loanIn(error) !== undefined) return this.#requeue(row);
    const isNews =
      error instanceof AccessError && PASSING.includes(error.reason) && error.reason !== row.refusal!.reason;
    if (isNews && outbox.refused.has(row)) outbox.refuse(row, error, true);
    return undefined;
  }

  /**
   * Leaves the entry to the sender, which can send chunks, settle conflicts and change dots. That takes it off the
   * application's list until it is refused again, so it happens once in a visit, and once after each change of rights.
   */
  async #requeue(row: Row): Promise<void> {
    const { outbox } = this.#device;
    if (!outbox.refused.has(row) || this.#requeued.has(row.operation)) return;
    this.#requeued.add(row.operation);
    // If the disk fails, the entry stays refused.
    await outbox.queue(asQueued(row), false).catch(() => undefined);
  }
}
