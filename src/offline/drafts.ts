/**
 * Puts a write on the device at the moment of its call; see "The states of a write" in `src/README.md`.
 *
 * A call plans its write from what the device knows, and the plan becomes a held outbox entry: a draft. The call then
 * waits for its turn, reads if it must, and commits the write that it really wants to make. Usually that is the
 * draft. If it is not, it takes the next dot of the draft's actor, so that it supersedes the draft wherever that has
 * got to, and the drafts of later calls are planned again on top of it.
 */

import { OperationReusedError } from "../base/errors.ts";
import type { Key } from "../core/protocol/identifiers.ts";
import type { ClientWrite } from "../core/protocol/message.ts";
import { isSameValue } from "../core/replica/deadline.ts";
import { type Clock, type Dot, type DvvSet, counterOf, covers, joinClocks } from "../core/replica/dvvset.ts";
import type { RequestHost } from "../store/buckets/request-host.ts";
import { hasOldActors, inherit } from "./dated-rows.ts";
import type { Device } from "./device.ts";
import type { Draft, Planner } from "./draft.ts";
import { HELD_MS_MAX } from "./holds.ts";
import {
  type Conditions,
  type Row,
  UNSENT,
  dotOf,
  released,
  rowOf,
  rowUnderLoan,
  underLoan,
  widened,
} from "./outbox-row.ts";

export interface Committed {
  readonly write: ClientWrite;
  readonly row: Row;
  /** The write supersedes the drafts of later calls, so it must not be sent until the disk has their successors. */
  readonly coversLater?: boolean;
}

export class Drafts {
  readonly #host: RequestHost;
  readonly #device: Device;
  readonly #storedOf: (key: Key) => DvvSet;
  /** The calls in flight on each key, oldest first. */
  readonly #calls = new Map<Key, Draft[]>();

  /** `storedOf` returns what the device has from nodes. */
  constructor(host: RequestHost, device: Device, storedOf: (key: Key) => DvvSet) {
    this.#host = host;
    this.#device = device;
    this.#storedOf = storedOf;
  }

  /** Starts a call, and saves its draft. `end` must follow. */
  begin(key: Key, planner?: Planner): Draft {
    const draft: Draft = { key, planner, at: this.#host.wall(), state: "planned", row: undefined };
    const calls = this.#calls.get(key) ?? [];
    this.#calls.set(key, calls);
    this.#plan(draft, calls);
    calls.push(draft);
    // The draft must not wait for the disk, so it is planned without a record that is unread, and again with it.
    void this.#device.loading(key, true)?.then(() => this.planAgain(key));
    return draft;
  }

  /** Ends a call. If the call has not finished its write, the write is withdrawn. */
  end(draft: Draft): void {
    const calls = this.#calls.get(draft.key) ?? [];
    if (calls.includes(draft)) calls.splice(calls.indexOf(draft), 1);
    if (calls.length === 0) this.#calls.delete(draft.key);
    this.withdraw(draft);
    draft.uncount?.();
  }

  withdraw(draft: Draft): void {
    const row = this.#heldRow(draft);
    if (row === undefined) return;
    draft.row = undefined;
    this.#device.outbox.withdraw(row);
    this.planAgain(draft.key);
  }

  /** Leaves the write of a call that has run out of time in the outbox. */
  keep(draft: Draft): void {
    const row = this.#heldRow(draft);
    if (row !== undefined) this.#device.outbox.amend(row, released(row));
  }

  /**
   * Whether the draft can no longer be changed, because a record with this clock includes it, or this tab has lost its
   * hold on it. The call must then commit the draft as it is.
   */
  isTaken(draft: Draft, clock: Clock): boolean {
    return draft.row !== undefined && (this.#heldRow(draft) === undefined || covers(clock, dotOf(draft.row)));
  }

  /** Notes that a call starts to read its key. Call the result if a quorum answers. */
  reading(key: Key): () => void {
    const calls = [...(this.#calls.get(key) ?? [])];
    return () => calls.forEach((draft) => (draft.isRead = true));
  }

  /** Whether a call in flight has a draft of this key that it can no longer withdraw. */
  isAbandoned(key: Key): boolean {
    return this.#calls.get(key)?.some((draft) => draft.state === "planned" && this.isTaken(draft, [])) === true;
  }

  /** Whether this is the entry of one of this tab's calls that can no longer be planned again. */
  isCommitted(row: Row): boolean {
    return this.#calls.get(row.key)?.some((draft) => draft.row === row && draft.state === "committed") === true;
  }

  /** Makes this the call's write, and returns it with its dot. Its entry is in the outbox if there is room. */
  commit(draft: Draft, write: ClientWrite, conditions: Conditions): Committed {
    const { key, row: drafted } = draft;
    const { outbox, contact } = this.#device;
    const held = this.#heldRow(draft);
    const isAdopted =
      drafted?.operation === write.operation && (draft.state !== "rejected" || this.isTaken(draft, write.context));
    const earlier = isAdopted ? undefined : outbox.find(key, write.operation);
    draft.state = "committed";
    if (earlier?.write !== undefined && earlier !== held) {
      // This is a retry of a write that is already in the outbox, and must not get a second dot.
      if (!isSameValue(earlier.write.value, write.value)) throw new OperationReusedError(write.operation);
      this.withdraw(draft);
      return { write: { ...write, ...earlier.write, at: earlier.at, siblingsMax: undefined }, row: earlier };
    }
    if (isAdopted) {
      const isTaken = this.isTaken(draft, write.context);
      const row = isTaken ? drafted : this.#updated(drafted, write.context, conditions);
      if (row !== drafted && outbox.hold(row, held)) draft.row = row;
      const policy = contact.lastWinsPolicy(key, write) ?? write.policy;
      return { write: { ...write, ...row.write, at: row.at, policy, ...(isTaken && { siblingsMax: undefined }) }, row };
    }
    const dotted = this.#withDot(key, { ...write, context: this.#superseding(draft, write.context) });
    const coversLater = this.#waiting(key).some(({ row }) => row !== undefined && covers(dotted.context, dotOf(row)));
    draft.basis = write.context;
    const row = this.#rowOf(key, dotted, conditions);
    // The write may include changes that another tab made before its first link, and must then get new actors for them.
    if (draft.planner?.replacesShown === true) inherit(row, this.#device.callsElsewhere(key));
    const isHeld = outbox.hold(row, held ?? earlier);
    if (!isHeld && held !== undefined) outbox.withdraw(held);
    draft.row = isHeld ? row : undefined;
    if (isHeld) draft.uncount?.();
    this.planAgain(key);
    return { write: dotted, row, coversLater };
  }

  /** Moves a committed write, which a member has denied, to the dot that the member has lent. */
  borrow(draft: Draft, { write, row: denied }: Committed, dot: Dot): Committed {
    const { outbox } = this.#device;
    const [held, saved] = [this.#heldRow(draft), outbox.find(draft.key, write.operation)];
    const row = rowUnderLoan(saved?.write === undefined ? denied : saved, dot);
    if (held !== undefined && outbox.hold(row, held)) draft.row = row;
    else if (saved !== undefined) outbox.amend(saved, row);
    this.planAgain(draft.key);
    return { write: underLoan(write, dot), row };
  }

  /** Notes the time at which a committed write is first sent, if its entry needs that. Returns the entry. */
  markSent(draft: Draft, row: Row): Row {
    if (row.reapAfterMs === undefined || row.sentAt !== undefined) return row;
    const sent = { ...row, sentAt: this.#host.wall() };
    if (this.#heldRow(draft) === row && this.#device.outbox.hold(sent, row)) draft.row = sent;
    return sent;
  }

  /** Plans the key's waiting calls again, because a write that they were built on has changed. */
  planAgain(key: Key): void {
    const calls = this.#calls.get(key) ?? [];
    const waiting = this.#waiting(key);
    // Each entry is replaced in one step, so that no tab sees an empty outbox in between.
    const outdated = new Set(waiting);
    for (const draft of waiting) {
      this.#plan(
        draft,
        calls.filter((call) => !outdated.has(call)),
      );
      outdated.delete(draft);
    }
  }

  /** Returns the entry for a write that belongs to no call. */
  finalRow(key: Key, write: ClientWrite, steps?: Conditions["steps"]): Row {
    return { ...released(this.#rowOf(key, this.#withDot(key, write), { steps })), since: UNSENT };
  }

  /** Returns the held entry for a write that has its dot. */
  #rowOf(key: Key, write: ClientWrite, { guess, clearsUntil, steps }: Conditions): Row {
    const origin = this.#host.guest()?.outbox.origin;
    const { reapAfterMs, isLight, isLinked } = this.#device.contact;
    return {
      ...rowOf(key, write),
      // A draft that is about to be sent gets its stamp now, so that its request need not wait for the disk.
      since: isLinked ? this.#device.stamps.generation : UNSENT,
      holder: this.#host.self(),
      heldUntil: this.#host.wall() + HELD_MS_MAX,
      ...(guess && { guess }),
      ...(clearsUntil !== undefined && { clearsUntil }),
      ...(steps && { steps }),
      ...(origin && { origin }),
      ...(reapAfterMs < Infinity && !isLight && { reapAfterMs }),
    };
  }

  /** Returns the write with a dot from this store's actors. */
  #withDot(key: Key, write: ClientWrite): ClientWrite {
    const { contact } = this.#device;
    const policy = contact.lastWinsPolicy(key, write);
    // Under last-write-wins, a write also replaces the outbox entries of earlier sessions and other tabs.
    const replaced = policy === undefined ? [] : this.#device.rowsToRead(key);
    const seen = replaced.reduce((clock, row) => joinClocks(clock, row.clock), write.context);
    const context = this.#host.guest()?.rejected.cover(key, seen) ?? seen;
    return contact.dots().assign(key, { ...write, context }, policy);
  }

  /** Extends a context over the draft's dot, and over the dots that its actor has given to later drafts. */
  #superseding(draft: Draft, context: Clock): Clock {
    if (draft.row === undefined) return context;
    const { actor } = dotOf(draft.row);
    // A dot covers all earlier dots of its actor. If the write has not seen the one that the draft was built on, as
    // after an eviction, it must take a new actor instead.
    if (counterOf(context, actor) < counterOf(draft.basis ?? [], actor)) return context;
    const dots = [draft, ...this.#waiting(draft.key)].flatMap(({ row }) =>
      row?.write!.actor === actor ? [dotOf(row)] : [],
    );
    return dots.reduce((clock, dot) => joinClocks(clock, [dot]), context);
  }

  /** The draft with what its call has learned since. Returns the same object if that is nothing. */
  #updated(row: Row, context: Clock, { guess, clearsUntil }: Conditions): Row {
    const isSame = guess === row.guess && (clearsUntil === undefined) === (row.clearsUntil === undefined);
    if (isSame && context.every((dot) => covers(row.clock, dot))) return row;
    return { ...widened(row, context), guess, clearsUntil };
  }

  /** Gives the draft a new entry, which builds on those of the `earlier` calls. */
  #plan(draft: Draft, earlier: readonly Draft[]): void {
    const { outbox } = this.#device;
    const former = draft.row;
    const row = this.#planned(
      draft,
      earlier.flatMap((call) => this.#heldRow(call) ?? []),
    );
    draft.row = row !== undefined && outbox.hold(row, former) ? row : undefined;
    if (draft.row !== undefined) return draft.uncount?.();
    // The write is then only in this page, which must not say that everything is saved.
    if (row !== undefined || former !== undefined) this.#count(draft);
    if (former !== undefined) outbox.withdraw(former);
  }

  #count(draft: Draft): void {
    const before = draft.uncount;
    draft.uncount = this.#device.outbox.countCall();
    before?.();
  }

  #planned(draft: Draft, earlier: readonly Row[]): Row | undefined {
    const { key, planner, at, row: former } = draft;
    const device = this.#device;
    if (planner === undefined) return undefined;
    const base = device.baseOf(key, this.#storedOf(key), new Set(earlier), planner.replacesShown);
    const pending = earlier.reduce<Clock>((clock, row) => joinClocks(clock, row.clock), []);
    try {
      const plan = planner(base, pending);
      if (plan === undefined || !device.serves(key, plan.options)) return undefined;
      const { write } = this.#host.prepare(key, plan.value, plan.options, { at });
      // The call is a retry, or reuses an id. It finds out which when its turn comes.
      const isRepeat = base.set.siblings.some(({ operation }) => operation === write.operation);
      if (isRepeat || (write.operation !== former?.operation && device.outbox.has(rowOf(key, write)))) return undefined;
      draft.basis = write.context;
      const row = this.#rowOf(key, this.#withDot(key, write), plan.options.conditions ?? {});
      // If this tab crashes, an entry below the draft may get new actors and be delivered first. The draft then needs
      // the same ones. Before the first link, any actor may turn out to be old.
      const era = device.stamps.era ?? { generation: Infinity, floor: Infinity };
      const below = [...device.rowsToRead(key), ...earlier.slice(-1)].filter((old) => hasOldActors(old, era));
      inherit(row, below);
      return row;
    } catch {
      // The error may come from planning on an unknown or outdated value. If it does not, the call meets it again.
      this.#count(draft);
      return undefined;
    }
  }

  /** The key's calls whose drafts can still be planned again. */
  #waiting(key: Key): Draft[] {
    return this.#calls.get(key)?.filter((draft) => draft.state === "planned" && !this.isTaken(draft, [])) ?? [];
  }

  #heldRow({ row }: Draft): Row | undefined {
    return row !== undefined && this.#device.outbox.holds.isOwn(row) ? row : undefined;
  }
}
