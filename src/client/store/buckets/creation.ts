/** `Bucket.create`: a write of an initial value, on condition that the key has none. */

import type { BucketPutResult } from "../../api.ts";
import { bytesEqual, toHex } from "../../../base/bytes.ts";
import { OperationReusedError } from "../../../base/errors.ts";
import { md5Of } from "../../../base/md5.ts";
import type { Key } from "../../../core/dynamo/protocol/identifiers.ts";
import { parseOperation } from "../../../host/driver/request.ts";
import type { Looked } from "../../offline/device-reads.ts";
import type { Terms } from "../../offline/draft.ts";
import { isExpiry } from "../../values/version-order.ts";
import { type Use, fingerprintOf, refuseOtherCalls, useNow } from "./operation-uses.ts";
import {
  type BucketSteps,
  type Found,
  type Plan,
  type RequestOptions,
  type WriteCall,
  contextOf,
  repeat,
} from "./write-call.ts";

const ARGUMENTS_MAX = 16_384;

export class Creation<Value> implements WriteCall {
  /** Whether the key has got this call's value, going by the last plan. */
  isCreated = false;
  readonly #steps: BucketSteps<Value>;
  readonly #plain: Uint8Array;
  readonly #given: RequestOptions;
  /** Decided once, so that the same record gives the same write. */
  #guessedAt: number | undefined;

  constructor(steps: BucketSteps<Value>, plain: Uint8Array, given: RequestOptions) {
    this.#steps = steps;
    this.#plain = plain;
    this.#given = given;
  }

  termsOf(): Terms {
    return { kind: "create", reads: "if-unsure" };
  }

  plan(address: Key, found: Found): Plan | undefined {
    const { host, versions, sealed } = this.#steps;
    const value = sealed(address, this.#plain);
    const callersId = this.#named(address)?.operation;
    if (versions.seal) versions.unsealed(address, found.siblings);
    this.isCreated = this.#isVacant(found);
    if (this.isCreated) return { value, options: this.#optionsForNewKey(address, found, value, callersId) };
    const made = callersId && found.siblings.find(({ operation }) => operation === host.ids().common(callersId));
    if (made && made.value && !bytesEqual(made.value, value)) throw new OperationReusedError(callersId);
    this.isCreated = Boolean(made);
    return undefined;
  }

  earlier(address: Key, got: Looked): Plan | BucketPutResult | undefined {
    const ids = this.#steps.host.ids();
    const named = this.#named(address);
    if (named === undefined) return undefined;
    refuseOtherCalls(ids, "create", named.operation, got.siblings);
    const made = got.siblings.find(({ operation }) => operation === ids.common(named.operation));
    if (made === undefined) return undefined;
    // This throws if the version has another value.
    this.plan(address, got);
    return repeat(made, got, this.#given);
  }

  record(address: Key, writing: Promise<BucketPutResult>): Promise<BucketPutResult> {
    const named = this.#named(address);
    if (named === undefined) return writing;
    return this.#steps.host.operations.record(address, named.operation, named.use, writing).catch((error: unknown) => {
      // The coordinator knows only the stored form of the id, so rethrow with the caller's id.
      throw error instanceof OperationReusedError ? new OperationReusedError(named.operation) : error;
    });
  }

  /** Throws if this store has used the caller's id for a different write. */
  #named(address: Key): NamedCreation | undefined {
    const { host } = this.#steps;
    const given = this.#given;
    if (given.operation === undefined) return undefined;
    const operation = host.ids().own(parseOperation(given.operation));
    const use = useNow(host, `create ${fingerprintOf(this.#steps.sealed(address, this.#plain))}`, given);
    host.operations.check(address, operation, use);
    return { operation, use };
  }

  #isVacant({ siblings }: Found): boolean {
    return siblings.length === 0 || (this.#steps.versions.shown(siblings).length === 0 && siblings.some(isExpiry));
  }

  #optionsForNewKey(
    address: Key,
    { clock, standing, siblings }: Found,
    value: Uint8Array,
    callersId: string | undefined,
  ): Plan["options"] {
    const { host, versions } = this.#steps;
    // After an expiry, the id must include the clock. Otherwise an equal value would count as a retry of the expired
    // one.
    // A very long clock would overflow the stack as a list of arguments.
    const seen = clock.length > ARGUMENTS_MAX ? [clock] : clock;
    const id = host.ids().common(...(callersId ? [callersId] : [address, toHex(md5Of(value)), ...seen]));
    const guess = versions.showsNewest || versions.lastWriteWins ? "initial" : "initial-merged";
    const isRanked = guess === "initial" && callersId === undefined;
    this.#guessedAt ??= isRanked ? host.guesses.after(versions, siblings, host.device.contact.doubt.makesGuesses) : 0;
    host.guesses.remember(address, this.#guessedAt);
    const operation = host.ids().guessed(id, this.#guessedAt);
    // Force the "siblings" policy: last-write-wins would replace whatever was written since the read.
    return {
      ...this.#given,
      context: contextOf(host, address, clock),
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
