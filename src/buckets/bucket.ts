/**
 * Keys under one name with one type of value. A bucket encodes and decodes values, and writes with the context of what
 * was read. `api/buckets.ts` explains the options.
 */

import type { Bucket, BucketOptions, BucketPutResult, Context, GetOptions, GetResult, PutOptions } from "../api.ts";
import { toHex } from "../base/bytes.ts";
import { QuorumError, TooManySiblingsError } from "../base/errors.ts";
import { md5Of } from "../base/md5.ts";
import { type RequestOptions, bucketOptions, requestOptions } from "../call-options.ts";
import type { Key, Millis } from "../core/protocol/identifiers.ts";
import { type Clock, descends } from "../core/replica/dvvset.ts";
import { FUNCTION, TEXT, takeArgument } from "../driver/arguments.ts";
import { parseOperation, takeValue } from "../driver/request.ts";
import { decodeContext, encodeContext } from "../wire/context.ts";
import type { BucketHost } from "./bucket-host.ts";
import { BucketLists } from "./bucket-lists.ts";
import { type Kept, keptGet, keptPut, pause } from "./kept-requests.ts";
import { type KeyForms, formsOf } from "./key-forms.ts";
import { VersionReader, commonOperation, halfId } from "./versions.ts";
import { watchKey } from "./watch.ts";

/** How often a change is tried while other devices write in between. The last try may leave a conflict. */
const CHANGES_MAX = 30;
/** Devices wait for a random time before they try again: up to this long, times the number of tries. */
const CHANGE_AGAIN_MS: Millis = 25;

type Write = PutOptions & { readonly operation: string };

/** See `Store.bucket`. */
export function makeBucket<Value>(
  host: BucketHost,
  name: string,
  given: Partial<BucketOptions<Value>> | undefined,
): Bucket<Value> {
  takeArgument("The bucket's name", name, TEXT, "Nothing was sent.");
  const options = bucketOptions(given);
  const { codec, reconcile: _, conflicts: __, overwrites, offline, keys, r, pr, ...writeDefaults } = options;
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
    const got = await look(address, asked);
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

  const write = async (address: Key, value: Uint8Array | null, asked: Write, siblingsMax?: number) => {
    const all = { ...writeDefaults, ...asked };
    const before = clockOf(address, all.context);
    const terms = { at: host.wall(), siblingsMax };
    let clock = before;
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
    } finally {
      if (overwrites === "seen") host.seen.add(address, clock, descends(before, clock) ? [all.operation] : []);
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
    { operation }: Write,
    work: () => Promise<Result>,
  ): Promise<Result> => {
    const ended = host.followed.writes(address, { value, operation, at: host.wall() });
    let result: Result | undefined;
    try {
      return (result = await work());
    } finally {
      ended?.(result && { clock: clockOf(address, result.context), isAlone: result.siblings === 1 });
    }
  };

  const put = (forms: KeyForms, value: Uint8Array | null, given: PutOptions): Promise<BucketPutResult> => {
    const asked = { operation: host.newOperation(), ...given };
    // The caller may change these bytes while the write waits for its turn.
    if (asked.context instanceof Uint8Array) asked.context = new Uint8Array(asked.context);
    const writeTo = async (address: Key) => {
      if (asked.context !== undefined || overwrites === "nothing") return write(address, value, asked);
      return write(address, value, { ...asked, context: await seenContext(address, asked) });
    };
    const { all, fresh } = forms;
    if (all.length > 1 && !isKnown(all[0]!))
      return host.inTurn(fresh, async () => {
        const address = await addressOf(forms, asked);
        return showing(address, value, asked, () => writeTo(address));
      });
    const work = () => writeTo(all[0]!);
    return showing(all[0]!, value, asked, overwrites === "seen" ? () => host.inTurn(fresh, work) : work);
  };

  const update = async (address: Key, change: (value: Value | undefined) => Value, given: RequestOptions) => {
    // A caller's retry may write other bytes than its first attempt, and two values must never share an operation id.
    const family = given.operation === undefined ? undefined : halfId(parseOperation(given.operation));
    for (let tries = 1; ; tries++) {
      const got = await read(address, given);
      const made = family === undefined ? undefined : got.siblings.find((one) => one.operation.startsWith(family));
      if (made !== undefined) {
        const result = await write(address, made.value, { ...given, operation: made.operation, context: undefined });
        return { value: versions.read(address, [made]).value!, result };
      }
      const value = change(got.value);
      const bytes = encode(value);
      const operation = family === undefined ? host.newOperation() : family + halfId(got.clock, toHex(md5Of(bytes)));
      const asked = { ...given, operation, context: got.context };
      const make = versions.showsNewest && tries < CHANGES_MAX ? writeFirst : write;
      const result = await showing(address, bytes, asked, () => make(address, bytes, asked));
      if (result !== undefined) return { value, result };
      await pause(host, host.below(tries * CHANGE_AGAIN_MS));
    }
  };

  const create = async (address: Key, value: Uint8Array, given: RequestOptions) => {
    let got = await look(address, given);
    if (got.siblings.length === 0) {
      const operation = commonOperation(address, toHex(md5Of(value)));
      // Under last-write-wins it would replace what was written since the read.
      const asked = { ...given, context: got.context, operation, policy: "siblings" } as const;
      const result = await showing(address, value, asked, () => writeFirst(address, value, asked));
      if (result !== undefined) return { ...result, created: true };
      got = await look(address, given);
    }
    const { siblings, context, report, reached } = got;
    return { context, siblings: siblings.length, report, reached, created: false };
  };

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
      return host.inTurn(forms.fresh, async () => create(await addressOf(forms, asked), bytes, asked));
    },
    async update(key, change, given) {
      const [forms, asked] = [formsOf(name, key, keys), optionsOf("update", given)];
      takeArgument("The change of update", change, FUNCTION, "Nothing was sent.");
      const work = async () => update(await addressOf(forms, asked), change, asked);
      return host.inTurn(forms.fresh, () => host.inTurnOfTabs(forms.fresh, work));
    },
    list: (given) => lists.list(given),
    live: ((given) => lists.live(given)) as Bucket<Value>["live"],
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
function optionsOf(call: string, given: unknown): RequestOptions {
  return requestOptions(call, typeof given === "number" ? undefined : given);
}
