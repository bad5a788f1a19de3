/**
 * A bucket: the keys under one name, with one type of value. A bucket encodes and decodes values, and attaches the
 * context of earlier reads to its writes. The options are documented in `client/api/buckets.ts`.
 */

import type { Bucket, BucketGetResult, BucketOptions } from "../../api.ts";
import { AccessError, QuorumError } from "../../../base/errors.ts";
import { type RequestCall, type RequestOptions, bucketOptions, requestOptions } from "../call-options.ts";
import { defaultConfig } from "../../../core/dynamo/protocol/config.ts";
import type { Key } from "../../../core/dynamo/protocol/identifiers.ts";
import { FUNCTION, TEXT, parseArgument } from "../../../host/driver/arguments.ts";
import { parseValue } from "../../../host/driver/request.ts";
import { asError } from "../../../host/driver/request-errors.ts";
import { within } from "../../../host/driver/time-limit.ts";
import { composed } from "../../../base/spellings.ts";
import { untilAborted } from "../../../host/driver/until-aborted.ts";
import type { Looked } from "../../offline/device-reads.ts";
import { CODEC_RUNS, type Change, DELETE_FINDS, type Runs, SPARES, onPlannedIn } from "../change-traits.ts";
import type { DeleteFinds } from "../../offline/request-host.ts";
import { isJsonCodec } from "../json.ts";
import type { Validator } from "../schema.ts";
import type { BucketHost } from "./bucket-host.ts";
import { BucketLists } from "./bucket-lists.ts";
import { plaintextError, sealOf } from "./bucket-seal.ts";
import { BucketWrite, addressOf } from "./bucket-writes.ts";
import { bulkCalls } from "./bulk-calls.ts";
import { Creation } from "./creation.ts";
import { REQUEST_MS, endOf, pauseWhile } from "../../offline/kept-requests.ts";
import { type KeyForms, formsOf } from "./key-forms.ts";
import { pendingClearsOf } from "./pending-clears.ts";
import { Put } from "./put.ts";
import type { ReadOptions, Timed, WriteOptions } from "../../offline/request-host.ts";
import { Update } from "./update.ts";
import { VersionReader } from "./versions.ts";
import { type OnFound, watchKey } from "./watch.ts";
import { type BucketSteps, type WriteCall, clockOf } from "./write-call.ts";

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
    storesJson: _json,
    seal: _key,
    sealedAs: _names,
    schema: _schema,
    upgrade: _up,
    unreadable: _un,
    validator,
    ...quorums
  } = others;
  const seal = sealOf(host.cluster(), options);
  if (seal) host.sealedBuckets.add(composed(name));
  const isPlain = !(given?.codec ?? seal ?? validator ?? options.reconcile ?? given?.policy ?? given?.conflicts);
  const versions = new VersionReader(host, name, options, seal, isPlain);
  host.conflicts.onOpen(versions);
  const lists = new BucketLists(host, name, options, versions);
  const clears = pendingClearsOf(host);
  /** Copies the bytes, because the codec may reuse its buffer. */
  const encode = (address: Key, value: Value, bytesMax?: number): Uint8Array =>
    parseValue(codec.encode(validator ? (validator.write(address, value, address) as Value) : value), bytesMax);
  const sealed = (address: Key, bytes: Uint8Array, bytesMax?: number): Uint8Array => {
    if (seal) return parseValue(seal.cipher!.seal(address, bytes), bytesMax);
    if (host.sealedBuckets.has(composed(name))) throw plaintextError(address);
    return bytes;
  };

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
      const known = error instanceof AccessError ? guest.allowedForms(action, allowed, error) : allowed;
      if (known.all.length === allowed.all.length) throw error;
      return call(known);
    });
  };

  /** Live values show a light client's write at once. Without an outbox, `unspread` has to count its call instead. */
  const counted = <Result>(write: () => Promise<Result>): Promise<Result> => {
    const { contact, isOpen, outbox } = host.device;
    // A guest's bucket does the same in `guarded-bucket.ts`.
    if (isOpen || !contact.isLight || host.guest()) return write();
    const uncount = outbox.countCall();
    return write().finally(uncount);
  };

  const startEdit = <Result>(all: KeyForms, asked: Timed, call: (allowed: KeyForms) => Promise<Result>) =>
    clears.track(
      () => [all],
      counted(() => host.followed.editing(all, () => start("write", all, asked, call))),
    );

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
  const halved = (asked: ReadOptions): ReadOptions => ({
    ...asked,
    endsAt: timed(asked).endsAt!.part((ms) => ms / 2),
  });

  const look = async (address: Key, asked: Read, needsValue = true): Promise<Looked> => {
    const all = { ...quorums, ...asked };
    const got =
      offline === "keep"
        ? await host.kept.get(address, all, needsValue)
        : { ...(await host.get(address, all)), reached: true };
    // Reads that have waited behind a commit all end at once.
    if (asked.isGated === true) await host.bulkGate();
    // This throws before a value that cannot be unsealed becomes part of any context.
    if (seal && !asked.reportsError) versions.unsealed(address, got.siblings);
    return got;
  };

  /** A read for a caller, who must learn that an absent member may have more. The write path needs only the quorum. */
  const lookForCaller = async (address: Key, asked: Read, mayWait = true): Promise<Looked> => {
    const { doubt } = host.device.contact;
    // Every start has this doubt, usually for a few milliseconds.
    const isMerging = () => doubt.awaitsClosedTabs && !host.closed.aborted;
    if (mayWait && isMerging()) await pauseWhile(host, isMerging, (asked.endsAt?.leftMs ?? Infinity) / 2, asked.signal);
    // A doubt that ends during the read may do so after the nodes have replied.
    const wasInDoubt = doubt.exists;
    const got = await look(address, asked);
    if (!wasInDoubt && !doubt.exists) return got;
    // A false "not found" is worse than a delay.
    if (!mayWait || !got.reached || got.siblings.length > 0 || (doubt.exists && doubt.waitMs === 0))
      return { ...got, reached: false };
    const isPassing = () => doubt.waitMs > 0 && !host.closed.aborted;
    await pauseWhile(host, isPassing, (asked.endsAt?.leftMs ?? Infinity) / 2, asked.signal);
    return lookForCaller(address, asked, false);
  };

  const read = async (address: Key, asked: Read, onFound?: OnFound): Promise<BucketGetResult<Value>> => {
    // A bucket reports the expiry of the value that it returns, not the combined expiry of all siblings.
    const { expiresAt: _all, ...got } = await lookForCaller(address, asked);
    onFound?.(got.siblings);
    const isInDoubt = !got.reached && host.device.contact.doubt.makesGuesses;
    host.guesses.remember(address, host.guesses.after(versions, got.siblings, isInDoubt));
    const markSeen = (hidden: typeof got.siblings, value?: Value) => {
      const clock = host.conflicts.check(versions, address, got.siblings, clockOf(address, got.context), value);
      return overwrites === "seen" ? host.seen.show(address, clock, hidden) : undefined;
    };
    let shown: ReturnType<typeof versions.read>;
    try {
      shown = versions.read(address, got.siblings);
    } catch (error) {
      // No page can get an unreadable value, so the next put has to replace it.
      markSeen([]);
      if (!asked.reportsError) throw error;
      return { ...got, values: [], value: undefined, error: asError(error) };
    }
    const reveal = markSeen(versions.conflicting(address, got.siblings), shown.value);
    const result = { ...got, ...shown };
    return reveal ? Object.defineProperty(result, "values", { get: () => (reveal(), shown.values) }) : result;
  };

  const lookBeforeWrite = (address: Key, asked: ReadOptions): Promise<Looked | undefined> =>
    look(address, halved(asked), false).catch((error: unknown) => {
      if (offline === "keep" && error instanceof QuorumError) return undefined;
      throw error;
    });

  const steps: BucketSteps<Value> = {
    ...{
      host,
      versions,
      quorums,
      overwrites,
      deletesAll,
      offline,
      encode,
      sealed,
      timed,
      halved,
      look,
      lookBeforeWrite,
    },
    newRuns: () =>
      (codec as { readonly [CODEC_RUNS]?: (store: object) => Runs })[CODEC_RUNS]?.(host) ?? ((run) => run()),
    isLastWriteWins: (address, asked) =>
      host.device.contact.lastWinsPolicy(address, { ...quorums, ...asked }) !== undefined,
  };

  const get = async (forms: KeyForms, given: ReadOptions, onFound?: OnFound) => {
    const asked = timed(given);
    const find = (form: Key) => look(form, halved(asked));
    return read(forms.all.length === 1 ? forms.fresh : await addressOf(steps, forms, asked, find), asked, onFound);
  };

  const startGet = (all: KeyForms, asked: Read) =>
    start("read", all, asked, async (forms) => {
      const cleared = clears.beforeRead(() => forms);
      if (cleared) await within(host, asked.endsAt, cleared, "an earlier clear");
      if (overwrites === "seen" || cleared) await host.afterWrites(forms, asked.endsAt);
      return get(forms, asked);
    });

  /** Reports each plan of a call to the `ON_PLANNED` in its caller's options, if there is one. */
  const reporting = (call: WriteCall, given: unknown): WriteCall => {
    const onPlanned = onPlannedIn<Value>(given);
    if (onPlanned === undefined) return call;
    const planOf = call.plan.bind(call);
    call.plan = (address, found, loan) => {
      const plan = planOf(address, found, loan);
      const before = () => versions.read(address, found.siblings).value;
      if (plan) onPlanned(before, () => versions.read(address, [{ value: plan.value, at: 0, operation: "" }]).value);
      return plan;
    };
    return call;
  };

  const spare = (address: Key, spares: (value: unknown) => boolean): void => {
    const { device, followed, seen } = host;
    const stored = followed.recordOf(address)?.set;
    if (stored === undefined || !versions.showsNewest) return;
    const { siblings } = device.outbox.over(address, stored, device.rowsToRead(address));
    const spared = siblings.filter((one) => versions.read(address, [one]).values.some(spares));
    seen.hide(address, spared);
  };

  const startPut = (all: KeyForms, bytes: Uint8Array | null, asked: WriteOptions, given: unknown) => {
    const spares = (given as { readonly [SPARES]?: (value: unknown) => boolean } | null | undefined)?.[SPARES];
    if (spares) for (const address of all.all) spare(address, spares);
    clears.beforeWrites(() => [all]);
    return startEdit(all, asked, (forms) =>
      new BucketWrite(steps, forms, reporting(new Put(steps, forms, bytes, asked), given), asked).finish(),
    );
  };

  /** Servers have no forms, and programs with only a codec rely on their functions getting only stored values. */
  const mayReadForms = () => host.isInPage() && (offline === "keep" || !given?.codec);

  const writable = (all: KeyForms): KeyForms => host.guest()?.allowedForms("write", all) ?? all;

  return {
    ...bulkCalls<Value>({
      host,
      name,
      lists,
      formsOf: (key) => formsOf(name, key, keys),
      encode,
      encodesJson: !given?.codec || isJsonCodec(given.codec),
      whenReady: (asked, write) => counted(() => whenReady(asked, write)),
      check(all, bytes, asked) {
        const { fresh } = writable(all);
        host.prepare(fresh, bytes && sealed(fresh, bytes), { ...quorums, ...asked }, { at: host.wall() });
      },
      begin(all, what, asked, called) {
        const forms = writable(all);
        const call =
          typeof what === "function" ? new Update(steps, what, asked) : new Put(steps, forms, what, asked, called);
        return new BucketWrite(steps, forms, call, asked, true);
      },
      beginClearing(all, asked, onValue) {
        const forms = writable(all);
        const call = new Put({ ...steps, deletesAll: true, erasesHidden: true }, forms, null, asked);
        call.onValue = onValue;
        return new BucketWrite(steps, forms, call, asked, true);
      },
      clears,
      lookAhead: (address, asked) => look(address, halved(asked)),
      usesDevice: offline === "keep",
      get: (all, asked) => startGet(all, { ...asked, reportsError: true }),
    }),
    get: async (key, given) => startGet(formsOf(name, key, keys), optionsOf("get", given)),
    async put(key, value, given) {
      const all = formsOf(name, key, keys);
      return startPut(all, encode(all.fresh, value as Value), optionsOf("put", given), given);
    },
    async delete(key, given) {
      const finds = (given as { readonly [DELETE_FINDS]?: DeleteFinds } | null | undefined)?.[DELETE_FINDS];
      return startPut(formsOf(name, key, keys), null, { ...optionsOf("delete", given), finds }, given);
    },
    async create(key, value, given) {
      const all = formsOf(name, key, keys);
      const bytes = encode(all.fresh, value as Value);
      const asked = optionsOf("create", given);
      const creating = startEdit(all, asked, async (forms) => {
        const call = new Creation(steps, bytes, asked);
        return { ...(await new BucketWrite(steps, forms, call, asked).finish()), created: call.isCreated };
      });
      clears.onCreating(all, creating);
      return creating;
    },
    async update(key, change, given) {
      const all = formsOf(name, key, keys);
      const asked = optionsOf("update", given);
      parseArgument("The `change` argument of update", change, FUNCTION, "Nothing was sent.");
      // A guest without the right is refused before its function runs.
      writable(all);
      clears.beforeWrites(() => [all]);
      const call = new Update(steps, change as Change<Value>, asked);
      const updating = startEdit(all, asked, async (forms) => {
        const result = await new BucketWrite(steps, forms, reporting(call, given), asked).finish();
        call.isOver = true;
        return { value: call.valueWritten(validator !== undefined), result };
      });
      if (mayReadForms()) call.onCalled();
      return updating;
    },
    async list(given) {
      const cleared = clears.beforeRead(() => formsOf(name, given?.prefix ?? "", keys), true);
      return cleared ? untilAborted(cleared, given?.signal).then(() => lists.list(given)) : lists.list(given);
    },
    live: ((...given: unknown[]) => lists.live(given)) as Bucket<Value>["live"],
    async *watch(key, given) {
      const forms = formsOf(name, key, keys);
      const asked = optionsOf("watch", given);
      yield* watchKey(host, forms, asked, (onFound) =>
        start("read", forms, asked, (allowed) => get(allowed, asked, onFound)),
      );
    },
  };
}
