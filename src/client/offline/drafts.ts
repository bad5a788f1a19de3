/**
 * Plans this page's writes. A call computes its write at once from what the device knows, and the result becomes an
 * outbox entry of this page. `rebase` computes the key's writes again, in order, when the device knows more.
 * It keeps invariants 5 to 8 of `sender.ts`.
 */

import { OperationReusedError } from "../../base/errors.ts";
import type { Actor, Key } from "../../core/dynamo/protocol/identifiers.ts";
import type { ClientWrite } from "../../core/dynamo/protocol/message.ts";
import { PERSON_DIGITS } from "../../core/dynamo/protocol/person.ts";
import { deadlineOf, isSameValue } from "../../core/dynamo/replica/deadline.ts";
import {
  type Clock,
  type Dot,
  type DvvSet,
  EMPTY,
  counterOf,
  covers,
  descends,
  joinClocks,
  sync,
} from "../../core/dynamo/replica/dvvset.ts";
import { dotOfWrite } from "../../core/dynamo/replica/operation-dots.ts";
import { withWitnesses } from "../../core/dynamo/replica/witnesses.ts";
import { unseenBy } from "../values/version-order.ts";
import { hasOldActors, inherit } from "./dated-rows.ts";
import type { Device } from "./device.ts";
import { type Base, Draft, type Plan, type Planner, type Read, type Terms, Unrepeatable } from "./draft.ts";
import { FOLDED_BYTES_MAX, FoldedUpdates } from "./folded-updates.ts";
import {
  CLEARS_NOTHING,
  type Conditions,
  PROVISIONAL,
  type Row,
  UNSENT,
  dotOf,
  includes,
  isConditional,
  isProvisional,
  isStored,
  needsRead,
  recordOf,
  released,
  rowOf,
  stampOf,
  widened,
  withoutProvisional,
} from "./outbox-row.ts";
import { type MergingHost, StaleRows } from "./stale-rows.ts";
import { type Trace, baseOf, joinedBase, mayInclude } from "./update-bases.ts";

export interface DraftsHost extends MergingHost {
  /** The key's record in a list or live value. `isLive` means that the members are pushing its changes. */
  followed(key: Key): { readonly set: DvvSet; readonly isLive: boolean } | undefined;
  /** The `isLive` of `followed`, without the work of finding the record. */
  isLive(key: Key): boolean;
}

/** The drafts of one key, oldest first. */
interface Chain {
  drafts: Draft[];
  /** The last record from nodes. It outlasts an eviction from the cache. */
  stored: DvvSet;
  /** A quorum has shown that the key does not exist. */
  isAbsent?: boolean;
  /** An entry has been superseded, and the disk may not have its successor yet. */
  isUnsaved?: boolean;
}

/**
 * A result that merges runs again only without an earlier edit that a check has refused, and only guests are checked.
 * One that includes a blind removal is released, because `StaleRows` settles no entry of a running page.
 */
const mayRunAgain = (row: Row): boolean => isConditional(row) || (row.origin !== undefined && !needsRead(row));

/** The unsent updates of a key are folded once they are this many, or this large. */
const FOLDED_FROM = { steps: 16, bytes: 2 ** 20 };

const TRACES_MAX = 64;

const NOTHING: Base = { stored: EMPTY, set: EMPTY, standing: "known" };

export class Drafts {
  readonly stale: StaleRows;
  readonly #host: DraftsHost;
  readonly #device: Device;
  readonly #chains = new Map<Key, Chain>();
  /** The memory of each draft that stands for several updates, and the sum. */
  readonly #folded = { bytes: 0, drafts: new Map<Draft, number>() };
  #provisionalActors = 0;

  /** `onConflict` is called when an entry becomes a conflict beside the `stored` record. */
  constructor(host: DraftsHost, device: Device, onConflict: (key: Key, stored: DvvSet) => void) {
    this.stale = new StaleRows(host, device, onConflict);
    this.#host = host;
    this.#device = device;
    device.outbox.foldSteps = (...steps) => this.#fold(...steps);
  }

  of(key: Key): readonly Draft[] {
    return this.#chains.get(key)?.drafts ?? [];
  }

  /** Plans and saves a call's write. `end` must follow, unless the draft is handed to the sender. */
  begin(key: Key, planner: Planner, terms: Terms = { kind: "put", reads: "never", isFinal: true }): Draft {
    const { outbox } = this.#device;
    const draft = new Draft(outbox, key, planner, terms, this.#host.wall());
    const chain = this.#chains.get(key) ?? { drafts: [], stored: EMPTY };
    const previous = chain.drafts.at(-1);
    this.#chains.set(key, chain);
    chain.drafts = [...chain.drafts, draft];
    if (!terms.volatile) {
      this.#learn(key, chain);
      outbox.together(() => this.#plan(draft, this.#baseOf(draft, previous, false)));
    } else if (terms.kind === "put") this.#plan(draft, NOTHING);
    return draft;
  }

  /** Plans the volatile `calls` that share a request, each on the one before. Returns those that have a write. */
  planVolatile(calls: readonly Draft[], read: Read | undefined, loan?: Dot): Draft[] {
    const due = new Set(calls);
    const first: Base = { stored: read?.stored ?? EMPTY, set: read?.stored ?? EMPTY, standing: "known", read, loan };
    const planned: Draft[] = [];
    let [base, previous] = [first, undefined as Row | undefined];
    this.#device.outbox.together(() => {
      for (const draft of this.of(calls[0]!.key)) {
        const { kind, volatile, replacesEarlier } = draft.terms;
        // A later put needs this read too, because the next one will find only the result of these calls.
        if (due.has(draft) || (kind === "put" && volatile && read)) this.#plan(draft, kind === "put" ? first : base);
        // A result with a value that the page did not have at the put's call has to stay.
        if (
          replacesEarlier &&
          previous &&
          descends(draft.row?.clock ?? [], withoutProvisional(previous.write!.context))
        )
          this.#widen(draft, previous.clock);
        const { row } = draft;
        if (due.has(draft) && row === undefined) due.clear();
        if (!due.has(draft)) continue;
        planned.push(draft);
        const set = kind === "put" ? recordOf(row!) : sync(base.set, recordOf(row!));
        [base, previous] = [{ ...first, set, loan: undefined }, row];
      }
    });
    return planned;
  }

  /** A node has given the volatile write its dot, so the later writes that replace it must cover `clock` instead. */
  onMinted(sent: Row, clock: Clock): void {
    const { outbox } = this.#device;
    for (const row of outbox.rowsOf(sent.key))
      if (row.order > sent.order && row.write !== undefined && covers(row.clock, dotOf(sent)))
        this.#replace(row, widened(row, clock));
  }

  /** Forgets a draft. If its entry is still a draft, the write is withdrawn. */
  end(draft: Draft): void {
    if (draft.state === "ended") return;
    const { key, row, displaced } = draft;
    const { outbox } = this.#device;
    const chain = this.#chains.get(key)!;
    const wasSent = draft.state === "sent";
    draft.become("ended");
    this.#countFolded(draft, 0);
    chain.drafts = chain.drafts.filter((other) => other !== draft);
    if (chain.drafts.length === 0) this.#chains.delete(key);
    draft.failure?.uncount();
    if (row?.state !== "draft" || draft.isTaken) return;
    outbox.together(() => {
      this.#withdraw(draft, row, wasSent);
      if (displaced !== undefined) outbox.amend(displaced, displaced);
      this.rebase(key);
    });
  }

  /** Leaves the write in the outbox, and resolves when the disk has it. The page keeps what it may compute again. */
  async queue(draft: Draft): Promise<void> {
    const { outbox, stamps } = this.#device;
    const { key } = draft;
    const row = draft.row!;
    const wasSent = draft.state === "sent" || stamps.isInDoubt(key, row.operation) || draft.displaced !== undefined;
    // The entry stands for those that it includes, so it has to report their removals too.
    const removes = outbox.rowsOf(key).some((old) => old.clearsUntil !== undefined && includes(row, old));
    const queued = {
      ...released(row),
      ...(removes && { clearsUntil: CLEARS_NOTHING }),
      ...(!wasSent && { since: UNSENT }),
    };
    if (draft.terms.kind === "update" && mayRunAgain(queued)) queued.holder = row.holder;
    // A result that merges is right whatever a read would find.
    draft.isRead ||= !isConditional(row);
    try {
      await outbox.queue(queued, wasSent);
    } catch (error) {
      if (draft.row?.state === "queued" && this.#device.isOpen) outbox.withdraw(draft.row);
      throw error;
    }
  }

  /** Brings the key's entries up to date after a read. `waiting` has the drafts from before its start. */
  onRead(key: Key, read: Read, waiting: readonly Draft[]): void {
    for (const draft of waiting) draft.isRead = true;
    this.#device.outbox.together(() => {
      if (this.isAnswer(read)) this.stale.settle(key, read.stored, read.report);
      this.rebase(key, read);
    });
  }

  /** A node has rejected `sent`, which includes these drafts, but another node may have stored it. */
  onRejected(included: readonly Draft[], sent: Row): void {
    for (const draft of included) {
      draft.mayTakeEffect ||= this.#device.stamps.isInDoubt(sent.key, sent.operation);
      draft.rejected = [...draft.rejected, dotOf(sent)];
    }
  }

  /** A device that hears only itself has learned nothing about a key that it does not know. */
  isAnswer({ reached, report }: Read): boolean {
    const { contact } = this.#device;
    if (!contact.speaksForCluster(report)) return false;
    return report.answered.some((node) => node !== this.#host.self()) || (reached && !contact.missesServer);
  }

  /** Plans the key's writes again on what the device knows now. A write whose base is unchanged stays as it is. */
  rebase(key: Key, read?: Read, isOffline = false): void {
    const { outbox } = this.#device;
    const chain = this.#chains.get(key);
    if (chain === undefined || chain.drafts.every(({ terms, plan }) => terms.volatile ?? (terms.isFinal && plan)))
      return;
    this.#learn(key, chain, read);
    if (read === undefined && this.#isStillNew(key, chain)) return;
    outbox.together(() => {
      const open = this.#openDrafts(key, chain);
      this.#yieldToQueued(key, open);
      const guesses = [...open].flatMap(({ row }) =>
        row?.state === "queued" && row.guess === "change" && !row.spared ? row : [],
      );
      const conflicts = new Map<Row, Row>();
      // An unanswered update keeps its old base. Planning on it would take the newer edits off the page again.
      const isStuck = chain.drafts.some(({ state, row }) => state === "sent" && row?.spared !== undefined);
      let previous: Draft | undefined;
      for (const draft of chain.drafts) {
        // Queued writes are planned again before they are sent.
        const isFutile = (isOffline && draft.base?.stored === chain.stored) || (isStuck && !!draft.row?.spared);
        const canWait = isFutile && draft.row?.state === "queued";
        if (!canWait && open.has(draft) && draft.state !== "ended" && !draft.isTaken) {
          const base = { ...this.#baseOf(draft, previous, open.has(previous!)), read };
          if (!this.#plan(draft, base)) this.#giveUp(draft, guesses, conflicts);
        }
        if (draft.row !== undefined && draft.planner !== undefined) previous = draft;
      }
      // A guess that has run on the real value now merges with any other, so any tab may send it.
      for (const { row } of guesses.length > 0 ? open : [])
        if (row?.state === "queued" && row.holder !== undefined && !mayRunAgain(row)) outbox.amend(row, released(row));
    });
  }

  /** Whether entries of the key have been superseded since the last call of this method. */
  takeUnsaved(key: Key): boolean {
    const chain = this.#chains.get(key);
    return chain?.isUnsaved === true && delete chain.isUnsaved;
  }

  /** Returns the entry for a write that belongs to no call. */
  finalRow(key: Key, write: ClientWrite): Row {
    const order = this.#device.outbox.nextOrder();
    return { ...released(this.#rowOf(key, this.#withDot(key, write, order), order, {})), since: UNSENT };
  }

  /** See `Outbox.foldSteps`. A check may need a guest's updates one by one, so they stay apart while there is room. */
  #fold(key: Key, saved: readonly Row[], isFull: boolean): void {
    if (saved.length < 2 || (!isFull && this.#host.guest()) || this.#folded.bytes > FOLDED_BYTES_MAX) return;
    const { outbox } = this.#device;
    const isFoldable = ({ row, state, terms, planner, rejected, isTaken }: Draft) =>
      row?.state === "queued" &&
      row.since === UNSENT &&
      row.spared !== undefined &&
      state === "ready" &&
      terms.shrink !== undefined &&
      planner !== undefined &&
      !(isTaken || terms.isAlone || rejected.length > 0);
    const drafts = new Map(this.of(key).flatMap((draft) => (isFoldable(draft) ? [[draft.row, draft] as const] : [])));
    const run: Draft[] = [];
    for (const [at, row] of saved.entries()) {
      if (!drafts.has(row)) continue;
      run.push(drafts.get(row)!);
      if (drafts.has(saved[at + 1]) && includes(saved[at + 1]!, row)) continue;
      const steps = run.splice(0);
      const bytes = steps.reduce((sum, step) => sum + step.planned!.value!.length, 0);
      if (steps.length < (isFull || bytes >= FOLDED_FROM.bytes ? 2 : FOLDED_FROM.steps)) continue;
      FoldedUpdates.fold(this.#host, steps);
      const last = steps.pop()!;
      this.#countFolded(last, FoldedUpdates.of(last)!.bytes);
      outbox.amend(last.row!, { ...last.row!, base: joinedBase([...steps, last].map((step) => step.row!)) });
      for (const step of steps) {
        outbox.remove(step.row!);
        this.end(step);
      }
    }
  }

  #countFolded(draft: Draft, bytes: number): void {
    const folded = this.#folded;
    folded.bytes += bytes - (folded.drafts.get(draft) ?? 0);
    if (bytes > 0) folded.drafts.set(draft, bytes);
    else folded.drafts.delete(draft);
  }

  #learn(key: Key, chain: Chain, read?: Read): void {
    const { cache, contact } = this.#device;
    // This must precede the plans, during which a second result covers later entries without including them.
    this.#device.redate(key);
    const followed = read === undefined ? this.#host.followed(key) : undefined;
    const stored = read?.stored ?? followed?.set ?? cache.get(key);
    if (stored !== EMPTY || read?.reached === true || followed?.isLive === true) chain.stored = stored;
    if (read?.reached === true) chain.isAbsent = contact.trustsAbsence;
  }

  /** Whether the key's only write is a put that was planned on nothing, and there is still nothing. */
  #isStillNew(key: Key, { drafts, stored }: Chain): boolean {
    const { terms, base, row } = drafts[0]!;
    const isOnly = drafts.length === 1 && row !== undefined && this.#device.outbox.rowsOf(key).length === 1;
    return isOnly && terms.isFinalIfNew === true && stored === EMPTY && base!.set === EMPTY;
  }

  /** The drafts that may be planned again. */
  #openDrafts(key: Key, { drafts, stored }: Chain): Set<Draft> {
    const { outbox } = this.#device;
    const unsent = drafts.slice(drafts.findLastIndex(({ state }) => state === "sent") + 1);
    const isSettled = (row: Row) => row.state === "queued" && !isConditional(row) && !outbox.builtOnRefused.has(row);
    const updates = new Set(drafts.flatMap((draft) => (draft.terms.kind === "put" || draft.isTaken ? [] : draft.row)));
    const finals = outbox.rowsOf(key).filter((row) => (updates.has(row) ? isSettled(row) : !isConditional(row)));
    const isOpen = ({ row, planner, terms }: Draft): boolean => {
      if (terms.volatile) return false;
      if (row === undefined) return true;
      if (planner === undefined || terms.isFinal === true || isSettled(row)) return false;
      if (covers(stored.clock, dotOf(row))) return false;
      if (this.#host.guest()?.outbox.refusalOf(row) !== undefined) return false;
      // A second result would escape the put that has replaced the first.
      const binds = (later: Row) => row.spared !== undefined || !outbox.pages.isElsewhere(later);
      return terms.kind !== "update" || !finals.some((later) => covers(later.clock, dotOf(row)) && binds(later));
    };
    return new Set(unsent.filter(isOpen));
  }

  /** Moves waiting updates behind those that another tab has queued meanwhile, so that they build on each other. */
  #yieldToQueued(key: Key, open: ReadonlySet<Draft>): void {
    const { outbox } = this.#device;
    const last = outbox.rowsOf(key).findLast(({ state }) => state !== "draft");
    const waiting = this.of(key).filter(({ row }) => (row?.state ?? "draft") === "draft");
    if (last === undefined || waiting.length === 0 || last.order < waiting[0]!.order) return;
    if (!waiting.every((draft) => open.has(draft) && !draft.isTaken && draft.terms.kind !== "put")) return;
    // Another tab may have taken this page for gone, and built on a draft, whose change would then be applied twice.
    const isBuiltOn = ({ row }: Draft) =>
      row && outbox.rowsOf(key).some((other) => other.state !== "draft" && covers(other.clock, dotOf(row)));
    if (waiting.some(isBuiltOn)) return;
    for (const draft of waiting) {
      draft.order = outbox.nextOrder();
      if (draft.row !== undefined) outbox.hold({ ...draft.row, order: draft.order }, draft.row);
    }
  }

  /** `isCurrent` means that `previous` has just been planned on the chain's record. */
  #baseOf(draft: Draft, previous: Draft | undefined, isCurrent: boolean): Base {
    const { key, order, terms } = draft;
    const { stored, isAbsent, drafts } = this.#chains.get(key)!;
    // A write that the sender has must not build on one that may never be handed to it.
    const skipped =
      draft.state === "paused" ? [] : drafts.filter((each) => each.state === "paused" && each.order < order);
    const row = previous?.terms.kind === "put" || skipped.length > 0 || terms.replacesShown ? undefined : previous?.row;
    const isBetween = (other: Row) =>
      other.order > row!.order && other.order < order && !this.#device.outbox.pages.isInCall(other);
    // An update that a put has replaced never runs again, so its base lacks what a read has found for that put.
    const staysOnOldBase =
      row !== undefined && isConditional(row) && (terms.kind !== "put" || draft.base === undefined);
    const isChained = row !== undefined && (isCurrent || staysOnOldBase) && !covers(stored.clock, dotOf(row));
    const chained: Base | undefined =
      isChained && !previous!.isTaken
        ? { stored, set: sync(previous!.base!.set, recordOf(row)), standing: row.guess ? "guessed" : "known" }
        : undefined;
    if (chained && !this.#device.outbox.rowsOf(key).some(isBetween)) return chained;
    const earlier = (own: Row) => skipped.every((each) => each.row !== own);
    const base = this.#device.baseOf(key, stored, { before: order, earlier, replacesShown: terms.replacesShown });
    // On another tab's result that lacks this page's last update, this one could take effect before it.
    if (chained && row!.spared && terms.kind === "update" && !includes(base.set, row!)) return chained;
    return isAbsent === true && base.standing === "unknown" ? { ...base, standing: "known" } : base;
  }

  /** Returns false if the draft's last result has to stand although it does not fit this base. */
  #plan(draft: Draft, base: Base): boolean {
    const { outbox } = this.#device;
    const former = draft.row;
    draft.failure?.uncount();
    draft.failure = undefined;
    const restore = former && draft.terms.checkpoint?.();
    try {
      const plan = (draft.planned = draft.planner!(base));
      // The function may have aborted its own call.
      if (draft.state === "ended") return true;
      if (plan !== undefined && this.#apply(draft, base, plan)) {
        if (FoldedUpdates.of(draft)?.takeDropped()) this.stale.toConflict(released(former!), base.stored);
        return true;
      }
    } catch (error) {
      if (former !== undefined && (former.state === "queued" || error instanceof Unrepeatable)) {
        // The call must resolve with the result that stands, and not with the one that has just been discarded.
        restore?.();
        return false;
      }
      // While this page was frozen, another tab may have sent the former result, or built on it.
      if (former !== undefined && !former.isVolatile)
        draft.mayTakeEffect ||=
          outbox.pages.hasStalledSince(draft.at) || mayInclude(base.stored, former) || this.#builtOn(former).length > 0;
      // The error may come from an unknown or outdated value, so the call fails only after a read.
      draft.failure = { error, uncount: outbox.countCall() };
    } finally {
      draft.base = base;
    }
    draft.plan = undefined;
    draft.wasWithdrawn ||= former !== undefined;
    if (former !== undefined) this.#withdraw(draft, former, false);
    return true;
  }

  /** Later results may cover the draft's dots without having its change, so only the dots of its requests count now. */
  #withdraw(draft: Draft, row: Row, wasSent: boolean): void {
    const sent = [...draft.rejected, ...(wasSent ? [dotOf(row)] : [])];
    this.#setTraces(
      draft,
      sent.map((dot) => ({ ...dot, until: dot.counter })),
    );
    this.#device.outbox.withdraw(row);
  }

  #setTraces({ key, terms: { named, volatile }, at }: Draft, own: readonly Trace[]): void {
    if (named === undefined || volatile) return;
    const traces = [...named.traces, ...own].slice(-TRACES_MAX);
    this.#device.named.set(key, named.start, traces.length > 0 ? { at, traces } : undefined);
  }

  /** Gives the draft an entry for this plan. Returns false if it needs none. */
  #apply(draft: Draft, base: Base, { value, options }: Plan): boolean {
    const device = this.#device;
    const { outbox, stamps } = this.#device;
    const { key, order, terms, row: former } = draft;
    const { expiresMs, conditions: { given, ...conditions } = {}, laterThan = 0 } = options;
    // A second result is dated now, because it includes what others have written since the call.
    const at = Math.max(former === undefined ? draft.at : this.#host.wall(), laterThan + 1);
    const behindMs = expiresMs === undefined ? 0 : this.#host.expiry.behindMs();
    const deadline = expiresMs === undefined ? options.deadline : draft.at + behindMs + expiresMs;
    const dated = ({ expiresMs: _, ...rest }: Plan["options"]) => ({ ...rest, deadline });
    const { write, prefer } = this.#host.prepare(key, value, expiresMs === undefined ? options : dated(options), {
      at,
    });
    const { operation, context } = write;
    if (former?.operation === operation) {
      this.#widen(draft, context, conditions);
      return true;
    }
    // The change of an entry that was sent long ago may have been applied without leaving a trace.
    if (former && stamps.isInDoubt(key, former.operation) && stampOf(former)! < stamps.floor) throw new Unrepeatable();
    // Invariant 7. For example, another tab has merged an earlier result while this page was frozen.
    if (former && (mayInclude(base.stored, former) || this.#builtOn(former).some((row) => includes(base.set, row))))
      throw new Unrepeatable();
    // A result that has already expired would delete what others have written since the call.
    if (former?.state === "queued" && expiresMs !== undefined && deadline! - behindMs <= at) throw new Unrepeatable();
    const twin = outbox.named(key, operation);
    if (twin !== undefined || base.set.siblings.some((one) => one.operation === operation)) {
      // The call is a retry, or reuses an id. It finds out which after the key's earlier calls.
      if (draft.state === "paused") return false;
      if (twin?.write && !twin.refusal && !isSameValue(twin.write.value, write.value))
        throw new OperationReusedError(operation);
      if (twin?.state === "queued") return false;
      if (twin?.state !== "draft") draft.displaced = twin;
    }
    const isRepeat = twin?.write !== undefined && twin.state !== "refused";
    const dotted = isRepeat ? { ...write, ...twin.write, at: twin.at } : this.#withNextDot(draft, write, base);
    const row = this.#rowOf(key, dotted, order, conditions, terms.volatile !== undefined);
    if (isRepeat) row.since = twin.since;
    const firstDot = dotOfWrite({ actor: dotted.actor, context: isRepeat ? dotted.context : context });
    const formerDots = former?.base?.firstDots ?? [];
    draft.plan = { operation, context, prefer, policy: device.contact.lastWinsPolicy(key, write) ?? write.policy };
    if (twin !== undefined) outbox.remove(twin);
    if (row.isVolatile) {
      outbox.hold(row, former);
      return true;
    }
    if (former !== undefined) this.#boundLaterTraces(row);
    if (given !== undefined) row.base = baseOf(given, dotted.value!, [firstDot, ...formerDots]);
    // An update keeps the deadline of an earlier write, which may be waiting for its correction too.
    const isSource = (old: Row) => old.write !== undefined && deadlineOf(old.write.value) === deadline;
    if (deadline !== undefined && !isRepeat)
      row.behindMs = expiresMs === undefined ? outbox.rowsOf(key).find(isSource)?.behindMs : behindMs;
    // If this tab crashes, an entry below the draft may get new actors and be delivered first. The draft then needs
    // the same ones. Before the first link, any actor may turn out to be old.
    const era = stamps.era ?? { generation: Infinity, floor: Infinity };
    inherit(
      row,
      outbox
        .rowsOf(key)
        .filter(
          (old) => old.order < order && (old.since === UNSENT || old.state === "draft") && hasOldActors(old, era),
        ),
    );
    if (former !== undefined) this.#chains.get(key)!.isUnsaved = true;
    this.#setTraces(draft, row.base?.firstDots ?? [dotOf(row)]);
    if (former?.state !== "queued") outbox.hold(row, former);
    else {
      outbox.amend(former, { ...row, state: "queued", since: UNSENT, madeAt: draft.at });
      if (isSameValue(former.write!.value, write.value)) terms.saw?.(row.clock);
    }
    if (former === undefined && draft.base !== undefined)
      for (const later of this.of(key))
        if (later.order > order && later.terms.replacesEarlier) this.#widen(later, row.clock);
    return true;
  }

  /** The entries that other tabs have built on any result of this entry's call. */
  #builtOn(row: Row): Row[] {
    const { outbox } = this.#device;
    const hasChange = (other: Row) => !outbox.pages.isOwn(other) && mayInclude({ ...EMPTY, clock: other.clock }, row);
    return row.base === undefined ? [] : outbox.rowsOf(row.key).filter(hasChange);
  }

  /** A second result covers the dots of the later drafts without having their changes. */
  #boundLaterTraces(second: Row): void {
    const { actor, counter } = dotOf(second);
    const isCovered = (dot: Trace) => dot.actor === actor && dot.counter < counter && dot.until === undefined;
    const bounded = (dot: Trace) => (isCovered(dot) ? { ...dot, until: counter - 1 } : dot);
    for (const row of this.#device.outbox.rowsOf(second.key))
      if (row.order > second.order && row.base?.firstDots.some(isCovered))
        row.base = { ...row.base, firstDots: row.base.firstDots.map(bounded) };
  }

  /** Makes a write replace more versions, and with it the later puts that replace it. */
  #widen(draft: Draft, clock: Clock, conditions?: Conditions): void {
    const { row } = draft;
    if (row === undefined || draft.isTaken) return;
    const { guess, clearsUntil } = row.state === "draft" ? (conditions ?? row) : row;
    const others = clock.filter(({ actor }) => actor !== row.write!.actor);
    if (guess === row.guess && clearsUntil === row.clearsUntil && descends(row.clock, others)) return;
    this.#device.contact.dots().onContext(draft.key, others);
    this.#replace(row, { ...widened(row, others), guess, clearsUntil });
    for (const later of conditions === undefined ? [] : this.of(draft.key))
      if (later.order > draft.order && later.row !== undefined && includes(later.row, row)) this.#widen(later, others);
  }

  #replace(row: Row, next: Row): void {
    const { outbox } = this.#device;
    if (row.state === "draft" && outbox.pages.isOwn(row)) outbox.hold(next, row);
    else outbox.amend(row, next);
  }

  /** Turns a result that cannot be computed again into a conflict. `conflicts` has the earlier ones, by result. */
  #giveUp(draft: Draft, guesses: readonly Row[], conflicts: Map<Row, Row>): void {
    const { outbox } = this.#device;
    const { stored, drafts } = this.#chains.get(draft.key)!;
    if (!guesses.includes(draft.row!)) {
      const row = draft.row!;
      for (const [result, conflict] of conflicts)
        if (includes(row, result) && conflicts.delete(result)) outbox.remove(conflict);
      conflicts.set(row, this.stale.toConflict(row, stored));
      draft.plan = { operation: conflicts.get(row)!.operation, context: [], policy: "siblings" };
      draft.planner = undefined;
      return;
    }
    // In a value that merges, a second result also supersedes the later changes, so either all run again or none does.
    for (const { row, order } of drafts) if (guesses.some((old) => old.order === order)) outbox.remove(row!);
    const last = released(guesses.at(-1)!);
    inherit(last, guesses);
    this.stale.toConflict(last, stored);
  }

  /** Returns this page's entry for a write that has its dot. */
  #rowOf(key: Key, write: ClientWrite, order: number, conditions: Conditions, isVolatile = false): Row {
    if (isVolatile) return Object.assign(rowOf(key, write, order), conditions, { state: "draft", isVolatile } as const);
    const origin = this.#host.guest()?.outbox.origin;
    const { reapAfterMs, isLight, isLinked } = this.#device.contact;
    const held: Partial<Row> = {
      state: "draft",
      // A draft that is about to be sent gets its stamp now, so that its request need not wait for the disk.
      since: isLinked ? this.#device.stamps.generation : UNSENT,
      holder: this.#device.outbox.pages.name,
      ...(origin && { origin }),
      ...(reapAfterMs < Infinity && !isLight && { reapAfterMs }),
    };
    return Object.assign(rowOf(key, write, order), conditions, held);
  }

  /** Returns a result of the draft with a dot that supersedes the earlier results. */
  #withNextDot(draft: Draft, write: ClientWrite, base: Base): ClientWrite {
    const { key, row, order } = draft;
    if (draft.terms.volatile) return write.actor === undefined ? this.#withProvisionalDot(draft, write) : write;
    const context = this.#superseding(draft, write.context, base);
    // An earlier result may be on the disk or in another tab. Whoever finds it must see that it has had its effect.
    const uncovered = row?.base && [...row.base.firstDots, dotOf(row)].filter((dot) => !covers(context, dot));
    const dots = uncovered?.map(({ actor, counter }) => ({ actor, counter })) ?? [];
    const witnessed = withWitnesses(context, dots, this.#host.self().slice(0, PERSON_DIGITS));
    return this.#withDot(key, witnessed === write.context ? write : { ...write, context: witnessed }, order);
  }

  /**
   * A volatile write that replaces the one before continues its actor, so that clocks do not grow with the queue. A put
   * and an update never share one, because the update is planned after later puts have taken their dots.
   */
  #withProvisionalDot({ key, order, terms }: Draft, write: ClientWrite): ClientWrite {
    const previous = this.of(key).findLast((each) => each.order < order && each.row?.isVolatile);
    const before = previous?.row;
    const isLastWins = before !== undefined && this.#device.contact.lastWinsPolicy(key, write) !== undefined;
    const context = isLastWins ? joinClocks(write.context, before.clock) : write.context;
    const dot = previous?.terms.kind === terms.kind ? dotOf(before!) : undefined;
    if (dot && isProvisional(dot.actor) && covers(context, dot)) return { ...write, context, actor: dot.actor };
    const number = (this.#provisionalActors++ % 2 ** 16).toString(16).padStart(4, "0");
    return { ...write, context, actor: (this.#host.self() + PROVISIONAL + number) as Actor };
  }

  /** Returns the write with a dot from this store's actors. */
  #withDot(key: Key, write: ClientWrite, order: number): ClientWrite {
    const { contact } = this.#device;
    const policy = contact.lastWinsPolicy(key, write);
    // Under last-write-wins, a write also replaces the outbox entries of earlier sessions and other tabs.
    const replaced = policy === undefined ? [] : this.#device.rowsToRead(key).filter((row) => row.order < order);
    const context = replaced.reduce((clock, row) => joinClocks(clock, row.clock), write.context);
    // An earlier page's entry that no node has yet may still be merged, or be sent under another dot.
    if (this.#device.outbox.rowsOf(key).every(isStored)) contact.dots().resume(key);
    return contact.dots().assign(key, context === write.context ? write : { ...write, context }, policy);
  }

  /** Extends a context over the draft's dot, and over the dots that its actor has given to later drafts. */
  #superseding({ key, row, plan, order }: Draft, context: Clock, { set }: Base): Clock {
    if (row === undefined || covers(context, dotOf(row))) return context;
    const { actor } = dotOf(row);
    // A dot covers all earlier dots of its actor. If the write no longer includes the one that the draft was built on,
    // it must take a new actor instead.
    if (counterOf(context, actor) < counterOf(plan!.context, actor)) return context;
    // A concurrent put has hidden the value that an earlier result was built on. Where that result was stored, it has
    // replaced the value, so superseding it would erase the value too.
    const hidden = unseenBy(context, set.siblings);
    if (row.spared !== undefined && unseenBy(row.clock, hidden).length < hidden.length) return context;
    const later = this.#device.outbox.rowsOf(key).filter((each) => each.order >= order && each.write?.actor === actor);
    if (!later.every((each) => this.#device.outbox.pages.isOwn(each))) return context;
    const extended = later.reduce((clock, each) => joinClocks(clock, [dotOf(each)]), context);
    // Under a new actor, no higher counter would tell this result from the later drafts whose dots it covers.
    const coversUpdates = later.some((each) => each !== row && each.base !== undefined);
    return coversUpdates && !this.#device.contact.dots().reuses(key, actor, extended) ? context : extended;
  }
}
