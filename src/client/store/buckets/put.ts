/**
 * `Bucket.put` and `Bucket.delete`: decides what a write replaces if its caller has passed no context.
 *
 * A put replaces the versions that its page has seen. A delete, and a put of an unread key, also replace what the tab
 * held at the call, and what a replica proves to be older than the call. Doubt leaves a sibling. A page that has read
 * the key never replaces a hidden value that it has not got.
 */

import type { BucketPutResult } from "../../api.ts";
import { OperationReusedError } from "../../../base/errors.ts";
import type { Key } from "../../../core/dynamo/protocol/identifiers.ts";
import { type Clock, type Sibling, descends, joinClocks } from "../../../core/dynamo/replica/dvvset.ts";
import { parseOperation } from "../../../host/driver/request.ts";
import type { Looked } from "../../offline/device-reads.ts";
import type { Terms } from "../../offline/draft.ts";
import { dotOf } from "../../offline/outbox-row.ts";
import { type CallTime, ageOf, elapsedSince } from "../../values/call-order.ts";
import { FIRST_GUESS, type Version, clockWithout, dateToOutrank, unseenBy } from "../../values/version-order.ts";
import type { KeyForms } from "./key-forms.ts";
import { type Use, fingerprintOf, isRetry, useNow } from "./operation-uses.ts";
import type { WriteOptions } from "../../offline/request-host.ts";
import {
  type BucketSteps,
  type Found,
  type Plan,
  type WriteCall,
  clockOf,
  contextOf,
  resultWithoutWrite,
} from "./write-call.ts";

/** The key of a larger value is read first, because a rejected write has to be sent again. */
const PRESUMED_BYTES_MAX = 4_096;

/** The buckets whose last key that was written without having been seen was not new, unlike the keys of an import. */
const overwriting = new WeakSet<object>();

/** What the page knew of one form of the key when it made the call. */
interface Known {
  readonly address: Key;
  /** The versions that the write replaces. */
  clock: Clock;
  /** The write also replaces the versions that existed at the call, although the page had not seen them. */
  readonly replacesUnseen: boolean;
  /** The previous page of this tab has written the key. */
  readonly wasWritten: boolean;
  /** The hidden values that the write leaves in place. Undefined if it replaces those too, as of an unread key. */
  readonly hidden: readonly Version[] | undefined;
  /** A live value or list has shown the key as missing. That is a read too, although it has left no clock. */
  readonly wasShownMissing: boolean;
  /** The page has shown the key as missing while an absent member may have had it. */
  readonly wasMissedInDoubt: boolean;
  /** See `guesses.ts`. Undefined until the first plan. */
  guessedAt?: number;
  /** Earlier calls of the key had not been handed on yet, so their dots are not known. */
  readonly isBehind: boolean;
  value?: Uint8Array | null;
  /** The device has learned of versions since the call, and only a read can show their ages. */
  needsAges?: boolean;
}

/** Null for a delete. A bulk call passes an object that encodes its value on demand. */
export type PutValue = Uint8Array | null | { readonly bytes: Uint8Array | null };

export class Put<Value> implements WriteCall {
  /** Called whenever the write finds that its key has a value. */
  onValue: (() => void) | undefined;
  readonly #steps: BucketSteps<Value>;
  readonly #value: PutValue;
  readonly #given: WriteOptions;
  #options: Plan["options"] | undefined;
  readonly #called: CallTime;
  readonly #known: readonly Known[];

  constructor(steps: BucketSteps<Value>, forms: KeyForms, value: PutValue, given: WriteOptions, called?: CallTime) {
    const { host } = steps;
    this.#steps = steps;
    this.#value = value;
    this.#given = given;
    this.#called = called ?? { wall: host.wall(), now: host.now() };
    this.#known = forms.all.map((form) => this.#knownOf(form, host.hasTurns(forms.fresh)));
  }

  termsOf(address: Key): Terms {
    const { isCallersId, context } = this.#asked;
    const replacesEarlier = context === undefined && this.#replacesSeen;
    const [steps, reads] = [this.#steps, context === undefined ? this.#readsOf(address) : "never"] as const;
    const known = this.#knownAt(address);
    return {
      kind: "put",
      isCallersId,
      replacesEarlier,
      isFinal: reads === "never" && !known.isBehind,
      isFinalIfNew: this.#value !== null && !known.isBehind,
      get reads() {
        if (known.needsAges === true || (replacesEarlier && steps.host.seen.of(address)?.unplaced.length))
          return "always";
        return reads === "if-rejected" && overwriting.has(steps) ? "if-unsure" : reads;
      },
    };
  }

  plan(address: Key, found: Found): Plan {
    const { host, versions, sealed } = this.#steps;
    const asked = this.#asked;
    const known = this.#knownAt(address);
    const isAtCall = known.value === undefined;
    const value = (known.value ??= this.#plain && sealed(address, this.#plain));
    if (asked.context !== undefined) {
      const operation = this.#operationOf(known, found, () => clockOf(address, asked.context));
      return { value, options: { ...asked, operation } };
    }
    host.conflicts.check(versions, address, found.siblings, found.clock);
    // This throws before a value that cannot be unsealed is replaced, or gets a sibling under another key.
    if (versions.seal) versions.unsealed(address, found.siblings);
    if (found.siblings.some((one) => one.value !== null)) this.onValue?.();
    if (asked.finds !== undefined) {
      const read = versions.read(address, found.siblings);
      asked.finds({
        hasValue: read.value !== undefined,
        isMissing: read.values.length === 0 && found.reached === true,
      });
    }
    if (this.#replacesSeen && found.report)
      known.clock = joinClocks(known.clock, host.seen.place(address, found.siblings));
    if (this.#replacesSeen && known.isBehind)
      known.clock = joinClocks(known.clock, host.seen.of(address)?.written ?? []);
    const hidden = known.hidden ? unseenBy(known.clock, versions.conflicting(address, found.siblings)) : [];
    if (known.replacesUnseen) {
      const existed = isAtCall ? found.clock : this.#existedAtCall(address, known, found);
      known.clock = joinClocks(known.clock, clockWithout(existed, hidden));
      if (found.report && value) overwriting[found.clock.length > 0 ? "add" : "delete"](this.#steps);
    }
    // A retry must not remove what others have written since its first attempt.
    const clock = (asked.isCallersId && host.operations.contextOf(address, asked.operation)) || known.clock;
    // Where values are merged, a delete of a key that the device does not know must find the key's versions later.
    const isBlind =
      this.#deletesAll && (found.standing ?? "known") !== "known" && !versions.showsNewest && !versions.lastWriteWins;
    const conditions = isBlind ? { clearsUntil: this.#called.wall } : undefined;
    const policy = this.#isSealedLastWins(address) && ({ policy: "siblings" } as const);
    const operation = this.#operationOf(known, found, () => clock);
    // An entry gets its coordinator from the sender, so a write that replaces nothing needs no context.
    const context = clock.length === 0 && found.standing ? undefined : contextOf(host, address, clock);
    const laterThan = dateToOutrank(known.hidden ?? []);
    return { value, options: { ...asked, operation, context, conditions, laterThan, ...policy } };
  }

  mayBeRetry(address: Key): boolean {
    return this.#steps.host.operations.putOf(address, this.#asked.operation) !== undefined;
  }

  /** No node remembers the id of a version that has been replaced, so sending it again would undo the later write. */
  earlier(address: Key, got: Looked): BucketPutResult | undefined {
    const { operation } = this.#asked;
    const first = this.#steps.host.operations.putOf(address, operation);
    // The record lacks the earlier write if a member has refused it since, or if a restore has taken it back.
    if (first === undefined || !descends(got.clock, first.clock)) return undefined;
    if (got.siblings.some((one) => one.operation === operation)) return undefined;
    if (!isRetry(first.use, this.#useOf(address))) throw new OperationReusedError(this.#given.operation!);
    return resultWithoutWrite(got);
  }

  record(address: Key, writing: Promise<BucketPutResult>): Promise<BucketPutResult> {
    if (this.#given.operation === undefined) return writing;
    const use = this.#useOf(address);
    return writing.then((result) => {
      const clock = clockOf(address, result.context);
      this.#steps.host.operations.onPut(address, this.#asked.operation, { use, clock });
      return result;
    });
  }

  #useOf(address: Key): Use {
    const { host, sealed } = this.#steps;
    const plain = this.#plain;
    return useNow(host, plain === null ? "delete" : `put ${fingerprintOf(sealed(address, plain))}`, this.#given);
  }

  /** A write that follows a doubtful miss, or replaces a guess, is a guess too. */
  #operationOf(known: Known, found: Found, context: () => Clock): string {
    const { host, versions } = this.#steps;
    const { operation, isCallersId } = this.#asked;
    const { address } = known;
    if (isCallersId === true || !versions.showsNewest) return operation;
    // A read may show that the write replaces a guess. A new id means a new dot, which would supersede later calls.
    if (known.guessedAt === undefined || (known.guessedAt === 0 && host.drafts.of(address).length <= 1)) {
      const followed = found.siblings.length > 0 || host.device.isOpen ? undefined : host.followed.recordOf(address);
      const siblings: readonly Sibling[] = followed?.set.siblings ?? found.siblings;
      const unseen = siblings.length === 0 ? [] : unseenBy(context(), siblings);
      const replaced = siblings.filter((one) => !unseen.includes(one));
      known.guessedAt =
        known.guessedAt === undefined
          ? host.guesses.ofPut(versions, address, replaced, known.wasMissedInDoubt)
          : host.guesses.after(versions, replaced, false);
      // A guest's id has no room for the time, so it would fall below a later guess that it leaves in place.
      if (host.guest() && known.hidden?.length) known.guessedAt = Math.min(known.guessedAt, FIRST_GUESS);
      host.guesses.remember(address, known.guessedAt);
    }
    return host.ids().guessed(operation, known.guessedAt);
  }

  /** Made at first use, which keeps the random operation id out of the first step of a server's large `putMany`. */
  get #asked(): Plan["options"] {
    if (this.#options !== undefined) return this.#options;
    const { host } = this.#steps;
    const given = this.#given;
    const operation = given.operation ?? host.newOperation();
    return (this.#options = {
      ...given,
      operation: host.guest() ? host.ids().own(parseOperation(operation)) : operation,
      isCallersId: given.operation !== undefined,
    });
  }

  get #plain(): Uint8Array | null {
    return this.#value !== null && "bytes" in this.#value ? this.#value.bytes : this.#value;
  }

  #knownAt(address: Key): Known {
    return this.#known.find((known) => known.address === address)!;
  }

  get #deletesAll(): boolean {
    return this.#value === null && this.#steps.deletesAll;
  }

  get #replacesSeen(): boolean {
    return this.#deletesAll || this.#steps.overwrites === "seen";
  }

  /** Under last-write-wins the coordinator would also replace values that the seal has not been checked against. */
  #isSealedLastWins(address: Key): boolean {
    return this.#steps.versions.seal !== undefined && this.#steps.isLastWriteWins(address, this.#asked);
  }

  #knownOf(address: Key, isBehind: boolean): Known {
    const { host } = this.#steps;
    const sparesHidden = this.#replacesSeen && this.#given.context === undefined && !this.#steps.erasesHidden;
    const dropped = sparesHidden ? host.seen.giveUpExcess(address) : 0;
    if (dropped > 0) host.onConflictsDropped(address, dropped);
    const seen = host.seen.of(address)?.clock;
    // A put that replaces the earlier calls stands for them.
    const drafts = host.drafts.of(address);
    const from = Math.max(
      0,
      drafts.findLastIndex(({ terms, row }) => terms.replacesEarlier && row?.state === "draft"),
    );
    const earlier = drafts.slice(from).flatMap(({ row }) => (row?.state === "draft" ? row : []));
    const clock = this.#replacesSeen ? earlier.reduce((all, row) => joinClocks(all, row.clock), seen ?? []) : [];
    const wantsAll = this.#deletesAll || (this.#replacesSeen && seen === undefined) || this.#isSealedLastWins(address);
    const followed = wantsAll ? host.followed.recordOf(address) : undefined;
    const isLive = followed?.isLive === true;
    const wasMissedInDoubt =
      this.#value !== null && host.device.contact.doubt.makesGuesses && host.followed.showsMissing(address);
    const wasShownMissing =
      wasMissedInDoubt || (followed?.wasLive === true && followed.set.siblings.every(({ value }) => value === null));
    // A page that follows the key has seen its versions. By the turn of a waiting call, a read would find later ones.
    const isShown = isLive && seen !== undefined && earlier.length > 0 && this.#steps.versions.showsNewest;
    const erased = isShown && this.#steps.erasesHidden ? followed.set.clock : [];
    // The last write of the tab's previous page is older than this call. Replacing it from the start, and not only
    // after the read, lets the write continue that page's actor.
    const isUnread = this.#replacesSeen && seen === undefined && this.#given.context === undefined;
    const mayInherit = isUnread && this.#steps.versions.seal === undefined;
    const inherited = mayInherit ? host.device.contact.dots().inheritedDot(address) : undefined;
    return {
      address,
      clock: joinClocks(clock, inherited ? [inherited] : erased),
      wasWritten: inherited !== undefined,
      replacesUnseen: wantsAll && !isShown,
      hidden: sparesHidden && seen !== undefined ? host.seen.hiddenOf(address) : undefined,
      wasShownMissing,
      wasMissedInDoubt,
      isBehind,
    };
  }

  /** The clock of a record that was found after the call, without the versions that may have been written since. */
  #existedAtCall(address: Key, known: Known, { clock, siblings, report }: Found): Clock {
    const { host, offline, versions } = this.#steps;
    // As in Dynamo, a delete in a bucket with a codec replaces what its read has found.
    if (offline !== "keep" && !versions.showsNewest) return clock;
    const elapsedMs = elapsedSince(this.#called, host);
    const hadRead = known.wasShownMissing && !this.#deletesAll && this.#replacesSeen && versions.showsNewest;
    const existed = (one: Sibling): boolean => {
      // The writes of this device are dated by the same clock as the call.
      if (one.dots.some(({ actor }) => actor.startsWith(host.self()))) return one.at <= this.#called.wall;
      // Lists leave out tombstones, so a page that was shown nothing may not know of one.
      if (hadRead && one.value !== null) return false;
      if (host.device.outbox.find(address, one.operation)) return one.at < this.#called.wall;
      return (ageOf(report, one) ?? 0) > elapsedMs;
    };
    const spared = unseenBy(known.clock, siblings).filter((one) => !existed(one));
    known.needsAges = report === undefined && spared.length > 0;
    // An unsent update that stays is going to run again, and needs the earlier steps that its result has replaced.
    const { outbox } = host.device;
    const steps = spared
      .flatMap((one) => outbox.find(address, one.operation) ?? [])
      .flatMap((row) => outbox.stepsOf(row));
    return clockWithout(clock, [...spared, ...steps.map((row) => ({ dots: [dotOf(row)] }))]);
  }

  #readsOf(address: Key): Terms["reads"] {
    const { host, versions, isLastWriteWins } = this.#steps;
    const asked = this.#asked;
    const { replacesUnseen, isBehind, wasWritten } = this.#knownAt(address);
    const seen = host.seen.of(address);
    if (asked.finds !== undefined) return "always";
    // An earlier put has read the key since.
    const isRead = isBehind && seen?.written.length && !this.#deletesAll;
    if ((!replacesUnseen || isRead) && !versions.seal) return "never";
    if (asked.isCallersId === true || isLastWriteWins(address, asked)) return "always";
    const isProbablyNew =
      (this.#plain?.length ?? Infinity) <= PRESUMED_BYTES_MAX &&
      !wasWritten &&
      !host.device.knows(address) &&
      host.device.contact.isEveryCopyComplete(address, undefined) &&
      host.guest()?.followRefusal({ prefix: address, isOneKey: true }) === undefined;
    return isProbablyNew ? "if-rejected" : "if-unsure";
  }
}
