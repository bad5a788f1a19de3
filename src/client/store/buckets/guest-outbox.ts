/**
 * Decides which outbox entries a guest's tab sends, and when a denial is final.
 *
 * The tabs of one user share an outbox, but may have different roles and scopes. A tab sends an entry only if both its
 * own rights and the writer's allow it. Only a tab with the writer's role and scopes may mark the entry as refused, so
 * that opening a read-only link does not discard the edits made through another link. That tab sends the entry even if
 * its own copy of the role forbids it, because the copy may be out of date.
 *
 * After a restore, a write may fail only because another has not returned yet. Such a denial is not final during the
 * first moments of a connection, and `restore-retries.ts` takes over afterwards.
 */

import { AccessError, OverloadedError } from "../../../base/errors.ts";
import { Rights } from "../../../core/extensions/access/rights.ts";
import type { Millis } from "../../../core/dynamo/protocol/identifiers.ts";
import { type Dot, counterOf } from "../../../core/dynamo/replica/dvvset.ts";
import { loanIn } from "../../../host/driver/request-errors.ts";
import { termsText } from "../access/keyring.ts";
import type { GuestDelivery } from "../../offline/guest-support.ts";
import type { RequestHost } from "../../offline/request-host.ts";
import type { StoreHost } from "../parts.ts";
import type { Device } from "../../offline/device.ts";
import { type Origin, type Row, isStored, rowUnderLoan } from "../../offline/outbox-row.ts";
import type { RowRequests } from "../../offline/row-requests.ts";
import { keepStep } from "../../offline/receipt-steps.ts";
import { PASSING, chainsOf, followsRestore } from "../../offline/restore-refusals.ts";
import type { RestoreRetries } from "../../offline/restore-retries.ts";
import { reviewCode } from "../../offline/review-schedule.ts";

/** Delivery pauses this long when the guest exceeds its rates, which members measure per second. */
const THROTTLED_MS: Millis = 1_000;
/** How often a member may deny a write that this tab's role allows. The member's copy of the role may be older. */
const DISPUTED_DENIALS_MAX = 5;
/**
 * A login may never issue its former role again. Entries written under that role are left to other tabs only until the
 * outbox has made no progress for this long.
 */
const ORPHANED_MS: Millis = 30_000;

/**
 * Devices reconnect to a restored server within seconds of each other, so a write keeps its place in the order for a
 * while. Then later writes overtake it, because it may need one of them if its own steps are gone. Then it is listed.
 */
const RETURNING_MS = { inOrder: 10_000, unlisted: 30_000 };

export class GuestOutbox implements GuestDelivery {
  resumesAt: Millis = 0;
  /** The list of refused writes gets this from here, so that it loads with the guests' chunk. */
  readonly followsRestore = followsRestore;
  readonly #store: StoreHost;
  readonly #requests: RequestHost;
  readonly #device: Device;
  readonly #disputed = new WeakMap<Row, number>();
  /** The entries that have failed a check when this tab sent them. A check sees the sender's role and scopes. */
  readonly #invalid = new WeakSet<Row>();
  readonly #rowRequests: RowRequests;
  #retries: RestoreRetries | undefined;
  #progressAt: Millis = 0;

  constructor(store: StoreHost, requests: RequestHost, device: Device, rowRequests: RowRequests) {
    this.#store = store;
    this.#requests = requests;
    this.#device = device;
    this.#rowRequests = rowRequests;
    store.guest()!.onChange(() => this.#retries?.onRightsChanged());
    device.watch(() => this.#retries ?? this.wakeRetries());
    device.receipts.onAdded = (receipt) => keepStep(device.receipts, receipt, this.checkReads);
    const { count, refused } = device.outbox;
    let before = 0;
    count.subscribe((waiting) => {
      const size = waiting + refused.size;
      if (size < before) this.#progressAt = requests.now();
      before = size;
    });
  }

  get origin(): Origin {
    const { grant, login } = this.#store.parts().guest!.credentials;
    return { terms: termsText(grant), grant: login ? undefined : grant.id };
  }

  get checkReads(): GuestDelivery["checkReads"] {
    return this.#store.guest()!.rights?.terms.checkReads;
  }

  get hasEnded(): boolean {
    return this.#store.guest()!.ended !== undefined;
  }

  deferralOf(row: Row): Millis {
    const own = this.origin;
    const { origin = own } = row;
    const isOwn = origin.terms === own.terms && (!this.hasEnded || origin.grant === own.grant);
    if (isOwn || (this.refusalOf(row) === undefined && !this.#invalid.has(row))) return 0;
    if (origin.grant !== undefined || own.grant !== undefined) return Infinity;
    const quietSince = Math.max(this.#progressAt, this.#device.contact.changedAt);
    return Math.max(0, quietSince + ORPHANED_MS - this.#requests.now());
  }

  /** See `chainsOf`. */
  get refusedChains(): Map<Row, readonly Row[]> {
    return chainsOf(this.#device.outbox.refused);
  }

  /** Loads the code for the retries only if an entry needs it. If that fails, the next call tries again. */
  wakeRetries(): void {
    if (this.#retries !== undefined) return this.#retries.wake();
    if (![...this.#device.outbox.refused].some(followsRestore)) return;
    reviewCode().then(
      (code) =>
        (this.#retries ??= new code.RestoreRetries(this.#requests, this.#device, this.#rowRequests, this)).wake(),
      () => undefined,
    );
  }

  isStuck(row: Row): boolean {
    return this.#invalid.has(row) && this.#mayNeedLostWrite(row) && this.#connectedMs >= RETURNING_MS.inOrder;
  }

  get #connectedMs(): Millis {
    return this.#requests.now() - this.#device.contact.changedAt;
  }

  /** A write from before the device met the restored server may build on what that has lost, even if it is new. */
  #mayNeedLostWrite({ lost, order }: Row): boolean {
    return lost !== undefined || order <= (this.#device.receipts.reviewed?.lossFoundAt ?? -Infinity);
  }

  refusalOf(row: Row): AccessError | undefined {
    return this.#store.guest()!.refusal("write", row.key, row.write?.value?.length) ?? this.writerRefusalOf(row);
  }

  /** Members see only the sender's rights, so this tab checks those of a writer with another role or other scopes. */
  writerRefusalOf({ key, write, origin }: Row): AccessError | undefined {
    if (origin === undefined || origin.terms === this.origin.terms) return undefined;
    const terms = this.#store.parts().guest!.credentials.confirmed(origin.terms);
    const rights = terms && new Rights(terms);
    if (rights?.can("write", key) && (write?.value?.length ?? 0) <= rights.limits.valueBytes) return undefined;
    return new AccessError(
      `The write to ${JSON.stringify(key)} was made with a role that is not known to allow it. It was not sent. ` +
        "Retry it to send it with the current role, or discard it.",
      { reason: "rights", role: terms?.role, action: "write", target: key },
    );
  }

  async onFailure(row: Row, error: unknown): Promise<boolean> {
    if (error instanceof OverloadedError) return this.#throttle();
    const dot = loanIn(error);
    // The record of a file's upload names the dot of its manifest, so that dot must stay.
    if (dot !== undefined && !isStored(row) && row.file === undefined) return this.#borrow(row, dot);
    if (!(error instanceof AccessError)) return false;
    if (error.reason === "invalid") this.#invalid.add(row);
    if (!this.#isFinal(row, error)) return false;
    const hasArrived = isStored(row) || (await this.#hasArrived(row));
    if (hasArrived === undefined) return this.#throttle();
    const { outbox } = this.#device;
    if (!outbox.rowsOf(row.key).includes(row)) return true;
    if (hasArrived) outbox.settle(row);
    else if (!this.#mayNeedLostWrite(row) || !PASSING.includes(error.reason)) outbox.refuse(row, error);
    else
      outbox.together(() => new Set([...outbox.stepsOf(row), row]).forEach((each) => outbox.refuse(each, error, true)));
    return true;
  }

  /** The disk must have the lent dot before it is sent, or the next visit would send the write under another one. */
  async #borrow(row: Row, dot: Dot): Promise<true> {
    const { outbox } = this.#device;
    if (outbox.rowsOf(row.key).includes(row)) outbox.amend(row, rowUnderLoan(row, dot));
    await this.#device.flush();
    return true;
  }

  #throttle(): true {
    this.resumesAt = this.#requests.now() + THROTTLED_MS;
    return true;
  }

  #isFinal(row: Row, { reason }: AccessError): boolean {
    if (this.deferralOf(row) > 0) return false;
    // Until the search for lost writes is over, the device does not know whether the server was restored.
    if (this.#device.receipts.isSearching && this.#device.contact.isLinked && !this.hasEnded) return false;
    const mayPassSoon = (reason === "invalid" || reason === "quota") && row.file === undefined;
    if (mayPassSoon && this.#mayNeedLostWrite(row) && this.#connectedMs < RETURNING_MS.unlisted) return false;
    if (["limit", "quota", "invalid"].includes(reason) || this.refusalOf(row) !== undefined) return true;
    if (reason !== "rights") return false;
    const denials = (this.#disputed.get(row) ?? 0) + 1;
    this.#disputed.set(row, denials);
    return denials >= DISPUTED_DENIALS_MAX;
  }

  /** An earlier attempt may have been stored without its acknowledgement arriving. Undefined if over the rate. */
  async #hasArrived({ key, clock, write }: Row): Promise<boolean | undefined> {
    try {
      const { set } = await this.#requests.read(key, {});
      return counterOf(set.clock, write!.actor!) >= counterOf(clock, write!.actor!);
    } catch (error) {
      return error instanceof OverloadedError ? undefined : false;
    }
  }
}
