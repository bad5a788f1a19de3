/**
 * Keys under one name with one type of value: encodes and decodes values, makes one value of siblings, and writes with
 * the context of what was read. `api/buckets.ts` explains the options.
 */

import type {
  Bucket,
  BucketGetResult,
  BucketOptions,
  BucketPutResult,
  Codec,
  Context,
  GetOptions,
  GetResult,
  Merge,
  PutOptions,
  PutResult,
} from "../api.ts";
import { toHex, utf8Encode } from "../base/bytes.ts";
import { InvalidKeyError, InvalidQuorumError, QuorumError, TabringError, UnknownMergeError } from "../base/errors.ts";
import { md5Of } from "../base/md5.ts";
import { CODEC, type RequestOptions, bucketOptions, requestOptions } from "../call-options.ts";
import { type BucketPolicy, mergeNameOf } from "../core/membership/buckets.ts";
import type { Key, Millis } from "../core/protocol/identifiers.ts";
import { FUNCTION, InvalidArgumentError, TEXT, takeArgument, wordsFor } from "../driver/arguments.ts";
import { callAside } from "../driver/request-errors.ts";
import { takeValue } from "../driver/request.ts";
import { BucketLists, type Version } from "./bucket-lists.ts";
import type { FollowedPrefixes } from "./followed-keys.ts";
import type { KeyForms } from "./key-forms.ts";
import { type RequestHost, keptGet, keptPut } from "./kept-requests.ts";
import type { SeenVersions } from "./seen-versions.ts";
import type { UnspreadWrites } from "./unspread-writes.ts";

/** Makes a merge for `openStore({ merges })` out of a codec and a function that reconciles values. */
export function mergeOf<Value>(codec: Codec<Value>, reconcile: (siblings: readonly Value[]) => Value): Merge {
  const nothing = "No merge was made.";
  takeArgument("The first argument of mergeOf", codec, CODEC, nothing);
  takeArgument("The second argument of mergeOf", reconcile, FUNCTION, nothing);
  return (siblings) => codec.encode(reconcile(siblings.map((bytes) => codec.decode(bytes))));
}

const WATCH_INTERVAL_MS = 1_000;
const LASTING_ERRORS = [UnknownMergeError, InvalidArgumentError, InvalidKeyError, InvalidQuorumError];
/** How often a change is made again because another device wrote in between. */
const CHANGES_MAX = 10;
/** Two devices that repeat a change wait for different times, so that one of them sees what the other did. */
const CHANGE_AGAIN_MS: Millis = 100;

/** What buckets use of their store. The keys are those of the store: `name/key`. */
export interface BucketHost extends RequestHost {
  readonly seen: SeenVersions;
  readonly forms: KeyForms;
  readonly unspread: UnspreadWrites;
  readonly followed: FollowedPrefixes;
  /** Whether as many nodes have the write as it asked for, however few there are. */
  isSpread(key: Key, result: PutResult, w: number | undefined): boolean;
  newOperation(): string;
  /** The context for a write that the first owner is to coordinate. It sees which of two writes came first. */
  throughFirstOwner(key: Key, context: Context): Context;
  /** Runs `work` while no other tab of this browser runs work of the same name. */
  inTurnOfTabs<Result>(name: string, work: () => Promise<Result>): Promise<Result>;
  /** The policy that `setBucket` has set for this bucket, as far as this node knows. */
  policyOf(name: string): BucketPolicy | undefined;
  mergeNamed(merge: string): Merge | undefined;
}

type Read = GetResult & { readonly reached: boolean };

/** See `Store.bucket`. */
export function makeBucket<Value>(
  host: BucketHost,
  name: string,
  given: BucketOptions<Value> | undefined,
): Bucket<Value> {
  takeArgument("The bucket's name", name, TEXT, "Nothing was sent.");
  const options = bucketOptions(given);
  const { codec, reconcile, r, w, pr, pw, dw, policy, conflicts, overwrites, offline, keys } = options;
  const readDefaults = { ...(r === undefined ? {} : { r }), ...(pr === undefined ? {} : { pr }) };
  const writeDefaults = {
    ...(w === undefined ? {} : { w }),
    ...(pw === undefined ? {} : { pw }),
    ...(dw === undefined ? {} : { dw }),
    ...(policy === undefined ? {} : { policy }),
  };

  const addressOf = async (key: unknown): Promise<Key> => {
    const address = `${name}/${keyText(key)}`;
    if (keys === "exact") return address as Key;
    const exists = async (form: string): Promise<boolean | undefined> => {
      const { clock, reached } = await read(form as Key, {});
      return clock.length > 0 || (reached ? false : undefined);
    };
    return (await host.forms.of(address, exists)) as Key;
  };

  const read = async (address: Key, asked: GetOptions): Promise<Read> => {
    const all = { ...readDefaults, ...asked };
    const got =
      offline === "keep" ? await keptGet(host, address, all) : { ...(await host.get(address, all)), reached: true };
    if (overwrites === "seen") host.seen.add(address, got.context);
    return got;
  };

  /** What a write without a context replaces. If nothing can be read, it stands beside what is there. */
  const seenOf = async (address: Key, { timeoutMs, signal }: PutOptions): Promise<Context | undefined> => {
    const limits = { ...(timeoutMs !== undefined && { timeoutMs }), ...(signal !== undefined && { signal }) };
    try {
      return host.seen.of(address) ?? (await read(address, limits)).context;
    } catch (error) {
      if (offline === "keep" && error instanceof QuorumError) return undefined;
      throw error;
    }
  };

  const write = async (
    address: Key,
    value: Uint8Array | null,
    asked: PutOptions,
    at?: Millis,
  ): Promise<BucketPutResult> => {
    // Without a wait the store copies the value at once, as codecs may expect.
    const context = asked.context ?? (overwrites === "nothing" ? undefined : await seenOf(address, asked));
    const operation = asked.operation ?? host.newOperation();
    const all = { ...writeDefaults, ...asked, operation, ...(context === undefined ? {} : { context }) };
    try {
      const kept = { value, context, operation, at };
      const result = await (offline === "keep" ? keptPut(host, address, kept, all) : host.put(address, value, all, at));
      const reached = host.isSpread(address, result, all.w);
      if (overwrites === "seen") host.seen.add(address, result.context);
      if (offline === "keep") host.unspread.wrote(address, kept, all, reached);
      return { ...result, reached };
    } catch (error) {
      host.seen.forget(address);
      throw error;
    }
  };

  /** Live values show the write until `work` has made it. */
  const showing = async <Result>(
    address: Key,
    value: Uint8Array | null,
    operation: string,
    work: () => Promise<Result>,
  ): Promise<Result> => {
    const ended = host.followed.writes(address, { value, operation, at: host.wall() });
    try {
      const result = await work();
      ended(true);
      return result;
    } catch (error) {
      ended(false);
      throw error;
    }
  };

  /**
   * Each decoding gets its own bytes, because codecs may keep or change them, and reconcilers may change their values.
   */
  const decoded = (live: readonly Version[]): Value[] => live.map(({ value }) => codec.decode(new Uint8Array(value!)));

  /** The way to make one value of several. The options of this object come first, then what `setBucket` has set. */
  const merging = (address: Key): ((live: readonly Version[], values: readonly Value[]) => Value) | undefined => {
    const newest = (live: readonly Version[], values: readonly Value[]) => values[live.indexOf(latestOf(live))]!;
    if (policy === "last-write-wins") return newest;
    if (reconcile !== undefined) return (live) => reconcile(decoded(live));
    const set = policy ?? host.policyOf(name) ?? "siblings";
    if (set === "last-write-wins") return newest;
    const merge = mergeNameOf(set);
    const merged = merge === undefined ? undefined : host.mergeNamed(merge);
    if (merged !== undefined) return (live) => codec.decode(merged(live.map(({ value }) => new Uint8Array(value!))));
    if (conflicts === "newest") return undefined;
    return (live) => {
      throw new UnknownMergeError(address, live.length, merge);
    };
  };

  const valueOf = (address: Key, versions: readonly Version[]) => {
    const live = versions.filter(({ value }) => value !== null);
    const values = decoded(live);
    if (versions.length < 2) return { values, value: values[0] };
    const merge = merging(address);
    // The last write decides, also if it was a delete.
    if (merge === undefined) return { values, value: values[live.indexOf(latestOf(versions))] };
    return { values, value: live.length > 1 ? merge(live, values) : values[0] };
  };

  const shown = (address: Key, got: Read): BucketGetResult<Value> => ({ ...got, ...valueOf(address, got.siblings) });

  const lists = new BucketLists<Value>(host.followed, { name, keeps: offline === "keep", valueOf, addressOf });

  const put = async (key: string, value: Uint8Array | null, asked: PutOptions): Promise<BucketPutResult> => {
    const { operation = host.newOperation() } = asked;
    const wanted = { ...asked, operation };
    if (overwrites === "nothing" && keys === "exact") {
      const address = `${name}/${keyText(key)}` as Key;
      return showing(address, value, operation, () => write(address, value, wanted));
    }
    // The codec may use its buffer again, and this write may have to wait for its turn.
    const own = value === null ? null : takeValue(value);
    const address = await addressOf(key);
    return showing(address, own, operation, () => host.seen.inTurn(address, () => write(address, own, wanted)));
  };

  const bucket: Bucket<Value> = {
    async get(key, asked) {
      const wanted = optionsOf("get", asked);
      const address = await addressOf(key);
      return shown(address, await read(address, wanted));
    },
    async put(key, value, asked) {
      const wanted = optionsOf("put", asked);
      return put(key, codec.encode(value), wanted);
    },
    async delete(key, asked) {
      return put(key, null, optionsOf("delete", asked));
    },
    async create(key, value, asked) {
      const wanted = optionsOf("create", asked);
      const bytes = takeValue(codec.encode(value));
      const address = await addressOf(key);
      return host.seen.inTurn(address, async () => {
        const got = await read(address, wanted);
        const { siblings, context, report, reached } = got;
        if (siblings.some((sibling) => sibling.value !== null))
          return { context, siblings: siblings.length, report, reached, created: false };
        // Whoever creates the same value after the same history makes the same write.
        const operation = toHex(md5Of(utf8Encode(JSON.stringify([address, got.clock, toHex(bytes)]))));
        // Other nodes may have a value that could not be read now. It has to look newer than this one.
        const at = reached ? undefined : 0;
        return { ...(await write(address, bytes, { ...wanted, context, operation }, at)), created: true };
      });
    },
    async update(key, change, asked) {
      const wanted = optionsOf("update", asked);
      takeArgument("The change of update", change, FUNCTION, "Nothing was sent.");
      const address = await addressOf(key);
      const work = () => changeOf(address, change, wanted);
      return host.seen.inTurn(address, () => host.inTurnOfTabs(address, work));
    },
    async list(asked) {
      return lists.list(asked);
    },
    live: ((asked) => lists.live(asked)) as Bucket<Value>["live"],
    async *watch(key, asked) {
      const wanted = optionsOf("watch", asked);
      const { intervalMs = WATCH_INTERVAL_MS, signal } = wanted;
      let yielded: string | undefined;
      let told = "";
      const ended = () => signal?.aborted === true || !host.isOpen();
      while (!ended()) {
        const got: BucketGetResult<Value> | undefined = await bucket.get(key, wanted).catch((error: unknown) => {
          // Reading again cannot help.
          if (LASTING_ERRORS.some((kind) => error instanceof kind)) throw error;
          // The codec or the reconciler has thrown, and will throw again until the value is overwritten.
          if (!(error instanceof TabringError) && !ended() && String(error) !== told) {
            told = String(error);
            callAside(() => {
              throw error;
            });
          }
          return undefined;
        });
        if (ended()) return;
        // Too few nodes answer at present. The next read may succeed.
        const state = got?.siblings.map((sibling) => sibling.operation).join(" ");
        if (got !== undefined && state !== yielded) {
          yielded = state;
          yield got;
          if (ended()) return;
        }
        await new Promise<void>((resolve) => {
          const end = () => {
            clearTimeout(timer);
            signal?.removeEventListener("abort", end);
            resolve();
          };
          const timer = setTimeout(end, intervalMs);
          signal?.addEventListener("abort", end);
        });
      }
    },
  };

  const changeOf = async (address: Key, change: (value: Value | undefined) => Value, asked: RequestOptions) => {
    let got = shown(address, await read(address, asked));
    let { operation = host.newOperation() } = asked;
    for (let changes = 1; ; changes++) {
      const value = change(got.value);
      const bytes = codec.encode(value);
      const replacing = { ...asked, context: host.throughFirstOwner(address, got.context), operation };
      const result = await showing(address, bytes, operation, () => write(address, bytes, replacing));
      const made = { value, result };
      if (result.siblings < 2 || merging(address) !== undefined || changes === CHANGES_MAX) return made;
      await host.pause(Math.random() * CHANGE_AGAIN_MS);
      const now = await read(address, asked);
      const others = now.siblings.filter((sibling) => sibling.operation !== operation);
      // Whoever wrote in between may have built on this change meanwhile.
      if (others.length === now.siblings.length || others.length === 0) return made;
      got = shown(address, { ...now, siblings: others });
      operation = host.newOperation();
    }
  };

  return bucket;
}

/** `keys.map(bucket.get)` passes the index as the second argument. Treat it as no options. */
function optionsOf(call: string, given: unknown): RequestOptions {
  return requestOptions(call, typeof given === "number" ? undefined : given);
}

/** Accepts a number as its digits. Other values would share one text, such as "[object Object]". */
function keyText(key: unknown): string {
  if (typeof key === "number" && Number.isFinite(key)) return String(key);
  if (typeof key === "string") return key;
  throw new InvalidKeyError(`A key of a bucket is text, but this is ${wordsFor(key)}. Nothing was sent.`);
}

function latestOf(siblings: readonly Version[]): Version {
  return siblings.reduce((best, s) =>
    s.at > best.at || (s.at === best.at && s.operation > best.operation) ? s : best,
  );
}
