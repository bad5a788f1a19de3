/**
 * `store.get`, `put` and `delete`, which work on bytes, and their steps, which buckets also use. The arguments are
 * validated here, the driver (`host/driver/driver.ts`) passes them to the node (`core/node.ts`), and the node
 * coordinates or forwards the request.
 */

import type { GetOptions, GetResult, PutOptions, PutResult, Store, StoreEvents } from "../api.ts";
import { toHex } from "../../base/bytes.ts";
import { assertAdmitted, assertAllowed } from "./access/store-access.ts";
import { withCheckedContext } from "../offline/context-checks.ts";
import type { BucketHost } from "./buckets/bucket-host.ts";
import type { Acknowledged, Got, ReadOptions, SendOptions, WriteOptions, WriteTerms } from "../offline/request-host.ts";
import { requestOptions } from "./call-options.ts";
import { clientKey } from "./canary.ts";
import { type Key, type OperationId, VALUE_BYTES_MAX } from "../../core/dynamo/protocol/identifiers.ts";
import type { ClientWrite } from "../../core/dynamo/protocol/message.ts";
import { checkQuorum, parseOperation, parseValue } from "../../host/driver/request.ts";
import type { Deadline } from "../../host/driver/time-limit.ts";
import { expiryOf, readableAt, withDeadline } from "../values/expiry.ts";
import { heldToQuorum } from "./firm-quorums.ts";
import { loneServerFor } from "./lone-requests.ts";
import type { Listeners } from "./listeners.ts";
import type { StoreHost } from "./parts.ts";
import { copyOfDot, copyOfSibling } from "./sibling-copies.ts";
import { decodeContext, encodeContext } from "../../host/wire/context.ts";

export class RawCalls {
  readonly #store: Pick<Store, "preferenceList">;
  readonly #host: StoreHost;
  readonly #listeners: Listeners<StoreEvents>;
  readonly #buckets: () => BucketHost;

  constructor(
    store: Pick<Store, "preferenceList">,
    host: StoreHost,
    listeners: Listeners<StoreEvents>,
    buckets: () => BucketHost,
  ) {
    this.#store = store;
    this.#host = host;
    this.#listeners = listeners;
    this.#buckets = buckets;
  }

  async get(key: string | Uint8Array, options?: GetOptions): Promise<GetResult> {
    const parsed = clientKey(key);
    const asked: ReadOptions = requestOptions("get", options);
    const server = loneServerFor(this.#store, this.#host.driver().view, parsed, asked);
    if (server === undefined) return this.getKey(parsed, asked);
    const got = await this.getKey(parsed, { ...asked, r: 1 });
    // The other server may have just returned, and answered first with outdated data.
    return got.report.answered.includes(server) ? { ...got, reached: false } : this.getKey(parsed, asked);
  }

  /** Reads a key that is already parsed. */
  async getKey(key: Key, options: ReadOptions): Promise<GetResult> {
    assertAdmitted(this.#host);
    return this.resultOf(key, await this.read(key, options));
  }

  read(key: Key, options: ReadOptions): Promise<Got> {
    const quorum = {
      r: checkQuorum("r", options.r, this.#host.n()),
      pr: checkQuorum("pr", options.pr, this.#host.n()),
    };
    this.#host.assertOpen();
    assertAllowed(this.#host, "read", key);
    const driver = this.#host.driver();
    return heldToQuorum("get", driver.view, key, quorum, driver.get(key, quorum, timeLimitOf(options), options.signal));
  }

  resultOf(key: Key, { set, first, report }: Got): GetResult {
    const context = encodeContext({ key, clock: set.clock, first });
    if (set.siblings.length > 1) this.#listeners.tell("siblings", { key, siblings: set.siblings.length });
    this.#buckets().expired.onRead(key, set);
    const wall = this.#host.expiry().reading();
    const siblings = set.siblings.map((sibling) => readableAt(wall, copyOfSibling(sibling)));
    const clock = set.clock.map(copyOfDot);
    const live = siblings.filter(({ value }) => value !== null);
    return { values: live.map(({ value }) => value!), siblings, clock, context, report, ...expiryOf(live) };
  }

  async put(key: string | Uint8Array, value: Uint8Array, options?: PutOptions): Promise<PutResult> {
    const bytes = parseValue(value);
    return this.#putAsCaller(clientKey(key), bytes, requestOptions("put", options));
  }

  async delete(key: string | Uint8Array, options?: PutOptions): Promise<PutResult> {
    return this.#putAsCaller(clientKey(key), null, requestOptions("delete", options));
  }

  #putAsCaller(key: Key, value: Uint8Array | null, options: WriteOptions): Promise<PutResult> {
    const put = (left: WriteOptions) => {
      const asked = { ...left, isCallersId: true };
      if (loneServerFor(this.#store, this.#host.driver().view, key, left) === undefined)
        return this.putKey(key, value, asked);
      return this.putKey(key, value, { ...asked, w: 1 }).then((result) => ({ ...result, reached: false }));
    };
    return this.#host.guest()?.doubt?.hold(options, put) ?? put(options);
  }

  /** Writes a key that is already parsed. Null deletes it. */
  async putKey(
    key: Key,
    value: Uint8Array | null,
    options: WriteOptions,
    terms: WriteTerms = { at: this.#host.wall() },
  ): Promise<PutResult> {
    const { write, prefer } = this.prepare(key, value, options, terms);
    assertAdmitted(this.#host);
    const isCallersId = options.operation !== undefined && options.isCallersId === true;
    const { timeoutMs, endsAt, signal, isChecked } = options;
    const asked = { prefer, timeoutMs, endsAt, signal, isCallersId, isChecked };
    const { clock, siblings, report } = await this.send(key, write, asked);
    return { context: encodeContext({ key, clock, first: report.coordinator }), siblings, report };
  }

  /** Validates a write, and decodes from its context what it replaces. */
  prepare(key: Key, value: Uint8Array | null, options: WriteOptions, { at, siblingsMax }: WriteTerms) {
    const w = checkQuorum("w", options.w, this.#host.n());
    const pw = checkQuorum("pw", options.pw, this.#host.n());
    const dw = checkQuorum("dw", options.dw, this.#host.n());
    const id =
      options.operation === undefined
        ? (toHex(this.#host.parts().random(16)) as OperationId)
        : parseOperation(options.operation);
    const operation = this.#host.guest()?.operation(id) ?? id;
    const context = options.context === undefined ? undefined : decodeContext(key, options.context);
    const deadline =
      options.expiresMs === undefined ? options.deadline : at + this.#host.expiry().behindMs() + options.expiresMs;
    const bytes = value && withDeadline(value, deadline);
    // Only an update that shrinks a merged value gets here with one that is over the limit already.
    const stored = bytes === value || value!.length > VALUE_BYTES_MAX ? bytes : parseValue(bytes);
    assertAllowed(this.#host, "write", key, stored?.length);
    const { policy, actor } = options;
    const write = { value: stored, context: context?.clock ?? [], operation, at, siblingsMax, w, pw, dw, policy };
    return { write: actor === undefined ? write : { ...write, actor }, prefer: context?.first };
  }

  send(key: Key, write: ClientWrite, options: SendOptions): Promise<Acknowledged> {
    this.#host.assertOpen();
    const { prefer, signal, isCallersId = false } = options;
    const put = { key, write, prefer, timeoutMs: timeLimitOf(options), signal };
    const { device, operations } = this.#buckets();
    const sending = operations.send(put, isCallersId, (sent) => {
      const attempt = (final: ClientWrite) => {
        const driver = this.#host.driver();
        return heldToQuorum(
          "put",
          driver.view,
          key,
          final,
          driver.put(key, final, sent.prefer, sent.timeoutMs, signal),
        );
      };
      return device.stamps.send(
        key,
        device.withNamedDot(key, write),
        options.restamped,
        (stamped) => withCheckedContext(this.#buckets(), key, stamped, options)?.then(attempt) ?? attempt(stamped),
      );
    });
    device.keepReceipt(key, write, sending);
    return sending;
  }
}

function timeLimitOf({ timeoutMs, endsAt }: SendOptions): Deadline | number | undefined {
  return endsAt ?? timeoutMs;
}
