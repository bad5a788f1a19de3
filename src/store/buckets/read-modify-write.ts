/** `Bucket.update` and `Bucket.create`: writes that depend on a read, and retry if another device wrote first. */

import type { BucketGetResult, BucketPutResult, GetResult, ReadSibling } from "../../api.ts";
import { bytesEqual, toHex } from "../../base/bytes.ts";
import { OperationReusedError, TimedOutError } from "../../base/errors.ts";
import { md5Of } from "../../base/md5.ts";
import type { RequestOptions as CallOptions } from "../call-options.ts";
import type { Key, Millis } from "../../core/protocol/identifiers.ts";
import { parseOperation } from "../../driver/request.ts";
import { expiring } from "../expiry.ts";
import { CHANGE_INTENT } from "../extension-host.ts";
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
type Change<Value> = ((value: Value | undefined) => Value) & { readonly [CHANGE_INTENT]?: unknown };

/** The single-key operations that `bucket.ts` provides. */
export interface BucketSteps<Value> {
  readonly host: BucketHost;
  readonly versions: VersionReader<Value>;
  /** Returns the bytes to store, which are sealed if the bucket is. */
  readonly encode: (address: Key, value: Value) => Uint8Array;
  /** What a read returns for a value that was stored as these bytes. A schema may have changed the value. */
  readonly shownAs: (address: Key, value: Value, bytes: Uint8Array) => Value;
  /** The read options and write deadline for one attempt. Without `timeoutMs`, each attempt gets the default. */
  readonly timesOfTry: (given: RequestOptions) => Timed & { readonly read: ReadOptions };
  readonly look: (address: Key, asked: ReadOptions) => Promise<Kept<GetResult>>;
  readonly read: (address: Key, asked: ReadOptions) => Promise<BucketGetResult<Value>>;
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

export async function update<Value>(
  steps: BucketSteps<Value>,
  address: Key,
  change: Change<Value>,
  given: RequestOptions,
): Promise<{ value: Value; result: BucketPutResult }> {
  const { host, versions } = steps;
  const named = given.operation === undefined ? undefined : new NamedUpdate(steps, address, change, given);
  for (let tries = 1; ; tries++) {
    const { read, endsAt } = steps.timesOfTry(given);
    const got = await steps.read(address, read);
    const earlier = await named?.earlierOutcome(got, endsAt);
    if (earlier !== undefined) return earlier;
    const value = change(got.value);
    const bytes = steps.encode(address, value);
    const operation = named?.idOf(got, bytes) ?? host.newOperation();
    // The value keeps its deadline unless the caller gives `expiresMs`.
    const asked = { ...given, endsAt, operation, context: got.context, deadline: got.expiresAt };
    // A sealed bucket replaces only the values that it has unsealed, even under last-write-wins.
    if (versions.seal) asked.policy = "siblings";
    const make = versions.showsNewest && tries < CHANGES_MAX ? steps.writeFirst : steps.write;
    const writing = steps.showing(address, bytes, asked, () => make(address, bytes, asked));
    const result = await (named?.record(got, bytes, writing) ?? writing);
    if (result !== undefined) return { value: steps.shownAs(address, value, bytes), result };
    await beforeNextTry(host, tries, given);
  }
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

  /** The outcome of an earlier attempt, if one was stored. Throws if the key has a different write with the id. */
  async earlierOutcome(
    got: BucketGetResult<Value>,
    endsAt: Millis | undefined,
  ): Promise<{ value: Value; result: BucketPutResult } | undefined> {
    const ids = this.#steps.host.ids();
    const family = ids.family(this.#operation);
    const attempts = got.siblings.filter(({ operation }) => operation.startsWith(family));
    const made = attempts.find(
      ({ operation }) => operation.startsWith(this.#start) || !operation.startsWith(family + ids.intentMark),
    );
    const valueOf = (value: Uint8Array | null) =>
      this.#steps.versions.read(this.#address, [{ value, at: 0, operation: "" }]).value!;
    if (made !== undefined)
      return {
        value: valueOf(made.value),
        result: await repeat(this.#steps, this.#address, made, got, { ...this.#given, endsAt }),
      };
    if (attempts.length > 0) throw new OperationReusedError(this.#operation);
    refuseOtherCalls(ids, "update", this.#operation, got.siblings);
    // If the key no longer has an acknowledged attempt, a later write has built on that attempt and replaced it.
    return this.#before?.result && { value: valueOf(this.#before.bytes), result: this.#before.result };
  }

  idOf(got: GetResult | BucketGetResult<Value>, bytes: Uint8Array): string {
    return this.#start + halfId(got.clock, toHex(md5Of(bytes))).slice(0, this.#steps.host.ids().hashDigits);
  }

  async record(got: BucketGetResult<Value>, bytes: Uint8Array, writing: Promise<BucketPutResult | undefined>) {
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

export async function create<Value>(
  steps: BucketSteps<Value>,
  address: Key,
  value: Uint8Array,
  given: RequestOptions,
): Promise<BucketPutResult & { readonly created: boolean }> {
  if (given.operation === undefined) return createAs(steps, address, value, given, undefined);
  const { operations } = steps.host;
  const operation = steps.host.ids().own(parseOperation(given.operation));
  const use = useOf(steps.host, `create ${fingerprintOf(value)}`, given);
  operations.check(address, operation, use);
  return createAs(steps, address, value, given, { operation, use }).catch((error: unknown) => {
    // The coordinator knows only the stored form of the id, so rethrow with the caller's id.
    throw error instanceof OperationReusedError ? new OperationReusedError(operation) : error;
  });
}

async function createAs<Value>(
  steps: BucketSteps<Value>,
  address: Key,
  value: Uint8Array,
  given: RequestOptions,
  named: { readonly operation: string; readonly use: Use } | undefined,
): Promise<BucketPutResult & { readonly created: boolean }> {
  const { host, versions } = steps;
  const ownId = named && host.ids().common(named.operation);
  for (let tries = 1; ; tries++) {
    const { read, endsAt } = steps.timesOfTry(given);
    const got = await steps.look(address, read);
    const { siblings, clock, context } = got;
    const made = siblings.find(({ operation }) => operation === ownId);
    if (named !== undefined) refuseOtherCalls(host.ids(), "create", named.operation, siblings);
    if (made?.value && !bytesEqual(made.value, value)) throw new OperationReusedError(made.operation);
    if (made !== undefined)
      return { ...(await repeat(steps, address, made, got, { ...given, endsAt })), created: true };
    const isVacant = siblings.length === 0 || (versions.shown(siblings).length === 0 && siblings.some(isExpiry));
    if (!isVacant) return { ...unwritten(got), created: false };
    // After an expiry, the id must include the clock. Otherwise an equal value would count as a retry of the expired
    // one.
    const operation = ownId ?? host.ids().common(address, toHex(md5Of(value)), ...clock);
    // Force the "siblings" policy: last-write-wins would replace whatever was written since the read.
    const asked = { ...given, endsAt, context, operation, policy: "siblings" } as const;
    const make = tries < CHANGES_MAX ? steps.writeFirst : steps.write;
    const writing = steps.showing(address, value, asked, () => make(address, value, asked));
    const result = await (named ? host.operations.record(address, named.operation, named.use, writing) : writing);
    if (result !== undefined) return { ...result, created: true };
    // Another `create`, or the delete of the expired value, came first. The next read usually shows which.
    if (tries > 1) await beforeNextTry(host, tries, given);
  }
}

/** Resends the version from an earlier attempt to get it acknowledged, unless it has expired. */
async function repeat<Value>(
  { write }: BucketSteps<Value>,
  address: Key,
  { value, operation, expiresAt: deadline }: ReadSibling,
  got: Omit<Kept<GetResult>, "values">,
  { expiresMs: _, ...given }: RequestOptions,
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
