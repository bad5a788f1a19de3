/**
 * An update with a caller-supplied operation id. A retry may write different bytes than the first attempt, and two
 * values must never share an id. So each attempt is stored under its own id, which has three parts: a prefix derived
 * from the caller's id, a hash that identifies the change function, and a hash of what was read and written.
 */

import type { BucketPutResult } from "../../api.ts";
import { bytesEqual, toHex } from "../../../base/bytes.ts";
import { OperationReusedError } from "../../../base/errors.ts";
import { md5Of } from "../../../base/md5.ts";
import type { Key } from "../../../core/dynamo/protocol/identifiers.ts";
import { parseOperation } from "../../../host/driver/request.ts";
import type { Looked } from "../../offline/device-reads.ts";
import { type Trace, isTraceIn } from "../../offline/update-bases.ts";
import { halfId } from "../../values/version-order.ts";
import type { Change } from "../change-traits.ts";
import { CHANGE_INTENT } from "../extension-host.ts";
import { type UpdateAttempt, type Use, refuseOtherCalls, useNow } from "./operation-uses.ts";
import {
  type BucketSteps,
  type Found,
  type Plan,
  type RequestOptions,
  repeat,
  resultWithoutWrite,
} from "./write-call.ts";

export class NamedUpdate<Value> {
  readonly address: Key;
  /** True once this call has sent an attempt. */
  isUsed = false;
  readonly #steps: BucketSteps<Value>;
  readonly #change: Change<Value>;
  readonly #given: RequestOptions;
  readonly #operation: string;
  /** The common prefix of the ids of all attempts of this change. */
  readonly start: string;
  /** The dots of this device's earlier calls with the id. */
  readonly traces: readonly Trace[];
  readonly #use: Use;
  /** This store's last attempt before this call. */
  readonly #before: UpdateAttempt | undefined;

  /** Throws if this store has used the id for a different write. The device's `traces` change when this call plans. */
  constructor(
    steps: BucketSteps<Value>,
    address: Key,
    change: Change<Value>,
    given: RequestOptions,
    traces?: readonly Trace[],
  ) {
    const { operations } = steps.host;
    const ids = steps.host.ids();
    const operation = ids.own(parseOperation(given.operation));
    // Across tabs, a function can only be identified by its source code.
    const source = change[CHANGE_INTENT] ?? String(change).replace(/\s/g, "");
    // The intent can contain plaintext, such as the items added to a set.
    const intent = steps.versions.seal?.cipher!.digest(address, operation, source) ?? halfId(source);
    this.#steps = steps;
    this.address = address;
    this.#change = change;
    this.#given = given;
    this.#operation = operation;
    this.start = ids.family(operation) + ids.intentMark + intent.slice(0, ids.hashDigits);
    this.traces = traces ?? steps.host.device.named.tracesOf(address, this.start);
    this.#use = useNow(steps.host, `update ${intent}`, given);
    const isRetry = operations.check(address, operation, this.#use);
    this.#before = isRetry ? operations.updateOf(address, operation) : undefined;
    if (this.#before?.differs(change as never) === true) throw new OperationReusedError(operation);
  }

  /** The id of an attempt that is a guess. */
  get guessId(): string {
    return this.#steps.host.ids().common(this.start);
  }

  /** What an earlier attempt has written, if this record or this store knows of one. */
  attemptIn(found: Found): { readonly value: Uint8Array | null } | undefined {
    return this.#storedIn(found) ?? (this.#before?.result ? { value: this.#before.bytes } : this.#successorIn(found));
  }

  /** The outcome of an earlier attempt, if one was stored. Throws if the key has a different write with the id. */
  earlier(got: Looked): { bytes: Uint8Array | null; outcome: Plan | BucketPutResult } | undefined {
    const made = this.#storedIn(got);
    if (made !== undefined) return { bytes: made.value, outcome: repeat(made, got, this.#given) };
    // If the key no longer has an acknowledged attempt, a later write has built on that attempt and replaced it.
    if (this.#before?.result) return { bytes: this.#before.bytes, outcome: this.#before.result };
    const successor = this.#successorIn(got);
    return successor && { bytes: successor.value, outcome: resultWithoutWrite(got) };
  }

  /** The key's value, if it descends from an attempt of an earlier page, whose own result is no longer known. */
  #successorIn({ clock, siblings }: Found): { readonly value: Uint8Array | null } | undefined {
    if (!this.traces.some((trace) => isTraceIn(clock, trace))) return undefined;
    return { value: this.#steps.versions.shown(siblings)[0]?.value ?? null };
  }

  #storedIn({ siblings }: Found): Found["siblings"][number] | undefined {
    const ids = this.#steps.host.ids();
    const family = ids.family(this.#operation);
    const attempts = siblings.filter(({ operation }) => operation.startsWith(family));
    const made =
      attempts.find(
        ({ operation }) => operation.startsWith(this.start) || !operation.startsWith(family + ids.intentMark),
      ) ?? siblings.find(({ operation }) => operation === this.guessId);
    if (made !== undefined) return made;
    if (attempts.length > 0) throw new OperationReusedError(this.#operation);
    refuseOtherCalls(ids, "update", this.#operation, siblings);
    return undefined;
  }

  idOf(got: Found, bytes: Uint8Array): string {
    return this.start + halfId(got.clock, toHex(md5Of(bytes))).slice(0, this.#steps.host.ids().hashDigits);
  }

  /** `last` returns the call's last result, and the record that it was computed from. */
  async record(last: () => { found: Found; bytes: Uint8Array } | undefined, writing: Promise<BucketPutResult>) {
    const { operations } = this.#steps.host;
    let result: BucketPutResult | undefined;
    this.isUsed = true;
    try {
      return (result = await operations.record(this.address, this.#operation, this.#use, writing));
    } finally {
      const attempt = last();
      if (attempt)
        operations.onUpdate(this.address, this.#operation, {
          ...this.#attemptOf(attempt.found, attempt.bytes),
          ...(result && { result }),
        });
    }
  }

  #attemptOf(got: Found, bytes: Uint8Array): UpdateAttempt {
    const { versions, encode, sealed } = this.#steps;
    const address = this.address;
    const first = this.#change;
    const gives = (change: Change<Value>): boolean => {
      try {
        return bytesEqual(bytes, sealed(address, encode(address, change(versions.read(address, got.siblings).value))));
      } catch {
        return false;
      }
    };
    // Functions with the same source code may have captured different values, so compare their results. A function that
    // reads a clock or uses random numbers does not even reproduce its own result, and then nothing can be concluded.
    const differs = (change: Change<Value>) =>
      change !== first && !(CHANGE_INTENT in change) && !gives(change) && gives(first);
    return { differs, bytes };
  }
}
