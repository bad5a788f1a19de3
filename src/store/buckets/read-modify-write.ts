/** `Bucket.update` and `Bucket.create`: writes that depend on a read, and retry if another device wrote first. */

import type { BucketGetResult, BucketPutResult, GetResult, ReadSibling } from "../../api.ts";
import { bytesEqual, toHex } from "../../base/bytes.ts";
import { OperationReusedError, TimedOutError } from "../../base/errors.ts";
import { md5Of } from "../../base/md5.ts";
import type { RequestOptions as CallOptions } from "../call-options.ts";
import type { Key, Millis } from "../../core/protocol/identifiers.ts";
import { clocksEqual, covers, descends } from "../../core/replica/dvvset.ts";
import { parseOperation } from "../../driver/request.ts";
import type { Draft, Planner } from "../../offline/draft.ts";
import type { Looked } from "../../offline/device-requests.ts";
import { dotOf } from "../../offline/outbox-row.ts";
import { CHANGE_AS_GUESS, CHANGE_IS_BLIND, type Runs } from "../change-traits.ts";
import { expiring } from "../expiry.ts";
import { CHANGE_INTENT } from "../extension-host.ts";
import type { BucketDrafts, Found } from "./bucket-drafts.ts";
import type { BucketHost } from "./bucket-host.ts";
import { type Kept, pause } from "./kept-requests.ts";
import { type UpdateAttempt, type Use, fingerprintOf, refuseOtherCalls } from "./operation-uses.ts";
import type { ReadOptions, Timed, WriteOptions } from "./request-host.ts";
import { type VersionReader, halfId, isExpiry } from "./versions.ts";

/** The maximum number of attempts while other devices keep writing. The last attempt may leave a conflict. */
const CHANGES_MAX = 30;
/** The random backoff before a retry is at most this long, multiplied by the number of attempts so far. */
const CHANGE_AGAIN_MS: Millis = 25;

type RequestOptions = CallOptions & Timed;
export type Write = WriteOptions & { readonly operation: string };
export type Change<Value> = ((value: Value | undefined) => Value) & {
  readonly [CHANGE_INTENT]?: unknown;
  readonly [CHANGE_IS_BLIND]?: boolean;
  readonly [CHANGE_AS_GUESS]?: (value: Value | undefined) => Value;
};

/** The single-key operations that `bucket.ts` provides. */
export interface BucketSteps<Value> {
  readonly host: BucketHost;
  readonly versions: VersionReader<Value>;
  readonly drafts: BucketDrafts;
  readonly newRuns: () => Runs;
  readonly isLastWriteWins: (address: Key, asked: WriteOptions) => boolean;
  /** Returns the bytes to store, which are sealed if the bucket is. */
  readonly encode: (address: Key, value: Value) => Uint8Array;
  /** What a read returns for a value that was stored as these bytes. A schema may have changed the value. */
  readonly shownAs: (address: Key, value: Value, bytes: Uint8Array) => Value;
  /** The read options and write deadline for one attempt. Without `timeoutMs`, each attempt gets the default. */
  readonly timesOfTry: (given: RequestOptions) => Timed & { readonly read: ReadOptions };
  readonly look: (address: Key, asked: ReadOptions) => Promise<Looked>;
  readonly read: (address: Key, asked: ReadOptions) => Promise<BucketGetResult<Value> & Pick<Looked, "standing">>;
  readonly write: (address: Key, value: Uint8Array | null, asked: Write) => Promise<BucketPutResult>;
  /** Resolves with undefined if somebody has written since the read. */
  readonly writeFirst: (address: Key, value: Uint8Array, asked: Write) => Promise<BucketPutResult | undefined>;
  readonly showing: <Result extends BucketPutResult | undefined>(
    address: Key,
    value: Uint8Array | null,
    asked: Write,
    work: () => Promise<Result>,
  ) => Promise<Result>;
}

/** One result of an update's change, and the record that it was computed from. */
interface Attempt<Value> {
  readonly address: Key;
  readonly found: Found;
  readonly isGuess: boolean;
  readonly value: Value;
  readonly bytes: Uint8Array;
  readonly options: Write;
}

/** One call of `update`. Its change first runs on what the device knows, and again only if the record turns out to differ. */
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
    return (base) => {
      const found = this.#steps.drafts.found(address, base);
      named ??= this.#named(address);
      if (named?.isRepeatedIn(found) === true) return undefined;
      const { bytes, options } = this.#attemptOn(address, found, named);
      return { value: bytes, options };
    };
  }

  /** Makes the read of the first attempt now, and returns the value that the attempt would write. */
  async readAhead(address: Key, draft: Draft | undefined, given: RequestOptions): Promise<Value> {
    const steps = this.#steps;
    const found =
      steps.drafts.followed(address, draft) ?? (this.#ahead = await steps.read(address, steps.timesOfTry(given).read));
    const isTaken = draft?.key === address && steps.host.drafts.isTaken(draft, found.clock);
    return (isTaken ? this.#last! : this.#attemptOn(address, found, undefined)).value;
  }

  async run(
    address: Key,
    draft: Draft | undefined,
    given = this.#given,
  ): Promise<{ value: Value; result: BucketPutResult }> {
    const [steps, named] = [this.#steps, this.#named(address)];
    const { host, versions } = steps;
    for (let tries = 1; ; tries++) {
      const { read, endsAt } = steps.timesOfTry(given);
      const maySkipRead = tries === 1 && named === undefined && !steps.isLastWriteWins(address, given);
      const isFresh = tries === 1 && descends(this.#ahead?.clock ?? [], host.seen.of(address)?.clock ?? []);
      const ahead = isFresh ? this.#ahead : undefined;
      const followed = maySkipRead && ahead === undefined ? steps.drafts.followed(address, draft) : undefined;
      const got = followed === undefined ? (ahead ?? (await steps.read(address, read))) : undefined;
      const earlier = got && (await named?.earlierOutcome(got, { endsAt, draft }));
      if (earlier !== undefined) return earlier;
      const found = followed ?? got!;
      const isTaken = draft?.key === address && host.drafts.isTaken(draft, found.clock);
      const { value, bytes, options } = isTaken ? this.#last! : this.#attemptOn(address, found, named, got);
      const context = isTaken ? options.context : found.context;
      const asked = {
        ...options,
        ...(given.signal && { signal: given.signal }),
        context,
        endsAt,
        draft,
        isChecked: isChecked(host, got),
      };
      const isConditional = followed !== undefined || (versions.showsNewest && tries < CHANGES_MAX);
      const make = isConditional ? steps.writeFirst : steps.write;
      const writing = steps.showing(address, bytes, asked, () => make(address, bytes, asked));
      const result = await (named?.record(found, bytes, writing) ?? writing);
      if (result !== undefined) return { value: steps.shownAs(address, value, bytes), result };
      if (followed === undefined) await beforeNextTry(host, tries, given);
    }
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
    decoded?: Pick<BucketGetResult<Value>, "value" | "expiresAt">,
  ): Attempt<Value> {
    const { host, versions, encode } = this.#steps;
    const [change, last] = [this.#change, this.#last];
    const isGuess = found.standing === "guessed" || (found.standing === "unknown" && change[CHANGE_IS_BLIND] !== true);
    const isSame = last?.address === address && isSameRecord(last.found, found);
    if (isSame && last.isGuess === isGuess) return last;
    const { value: before, expiresAt: deadline } = decoded ?? versions.read(address, found.siblings);
    const asGuess = change[CHANGE_AS_GUESS];
    const isKept = isSame && asGuess === undefined;
    const value = isKept ? last.value : this.#runs(() => ((isGuess && asGuess) || change)(before));
    const bytes = isKept ? last.bytes : encode(address, value);
    const guessId = () => named?.guessId ?? host.ids().common(host.newOperation());
    const operation = isGuess ? guessId() : (named?.idOf(found, bytes) ?? host.newOperation());
    const options: Write = {
      ...this.#given,
      operation,
      context: found.context,
      // The value keeps its deadline unless the caller gives `expiresMs`.
      deadline,
      // A sealed bucket replaces only the values that it has unsealed, even under last-write-wins. A guess replaces none.
      ...((versions.seal !== undefined || isGuess) && { policy: "siblings" }),
      ...(isGuess && { conditions: { guess: "change" } }),
    };
    return (this.#last = { address, found, isGuess, value, bytes, options });
  }
}

/** The values can differ under the same clock, because one may have expired. */
function isSameRecord(a: Found, b: Found): boolean {
  const facts = ({ siblings }: Found) => siblings.map(({ operation, value }) => `${operation}${value === null}`).join();
  return clocksEqual(a.clock, b.clock) && facts(a) === facts(b);
}

/** See `WriteOptions.isChecked`. `got` is undefined if the key is followed. */
function isChecked(host: BucketHost, got: Pick<Looked, "reached"> | undefined): boolean {
  return (got?.reached ?? true) && !host.device.contact.missesServer;
}

async function beforeNextTry(host: BucketHost, tries: number, { endsAt = Infinity }: Timed): Promise<void> {
  const ms = host.below(tries * CHANGE_AGAIN_MS);
  if (host.now() + ms >= endsAt) throw new TimedOutError("other devices to stop writing the key");
  await pause(host, ms);
}

/**
 * An update with a caller-supplied operation id. A retry may write different bytes than the first attempt, and two
 * values must never share an id. So each attempt is stored under its own id, which has three parts: a prefix derived
 * from the caller's id, a hash that identifies the change function, and a hash of what was read and written.
 */
class NamedUpdate<Value> {
  readonly #steps: BucketSteps<Value>;
  readonly #address: Key;
  readonly #change: Change<Value>;
  readonly #given: RequestOptions;
  readonly #operation: string;
  /** The common prefix of the ids of all attempts of this change. */
  readonly #start: string;
  readonly #use: Use;
  /** This store's last attempt before this call. */
  readonly #before: UpdateAttempt | undefined;

  /** Throws if this store has used the id for a different write. */
  constructor(steps: BucketSteps<Value>, address: Key, change: Change<Value>, given: RequestOptions) {
    const { operations } = steps.host;
    const ids = steps.host.ids();
    const operation = ids.own(parseOperation(given.operation));
    // Across tabs, a function can only be identified by its source code.
    const source = change[CHANGE_INTENT] ?? String(change).replace(/\s/g, "");
    // The intent can contain plaintext, such as the items added to a set.
    const intent = steps.versions.seal?.cipher!.digest(address, operation, source) ?? halfId(source);
    this.#steps = steps;
    this.#address = address;
    this.#change = change;
    this.#given = given;
    this.#operation = operation;
    this.#start = ids.family(operation) + ids.intentMark + intent.slice(0, ids.hashDigits);
    this.#use = useOf(steps.host, `update ${intent}`, given);
    const isRetry = operations.check(address, operation, this.#use);
    this.#before = isRetry ? operations.updateOf(address, operation) : undefined;
    if (this.#before?.differs(change as never) === true) throw new OperationReusedError(operation);
  }

  /** The id of an attempt that is a guess. */
  get guessId(): string {
    return this.#steps.host.ids().common(this.#start);
  }

  /** Whether this store, or a version in this record, has used the caller's id before. */
  isRepeatedIn({ siblings }: Found): boolean {
    const family = this.#steps.host.ids().family(this.#operation);
    return (
      this.#before !== undefined ||
      siblings.some(({ operation }) => operation.startsWith(family) || operation === this.guessId)
    );
  }

  /** The outcome of an earlier attempt, if one was stored. Throws if the key has a different write with the id. */
  async earlierOutcome(
    got: BucketGetResult<Value>,
    call: Pick<WriteOptions, "endsAt" | "draft">,
  ): Promise<{ value: Value; result: BucketPutResult } | undefined> {
    const ids = this.#steps.host.ids();
    const family = ids.family(this.#operation);
    const attempts = got.siblings.filter(({ operation }) => operation.startsWith(family));
    const made =
      attempts.find(
        ({ operation }) => operation.startsWith(this.#start) || !operation.startsWith(family + ids.intentMark),
      ) ?? got.siblings.find(({ operation }) => operation === this.guessId);
    const valueOf = (value: Uint8Array | null) =>
      this.#steps.versions.read(this.#address, [{ value, at: 0, operation: "" }]).value!;
    if (made !== undefined)
      return {
        value: valueOf(made.value),
        result: await repeat(this.#steps, this.#address, made, got, { ...this.#given, ...call }),
      };
    if (attempts.length > 0) throw new OperationReusedError(this.#operation);
    refuseOtherCalls(ids, "update", this.#operation, got.siblings);
    // If the key no longer has an acknowledged attempt, a later write has built on that attempt and replaced it.
    return this.#before?.result && { value: valueOf(this.#before.bytes), result: this.#before.result };
  }

  idOf(got: Found, bytes: Uint8Array): string {
    return this.#start + halfId(got.clock, toHex(md5Of(bytes))).slice(0, this.#steps.host.ids().hashDigits);
  }

  async record(got: Found, bytes: Uint8Array, writing: Promise<BucketPutResult | undefined>) {
    const { host, versions, encode } = this.#steps;
    const [address, first] = [this.#address, this.#change];
    const gives = (change: Change<Value>): boolean => {
      try {
        return bytesEqual(bytes, encode(address, change(versions.read(address, got.siblings).value)));
      } catch {
        return false;
      }
    };
    // Functions with the same source code may have captured different values, so compare their results. A function that
    // reads a clock or uses random numbers does not even reproduce its own result, and then nothing can be concluded.
    const differs = (change: Change<Value>) =>
      change !== first && !(CHANGE_INTENT in change) && !gives(change) && gives(first);
    const attempt: UpdateAttempt = { differs, bytes };
    host.operations.onUpdate(address, this.#operation, attempt);
    const result = await host.operations.record(address, this.#operation, this.#use, writing);
    if (result !== undefined) attempt.result = result;
    return result;
  }
}

/** One call of `create`. */
export class Creation<Value> {
  readonly #steps: BucketSteps<Value>;
  readonly #bytesOf: (address: Key) => Uint8Array;
  readonly #given: RequestOptions;

  constructor(steps: BucketSteps<Value>, bytesOf: (address: Key) => Uint8Array, given: RequestOptions) {
    this.#steps = steps;
    this.#bytesOf = bytesOf;
    this.#given = given;
  }

  plannerOf(address: Key): Planner {
    return (base) => {
      const [value, found] = [this.#bytesOf(address), this.#steps.drafts.found(address, base)];
      if (!this.#isVacant(found)) return undefined;
      return { value, options: this.#optionsOn(address, found, value, this.#named(address, value)?.operation) };
    };
  }

  run(address: Key, draft: Draft | undefined): Promise<BucketPutResult & { readonly created: boolean }> {
    const value = this.#bytesOf(address);
    const named = this.#named(address, value);
    return this.#write(address, value, draft, named).catch((error: unknown) => {
      // The coordinator knows only the stored form of the id, so rethrow with the caller's id.
      throw named && error instanceof OperationReusedError ? new OperationReusedError(named.operation) : error;
    });
  }

  async #write(address: Key, value: Uint8Array, draft: Draft | undefined, named: NamedCreation | undefined) {
    const [steps, given] = [this.#steps, this.#given];
    const { host } = steps;
    const ownId = named && host.ids().common(named.operation);
    for (let tries = 1; ; tries++) {
      const { read, endsAt } = steps.timesOfTry(given);
      let found = tries === 1 && named === undefined ? steps.drafts.followed(address, draft) : undefined;
      const got = found !== undefined && this.#isVacant(found) ? undefined : await steps.look(address, read);
      found = got ?? found!;
      if (got !== undefined) {
        const made = got.siblings.find(({ operation }) => operation === ownId);
        if (named !== undefined) refuseOtherCalls(host.ids(), "create", named.operation, got.siblings);
        if (made?.value && !bytesEqual(made.value, value)) throw new OperationReusedError(made.operation);
        if (made !== undefined)
          return { ...(await repeat(steps, address, made, got, { ...given, endsAt, draft })), created: true };
        // Another tab may have sent this call's draft.
        const isOwn = draft?.row !== undefined && draft.key === address && covers(got.clock, dotOf(draft.row));
        if (isOwn || !this.#isVacant(got)) return { ...unwritten(got), created: isOwn };
      }
      const options = this.#optionsOn(address, found, value, named?.operation);
      const asked = { ...options, endsAt, draft, isChecked: isChecked(host, got) };
      const make = tries < CHANGES_MAX ? steps.writeFirst : steps.write;
      const writing = steps.showing(address, value, asked, () => make(address, value, asked));
      const result = await (named ? host.operations.record(address, named.operation, named.use, writing) : writing);
      if (result !== undefined) return { ...result, created: true };
      // Another `create`, or the delete of the expired value, came first. The next read usually shows which.
      if (tries > 1) await beforeNextTry(host, tries, given);
    }
  }

  /** Throws if this store has used the caller's id for a different write. */
  #named(address: Key, value: Uint8Array): NamedCreation | undefined {
    const [{ host }, given] = [this.#steps, this.#given];
    if (given.operation === undefined) return undefined;
    const operation = host.ids().own(parseOperation(given.operation));
    const use = useOf(host, `create ${fingerprintOf(value)}`, given);
    host.operations.check(address, operation, use);
    return { operation, use };
  }

  #isVacant({ siblings }: Found): boolean {
    return siblings.length === 0 || (this.#steps.versions.shown(siblings).length === 0 && siblings.some(isExpiry));
  }

  #optionsOn(
    address: Key,
    { clock, context, standing }: Found,
    value: Uint8Array,
    callersId: string | undefined,
  ): Write {
    const { host, versions } = this.#steps;
    // After an expiry, the id must include the clock. Otherwise an equal value would count as a retry of the expired
    // one.
    const operation = host.ids().common(...(callersId ? [callersId] : [address, toHex(md5Of(value)), ...clock]));
    const guess = versions.showsNewest || versions.lastWriteWins ? "initial" : "initial-merged";
    // Force the "siblings" policy: last-write-wins would replace whatever was written since the read.
    return {
      ...this.#given,
      context,
      operation,
      policy: "siblings",
      ...(standing === "unknown" && { conditions: { guess } }),
    };
  }
}

interface NamedCreation {
  readonly operation: string;
  readonly use: Use;
}

/** Resends the version from an earlier attempt to get it acknowledged, unless it has expired. */
async function repeat<Value>(
  { write }: BucketSteps<Value>,
  address: Key,
  { value, operation, expiresAt: deadline }: ReadSibling,
  got: Omit<Kept<GetResult>, "values">,
  { expiresMs: _, ...given }: WriteOptions,
): Promise<BucketPutResult> {
  return value === null ? unwritten(got) : write(address, value, { ...given, operation, context: undefined, deadline });
}

function unwritten({ context, siblings, report, reached, local }: Omit<Kept<GetResult>, "values">): BucketPutResult {
  return { context, siblings: siblings.length, report, reached, ...(local && { local }) };
}

function useOf(host: BucketHost, what: string, { expiresMs = Infinity }: RequestOptions): Use {
  const at = host.wall();
  return { what, at, ...expiring(at + expiresMs) };
}
