/**
 * Keys under one name with one type of value. A bucket encodes and decodes values, and writes with the context of what
 * was read. `api/buckets.ts` explains the options.
 */

import type { Bucket, BucketOptions, BucketPutResult, Context, GetOptions, GetResult, PutOptions } from "../api.ts";
import { OperationReusedError, QuorumError, TooManySiblingsError } from "../base/errors.ts";
import { type RequestCall, type RequestOptions, bucketOptions, requestOptions } from "../call-options.ts";
import type { Key } from "../core/protocol/identifiers.ts";
import { type Clock, descends, joinClocks } from "../core/replica/dvvset.ts";
import { FUNCTION, TEXT, takeArgument } from "../driver/arguments.ts";
import { takeValue } from "../driver/request.ts";
import { expiring } from "../expiry.ts";
import { decodeContext, encodeContext } from "../wire/context.ts";
import type { BucketHost } from "./bucket-host.ts";
import { BucketLists } from "./bucket-lists.ts";
import { type Kept, keptGet, keptPut } from "./kept-requests.ts";
import { type KeyForms, formsOf } from "./key-forms.ts";
import { type BucketSteps, type Write, create, update } from "./read-modify-write.ts";
import { VersionReader } from "./versions.ts";
import { watchKey } from "./watch.ts";

/** See `Store.bucket`. */
export function makeBucket<Value>(
  host: BucketHost,
  name: string,
  given: Partial<BucketOptions<Value>> | undefined,
): Bucket<Value> {
  takeArgument("The bucket's name", name, TEXT, "Nothing was sent.");
  const options = bucketOptions(given);
  const {
    codec,
    reconcile: _,
    conflicts: __,
    overwrites,
    deletesAll,
    offline,
    keys,
    r,
    pr,
    ...writeDefaults
  } = options;
  const readDefaults = { ...(r !== undefined && { r }), ...(pr !== undefined && { pr }) };
  const versions = new VersionReader(host, name, options);
  const lists = new BucketLists(host, name, options, versions);
  /** Copies the bytes, because the codec may use its buffer again. */
  const encode = (value: Value): Uint8Array => takeValue(codec.encode(value));

  /** A read for the bucket's own needs: the caller does not see it. */
  const look = async (address: Key, asked: GetOptions): Promise<Kept<GetResult>> => {
    const all = { ...readDefaults, ...asked };
    return offline === "keep" ? keptGet(host, address, all) : { ...(await host.get(address, all)), reached: true };
  };

  const read = async (address: Key, asked: GetOptions) => {
    // The bucket's deadline is that of the value that it shows, not that of all siblings.
    const { expiresAt: _all, ...got } = await look(address, asked);
    if (overwrites === "seen") host.seen.add(address, clockOf(address, got.context));
    return { ...got, ...versions.read(address, got.siblings) };
  };

  /** A write goes on if nothing can be read: it then stands beside what is there. */
  const lookBeforeWrite = (address: Key, asked: GetOptions): Promise<GetResult | undefined> =>
    look(address, asked).catch((error: unknown) => {
      if (offline === "keep" && error instanceof QuorumError) return undefined;
      throw error;
    });

  const isKnown = (address: Key): boolean => (host.seen.of(address)?.clock.length ?? 0) > 0;

  /** The form in which the key is stored. */
  const addressOf = async ({ all, fresh }: KeyForms, asked: GetOptions, find = lookBeforeWrite): Promise<Key> => {
    if (all.length > 1)
      for (const form of all) if (isKnown(form) || ((await find(form, asked))?.clock.length ?? 0) > 0) return form;
    return fresh;
  };

  /** What a write without a context replaces. */
  const seenContext = async (address: Key, asked: GetOptions): Promise<Context> => {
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
  const lookBeforeDelete = (address: Key, asked: GetOptions): Promise<GetResult | undefined> =>
    lookBeforeWrite(address, asked).catch((error: unknown) => {
      if (!(error instanceof QuorumError)) throw error;
      // Under last-write-wins a delete needs no context.
      return versions.lastWriteWins ? undefined : look(address, { ...asked, r: 1, pr: 0 });
    });

  const write = async (address: Key, value: Uint8Array | null, asked: Write, siblingsMax?: number) => {
    const all = { ...writeDefaults, ...asked };
    const before = clockOf(address, all.context);
    const terms = { at: host.wall(), siblingsMax };
    let clock = before;
    let isOwn = true;
    try {
      const result =
        offline === "keep"
          ? await keptPut(host, address, value, all, terms)
          : { ...(await host.put(address, value, all, terms)), reached: true };
      clock = clockOf(address, result.context);
      const w = host.writersOf(address, all.w);
      const reached = result.reached && result.report.answered.length >= w;
      if (offline === "keep") host.unspread.set(address, reached ? undefined : { options: { ...all, w }, clock });
      return { ...result, reached };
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

  const put = (forms: KeyForms, value: Uint8Array | null, given: PutOptions): Promise<BucketPutResult> => {
    const asked = { operation: host.newOperation(), isCallersId: given.operation !== undefined, ...given };
    // The caller may change these bytes while the write waits for its turn.
    if (asked.context instanceof Uint8Array) asked.context = new Uint8Array(asked.context);
    const writeTo = async (address: Key) => {
      const findContext = value === null && deletesAll ? deleteContext : overwrites === "seen" && seenContext;
      if (asked.context !== undefined || findContext === false) return write(address, value, asked);
      return write(address, value, { ...asked, context: await findContext(address, asked) });
    };
    const { all, fresh } = forms;
    if (all.length > 1 && !isKnown(all[0]!))
      return host.inTurn(fresh, async () => {
        const address = await addressOf(forms, asked);
        return showing(address, value, asked, () => writeTo(address));
      });
    const work = () => writeTo(all[0]!);
    if (overwrites === "seen" || (value === null && deletesAll))
      return showing(all[0]!, value, asked, () => host.inTurn(fresh, work));
    // Other puts run side by side. But one that overtook a delete which is still reading would be removed by it.
    const afterTurns = () => host.inTurn(fresh, () => Promise.resolve()).then(work);
    return showing(all[0]!, value, asked, host.hasTurns(fresh) ? afterTurns : work);
  };

  const steps: BucketSteps<Value> = { host, versions, encode, look, read, write, writeFirst, showing };

  const get = async (forms: KeyForms, asked: GetOptions) =>
    read(forms.all.length === 1 ? forms.fresh : await addressOf(forms, asked, look), asked);

  return {
    async get(key, given) {
      const [forms, asked] = [formsOf(name, key, keys), optionsOf("get", given)];
      // A read follows the writes that this store began before it.
      if (overwrites === "seen") await host.inTurn(forms.fresh, () => Promise.resolve());
      return get(forms, asked);
    },
    put: async (key, value, given) => put(formsOf(name, key, keys), encode(value), optionsOf("put", given)),
    delete: async (key, given) => put(formsOf(name, key, keys), null, optionsOf("delete", given)),
    async create(key, value, given) {
      const [forms, bytes, asked] = [formsOf(name, key, keys), encode(value), optionsOf("create", given)];
      return host.inTurn(forms.fresh, async () => create(steps, await addressOf(forms, asked), bytes, asked));
    },
    async update(key, change, given) {
      const [forms, asked] = [formsOf(name, key, keys), optionsOf("update", given)];
      takeArgument("The change of update", change, FUNCTION, "Nothing was sent.");
      const work = async () => update(steps, await addressOf(forms, asked), change, asked);
      return host.inTurn(forms.fresh, () => host.inTurnOfTabs(forms.fresh, work));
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

/** `keys.map(bucket.get)` passes the index as the second argument. Treat it as no options. */
function optionsOf(call: RequestCall, given: unknown): RequestOptions {
  return requestOptions(call, typeof given === "number" ? undefined : given);
}
