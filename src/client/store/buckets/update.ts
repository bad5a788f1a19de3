/** `Bucket.update`: a write that is computed from the key's value, and again if that turns out to be another. */

import type { BucketPutResult } from "../../api.ts";
import { bytesEqual } from "../../../base/bytes.ts";
import { UnrepeatableUpdateError } from "../../../base/errors.ts";
import type { Key, Millis } from "../../../core/dynamo/protocol/identifiers.ts";
import type { Dot } from "../../../core/dynamo/replica/dvvset.ts";
import type { Looked } from "../../offline/device-reads.ts";
import { type Terms, Unrepeatable } from "../../offline/draft.ts";
import { CLEARS_NOTHING } from "../../offline/outbox-row.ts";
import { FIRST_GUESS, clockWithout, dateToOutrank, guessedAt, unseenBy } from "../../values/version-order.ts";
import type { Era } from "../../../reconcile/actor-ages.ts";
import { encodeContext } from "../../../host/wire/context.ts";
import {
  CHANGE_AS_GUESS,
  CHANGE_IS_BLIND,
  CHANGE_ON_CALLED,
  CHANGE_REMOVES,
  CHANGE_REPLACES_SHOWN,
  type Change,
  type Runs,
} from "../change-traits.ts";
import { expiryOf } from "../../values/expiry.ts";
import { CHANGE_INTENT } from "../extension-host.ts";
import { borrowDot } from "./borrowed-dots.ts";
import { assertFits } from "./merged-size.ts";
import { NamedUpdate } from "./named-update.ts";
import { CalledChange, type Repeated, repeatedChange } from "./repeated-change.ts";
import { type BucketSteps, type Found, type Plan, type RequestOptions, type WriteCall, clockOf } from "./write-call.ts";

/** One result of an update's change, and the record that it was computed from. */
interface Attempt<Value> {
  readonly address: Key;
  readonly found: Found;
  readonly isGuess: boolean;
  readonly era: Era | undefined;
  readonly value: Value;
  readonly bytes: Uint8Array;
  readonly operation: string;
}

export class Update<Value> implements WriteCall {
  /** Set when the call ends. Its change may still run again. */
  isOver = false;
  readonly #steps: BucketSteps<Value>;
  readonly #change: Change<Value>;
  readonly #given: RequestOptions;
  readonly #runs: Runs;
  readonly #called: CalledChange<Value> | undefined;
  #named: NamedUpdate<Value> | undefined;
  /** Whether an earlier result has been sent without an answer. */
  #isInDoubt = false;
  /** Whether the call's draft has been folded, so that its last result need not be remembered. */
  #isFolded = false;
  #deadline: Millis | undefined;
  #last: Attempt<Value> | undefined;
  /** What an earlier attempt with the caller's operation id has written. */
  #earlier: { readonly address: Key; readonly bytes: Uint8Array | null } | undefined;

  constructor(steps: BucketSteps<Value>, change: Change<Value>, given: RequestOptions) {
    this.#steps = steps;
    this.#change = change;
    this.#given = given;
    this.#runs = steps.newRuns();
    // The package's own functions describe their intent, and read nothing but their argument.
    if (!(CHANGE_INTENT in change))
      this.#called = new CalledChange(
        change,
        repeatedChange(() => !this.isOver, this.#runs.steps !== undefined),
      );
  }

  /** See `CalledChange.onCalled`. */
  onCalled(): void {
    (this.#called?.onCalled ?? this.#change[CHANGE_ON_CALLED])?.();
  }

  /** The value that the call has written. `isDecoded` returns it as a read would, after the schema. */
  valueWritten(isDecoded: boolean): Value {
    const last = this.#last!;
    this.#dropLast();
    if (this.#earlier === undefined && !isDecoded) return last.value;
    const { address, bytes } = this.#earlier ?? last;
    return this.#steps.versions.read(address, [{ value: bytes, at: 0, operation: "" }]).value!;
  }

  termsOf(address: Key): Terms {
    const change = this.#change;
    const runs = this.#runs;
    const isLastWins = this.#steps.isLastWriteWins(address, this.#given);
    const namedOf = () => (this.#named?.address === address ? this.#named : undefined);
    return {
      kind: "update",
      get reads() {
        return isLastWins || runs.wantsRead?.() === true ? "always" : "if-unsure";
      },
      get named() {
        return namedOf();
      },
      replacesShown: change[CHANGE_REMOVES] === true || change[CHANGE_REPLACES_SHOWN] === true,
      shrink: (history) => {
        this.#isFolded = true;
        this.#dropLast();
        return this.#called?.shrink(history) ?? true;
      },
      borrow:
        runs.joined && ((stored, wait) => borrowDot(this.#steps.host, address, stored.clock, runs.joined!(), wait)),
      checkpoint: () => {
        const last = this.#last;
        return () => void (this.#last = last);
      },
    };
  }

  plan(address: Key, found: Found, loan?: Dot): Plan | undefined {
    const { host, versions } = this.#steps;
    host.conflicts.check(versions, address, found.siblings, found.clock);
    const made = this.#namedOf(address)?.attemptIn(found);
    this.#earlier = made && { address, bytes: made.value };
    if (made !== undefined) return undefined;
    const { value: result, bytes, operation, isGuess } = this.#attemptOn(address, found, loan);
    host.conflicts.onPlanned(versions, address, result);
    const shown = versions.shown(found.siblings);
    // A late run must not make a value permanent that has expired since the call.
    if (shown.length > 0 || !this.isOver) this.#deadline = expiryOf(shown).expiresAt;
    // The older sides of a conflict stay, unless the caller's context says that it has dealt with them.
    const hidden = unseenBy(clockOf(address, this.#given.context), versions.hidden(found.siblings));
    const clock = clockWithout(found.clock, hidden);
    const spared = unseenBy(clock, found.siblings);
    const steps = this.#runs.steps?.();
    const [base] = shown;
    const { isPlain } = versions;
    const given = { value: base?.value ?? null, deadline: base?.expiresAt, isPlain, idStart: this.#named?.start };
    const options: Plan["options"] = {
      ...this.#given,
      operation,
      context:
        (hidden.length === 0 && (found as Partial<Looked>).context) ||
        encodeContext({ key: address, clock, first: host.self() }),
      ...(loan && { actor: loan.actor }),
      // The value keeps its deadline unless the caller gives `expiresMs`.
      deadline: this.#deadline,
      laterThan: dateToOutrank(spared),
      // A sealed bucket replaces only the values that it has unsealed, even under last-write-wins. A guess replaces
      // none.
      ...((versions.seal !== undefined || isGuess || guessedAt({ operation }) > 0) && { policy: "siblings" }),
      conditions: {
        ...(versions.showsNewest && { spared: spared.map((one) => one.operation), given }),
        ...(isGuess && { guess: "change", clearsUntil: this.#change[CHANGE_REMOVES] ? CLEARS_NOTHING : undefined }),
        ...(steps?.length && { steps }),
      },
    };
    return { value: bytes, options };
  }

  earlier(address: Key, got: Looked): Plan | BucketPutResult | undefined {
    // The key's earlier calls have ended since the draft was planned, and one of them may have had the same id.
    if (this.#named?.isUsed === false && this.#named.address === address)
      this.#named = new NamedUpdate(this.#steps, address, this.#change, this.#given, this.#named.traces);
    const earlier = this.#namedOf(address)?.earlier(got);
    this.#earlier = earlier && { address, bytes: earlier.bytes };
    return earlier?.outcome;
  }

  record(_: Key, writing: Promise<BucketPutResult>): Promise<BucketPutResult> {
    return this.#named?.record(() => this.#last, writing) ?? writing;
  }

  /** A result that was computed from nothing stays, because it shows whether the change ignores its argument. */
  #dropLast(): void {
    if (this.#isFolded && this.isOver && this.#last?.found.siblings.length) this.#last = undefined;
  }

  #namedOf(address: Key): NamedUpdate<Value> | undefined {
    if (this.#given.operation === undefined || this.#named?.address === address) return this.#named;
    return (this.#named = new NamedUpdate(this.#steps, address, this.#change, this.#given));
  }

  #attemptOn(address: Key, found: Found, loan: Dot | undefined): Attempt<Value> {
    const { host, versions, encode, sealed } = this.#steps;
    const change = this.#change;
    const last = this.#last;
    const named = this.#named;
    const era = this.#eraOf(found);
    const isGuess = found.standing === "guessed" || (found.standing === "unknown" && change[CHANGE_IS_BLIND] !== true);
    const isSame =
      loan === undefined && last?.address === address && isSameRecord(last.found, found) && this.#isSameEra(era);
    if (isSame && last.isGuess === isGuess) return last;
    this.#isInDoubt ||= last !== undefined && host.device.stamps.isInDoubt(last.address, last.operation);
    const seconds = this.#guessedAt(address, found);
    const runsAsGuess = seconds > 0 || (isGuess && change[CHANGE_IS_BLIND] !== true);
    const asGuess = change[CHANGE_AS_GUESS];
    const isKept = isSame && asGuess === undefined;
    const input = () => versions.read(address, found.siblings).value;
    const run = (before: Value | undefined) =>
      this.#runs(() => ((runsAsGuess && asGuess) || change)(before), loan, era);
    const value = isKept ? last.value : this.#repeated(address, input, run);
    const bytes = isKept ? last.bytes : sealed(address, encode(address, value, Infinity), Infinity);
    if (!isKept) assertFits(bytes, value, found.siblings, input);
    // A change that ignores its argument would overwrite a value that nobody on this device has seen.
    const isUnseen = (one: Found["siblings"][number]) => one.value !== null && !bytesEqual(one.value, bytes);
    const wasBlind = this.isOver && last?.isGuess === true && last.found.siblings.length === 0;
    if (wasBlind && bytesEqual(bytes, last.bytes) && found.siblings.some(isUnseen)) throw new Unrepeatable();
    const guessId = () => (last === undefined && named?.guessId) || host.ids().common(host.newOperation());
    const id = isGuess ? guessId() : (named?.idOf(found, bytes) ?? host.newOperation());
    const operation = named === undefined ? host.ids().guessed(id, seconds) : id;
    host.guesses.remember(address, guessedAt({ operation }));
    return (this.#last = { address, found, isGuess, era, value, bytes, operation });
  }

  /** See `guesses.ts`. */
  #guessedAt(address: Key, { siblings }: Found): number {
    const { host, versions } = this.#steps;
    const { guesses, followed } = host;
    const isInDoubt = host.device.contact.doubt.makesGuesses;
    if (versions.showsNewest || versions.lastWriteWins) {
      // A guest's id has no room for the time, so its result would fall below a later guess that it leaves in place.
      const hasRivals = host.guest() !== undefined && new Set(siblings.map(guessedAt)).size > 1;
      const seconds = guesses.after(versions, siblings, isInDoubt);
      return hasRivals ? Math.min(seconds, FIRST_GUESS) : seconds;
    }
    // A merged value hides nothing, except in the fields of a record, which ranks them itself.
    const hasRealValue = siblings.some((one) => one.value !== null && guessedAt(one) === 0);
    if (!isInDoubt || hasRealValue || this.#change[CHANGE_AS_GUESS] === undefined) return 0;
    if (this.#change[CHANGE_IS_BLIND] !== true) return guesses.after(versions, siblings, true);
    return guesses.ofPut(versions, address, siblings, followed.showsMissing(address));
  }

  #repeated(address: Key, ...[input, run]: Parameters<Repeated<Value>>): Value {
    try {
      return this.#called ? this.#called.run(input, run) : run(input());
    } catch (error) {
      // A binding that throws a subclass deals with the conflict itself.
      if (this.isOver || (error as Error | undefined)?.constructor !== Unrepeatable) throw error;
      throw new UnrepeatableUpdateError(address, this.#isInDoubt);
    }
  }

  /** The outbox cannot give new actors to a sealed value, so its actors have no birth. */
  #eraOf({ reached, report }: Found): Era | undefined {
    const { host, versions } = this.#steps;
    if (versions.seal !== undefined || this.#runs.steps === undefined) return undefined;
    const { era } = host.device.stamps;
    // Tabs that go on without the server pass their changes to each other, and cannot all give them new actors later.
    if (era?.generation === 0 || host.device.contact.spreadsWithoutServer) return undefined;
    const isComplete = reached === true && host.device.contact.hasServersCopy(report!);
    return era === undefined ? { generation: 0, floor: 0 } : { ...era, isComplete };
  }

  /** Whether the last run has the actors that a run in this era would have. */
  #isSameEra(era: Era | undefined): boolean {
    if (era?.isComplete === true && this.#runs.wantsRead?.() === true) return false;
    return era?.generation === this.#last?.era?.generation && era?.floor === this.#last?.era?.floor;
  }
}

/** A version's value can change, because it may have expired, or have got new actors in the outbox. */
function isSameRecord({ siblings: a }: Found, { siblings: b }: Found): boolean {
  return (
    a.length === b.length &&
    a.every(({ operation, value }, i) => {
      const other = b[i]!;
      if (operation !== other.operation) return false;
      return value === other.value || (value !== null && other.value !== null && bytesEqual(value, other.value));
    })
  );
}
