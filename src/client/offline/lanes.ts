/**
 * Decides when each key gets its next turn at the sender. This is the write path's retry loop: after every turn, and
 * whenever the outbox or the links change, a key is reviewed, and runs again if it has a call or a batch that is due.
 *
 * A few calls start at once, so that a person's edit does not queue behind an import. Further calls share a window
 * with all bulk calls. The entries that nobody waits for have another, with which the tabs of a browser take turns.
 */

import type { Key, Millis } from "../../core/dynamo/protocol/identifiers.ts";
import { unseenBy } from "../values/version-order.ts";
import { UNPACED_MAX } from "./guest-support.ts";
import { pause } from "./kept-requests.ts";
import type { Answers, Batches } from "./batches.ts";
import type { Contact } from "./departure.ts";
import type { Device } from "./device.ts";
import type { Drafts, DraftsHost } from "./drafts.ts";
import { type Row, UNSENT, includes, isConditional, isStored } from "./outbox-row.ts";
import type { Acknowledged } from "./request-host.ts";
import type { RowRequests } from "./row-requests.ts";
import { SendWindow } from "./send-window.ts";
import type { WaitingCalls } from "./waiting-calls.ts";

const SOON_MS: Millis = 50;
const PAUSE_MS: Millis = 25;
const RIVAL_MS_MAX: Millis = 1_000;
/** A write that is rejected this often, although reads show no other version, does not fit into the key. */
const REJECTIONS_MAX = 12;

export interface LanesHost extends DraftsHost {
  /** Throws if the members have turned this guest away. */
  assertAdmitted(): void;
  inTurnOfTabs(name: string, work: () => Promise<void>, waitMs?: Millis): Promise<void>;
  /** Has live values show a write that no cache keeps, until the members report it. */
  showStored(row: Row, answer: Acknowledged): void;
}

/** What the sender remembers about a key that has entries or calls. */
export interface Lane extends Answers {
  readonly key: Key;
  state: "idle" | "sending";
  /** Cancels the turn's request, which is for the entry `sending`. */
  request: AbortController;
  sending?: Row | undefined;
  isConditional?: boolean;
  /** The last request got no answer, so calls do not wait for the next one. */
  isStalled: boolean;
  /** The races lost since the last acknowledgement, and how many of them the entry `rejected` has lost. */
  losses: number;
  rejections: number;
  resumesAt: Millis;
  /** Whether another page has written since the last acknowledgement, and the write that it is expected to follow. */
  hasRival: boolean;
  before?: Row | undefined;
  cancelTimer?: (() => void) | undefined;
}

export interface SenderParts {
  readonly drafts: Drafts;
  readonly device: Device;
  readonly calls: WaitingCalls;
  readonly requests: RowRequests;
  readonly batches: Batches;
}

const newLane = (key: Key): Lane => ({
  key,
  state: "idle",
  request: new AbortController(),
  isStalled: false,
  losses: 0,
  rejections: 0,
  resumesAt: 0,
  hasRival: false,
});

export class Lanes {
  readonly #host: LanesHost;
  readonly #parts: SenderParts;
  readonly #turn: (lane: Lane) => Promise<void>;
  readonly #lanes = new Map<Key, Lane>();
  readonly #running = new Set<Lane>();
  readonly #woken = new Set<Key>();
  readonly #burst: SendWindow<Lane>;
  readonly #backlog: SendWindow<Lane>;
  #unpaced = 0;
  #reachable = 0;
  #present = 0;
  #changedAt: Millis = 0;
  #contact: Contact | undefined;

  constructor(host: LanesHost, parts: SenderParts, turn: (lane: Lane) => Promise<void>) {
    this.#turn = turn;
    this.#host = host;
    this.#parts = parts;
    const { device } = parts;
    const work = {
      bytesOf: ({ key }: Lane) => device.outbox.rowsOf(key).at(-1)?.write?.value?.length ?? 0,
      run: (lane: Lane) => this.#run(lane),
    };
    this.#burst = new SendWindow(host, work);
    this.#backlog = new SendWindow(host, {
      ...work,
      async around(drain) {
        await pause(host, SOON_MS, host.closed);
        // The next tab to take a turn must see which entries have been removed.
        await host.inTurnOfTabs("outbox", () => drain().then(() => device.flush()));
      },
    });
    device.watch((keys) => this.#wake(keys));
    parts.batches.order.onFree = (keys) => this.#wake(keys);
    host.closed.addEventListener("abort", () => {
      // The calls of these entries are about to reject, and the live values of a closed store do not change again.
      const { outbox } = device;
      for (const key of [...outbox.keys()])
        for (const row of outbox.rowsOf(key)) if (row.isVolatile) outbox.remove(row);
      this.#wake(this.#lanes.keys());
    });
  }

  onCall(key: Key): Lane {
    const lane = this.#laneOf(key);
    // Gathering the quorum of an earlier write can take long, and the new write usually replaces it.
    if (lane.sending !== undefined && isStored(lane.sending)) lane.request.abort();
    this.#wake([key]);
    return lane;
  }

  /** Cancels a request whose entry is gone, or has been replaced by a queued put. */
  onAbort({ sending, request }: Lane): void {
    if (sending === undefined) return;
    const { outbox } = this.#parts.device;
    // The request is also that of the earlier calls, which could not tell whether it has had its effect.
    if (sending.isVolatile && this.#parts.calls.of(sending.key).some(({ state }) => state === "sent")) return;
    const replaces = (row: Row) =>
      row.order > sending.order && row.state === "queued" && !isConditional(row) && includes(row, sending);
    if (!outbox.has(sending) || outbox.rowsOf(sending.key).some(replaces)) request.abort();
  }

  /**
   * A rival has probably used its turn while this write was waiting for its quorum, and an update that ignored that
   * would only be rejected. The page also keeps one loss, so that its own next rejection already comes with a turn.
   */
  onAnswer(lane: Lane, row: Row, quorumMs: Millis): void {
    const hasRival = row.spared !== undefined && lane.hasRival;
    Object.assign(lane, { isStalled: false, losses: Number(hasRival), rejected: undefined, hasRival: false });
    if (hasRival) this.#awaitRival(lane, row, Math.min(quorumMs, RIVAL_MS_MAX));
  }

  /** Another write came first. Returns false if the same write has been rejected too often for a race. */
  onRejection(lane: Lane, row: Row): boolean {
    lane.rejections = lane.rejected?.operation === row.operation ? lane.rejections + 1 : 1;
    Object.assign(lane, { isStalled: false, losses: lane.losses + 1, rejected: row, hasRival: true });
    // A member gets the winner along with the rejection, but shows it only when it has stored it. That saves a read.
    if (lane.rejections === 1) this.#awaitRival(lane, row, PAUSE_MS);
    else lane.resumesAt = this.#host.now() + PAUSE_MS * lane.rejections;
    return lane.rejections < REJECTIONS_MAX;
  }

  /** The members have reported the key's record. */
  onPushed(key: Key): void {
    const lane = this.#lanes.get(key);
    if (lane?.before === undefined) return;
    const { clock, spared = [] } = lane.before;
    if (unseenBy(clock, this.#host.followed(key)?.set.siblings ?? []).length <= spared.length) return;
    Object.assign(lane, { before: undefined, hasRival: true, resumesAt: 0 });
    this.#wake([key]);
  }

  /** Pauses until the members report a write that `row` has not seen. */
  #awaitRival(lane: Lane, row: Row, msMax: Millis): void {
    if (!this.#host.isLive(lane.key)) return;
    lane.before = row;
    lane.resumesAt = this.#host.now() + msMax;
    this.onPushed(lane.key);
  }

  /** After silence, the calls that have not even started would wait for many times as long. */
  onSilence(isVolatile: boolean): void {
    const { calls } = this.#parts;
    for (const lane of this.#burst.waiting)
      if (calls.of(lane.key)[0]?.terms.volatile && this.#burst.waiting.delete(lane)) void this.#run(lane);
      // A volatile call may have asked for a quorum that the others do not need.
      else if (!isVolatile) void calls.release(lane.key);
  }

  onStatus(): void {
    const { contact, outbox } = this.#parts.device;
    const reachable = contact.links.reachable.size;
    const present = contact.presentHolders;
    // A link may have gone and returned since the last status.
    const isSame = reachable === this.#reachable && contact.changedAt === this.#changedAt;
    if (isSame && present === this.#present && contact.state === this.#contact) return;
    if (reachable >= this.#reachable || present !== this.#present) this.retryAll();
    [this.#reachable, this.#present, this.#changedAt] = [reachable, present, contact.changedAt];
    this.#contact = contact.state;
    // Hints and repair now spread the writes that only this device's nodes have.
    // Saving another tab's draft with a stamp would bring it back if that tab has just withdrawn it.
    const isOwnDraft = (row: Row) => row.state === "draft" && outbox.pages.isOwn(row);
    const mayLeave = (row: Row) => row.since === UNSENT && (isStored(row) || isOwnDraft(row));
    const hasReplicas = !contact.isLight || contact.links.membersHere > 0;
    const rows = !hasReplicas ? [] : [...outbox.keys()].flatMap((key) => outbox.rowsOf(key).filter(mayLeave));
    if (rows.length > 0) void this.#parts.requests.stamp(rows);
    this.#wake([...outbox.keys(), ...this.#lanes.keys()]);
  }

  /** The links or a guest's rights have changed, so earlier failures say nothing. */
  retryAll(): void {
    this.#parts.batches.forgetFailures();
    for (const lane of this.#lanes.values()) lane.isStalled = false;
    this.#wake(this.#parts.device.outbox.keys());
  }

  /** Runs a request that its caller schedules and retries. */
  aside(key: Key, work: (lane: Lane) => Promise<void>): Promise<void> {
    const lane = { ...newLane(key), isStalled: true };
    this.#running.add(lane);
    return work(lane).finally(() => this.#running.delete(lane));
  }

  #laneOf(key: Key): Lane {
    return this.#lanes.get(key) ?? this.#lanes.set(key, newLane(key)).get(key)!;
  }

  /** The review waits for a microtask, so that the calls of one task share a request. */
  #wake(keys: Iterable<Key>): void {
    const { contact, outbox } = this.#parts.device;
    const isScheduled = this.#woken.size > 0;
    for (const key of keys) if (this.#lanes.has(key) || outbox.rowsOf(key).length > 0) this.#woken.add(key);
    if (isScheduled || this.#woken.size === 0) return;
    void Promise.resolve().then(() => {
      // A replaced write must not wait for the next link: if it arrived after its successor, it would come back.
      if (contact.isCutOff) for (const lane of this.#running) this.onAbort(lane);
      const woken = [...this.#woken];
      this.#woken.clear();
      for (const key of woken)
        if (this.#lanes.has(key) || !this.#isLeftToOtherPage(key)) this.#review(this.#laneOf(key));
    });
  }

  /** A key that has only another tab's draft needs no lane. */
  #isLeftToOtherPage(key: Key): boolean {
    const { outbox } = this.#parts.device;
    return outbox.rowsOf(key).every((row) => row.state === "draft" && outbox.pages.isElsewhere(row));
  }

  #review(lane: Lane): void {
    const host = this.#host;
    const { calls } = this.#parts;
    const { key } = lane;
    if (lane.state === "sending") return;
    lane.cancelTimer?.();
    calls.endTaken(key);
    const waitMs = this.#waitOf(lane);
    const [first] = calls.of(key);
    if (waitMs > 0 || first === undefined) this.#burst.waiting.delete(lane);
    if (waitMs > 0 || first !== undefined) this.#backlog.waiting.delete(lane);
    if (waitMs === Infinity) this.#lanes.delete(key);
    else if (waitMs > 0) lane.cancelTimer = host.after(Math.ceil(waitMs), () => this.#wake([key]));
    else if (first === undefined) this.#backlog.add(lane);
    else if (this.#burst.waiting.has(lane)) return;
    // A guest's bulk call has already waited for the pacer.
    else if ((first.caller!.isBulk === true && host.guest()) || this.#parts.device.contact.isCutOff)
      void this.#run(lane);
    // Any bulk call has a window of its own, a time limit is running, and `offline: "fail"` reports an overload.
    else if (first.terms.volatile && (first.caller!.isBulk ?? first.caller!.endsAt ?? first.terms.volatile.isStrict))
      void this.#run(lane);
    else if (first.caller!.isBulk === true || this.#unpaced >= UNPACED_MAX) this.#burst.add(lane);
    else {
      this.#unpaced++;
      void this.#run(lane).finally(() => this.#unpaced--);
    }
  }

  #waitOf(lane: Lane): Millis {
    const host = this.#host;
    const { calls, batches } = this.#parts;
    const { key } = lane;
    const hasCalls = calls.of(key).length > 0;
    if (host.closed.aborted) return hasCalls ? 0 : Infinity;
    return Math.max(lane.resumesAt - host.now(), hasCalls ? 0 : (batches.next(key, lane)?.waitMs ?? Infinity));
  }

  async #run(lane: Lane): Promise<void> {
    lane.state = "sending";
    if (lane.request.signal.aborted) lane.request = new AbortController();
    this.#running.add(lane);
    // Another tab may have sent the entries while this key waited in a window.
    if (this.#waitOf(lane) <= 0) await this.#turn(lane);
    this.#running.delete(lane);
    lane.state = "idle";
    lane.sending = undefined;
    this.#wake([lane.key]);
  }
}
