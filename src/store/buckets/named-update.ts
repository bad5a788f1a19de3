/**
 * An update with a caller-supplied operation id. A retry may write different bytes than the first attempt, and two
 * values must never share an id. So each attempt is stored under its own id, which has three parts: a prefix derived
 * from the caller's id, a hash that identifies the change function, and a hash of what was read and written.
 */

import type { BucketGetResult, BucketPutResult } from "../../api.ts";
import { bytesEqual, toHex } from "../../base/bytes.ts";
import { OperationReusedError } from "../../base/errors.ts";
import { md5Of } from "../../base/md5.ts";
import type { Key } from "../../core/protocol/identifiers.ts";
import { parseOperation } from "../../driver/request.ts";
import { CHANGE_INTENT } from "../extension-host.ts";
import type { Found } from "./bucket-drafts.ts";
import { type UpdateAttempt, type Use, refuseOtherCalls } from "./operation-uses.ts";
import type { WriteOptions } from "./request-host.ts";
import { halfId } from "./versions.ts";
import { type BucketSteps, type Change, type RequestOptions, repeat, useOf } from "./read-modify-write.ts";

export class NamedUpdate<Value> {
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
