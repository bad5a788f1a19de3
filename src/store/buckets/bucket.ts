/**
 * Keys under one name with one type of value. A bucket encodes and decodes values, and writes with the context of what
 * was read. `api/buckets.ts` explains the options.
 */

import type { Bucket, BucketOptions, BucketPutResult, Context, GetResult } from "../../api.ts";
import { OperationReusedError, QuorumError, TooManySiblingsError } from "../../base/errors.ts";
import { type RequestCall, type RequestOptions, bucketOptions, requestOptions } from "../call-options.ts";
import { defaultConfig } from "../../core/protocol/config.ts";
import type { Key } from "../../core/protocol/identifiers.ts";
import { type Clock, descends, joinClocks } from "../../core/replica/dvvset.ts";
import { FUNCTION, TEXT, parseArgument } from "../../driver/arguments.ts";
import { parseValue } from "../../driver/request.ts";
import { expiring } from "../expiry.ts";
import { decodeContext, encodeContext } from "../../wire/context.ts";
import type { BucketHost } from "./bucket-host.ts";
import { BucketLists } from "./bucket-lists.ts";
import { type Kept, REQUEST_MS, endOf } from "./kept-requests.ts";
import { type KeyForms, formsOf } from "./key-forms.ts";
import { type BucketSteps, type Write, create, update } from "./read-modify-write.ts";
import type { ReadOptions, Timed, WriteOptions } from "./request-host.ts";
import { VersionReader } from "./versions.ts";
import { watchKey } from "./watch.ts";

/** See `Store.bucket`. */
export function makeBucket<Value>(
  host: BucketHost,
  name: string,
  given: Partial<BucketOptions<Value>> | undefined,
): Bucket<Value> {
  parseArgument("The bucket's name", name, TEXT, "Nothing was sent.");
  const options = bucketOptions(given);
  const { codec, reconcile: _, conflicts: __, overwrites, deletesAll, offline, keys, ...quorums } = options;
  const versions = new VersionReader(host, name, options);
  const lists = new BucketLists(host, name, options, versions);
  /** Copies the bytes, because the codec may use its buffer again. */
  const encode = (value: Value): Uint8Array => parseValue(codec.encode(value));

  /** A caller's time limit begins with the call. */
  const optionsOf = (call: RequestCall, given: unknown): RequestOptions & Timed => {
    // `keys.map(bucket.get)` passes the index as the second argument. Treat it as no options.
    const asked = requestOptions(call, typeof given === "number" ? undefined : given);
    return asked.timeoutMs === undefined || call === "watch" ? asked : timed(asked);
  };

  /** The default limit begins when a call has its turn, so that a long queue of calls on one key does not fail. */
  const timed = <Asked extends ReadOptions>(asked: Asked): Asked => ({
    ...asked,
    endsAt: endOf(host, asked, offline === "keep" ? REQUEST_MS : defaultConfig.requestTimeoutMs),
  });

  /** For a read that may fail without ending the call: it leaves half of the time to what follows. */
  const halved = (asked: ReadOptions): ReadOptions => ({ ...asked, endsAt: (host.now() + timed(asked).endsAt!) / 2 });

  /** A read for the bucket's own needs: the caller does not see it. */
  const look = async (address: Key, asked: ReadOptions, needsValue = true): Promise<Kept<GetResult>> => {
    const all = { ...quorums, ...asked };
    if (offline === "keep") return host.kept.get(address, all, needsValue);
    return { ...(await host.get(address, all)), reached: true };
  };

  const read = async (address: Key, asked: ReadOptions) => {
    // The bucket's deadline is that of the value that it shows, not that of all siblings.
    const { expiresAt: _all, ...got } = await look(address, asked);
    if (overwrites === "seen") host.seen.add(address, clockOf(address, got.context));
    return { ...got, ...versions.read(address, got.siblings) };
  };

  /** A write goes on if nothing can be read: it then stands beside what is there. */
  const lookBeforeWrite = (address: Key, asked: ReadOptions, needsValue = false): Promise<GetResult | undefined> =>
    look(address, halved(asked), needsValue).catch((error: unknown) => {
      if (offline === "keep" && error instanceof QuorumError) return undefined;
      throw error;
    });

  const isKnown = (address: Key): boolean => (host.seen.of(address)?.clock.length ?? 0) > 0;

  /** The form in which the key is stored. */
  const addressOf = async ({ all, fresh }: KeyForms, asked: ReadOptions, find = lookBeforeWrite): Promise<Key> => {
    if (all.length > 1)
      for (const form of all) if (isKnown(form) || ((await find(form, asked))?.clock.length ?? 0) > 0) return form;
    return fresh;
  };

  /** What a write without a context replaces. */
  const seenContext = async (address: Key, asked: ReadOptions): Promise<Context> => {
    const seen = host.seen.of(address);
    const got = seen?.unplaced.length === 0 ? undefined : await lookBeforeWrite(address, asked);
    if (got !== undefined && seen === undefined) host.seen.add(address, got.clock);
    else if (got !== undefined) host.seen.place(address, got.siblings);
    return encodeContext({ key: address, clock: host.seen.of(address)?.clock ?? [], first: host.self() });
  };

  /**
   * What a delete without a context replaces: all that a read finds now. A tombstone beside a value that this store has
   * not seen would delete nothing for readers that merge values, or whose clocks date the value later.
   */
  const deleteContext = async (address: Key, asked: Write): Promise<Context> => {
    // A retry must not remove what others have written since its first attempt.
    const firstAttempt = host.operations.contextOf(address, asked.operation);
    const got = firstAttempt === undefined ? await lookBeforeDelete(address, asked) : undefined;
    const clock = firstAttempt ?? joinClocks(got?.clock ?? [], host.seen.of(address)?.clock ?? []);
    return encodeContext({ key: address, clock, first: host.self() });
  };

  /** One replica is enough for this read: the quorum of the write decides whether the delete succeeds. */
  const lookBeforeDelete = (address: Key, asked: ReadOptions): Promise<GetResult | undefined> =>
    lookBeforeWrite(address, asked, true).catch((error: unknown) => {
      if (!(error instanceof QuorumError)) throw error;
      // Under last-write-wins a delete needs no context.
      return versions.lastWriteWins ? undefined : look(address, { ...halved(asked), r: 1, pr: 0 });
    });

  const write = async (address: Key, value: Uint8Array | null, asked: Write, siblingsMax?: number) => {
    const all = { ...quorums, ...asked };
    const before = clockOf(address, all.context);
    const terms = { at: host.wall(), siblingsMax };
    const putOrFail = async (): Promise<BucketPutResult> => {
      const result = await host.put(address, value, all, terms);
      return { ...result, reached: result.report.answered.length >= host.device.contact.writersOf(address, all.w) };
    };
    let clock = before;
    let isOwn = true;
    try {
      const result = await (offline === "keep" ? host.kept.put(address, value, all, terms) : putOrFail());
      clock = clockOf(address, result.context);
      return result;
    } catch (error) {
      // The version with this id is then another write, which this store has not seen.
      isOwn = !(error instanceof OperationReusedError);
      throw error;
    } finally {
      if (overwrites === "seen" && isOwn) host.seen.add(address, clock, descends(before, clock) ? [all.operation] : []);
    }
  };

  /** Writes only if nobody has written since the read. The first owner sees which of two writes came first. */
  const writeFirst = (address: Key, value: Uint8Array, asked: Write): Promise<BucketPutResult | undefined> => {
    const clock = clockOf(address, asked.context);
    const context = encodeContext({ key: address, clock, first: host.firstOwner(address) });
    return write(address, value, { ...asked, context }, 1).catch((error: unknown) => {
      if (error instanceof TooManySiblingsError) return undefined;
      throw error;
    });
  };

  /** Live values show the write while `work` makes it, and until the members tell of it. */
  const showing = async <Result extends BucketPutResult | undefined>(
    address: Key,
    value: Uint8Array | null,
    { operation, expiresMs, deadline }: Write,
    work: () => Promise<Result>,
  ): Promise<Result> => {
    const at = host.wall();
    const expiry = expiring(expiresMs === undefined ? deadline : at + expiresMs);
    const ended = host.followed.writes(address, { value, operation, at, ...expiry });
    let result: Result | undefined;
    try {
      return (result = await work());
    } finally {
      ended?.(result && { clock: clockOf(address, result.context), isAlone: result.siblings === 1 });
    }
  };

  const put = (forms: KeyForms, value: Uint8Array | null, given: WriteOptions): Promise<BucketPutResult> => {
    const asked = { operation: host.newOperation(), isCallersId: given.operation !== undefined, ...given };
    // The caller may change these bytes while the write waits for its turn.
    if (asked.context instanceof Uint8Array) asked.context = new Uint8Array(asked.context);
    const writeTo = async (address: Key, own: Write) => {
      const findContext = value === null && deletesAll ? deleteContext : overwrites === "seen" && seenContext;
      if (own.context !== undefined || findContext === false) return write(address, value, own);
      return write(address, value, { ...own, context: await findContext(address, own) });
    };
    const { all, fresh } = forms;
    if (all.length > 1 && !isKnown(all[0]!))
      return host.inTurn(fresh, asked.endsAt, async () => {
        const own = timed(asked);
        const address = await addressOf(forms, own);
        return showing(address, value, own, () => writeTo(address, own));
      });
    const work = () => writeTo(all[0]!, timed(asked));
    if (overwrites === "seen" || (value === null && deletesAll))
      return showing(all[0]!, value, asked, () => host.inTurn(fresh, asked.endsAt, work));
    // Other puts run side by side. But one that overtook a delete which is still reading would be removed by it.
    const afterTurns = () => host.inTurn(fresh, asked.endsAt, () => Promise.resolve()).then(work);
    return showing(all[0]!, value, asked, host.hasTurns(fresh) ? afterTurns : work);
  };

  const timesOfTry = (asked: RequestOptions & Timed) => {
    const write = timed(asked);
    return { read: offline === "keep" ? halved(write) : write, endsAt: write.endsAt };
  };

  const steps: BucketSteps<Value> = { host, versions, encode, timesOfTry, look, read, write, writeFirst, showing };

  const get = async (forms: KeyForms, given: ReadOptions) => {
    const asked = timed(given);
    const find = (form: Key) => look(form, halved(asked));
    return read(forms.all.length === 1 ? forms.fresh : await addressOf(forms, asked, find), asked);
  };

  return {
    async get(key, given) {
      const [forms, asked] = [formsOf(name, key, keys), optionsOf("get", given)];
      // A read follows the writes that this store began before it.
      if (overwrites === "seen") await host.inTurn(forms.fresh, asked.endsAt, () => Promise.resolve());
      return get(forms, asked);
    },
    put: async (key, value, given) => put(formsOf(name, key, keys), encode(value), optionsOf("put", given)),
    delete: async (key, given) => put(formsOf(name, key, keys), null, optionsOf("delete", given)),
    async create(key, value, given) {
      const [forms, bytes, asked] = [formsOf(name, key, keys), encode(value), optionsOf("create", given)];
      const work = async () => create(steps, await addressOf(forms, asked), bytes, asked);
      return host.inTurn(forms.fresh, asked.endsAt, work);
    },
    async update(key, change, given) {
      const [forms, asked] = [formsOf(name, key, keys), optionsOf("update", given)];
      parseArgument("The change of update", change, FUNCTION, "Nothing was sent.");
      const work = async () => update(steps, await addressOf(forms, asked), change, asked);
      return host.inTurn(forms.fresh, asked.endsAt, () => host.inTurnOfTabs(forms.fresh, asked.endsAt, work));
    },
    list: (given) => lists.list(given),
    live: ((given: unknown, further: unknown) => lists.live(given, further)) as Bucket<Value>["live"],
    async *watch(key, given) {
      const [forms, asked] = [formsOf(name, key, keys), optionsOf("watch", given)];
      yield* watchKey(host, forms, asked, () => get(forms, asked));
    },
  };
}

function clockOf(address: Key, context: Context | undefined): Clock {
  return context === undefined ? [] : decodeContext(address, context).clock;
}
