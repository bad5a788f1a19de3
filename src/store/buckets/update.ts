/** `Bucket.update`: a write that depends on a read, and runs again if another device wrote first. */

import type { BucketGetResult, BucketPutResult } from "../../api.ts";
import { bytesEqual } from "../../base/bytes.ts";
import type { Key } from "../../core/protocol/identifiers.ts";
import { type Dot, clocksEqual, descends } from "../../core/replica/dvvset.ts";
import type { Draft, Planner } from "../../offline/draft.ts";
import { CLEARS_NOTHING } from "../../offline/outbox-row.ts";
import type { Era } from "../../reconcile/actor-ages.ts";
import {
  CHANGE_AS_GUESS,
  CHANGE_IS_BLIND,
  CHANGE_REMOVES,
  CHANGE_REPLACES_SHOWN,
  type Runs,
} from "../change-traits.ts";
import { borrowDot } from "./borrowed-dots.ts";
import type { Found } from "./bucket-drafts.ts";
import type { ReadOptions } from "./request-host.ts";
import { NamedUpdate } from "./named-update.ts";
import {
  type BucketSteps,
  CHANGES_MAX,
  type Change,
  type RequestOptions,
  type Write,
  beforeNextTry,
  isChecked,
} from "./read-modify-write.ts";

type Read = Pick<BucketGetResult<unknown>, "reached" | "report">;

/** One result of an update's change, and the record that it was computed from. */
interface Attempt<Value> {
  readonly address: Key;
  readonly found: Found;
  readonly isGuess: boolean;
  readonly era: Era | undefined;
  readonly value: Value;
  readonly bytes: Uint8Array;
  readonly options: Write;
}

/**
 * One call of `update`. Its change first runs on what the device knows, and again only if the record turns out to
 * differ.
 */
export class Update<Value> {
  readonly #steps: BucketSteps<Value>;
  readonly #change: Change<Value>;
  readonly #given: RequestOptions;
  readonly #runs: Runs;
  #last: Attempt<Value> | undefined;
  #ahead: Awaited<ReturnType<BucketSteps<Value>["read"]>> | undefined;

  constructor(steps: BucketSteps<Value>, change: Change<Value>, given: RequestOptions) {
    this.#steps = steps;
    this.#change = change;
    this.#given = given;
    this.#runs = steps.newRuns();
  }

  plannerOf(address: Key): Planner {
    let named: NamedUpdate<Value> | undefined;
    const planner: Planner = (base) => {
      const found = this.#steps.drafts.found(address, base);
      named ??= this.#named(address);
      if (named?.isRepeatedIn(found) === true) return undefined;
      const { bytes, options } = this.#attemptOn(address, found, named);
      return { value: bytes, options };
    };
    return Object.assign(planner, { replacesShown: this.#replacesShown });
  }

  /** Makes the read of the first attempt now, and returns the value that the attempt would write. */
  async readAhead(address: Key, draft: Draft | undefined, given: RequestOptions): Promise<Value> {
    const steps = this.#steps;
    const read = () => steps.read(address, { ...steps.timesOfTry(given).read, replacesShown: this.#replacesShown });
    const found = steps.drafts.followed(address, draft) ?? (this.#ahead = await read());
    const isTaken = this.#isFinal(address, draft, found);
    return (isTaken ? this.#last! : this.#attemptOn(address, found, undefined, this.#ahead)).value;
  }

  async run(
    address: Key,
    draft: Draft | undefined,
    given = this.#given,
  ): Promise<{ value: Value; result: BucketPutResult }> {
    const [steps, named] = [this.#steps, this.#named(address)];
    const { host, versions } = steps;
    // A guest may have lost its right, and with it its draft, while the call waited for its turn.
    host.guest()?.assertAllowed("write", address);
    for (let tries = 1; ; tries++) {
      const { read, endsAt } = steps.timesOfTry(given);
      const mayShortcut = tries === 1 && named === undefined && this.#runs.wantsRead?.() !== true;
      const merged = mayShortcut ? this.#mergeable(address, draft) : undefined;
      let got = tries === 1 ? this.#ahead : undefined;
      const maySkipRead = mayShortcut && !(merged ?? got) && !steps.isLastWriteWins(address, given);
      const followed = maySkipRead ? steps.drafts.followed(address, draft) : undefined;
      const found = merged ?? followed ?? (got ??= await this.#read(address, read));
      const earlier = got && (await named?.earlierOutcome(got, { endsAt, draft }));
      if (earlier !== undefined) return earlier;
      const isTaken = this.#isFinal(address, draft, found);
      const own = isTaken ? this.#last! : this.#attemptOn(address, found, named, got);
      const isConditional = followed !== undefined || (versions.showsNewest && tries < CHANGES_MAX);
      // A put that is rejected would waste the lent actor.
      const writers = isConditional || draft !== undefined ? 0 : (this.#runs.joined?.() ?? 0);
      const loan = writers > 0 ? await borrowDot(host, address, found.clock, writers, { ...given, endsAt }) : undefined;
      const { value, bytes, options } = loan === undefined ? own : this.#attemptOn(address, found, named, got, loan);
      const context = isTaken ? options.context : found.context;
      const asked = {
        ...options,
        ...(given.signal && { signal: given.signal }),
        context,
        endsAt,
        draft,
        isChecked: isChecked(host, got),
      };
      const make = isConditional ? steps.writeFirst : steps.write;
      const writing = steps.showing(address, bytes, asked, () => make(address, bytes, asked));
      const result = await (named?.record(found, bytes, writing) ?? writing);
      if (result !== undefined) return { value: steps.shownAs(address, value, bytes), result };
      if (followed === undefined) await beforeNextTry(host, tries, given);
    }
  }

  get #replacesShown(): boolean {
    return this.#change[CHANGE_REMOVES] === true || this.#change[CHANGE_REPLACES_SHOWN] === true;
  }

  /** Whether the call must send its draft as it is, instead of running the change on what it has found. */
  #isFinal(address: Key, draft: Draft | undefined, found: Found & { readonly reached?: boolean }): boolean {
    if (draft?.row === undefined || draft.key !== address) return false;
    // Without a quorum's answer, a record that has been evicted meanwhile is no reason to forget what the draft knew.
    const hasForgotten = found.reached === false && !descends(found.clock, this.#last!.found.clock);
    return hasForgotten || this.#steps.host.drafts.isTaken(draft, found.clock);
  }

  async #read(address: Key, options: ReadOptions) {
    const onReached = this.#steps.host.drafts.reading(address);
    const got = await this.#steps.read(address, { ...options, replacesShown: this.#replacesShown });
    if (got.reached) onReached();
    return got;
  }

  /**
   * The record that the draft was planned on, if the call may send the draft without a read of its own: its change
   * merges with any value, and an earlier call has read the key since this call was made. Otherwise a burst of
   * additions would be planned again after each write of another device.
   */
  #mergeable(address: Key, draft: Draft | undefined): Found | undefined {
    const isPlanned = draft?.isRead === true && draft.key === address && draft.row !== undefined;
    if (!isPlanned || this.#change[CHANGE_IS_BLIND] !== true || this.#last!.isGuess) return undefined;
    return this.#isSameEra(this.#eraOf()) ? this.#last!.found : undefined;
  }

  /** The outbox cannot give new actors to a sealed value, so its actors have no birth. */
  #eraOf(got?: Read): Era | undefined {
    const { host, versions } = this.#steps;
    const { era } = host.device.stamps;
    if (versions.seal !== undefined || this.#runs.steps === undefined || era?.generation === 0) return undefined;
    // Tabs that go on without the server pass their changes to each other, and cannot all give them new actors later.
    if (host.device.contact.isWithoutServer) return undefined;
    const isComplete = got?.reached === true && host.device.contact.hasServersCopy(got.report);
    return era === undefined ? { generation: 0, floor: 0 } : { ...era, isComplete };
  }

  /** Whether the last run has the actors that a run in this era would have. */
  #isSameEra(era: Era | undefined): boolean {
    if (era?.isComplete === true && this.#runs.wantsRead?.() === true) return false;
    return era?.generation === this.#last?.era?.generation && era?.floor === this.#last?.era?.floor;
  }

  #named(address: Key): NamedUpdate<Value> | undefined {
    const given = this.#given;
    return given.operation === undefined ? undefined : new NamedUpdate(this.#steps, address, this.#change, given);
  }

  /** `decoded` saves decoding a record a second time. */
  #attemptOn(
    address: Key,
    found: Found,
    named: NamedUpdate<Value> | undefined,
    decoded?: Pick<BucketGetResult<Value>, "value" | "expiresAt"> & Read,
    loan?: Dot,
  ): Attempt<Value> {
    const { host, versions, encode } = this.#steps;
    const [change, last] = [this.#change, this.#last];
    const isGuess = found.standing === "guessed" || (found.standing === "unknown" && change[CHANGE_IS_BLIND] !== true);
    const era = this.#eraOf(decoded);
    const isSame =
      loan === undefined && last?.address === address && isSameRecord(last.found, found) && this.#isSameEra(era);
    if (isSame && last.isGuess === isGuess) return last;
    const { value: before, expiresAt: deadline } = decoded ?? versions.read(address, found.siblings);
    const asGuess = change[CHANGE_AS_GUESS];
    const isKept = isSame && asGuess === undefined;
    const value = isKept ? last.value : this.#runs(() => ((isGuess && asGuess) || change)(before), loan, era);
    const bytes = isKept ? last.bytes : encode(address, value);
    const guessId = () => named?.guessId ?? host.ids().common(host.newOperation());
    const operation = isGuess ? guessId() : (named?.idOf(found, bytes) ?? host.newOperation());
    const steps = this.#runs.steps?.();
    const options: Write = {
      ...this.#given,
      operation,
      context: found.context,
      ...(loan && { actor: loan.actor }),
      // The value keeps its deadline unless the caller gives `expiresMs`.
      deadline,
      // A sealed bucket replaces only the values that it has unsealed, even under last-write-wins. A guess replaces
      // none.
      ...((versions.seal !== undefined || isGuess) && { policy: "siblings" }),
      conditions: {
        ...(isGuess && { guess: "change", clearsUntil: change[CHANGE_REMOVES] ? CLEARS_NOTHING : undefined }),
        ...(steps?.length && { steps }),
      },
    };
    return (this.#last = { address, found, isGuess, era, value, bytes, options });
  }
}

/** The values can differ under the same clock, because one may have expired, or have got new actors in the outbox. */
function isSameRecord(a: Found, b: Found): boolean {
  if (!clocksEqual(a.clock, b.clock) || a.siblings.length !== b.siblings.length) return false;
  return a.siblings.every(({ operation, value }, i) => {
    const other = b.siblings[i]!;
    if (operation !== other.operation) return false;
    return value === other.value || (value !== null && other.value !== null && bytesEqual(value, other.value));
  });
}
