/**
 * The only code that sends outbox entries, whether their calls are waiting or have long resolved. A turn of a key reads
 * it if necessary, plans the page's writes again (`drafts.ts`), sends the next batch (`batches.ts`), and acts on the
 * answer. `lanes.ts` decides when a key gets a turn.
 *
 * An entry is a `Row` in the code (`outbox-row.ts`). While its call waits, the page also has a `Draft` of it, which can
 * run the caller's function again. A `Lane` is what the sender remembers about one key.
 *
 * Every open tab sends the entries whose page is gone (`open-pages.ts`). Two tabs may send the same entry, which is
 * harmless. A call that may not wait on the device has its turn in `volatile-turn.ts`. Only its page has that entry, so
 * it needs no route and no traces: if a result may have been stored, the call fails instead of running again.
 *
 * The invariants of the write path follow. `#turn` and `#send` assert the first four.
 *
 * 1. A key has one turn at a time, and so at most one request in flight.
 * 2. An entry is sent only if `departure.ts` has given it a route.
 * 3. An update is sent with its condition, so that it either builds on the key's latest value or runs again.
 * 4. A write counts as reached, and leaves the outbox, only once another device has it. The exceptions are a cluster of
 *    one device, and a quorum that the application has chosen.
 *
 * `sim/exhaustive/update-model.ts` checks the others in all orders of events. None depends on a timer, because any
 * result may have been stored: a rejection speaks for one node, and another tab may have sent it.
 * `sim/stores/application/deaf-tabs.test.ts` runs whole stores whose tabs all take each other for gone.
 *
 * 5. A dot names one value. A result never changes, and a second result gets a new dot.
 * 6. A second result covers the dot of the first, and so replaces it wherever it has got to. If that would erase
 *    another version, it leaves a witness of the dot instead (`Drafts.#withNextDot`).
 * 7. So a record or an entry with a trace of any of a call's dots may have its change, and no result is built on it.
 *    Unless the record has the call's last result, that result becomes a conflict.
 * 8. A page's calls of a key run again together and in order, and each result has the changes of the earlier ones.
 */

import type { BucketPutResult } from "../api.ts";
import { AssertionError, assert } from "../../base/assert.ts";
import {
  AccessError,
  OperationReusedError,
  OverloadedError,
  TimedOutError,
  TooManySiblingsError,
  WriteTooOldError,
} from "../../base/errors.ts";
import { SIBLING_BYTES_MAX } from "../../base/limits.ts";
import type { Key } from "../../core/dynamo/protocol/identifiers.ts";
import { EMPTY, covers } from "../../core/dynamo/replica/dvvset.ts";
import { loanIn } from "../../host/driver/request-errors.ts";
import { wholeMs } from "../../host/driver/time-limit.ts";
import { isAbsence, isComplete, keptGet, pauseWhile } from "./kept-requests.ts";
import { type Batch, Batches } from "./batches.ts";
import { hasBirthBelow } from "./dated-bases.ts";
import { hasOldActors } from "./dated-rows.ts";
import type { Device } from "./device.ts";
import type { Draft, Read, Wait } from "./draft.ts";
import type { Drafts } from "./drafts.ts";
import { SILENT_MS_MAX } from "./open-pages.ts";
import { type Lane, Lanes, type LanesHost, type SenderParts } from "./lanes.ts";
import {
  CLEARS_NOTHING,
  type Row,
  UNSENT,
  asSolitary,
  dotOf,
  includes,
  isConditional,
  isStored,
  needsRead,
} from "./outbox-row.ts";
import type { ReadOptions, Timed } from "./request-host.ts";
import { RowRequests } from "./row-requests.ts";
import { isCrowded } from "./stale-rows.ts";
import { VolatileTurn } from "./volatile-turn.ts";
import { WaitingCalls } from "./waiting-calls.ts";

export class Sender {
  readonly calls: WaitingCalls;
  readonly requests: RowRequests;
  readonly lanes: Lanes;
  readonly #host: LanesHost;
  readonly #device: Device;
  readonly #drafts: Drafts;
  readonly #batches: Batches;
  readonly #parts: SenderParts;
  readonly #keysInTurn = new Set<Key>();

  constructor(host: LanesHost, device: Device, drafts: Drafts) {
    this.#host = host;
    this.#device = device;
    this.#drafts = drafts;
    this.#batches = new Batches(host, device, drafts);
    this.calls = new WaitingCalls(host, device, drafts);
    this.requests = new RowRequests(host, device);
    this.#parts = { device, drafts, calls: this.calls, requests: this.requests, batches: this.#batches };
    this.lanes = new Lanes(host, this.#parts, (lane) => this.#turn(lane));
  }

  /** Hands a call's draft to the sender, and waits for its outcome. */
  submit(draft: Draft, wait: Wait): Promise<BucketPutResult> {
    const { key } = draft;
    wait.signal?.throwIfAborted();
    draft.become("ready");
    const lane = this.lanes.onCall(key);
    const outcome = this.calls.add(draft, wait, () => this.lanes.onAbort(lane));
    // The request in flight is a retry after silence, so the call would only wait in vain.
    if (lane.isStalled && lane.state === "sending") void this.#inTurnOfTabs(key, () => this.#resolveLocally(key));
    return outcome;
  }

  /** Makes one attempt to send a file's manifest, which `file-sending.ts` holds back until its chunks have left. */
  async sendManifest(row: Row): Promise<void> {
    const { outbox } = this.#device;
    // An interrupted delete must read its key first. It spares later versions by their time, but members lower that of
    // a guest whose clock is ahead.
    const isInterrupted = (each: Row) =>
      (each.clearsUntil ?? CLEARS_NOTHING) > CLEARS_NOTHING && !outbox.pages.isOwn(each);
    for (const removal of outbox.rowsOf(row.key).filter(isInterrupted)) {
      await pauseWhile(this.#host, () => outbox.pages.isElsewhere(removal), SILENT_MS_MAX, this.#host.closed);
      await this.#read(row.key, true);
    }
    const batch = { rows: [row], last: row, drafts: [], draft: undefined, departure: "any-node", waitMs: 0 } as const;
    await this.lanes.aside(row.key, (lane) =>
      this.#send(lane, batch).catch(async (error: unknown) => {
        if (error instanceof TooManySiblingsError && row.lost) {
          await this.#read(row.key, true);
          if (outbox.find(row.key, row.operation) !== row) return;
        }
        if (error instanceof WriteTooOldError) this.requests.onTooOld(row, error);
        if (!lane.request.signal.aborted) throw error;
      }),
    );
  }

  /** One attempt for one key: plan, send, and handle the outcome. `Lanes` decides whether another follows. */
  async #turn(lane: Lane): Promise<void> {
    const device = this.#device;
    const { key } = lane;
    const isVolatile = () => this.calls.of(key)[0]?.terms.volatile !== undefined;
    if (isVolatile())
      return this.#inTurnOfTabs(key, async () => {
        if (isVolatile()) await new VolatileTurn(this.#host, this.#parts, this.lanes, lane).run();
      });
    // A live window has all that this device's replicas have.
    const loading = this.#host.isLive(key) ? undefined : device.loadingKey(key);
    if (loading !== undefined) await loading;
    if (this.calls.of(key).length > 0) await this.#awaitLinksAndEarlierWrites(key);
    if (device.receipts.isUnchecked(key) && !device.contact.isCutOff)
      await this.requests.briefly(device.receipts.reviewer!.check(key));
    await this.#inTurnOfTabs(key, async () => {
      assert(!this.#keysInTurn.has(key), "a key has two turns at once");
      this.#keysInTurn.add(key);
      let batch: Batch | undefined;
      try {
        batch = await this.#plan(lane);
        if (batch !== undefined) await this.#send(lane, batch);
      } catch (error) {
        if (error instanceof AssertionError) throw error;
        if (!lane.request.signal.aborted) await this.#onFailure(lane, batch, error);
      } finally {
        this.#keysInTurn.delete(key);
      }
    });
  }

  /**
   * Decides what this turn sends. If the key's calls cannot get an answer now, ends their wait instead, so that they
   * resolve with `local`, and returns undefined.
   */
  async #plan(lane: Lane): Promise<Batch | undefined> {
    const device = this.#device;
    const drafts = this.#drafts;
    const { key } = lane;
    // While the page follows the key, the cache is as current as a read would be.
    const isLive = this.#host.isLive(key) && !device.contact.missesServer;
    this.calls.endTaken(key);
    if (this.calls.of(key).length > 0) {
      this.#host.guest()?.assertAllowed("write", key);
      if (lane.isStalled || (device.contact.isCutOff && device.isUsable)) return this.#resolveLocally(key);
    }
    drafts.rebase(key);
    // Without a read, this method must not yield, so that the write leaves in the task of its call.
    const reading = this.#readIfNeeded(lane, isLive);
    const read = reading && (await reading);
    const [first] = drafts.of(key).filter(({ state }) => state !== "paused");
    // The earlier calls have ended during this turn.
    if (first?.terms.volatile) return undefined;
    // The oldest call's function has thrown, or changes nothing. Only a read can show that this is its final result.
    if (first !== undefined && first.plan === undefined) return void (read && this.calls.endUnwritten(first));
    const batch = this.#batches.next(key, lane);
    if (batch === undefined || batch.waitMs > 0) return this.#resolveLocally(key);
    // An entry that a node has already only lacks its quorum, and no call should wait for that.
    if (isStored(batch.last)) return this.calls.of(key).length > 0 ? this.#resolveLocally(key) : batch;
    const put = this.#putThatReplaces(batch, lane);
    if (put !== undefined) return this.#dropReplaced(batch, put);
    if (this.#isSafeToSend(batch, read, isLive))
      return batch.departure === "own-device" ? this.#lowerRank(batch) : batch;
    this.#batches.backOff(batch.last);
    return this.#resolveLocally(key);
  }

  /** Starts a read if the route of the key's next update requires one, or if a write may be based on a stale value. */
  #readIfNeeded(lane: Lane, isLive: boolean): Promise<Read> | undefined {
    const { key } = lane;
    const update = this.#device.outbox.rowsOf(key).find((row) => row.spared !== undefined && !isStored(row));
    const departure = update && this.#batches.departureOf(update);
    if (departure !== "read-all" && departure !== "read-peers" && !this.#mayBeStale(lane, isLive)) return undefined;
    // A read of the usual quorum can miss the version for which another replica keeps rejecting the update.
    const readsAll = departure === "read-all" || (lane.rejected !== undefined && lane.rejections > 1);
    // A function that has thrown on an unknown key has no result to fall back on, so its read gets more time.
    const isUnplanned = (draft: Draft) => draft.failure !== undefined && draft.base!.standing === "unknown";
    return this.#read(key, lane.isStalled || this.#drafts.of(key).some(isUnplanned), readsAll);
  }

  /** If the condition of the batch's update has failed: a later unconditional put of this device that replaces it. */
  #putThatReplaces({ rows, last }: Batch, { rejected }: Lane): Row | undefined {
    if (last.operation !== rejected?.operation || !isConditional(last)) return undefined;
    return this.#device.outbox.rowsOf(last.key).find((row) => !isConditional(row) && includes(row, rows[0]!));
  }

  /** Whether the device knows enough to send the batch without hiding or losing another write. */
  #isSafeToSend(batch: Batch, read: Read | undefined, isLive: boolean): boolean {
    const { last, draft } = batch;
    const { contact, stamps } = this.#device;
    // A write to a counter, set or record may rest on actors that the cluster has forgotten. Only a queued entry gets
    // new actors and a check of its context (`dated-bases.ts`), so its call has to resolve first.
    const hasOldBase = () =>
      !(read?.reached ?? isLive) &&
      !this.#device.isCurrent(last.key, batch.drafts[0]!.plan!.context) &&
      hasBirthBelow(last.write, stamps.floor);
    if (draft?.caller !== undefined && (hasOldActors(last, stamps.era) || hasOldBase())) return false;
    // The tab that relays this update may be isolated itself, and would then accept it without a second check.
    const hasPeers = read !== undefined && (read.report.answered.length > 1 || (read.reached && !contact.missesServer));
    if (batch.departure === "read-peers" && !hasPeers) return false;
    // A guess must not hide the key's real value, so it waits until other nodes have shown that value.
    const knowsKey = read === undefined ? isLive || draft?.state === "sent" : this.#drafts.isAnswer(read);
    return knowsKey || !(needsRead(last) || this.#mayOverfill(last));
  }

  /**
   * This device is about to accept its own update, whose function then cannot run again. Devices that are closed may
   * have a newer value, so the update gets an operation id that ranks it below theirs.
   */
  async #lowerRank(batch: Batch): Promise<Batch> {
    const { outbox } = this.#device;
    const { rows, draft } = batch;
    const last = draft?.state === "sent" ? undefined : asSolitary(batch.last);
    if (last === undefined) return batch;
    if (draft !== undefined) draft.plan = { ...draft.plan!, operation: last.operation };
    outbox.amend(batch.last, last);
    // After a crash, the disk must not have the same dot under the former id.
    await this.requests.briefly(this.#device.flush());
    return { ...batch, rows: [...rows.slice(0, -1), last], last };
  }

  /** Updates that a put has replaced cannot run again. They are dropped once that put can no longer be withdrawn. */
  #dropReplaced({ rows, last }: Batch, put: Row): Promise<undefined> | undefined {
    const { outbox } = this.#device;
    const replaced = rows.filter((row) => includes(put, row));
    if (!outbox.pages.isInCall(put)) return void outbox.together(() => replaced.forEach((row) => outbox.remove(row)));
    // The put may itself be waiting for their calls to end.
    this.#batches.backOff(last);
    return this.#resolveLocally(last.key);
  }

  /** Whether a write of the key may have been computed from an outdated or unknown value. */
  #mayBeStale(lane: Lane, isLive: boolean): boolean {
    const { outbox } = this.#device;
    const { key, rejected } = lane;
    const drafts = this.#drafts.of(key).filter(({ state }) => state !== "paused");
    // A call that would write nothing, or has thrown, may only have an outdated value.
    if (drafts.length > 0 && drafts[0]!.plan === undefined) return true;
    // An unanswered request is repeated as it is.
    if (drafts.some(({ state }) => state === "sent")) return false;
    if (rejected !== undefined && (!isLive || outbox.has(rejected))) return true;
    const isUnsure = (row: Row) => (outbox.pages.isOwn(row) ? !isLive : !outbox.pages.hasPage(row));
    if (outbox.rowsOf(key).some((row) => (needsRead(row) && isUnsure(row)) || this.#mayOverfill(row))) return true;
    return drafts.some(
      ({ isRead, terms: { reads } }) => !isRead && (reads === "always" || (reads === "if-unsure" && !isLive)),
    );
  }

  /** A member on a silent link would accept its own update, so it must first hear from another node. */
  #mayOverfill(row: Row): boolean {
    return isCrowded(row) && !this.#device.contact.isLight;
  }

  /** Reads the key, and brings its entries up to date. */
  async #read(key: Key, isPatient: boolean, readsAll = false): Promise<Read> {
    const device = this.#device;
    const drafts = this.#drafts;
    const loading = drafts.stale.loading(key);
    if (loading !== undefined) await this.requests.briefly(loading);
    const since = device.cache.tick;
    const waiting = drafts.of(key);
    const get = (quorum: ReadOptions | undefined) =>
      keptGet(this.#host, key, { ...this.#retryOptionsOf(key), ...quorum }, !isPatient);
    let got = await get(readsAll ? device.contact.readersAsked(key, true) : undefined);
    // A larger quorum from the start would wait for a tab of this browser that has frozen.
    const larger =
      got.reached && !device.contact.speaksForCluster(got.report) && device.contact.readersAsked(key, false);
    if (larger) got = await get(larger);
    const { set, report } = got;
    const reached = got.reached && device.contact.speaksForCluster(report);
    const { stored } = device.over(key, set, isComplete({ reached, report }) ? since : undefined);
    const read = { stored, reached, report };
    drafts.onRead(key, read, waiting);
    this.calls.endTaken(key);
    return read;
  }

  /** Sends the batch's last entry, which includes the others, and resolves the calls of all of them. */
  async #send(lane: Lane, batch: Batch): Promise<void> {
    const host = this.#host;
    const device = this.#device;
    const { requests } = this;
    const { outbox } = device;
    const { key, request } = lane;
    const { last, draft } = batch;
    assert(batch.departure !== "wait", "an entry is sent although it has to wait");
    lane.sending = last;
    // A node has stored this write already, so the request only asks whether a quorum has it by now.
    if (last.write === undefined) return requests.confirm(last, request.signal).then(() => this.#batches.backOff(last));
    await requests.prepare(batch);
    // The write supersedes the first results of later calls, which a crash would lose without their successors.
    if (this.#drafts.takeUnsaved(key) && outbox.rowsOf(key).at(-1) !== last) await requests.briefly(device.flush());
    // Another tab has sent or changed an entry during these waits, so the next turn plans again.
    if (batch.rows.some((row) => outbox.find(key, row.operation) !== row)) return;
    // A call that has skipped its read relies on the condition instead.
    const skipsRead = ({ isRead, terms, planner }: Draft) =>
      !isRead && terms.reads !== "never" && planner !== undefined;
    const isCreation = draft?.terms.kind === "create";
    const presumesValue = batch.drafts.some((each) => each.terms.kind === draft?.terms.kind && skipsRead(each));
    lane.isConditional = isConditional(last) || needsRead(last) || isCreation || presumesValue;
    assert(lane.isConditional || batch.departure === "any-node", "an update is sent without its condition");
    const clocks = batch.drafts.map(({ row }) => row!.clock);
    for (const each of batch.drafts) if (each.state !== "ended") each.become("sent");
    const attempt = { isConditional: lane.isConditional, isPatient: lane.isStalled, signal: request.signal };
    const answer = await requests.send(batch, { ...attempt, losses: lane.losses, ...this.#retryOptionsOf(key) });
    // After a crash, `unspread` must still count a write that only this device's nodes have.
    const { answered } = answer.report;
    if (!device.contact.isReached(key, last.w, answered)) await requests.briefly(device.draftsSaved());
    await outbox.togetherSoon(() => {
      const result = requests.acknowledged(last, last.write!, answer);
      const hasLeft = device.contact.hasOtherDevice(answered) || device.contact.countsNodes(key, last.w);
      assert(hasLeft || !result.reached, "a write counts as reached although only this device has it");
      for (const [at, each] of batch.drafts.entries())
        this.calls.succeed(each, each === draft ? result : { ...result, clock: clocks[at]! });
    });
    // The entry remains if it was stored before, and still lacks its quorum.
    if (isStored(last)) this.#batches.backOff(last);
    this.lanes.onAnswer(lane, last, answer.report.elapsedMs);
    if (answer.siblings <= 1 + (last.spared?.length ?? 0) || host.isLive(key)) this.#markAsRead(key);
  }

  #retryOptionsOf(key: Key): Timed {
    return { retryMs: this.#drafts.of(key)[0]?.caller?.retryMs };
  }

  /** An answer has shown the waiting updates as much as a read would. */
  #markAsRead(key: Key): void {
    for (const draft of this.#drafts.of(key))
      if (draft.terms.kind === "update" && draft.terms.reads !== "always") draft.isRead = true;
  }

  /**
   * Decides what follows a failed turn: the same request again, a new plan, single steps, or an error. `sent` is
   * undefined if the turn has failed before it had a batch.
   */
  async #onFailure(lane: Lane, sent: Batch | undefined, error: unknown): Promise<void> {
    const host = this.#host;
    const { outbox } = this.#device;
    const { key } = lane;
    this.calls.endTaken(key);
    const last = (sent ?? this.#batches.next(key, lane))?.last;
    const row = last && outbox.find(key, last.operation);
    // Without an answer, the drafts stay "sent", and the next turn repeats their request.
    const isSilence = isAbsence(error) || error instanceof TimedOutError;
    if ((isSilence || error instanceof OverloadedError) && this.#device.isUsable) {
      if (row !== undefined && !(await host.guest()?.outbox.onFailure(row, error))) this.#batches.backOff(row);
      if (sent !== undefined && isStored(sent.last)) return;
      lane.isStalled = true;
      if (isSilence) this.lanes.onSilence(false);
      return this.#resolveLocally(key);
    }
    // Only a request to a server goes to one node alone. Any other may have left a silent coordinator behind.
    const { stamps, contact } = this.#device;
    if (sent !== undefined && (stamps.isInDoubt(key, sent.last.operation) || contact.state !== "server"))
      this.#drafts.onRejected(sent.drafts, sent.last);
    // A node has said no, so the drafts may change again.
    for (const draft of this.#drafts.of(key)) if (draft.state === "sent") draft.become("ready");
    if (sent === undefined) {
      for (const draft of this.calls.of(key).reverse()) this.calls.fail(draft, error);
      // The entries go out unread, so that the members say whether the guest may write them.
      if (error instanceof AccessError && this.#sendUnread(lane)) return;
    } else if (error instanceof TooManySiblingsError && lane.isConditional && this.#onLostRace(lane, sent.last)) return;
    else if (loanIn(error) === undefined) {
      const isInvalid = error instanceof AccessError && error.reason === "invalid";
      const isWaiting = sent.draft?.caller !== undefined;
      // Tabs keep rejecting an update that fits only while this device's reads miss the version that they have.
      const mayFitLater =
        error instanceof TooManySiblingsError && this.#isUpdateThatFits(sent.last) && contact.state !== "server";
      if (mayFitLater || (isInvalid && this.#batches.order.hasOvertaken(sent.last))) {
        this.#batches.backOff(sent.last);
        return this.#resolveLocally(key);
      }
      // `Outbox.restamp` has found that the write needs new actors.
      if (isWaiting && error instanceof WriteTooOldError && sent.last.since === UNSENT)
        return this.#resolveLocally(key);
      // Single steps would be refused on this device, with an error that says that nothing was changed.
      if (isWaiting && error instanceof AccessError && error.mayTakeEffect === true)
        return sent.drafts.forEach((draft) => draft.caller && this.calls.fail(draft, error));
      // Only single steps show which call is at fault, and a check may accept each of them.
      if (sent.rows.length > 1 && (isWaiting || isInvalid) && lane.stepsUntil !== sent.last.order)
        return void (lane.stepsUntil = sent.last.order);
      if (isWaiting) return this.calls.fail(sent.draft, error);
    }
    if (row !== undefined && outbox.has(row)) await this.#onRefusal(row, error);
  }

  /** An update adds no sibling, so only the size of those that it leaves can keep it out of its key. */
  #isUpdateThatFits({ key, spared, write }: Row): boolean {
    if (spared === undefined) return false;
    const bytes = [...this.#device.cache.get(key).siblings, write].reduce(
      (sum, one) => sum + (one?.value?.length ?? 0),
      0,
    );
    return spared.length === 0 || bytes <= SIBLING_BYTES_MAX[this.#host.guest() === undefined ? "member" : "guest"];
  }

  /** Another write came first, so the update runs again. Returns false if it has been rejected too often for a race. */
  #onLostRace(lane: Lane, row: Row): boolean {
    this.#markAsRead(lane.key);
    return this.lanes.onRejection(lane, row);
  }

  /**
   * Lets the key's entries leave without a read, which the guest's role forbids. Returns false if that has been tried.
   */
  #sendUnread({ key, rejected }: Lane): boolean {
    const { outbox } = this.#device;
    const rows = outbox.rowsOf(key).filter((row) => row.state === "queued" && outbox.pages.isOwn(row));
    for (const row of rows) outbox.amend(row, { ...row, holder: undefined });
    const isDue = rows.length > 0 || outbox.rowsOf(key).some((row) => needsRead(row) && !outbox.pages.hasPage(row));
    if (isDue) this.#drafts.stale.settle(key, EMPTY);
    return isDue && rejected === undefined;
  }

  /** No caller waits for this entry. It becomes a refused write, or is reported once and retried. */
  async #onRefusal(row: Row, error: unknown): Promise<void> {
    const host = this.#host;
    if (error instanceof WriteTooOldError)
      return this.requests.onTooOld(row, error) ? host.undeliverable(row.key, error) : undefined;
    // A restored profile has given the write other actors than the copy that has arrived.
    if (error instanceof OperationReusedError && row.steps !== undefined) return this.#device.outbox.settle(row);
    if (await host.guest()?.outbox.onFailure(row, error)) return;
    const isTemporary = isAbsence(error) || error instanceof AccessError || row.write === undefined;
    if (!isTemporary && this.#batches.setAside(row)) host.undeliverable(row.key, error as Error);
    this.#batches.backOff(row);
  }

  /** Resolves the key's waiting calls from the device's disk. They first build on what other tabs have saved. */
  async #resolveLocally(key: Key): Promise<undefined> {
    const waiting = this.calls.of(key).filter(({ terms }) => !terms.volatile);
    if (waiting.length === 0) return;
    if (waiting.some(({ terms }) => terms.reads !== "never")) await this.requests.briefly(this.#device.refresh(key));
    this.#drafts.rebase(key, undefined, true);
    await this.calls.release(key);
  }

  async #awaitLinksAndEarlierWrites(key: Key): Promise<void> {
    const host = this.#host;
    const device = this.#device;
    if (device.contact.isCutOff) {
      const isGuess = ({ row }: Draft) => row === undefined || needsRead(row);
      const patienceMs = device.patienceMs(!this.calls.of(key).some(isGuess));
      return pauseWhile(host, () => device.isOpen && device.contact.isCutOff, patienceMs);
    }
    if (device.linkingMs > 0) await pauseWhile(host, () => device.linkingMs > 0, device.linkingMs);
    // The page shows another tab's put before a node has it, so an update must not overtake that put.
    const followsPut = (put: Row) =>
      !isConditional(put) &&
      !covers(device.cache.get(key).clock, dotOf(put)) &&
      this.calls.of(key).some(({ row, order }) => row?.spared && order >= put.order);
    const awaitsPut = () => device.isOpen && device.callsElsewhere(key).some(followsPut);
    if (awaitsPut()) await pauseWhile(host, awaitsPut, SILENT_MS_MAX);
    // Members lower a guest's context to the dots that they know, so a write must not overtake one that it replaces.
    const isReplaced = (old: Row) =>
      !old.spared && this.calls.of(key).some(({ row }) => row && covers(row.clock, dotOf(old)));
    // The call would otherwise resolve with `local`, and its caller would miss the check's answer.
    const isBehind = (row = device.outbox.rowsOf(key).find((each) => !isStored(each))) =>
      row !== undefined && this.#batches.order.mustWait(row);
    const mustWait = () => device.isOpen && (isBehind() || device.callsElsewhere(key).some(isReplaced));
    if (host.guest()) await pauseWhile(host, mustWait, SILENT_MS_MAX);
  }

  /** The tabs of a browser take turns with their updates of a key, so that each builds on the one before. */
  #inTurnOfTabs(key: Key, work: () => Promise<void>): Promise<void> {
    // While the tab has a link, the condition of an update does the same without a wait.
    const needsTurn = ({ terms, caller, row }: Draft) =>
      terms.kind === "update" && !caller!.isBulk && !(row?.spared && !terms.volatile && this.#device.contact.isLinked);
    const { endsAt } = this.calls.of(key).find(needsTurn)?.caller ?? { endsAt: null };
    return endsAt === null
      ? work()
      : this.#host.inTurnOfTabs(`update/${key}`, work, endsAt && wholeMs(endsAt.leftMs / 2));
  }
}
