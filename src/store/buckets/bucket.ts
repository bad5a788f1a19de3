/**
 * A bucket: the keys under one name, with one type of value. A bucket encodes and decodes values, and attaches the
 * context of earlier reads to its writes. The options are documented in `api/buckets.ts`.
 */

import type { Bucket, BucketGetResult, BucketOptions, BucketPutResult, Context } from "../../api.ts";
import { AccessError, OperationReusedError, QuorumError, TooManySiblingsError } from "../../base/errors.ts";
import { type RequestCall, type RequestOptions, bucketOptions, requestOptions } from "../call-options.ts";
import { defaultConfig } from "../../core/protocol/config.ts";
import { personIn } from "../../core/access/person.ts";
import type { Key } from "../../core/protocol/identifiers.ts";
import { type Clock, descends } from "../../core/replica/dvvset.ts";
import { FUNCTION, TEXT, parseArgument } from "../../driver/arguments.ts";
import { parseValue } from "../../driver/request.ts";
import { asError } from "../../driver/request-errors.ts";
import { within } from "../../driver/time-limit.ts";
import type { Looked } from "../../offline/device-requests.ts";
import { CODEC_RUNS, DELETE_FINDS, type DeleteFinds, type Runs } from "../change-traits.ts";
import { expiring } from "../expiry.ts";
import type { Validator } from "../schema.ts";
import { decodeContext, encodeContext } from "../../wire/context.ts";
import { BucketDrafts } from "./bucket-drafts.ts";
import type { BucketHost } from "./bucket-host.ts";
import { BucketLists } from "./bucket-lists.ts";
import { bucketPuts } from "./bucket-puts.ts";
import { sealOf } from "./bucket-seal.ts";
import { type BegunWrite, type BulkSteps, bulkCalls } from "./bulk-calls.ts";
import { Creation } from "./creation.ts";
import { REQUEST_MS, endOf } from "./kept-requests.ts";
import { type KeyForms, formsOf } from "./key-forms.ts";
import type { BucketSteps, Write } from "./read-modify-write.ts";
import type { ReadOptions, Timed, WriteOptions } from "./request-host.ts";
import { Update } from "./update.ts";
import { VersionReader } from "./versions.ts";
import { type OnFound, watchKey } from "./watch.ts";

/** With `reportsError`, a read returns the error of an unreadable value instead of throwing it. */
type Read = ReadOptions & { readonly reportsError?: true };

/** See `Store.bucket`. `ownValidator` takes the place of the option `schema`. */
export function makeBucket<Value>(
  host: BucketHost,
  name: string,
  given: Partial<BucketOptions<Value>> | undefined,
  ownValidator?: Validator,
): Bucket<Value> {
  parseArgument("The bucket's name", name, TEXT, "Nothing was sent.");
  const options = bucketOptions(given, ownValidator);
  const { codec, reconcile: _, conflicts: __, overwrites, deletesAll, offline, keys, ...others } = options;
  const {
    seal: _key,
    sealedAs: _names,
    schema: _schema,
    upgrade: _up,
    unreadable: _un,
    validator,
    ...quorums
  } = others;
  const seal = sealOf(host.cluster(), options);
  const versions = new VersionReader(host, name, options, seal);
  const lists = new BucketLists(host, name, options, versions);
  const drafts = new BucketDrafts(host, offline === "keep" ? quorums : undefined);
  /** Copies the bytes, because the codec may reuse its buffer. */
  const encode = (address: Key, value: Value): Uint8Array =>
    parseValue(codec.encode(validator ? (validator.write(address, value) as Value) : value));
  const sealed = (address: Key, bytes: Uint8Array): Uint8Array =>
    seal ? parseValue(seal.cipher!.seal(address, bytes)) : bytes;

  const whenReady = <Result>({ endsAt }: Timed, call: () => Promise<Result>): Promise<Result> =>
    seal ? within(host, endsAt, seal.load(), "its code to load").then(call) : call();

  /** Starts a call on the forms of its key that a guest may use, once the cipher of a sealed bucket has loaded. */
  const start = <Result>(
    action: "read" | "write",
    forms: KeyForms,
    { endsAt }: Timed,
    call: (allowed: KeyForms) => Promise<Result>,
  ): Promise<Result> => {
    const guest = host.guest();
    const allowed = guest?.allowedForms(action, forms) ?? forms;
    const result = whenReady({ endsAt }, () => call(allowed));
    if (guest === undefined) return result;
    return result.catch((error: unknown) => {
      // A guest learns its role with the first denial, which may concern only one form, or the read before a write.
      const known = error instanceof AccessError ? guest.allowedForms(action, allowed) : allowed;
      if (known.all.length === allowed.all.length) throw error;
      return call(known);
    });
  };

  const startEdit = <Result>(all: KeyForms, asked: Timed, call: (allowed: KeyForms) => Promise<Result>) =>
    host.followed.editing(all, () => start("write", all, asked, call));

  /** An explicit `timeoutMs` is counted from the start of the call. */
  const optionsOf = (call: RequestCall, given: unknown): RequestOptions & Timed => {
    // `keys.map(bucket.get)` passes the index as the second argument. Treat it as no options.
    const asked = { ...requestOptions(call, typeof given === "number" ? undefined : given) };
    // Copy the context, because the caller may modify its bytes while the write is queued.
    if (asked.context instanceof Uint8Array) asked.context = new Uint8Array(asked.context);
    return asked.timeoutMs === undefined || call === "watch" ? asked : timed(asked);
  };

  /** The default timeout starts when a call reaches the front of its key's queue, so a long queue causes no errors. */
  const timed = <Asked extends ReadOptions>(asked: Asked): Asked => ({
    ...asked,
    endsAt: endOf(host, asked, offline === "keep" ? REQUEST_MS : defaultConfig.requestTimeoutMs),
  });

  /** Options for a read that may fail without failing the call. Leaves half of the time for the remaining steps. */
  const halved = (asked: ReadOptions): ReadOptions => ({ ...asked, endsAt: timed(asked).endsAt!.part((ms) => ms / 2) });

  /** An internal read. The caller does not see the result, so its versions are not marked as seen. */
  const look = async (address: Key, asked: Read, needsValue = true): Promise<Looked> => {
    const all = { ...quorums, ...asked };
    const got =
      offline === "keep"
        ? await host.kept.get(address, all, needsValue)
        : { ...(await host.get(address, all)), reached: true };
    // This throws before a value that cannot be unsealed becomes part of any context.
    if (seal && !asked.reportsError) versions.unsealed(address, got.siblings);
    return got;
  };

  const read = async (address: Key, asked: Read, onFound?: OnFound): Promise<BucketGetResult<Value>> => {
    // A bucket reports the expiry of the value that it returns, not the combined expiry of all siblings.
    const { expiresAt: _all, ...got } = await look(address, asked);
    if (overwrites === "seen") host.seen.add(address, clockOf(address, got.context));
    onFound?.(got.siblings);
    try {
      return { ...got, ...versions.read(address, got.siblings) };
    } catch (error) {
      if (!asked.reportsError) throw error;
      return { ...got, values: [], value: undefined, error: asError(error) };
    }
  };

  /** With `offline: "keep"`, a write proceeds even if this read fails. It then becomes a sibling of existing values. */
  const lookBeforeWrite = (address: Key, asked: ReadOptions, needsValue = false): Promise<Looked | undefined> =>
    look(address, { ...halved(asked), isBase: true }, needsValue).catch((error: unknown) => {
      if (offline === "keep" && error instanceof QuorumError) return undefined;
      throw error;
    });

  const isKnown = (address: Key): boolean => (host.seen.of(address)?.clock.length ?? 0) > 0;

  /** Returns the Unicode form under which the key is stored. */
  const addressOf = async ({ all, fresh }: KeyForms, asked: ReadOptions, find = lookBeforeWrite): Promise<Key> => {
    if (all.length > 1)
      for (const form of all) if (isKnown(form) || ((await find(form, asked))?.clock.length ?? 0) > 0) return form;
    return fresh;
  };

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
      // If the id was reused, the version with this id belongs to a different write, which this store has not seen.
      isOwn = !(error instanceof OperationReusedError);
      throw error;
    } finally {
      if (overwrites === "seen" && isOwn) host.seen.add(address, clock, descends(before, clock) ? [all.operation] : []);
    }
  };

  /** Writes only if nobody has written since the read. The first owner coordinates, so it orders competing writes. */
  const writeFirst = (address: Key, value: Uint8Array, asked: Write): Promise<BucketPutResult | undefined> => {
    const clock = clockOf(address, asked.context);
    const context = encodeContext({ key: address, clock, first: host.firstOwner(address) });
    return writeAlone(address, value, { ...asked, context });
  };

  /** Resolves with undefined, and writes nothing, if the coordinator has a version that the context does not cover. */
  const writeAlone = (address: Key, value: Uint8Array | null, asked: Write): Promise<BucketPutResult | undefined> =>
    write(address, value, asked, 1).catch((error: unknown) => {
      if (error instanceof TooManySiblingsError) return undefined;
      throw error;
    });

  /** Live values show the write optimistically while `work` runs, and until the members report it. */
  const showing = async <Result extends BucketPutResult | undefined>(
    address: Key,
    value: Uint8Array | null,
    { operation, expiresMs, deadline, draft }: Write,
    work: () => Promise<Result>,
  ): Promise<Result> => {
    // Live values show a draft from the outbox, together with the drafts of later calls.
    if (draft?.row !== undefined) return work();
    const at = host.wall();
    const expiry = expiring(expiresMs === undefined ? deadline : at + expiresMs);
    const author = personIn(host.self());
    const ended = host.followed.writes(address, { value, operation, at, ...expiry, ...(author && { author }) });
    let result: Result | undefined;
    try {
      return (result = await work());
    } finally {
      ended?.(result && { clock: clockOf(address, result.context), isAlone: result.siblings === 1 });
    }
  };

  const { begin, put } = bucketPuts({
    ...{ host, versions, drafts, quorums, overwrites, deletesAll },
    ...{ sealed, timed, halved, look, lookBeforeWrite, isKnown, addressOf, write, writeAlone, showing },
  });

  const timesOfTry = (asked: RequestOptions & Timed) => {
    const write = timed(asked);
    return { read: { ...(offline === "keep" ? halved(write) : write), isBase: true }, endsAt: write.endsAt };
  };

  const steps: BucketSteps<Value> = {
    host,
    versions,
    drafts,
    newRuns: () =>
      (codec as { readonly [CODEC_RUNS]?: (store: object) => Runs })[CODEC_RUNS]?.(host) ?? ((run) => run()),
    isLastWriteWins: (address, asked) =>
      host.device.contact.lastWinsPolicy(address, { ...quorums, ...asked }) !== undefined,
    encode: (address, value) => sealed(address, encode(address, value)),
    shownAs: (address, value, bytes) =>
      validator ? versions.read(address, [{ value: bytes, at: 0, operation: "" }]).value! : value,
    timesOfTry,
    look,
    read,
    write,
    writeFirst,
    showing,
  };

  const get = async (forms: KeyForms, given: ReadOptions, onFound?: OnFound) => {
    const asked = timed(given);
    const find = (form: Key) => look(form, halved(asked));
    return read(forms.all.length === 1 ? forms.fresh : await addressOf(forms, asked, find), asked, onFound);
  };

  const startGet = (all: KeyForms, asked: Read) =>
    start("read", all, asked, async (forms) => {
      // A read waits for the writes to this key that this store started earlier.
      if (overwrites === "seen") await host.inTurn(forms.fresh, asked.endsAt, () => Promise.resolve());
      return get(forms, asked);
    });

  const startPut = (all: KeyForms, bytes: Uint8Array | null, given: WriteOptions) =>
    startEdit(all, given, (forms) => {
      const asked = begin(forms, bytes, given);
      return drafts.during(asked.draft, () => put(forms, bytes, asked));
    });

  const writable = (all: KeyForms): KeyForms => host.guest()?.allowedForms("write", all) ?? all;

  const beginPut: BulkSteps<Value>["beginPut"] = (all, bytes, given) => {
    const asked = begin(writable(all), bytes, given);
    const write: BegunWrite["write"] = (own, turn) =>
      start("write", all, own, (forms) => put(forms, bytes, { ...asked, ...own }, turn));
    return { draft: asked.draft, write };
  };

  const beginUpdate: BulkSteps<Value>["beginUpdate"] = (all, change, asked) => {
    const forms = writable(all);
    const call = new Update(steps, change, asked);
    const draft = drafts.begin(forms, asked, (address) => call.plannerOf(address));
    let address = forms.fresh;
    return {
      draft,
      async read(own) {
        address = await addressOf(forms, own);
        return encode(address, await call.readAhead(address, draft, own));
      },
      write: async (own) => (await call.run(address, draft, own)).result,
    };
  };

  return {
    ...bulkCalls<Value>({
      host,
      name,
      lists,
      formsOf: (key) => formsOf(name, key, keys),
      encode,
      whenReady,
      check(all, bytes, asked) {
        const { fresh } = writable(all);
        host.prepare(fresh, bytes && sealed(fresh, bytes), { ...quorums, ...asked }, { at: host.wall() });
      },
      beginPut,
      beginUpdate,
      known: (prefix) => drafts.known(prefix),
      end: (ended) => drafts.end(ended),
      get: (all, asked) => startGet(all, { ...asked, reportsError: true }),
    }),
    get: async (key, given) => startGet(formsOf(name, key, keys), optionsOf("get", given)),
    async put(key, value, given) {
      const all = formsOf(name, key, keys);
      return startPut(all, encode(all.fresh, value), optionsOf("put", given));
    },
    async delete(key, given) {
      const finds = (given as { readonly [DELETE_FINDS]?: DeleteFinds } | null | undefined)?.[DELETE_FINDS];
      return startPut(formsOf(name, key, keys), null, { ...optionsOf("delete", given), finds });
    },
    async create(key, value, given) {
      const all = formsOf(name, key, keys);
      const [bytes, asked] = [encode(all.fresh, value), optionsOf("create", given)];
      return startEdit(all, asked, (forms) => {
        const call = new Creation(steps, (address) => sealed(address, bytes), asked);
        const draft = drafts.begin(forms, asked, (address) => call.plannerOf(address));
        const work = async () => call.run(await addressOf(forms, asked), draft);
        return drafts.during(draft, () => host.inTurn(forms.fresh, asked.endsAt, work));
      });
    },
    async update(key, change, given) {
      const [all, asked] = [formsOf(name, key, keys), optionsOf("update", given)];
      parseArgument("The `change` argument of update", change, FUNCTION, "Nothing was sent.");
      return startEdit(all, asked, (forms) => {
        const call = new Update(steps, change, asked);
        const draft = drafts.begin(forms, asked, (address) => call.plannerOf(address));
        const work = async () => call.run(await addressOf(forms, asked), draft);
        const inTurns = () => host.inTurnOfTabs(forms.fresh, asked.endsAt, work);
        return drafts.during(draft, () => host.inTurn(forms.fresh, asked.endsAt, inTurns));
      });
    },
    list: (given) => lists.list(given),
    live: ((given: unknown, further: unknown) => lists.live(given, further)) as Bucket<Value>["live"],
    async *watch(key, given) {
      const [forms, asked] = [formsOf(name, key, keys), optionsOf("watch", given)];
      yield* watchKey(host, forms, asked, (onFound) =>
        start("read", forms, asked, (allowed) => get(allowed, asked, onFound)),
      );
    },
  };
}

function clockOf(address: Key, context: Context | undefined): Clock {
  return context === undefined ? [] : decodeContext(address, context).clock;
}
