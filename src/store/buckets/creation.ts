/** `Bucket.create`: a write of an initial value, on condition that the key has none. */

import type { BucketPutResult } from "../../api.ts";
import { bytesEqual, toHex } from "../../base/bytes.ts";
import { OperationReusedError } from "../../base/errors.ts";
import { md5Of } from "../../base/md5.ts";
import type { Key } from "../../core/protocol/identifiers.ts";
import { covers } from "../../core/replica/dvvset.ts";
import { parseOperation } from "../../driver/request.ts";
import type { Draft, Planner } from "../../offline/draft.ts";
import { dotOf } from "../../offline/outbox-row.ts";
import type { Found } from "./bucket-drafts.ts";
import { type Use, fingerprintOf, refuseOtherCalls } from "./operation-uses.ts";
import { isExpiry } from "./versions.ts";
import {
  type BucketSteps,
  CHANGES_MAX,
  type RequestOptions,
  type Write,
  beforeNextTry,
  isChecked,
  repeat,
  unwritten,
  useOf,
} from "./read-modify-write.ts";

const ARGUMENTS_MAX = 16_384;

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
    // A guest may have lost its right, and with it its draft, while the call waited for its turn.
    host.guest()?.assertAllowed("write", address);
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
    // A very long clock would overflow the stack as a list of arguments.
    const seen = clock.length > ARGUMENTS_MAX ? [clock] : clock;
    const operation = host.ids().common(...(callersId ? [callersId] : [address, toHex(md5Of(value)), ...seen]));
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
