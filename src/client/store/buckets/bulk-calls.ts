/**
 * `getMany`, `putMany`, `deleteMany` and `clear`: single-key requests, a limited number at a time per call. They are
 * not atomic. All writes of a call are on the device before its first request starts. After a failure no further
 * request starts, and the error gives the outcome for every key. A guest's long calls wait for `guest-pacer.ts`.
 */

import type { Bucket, BucketPutResult, BulkEntry, ClearOptions, Context, UnreadableEntry } from "../../api.ts";
import { BulkWriteError, IncompleteListError, OverloadedError, TimedOutError } from "../../../base/errors.ts";
import type { Key } from "../../../core/dynamo/protocol/identifiers.ts";
import type { Clock } from "../../../core/dynamo/replica/dvvset.ts";
import { type Kinds, OBJECT, kind, oneOf, parseArgument, parseOptions } from "../../../host/driver/arguments.ts";
import { within } from "../../../host/driver/time-limit.ts";
import type { Looked } from "../../offline/device-reads.ts";
import type { Draft } from "../../offline/draft.ts";
import { encodeContext } from "../../../host/wire/context.ts";
import { KEY, REQUEST, type RequestOptions } from "../call-options.ts";
import { refuseMissing } from "../missing-arguments.ts";
import type { Change } from "../change-traits.ts";
import { isLiveAt } from "../../values/expiry.ts";
import type { BucketHost } from "./bucket-host.ts";
import type { BucketLists } from "./bucket-lists.ts";
import type { BucketWrite } from "./bucket-writes.ts";
import { BulkWrite, type ChangePut, type Encoding } from "./bulk-write.ts";
import { PACED_MAX, UNPACED_MAX } from "../../offline/guest-support.ts";
import { OVERLOADED_PAUSE_MS, endOf, pause, retryPauseMs } from "../../offline/kept-requests.ts";
import { type KeyForms, keyWithin } from "./key-forms.ts";
import type { PendingClears } from "./pending-clears.ts";
import type { PutValue } from "./put.ts";
import type { CallTime } from "../../values/call-order.ts";
import type { Timed } from "../../offline/request-host.ts";

const REQUESTS_MAX = 32;
/** Small writes share frames and transactions, so more of them run at once. */
const WRITES_MAX = 128;
/** Drafts then wait in the sender's own window, which adapts to the link. */
const DRAFTS_MAX = 512;
/** Large values run fewer at a time, because the page's other writes queue behind them. */
const WRITTEN_BYTES_MAX = 1_048_576;
const PREPARED_PER_TASK = 64;
/** JSON of this length stays far below the limit of a value, with any history that a new record can have. */
const SAFE_LENGTH_MAX = 8_192;
const WRITES_MIN = 2;
const NOTHING = "Nothing was sent.";
/** The codes of errors that are raised before a write is stored anywhere, and that have no `mayTakeEffect`. */
const UNWRITTEN = /^(access|invalid-.*|overloaded|seal|too-many-siblings|value-too-large)$/;
/** A string is iterable too, but its characters are not meant as keys. */
const ITERABLE = kind("an array or another iterable", (given) => Symbol.iterator in Object(OBJECT.own(given, {})));

type Asked = RequestOptions & Timed;

/** A bucket's internal call for `record()`, whose `putMany` computes its values from a read. */
export const PUT_CHANGES = Symbol.for("tabring.put-changes");

export interface PutChanges<Value> {
  [PUT_CHANGES](puts: readonly ChangePut<Value>[], options: unknown): Promise<BucketPutResult[]>;
}

/** The single-key operations that `bucket.ts` provides. */
export interface BulkSteps<Value> extends Encoding<Value> {
  readonly host: BucketHost;
  readonly name: string;
  readonly lists: BucketLists<Value>;
  /** Whether `encode` makes the same bytes of a value and of its `jsonCopy`. */
  readonly encodesJson: boolean;
  /** Starts the writes of a call once a sealed bucket has its cipher. */
  readonly whenReady: <Result>(asked: Asked, call: () => Promise<Result>) => Promise<Result>;
  /** Throws if the write would be rejected without being sent. */
  readonly check: (forms: KeyForms, bytes: Uint8Array | null, asked: Asked) => void;
  /** Saves the draft of a put, a delete or an update. */
  readonly begin: (
    forms: KeyForms,
    what: PutValue | Change<Value>,
    asked: Asked,
    called?: CallTime,
  ) => BucketWrite<Value>;
  /** Saves the draft of a delete of all that the key has now. `onValue` is called if that includes a value. */
  readonly beginClearing: (forms: KeyForms, asked: Asked, onValue: () => void) => BucketWrite<Value>;
  readonly clears: PendingClears;
  readonly lookAhead: (address: Key, asked: Asked) => Promise<Looked>;
  readonly usesDevice: boolean;
  /** Returns an unreadable value's error in the result. */
  readonly get: (forms: KeyForms, asked: Asked) => ReturnType<Bucket<Value>["get"]>;
}

function itemsOf<Item>(call: string, given: Iterable<Item>): Item[] {
  return [...parseArgument<Iterable<Item>>(`The first argument of ${call}`, given, ITERABLE, NOTHING)];
}

/** Maps the entries of `putMany`, which may be pairs or objects. */
export function mapEntries<Value, Result>(
  given: Iterable<BulkEntry<Value>>,
  convert: (key: string, value: Value, context: Context | undefined, count: number) => Result,
): Result[] {
  return itemsOf("putMany", given).map((entry, _, { length }) => {
    parseArgument("An entry of putMany", entry, OBJECT, NOTHING);
    return "key" in entry
      ? convert(entry.key, entry.value, entry.context, length)
      : convert(entry[0], entry[1], undefined, length);
  });
}

export function bulkCalls<Value>(
  steps: BulkSteps<Value>,
): Pick<Bucket<Value>, "getMany" | "putMany" | "deleteMany" | "clear"> & PutChanges<Value> {
  const { host, formsOf } = steps;
  const { context: _, operation: __, intervalMs: ___, ...putKinds } = REQUEST;
  const { expiresMs: _expires, ...deleteKinds } = putKinds;
  const { policy: _policy, ...kinds } = deleteKinds;

  /** Unknown options are rejected: a `clear` that ignored a filter would delete too much. */
  const optionsOf = <Options extends Asked>(call: string, given: unknown, known: object): Options => {
    const asked = parseOptions(call, given, known as Kinds<Options>, NOTHING, "refused");
    asked.signal?.throwIfAborted();
    return asked.timeoutMs === undefined ? asked : { ...asked, endsAt: endOf(host, asked) };
  };

  /** Resolves when all started requests have ended, with the errors in order of occurrence. */
  const inParallel = async <Item>(
    items: Iterable<Item>,
    { signal, ...asked }: Asked,
    request: (item: Item, asked: Asked) => Promise<unknown>,
    countMax = REQUESTS_MAX,
    bytesOf?: (item: Item) => number,
  ) => {
    const errors: unknown[] = [];
    const queue = [...items].reverse();
    const pacer = queue.length > UNPACED_MAX ? host.guest()?.pacer : undefined;
    const isGated = queue.length >= REQUESTS_MAX && !host.device.isUsable;
    const retry = pacer && { retryMs: () => pacer.retryMs() };
    const isOver = () =>
      errors.length > 0 || signal?.aborted === true || host.closed.aborted || (asked.endsAt?.leftMs ?? 1) <= 0;
    let entered: Promise<(() => void) | undefined> = Promise.resolve(undefined);
    const work = async (own: AbortSignal | undefined): Promise<void> => {
      while (queue.length > 0 && errors.length === 0) {
        const item = queue.pop()!;
        const task = isGated ? host.bulkGate() : undefined;
        if (task !== undefined) await task;
        const leave = pacer && (await (entered = entered.then(() => pacer.enter(bytesOf?.(item), isOver))));
        try {
          if (errors.length === 0) await attempt(item, own);
        } finally {
          leave?.();
        }
      }
    };
    const attempt = async (item: Item, own: AbortSignal | undefined): Promise<unknown> => {
      const endsAt = endOf(host, asked);
      for (;;) {
        signal?.throwIfAborted();
        if (endsAt.leftMs <= 0) throw new TimedOutError("earlier keys");
        try {
          return await request(item, { ...asked, ...retry, isGated, ...(own && { signal: own }) });
        } catch (error) {
          if (!(error instanceof OverloadedError) || OVERLOADED_PAUSE_MS >= endsAt.leftMs) throw error;
          await pause(host, retryPauseMs({ ...retry }, endsAt), own);
        }
      }
    };
    // Each worker has its own signal, because Node warns of a leak when one signal has more than ten listeners.
    const workers = Array.from({ length: Math.min(countMax, queue.length) }, () => signal && new AbortController());
    const abort = (): void => workers.forEach((worker) => worker!.abort(signal!.reason));
    signal?.addEventListener("abort", abort);
    await Promise.all(workers.map((worker) => work(worker?.signal).catch((error: unknown) => errors.push(error))));
    signal?.removeEventListener("abort", abort);
    return errors;
  };

  /** A server has no drafts to save at once, and must keep serving while it prepares a large call. */
  const needsSlices = (count: number) => count > PREPARED_PER_TASK && !host.device.isUsable && !host.isJoining();

  const inSlices = async <Item>(items: readonly Item[], work: (item: Item) => unknown): Promise<void> => {
    for (const [at, item] of items.entries()) {
      if (at % PREPARED_PER_TASK === 0) await host.nextTask();
      work(item);
    }
  };

  const withdraw = (drafts: readonly (Draft | undefined)[]) =>
    host.sender.calls.withdraw(drafts.filter((draft): draft is Draft => draft?.state === "paused"));

  /** The keys with a value that the device knows under a prefix, going by the writes whose calls have ended. */
  const knownUnder = ({ all }: KeyForms): (readonly [Key, Clock])[] => {
    const { followed, device } = host;
    const wall = host.expiry.reading();
    return [...new Set(steps.usesDevice ? all.flatMap((prefix) => device.keys(prefix)) : [])].flatMap((key) => {
      const stored = followed.recordOf(key)?.set ?? device.cache.get(key);
      const { clock, siblings } = device.outbox.over(key, stored, device.rowsToRead(key));
      return siblings.some((one) => isLiveAt(wall, one)) ? [[key, clock] as const] : [];
    });
  };

  /** The drafts of the writes take the place of the `provisional` ones in one step. */
  const writeAll = (
    writes: readonly BulkWrite<Value>[],
    asked: Asked,
    provisional: readonly (Draft | undefined)[] = [],
  ) =>
    steps.whenReady(asked, async (): Promise<BucketPutResult[]> => {
      // The last write of a key wins. Writing the others too would leave siblings in a bucket that overwrites nothing.
      const distinct = new Map<Key, BulkWrite<Value>>();
      const begun: BulkWrite<Value>[] = [];
      const isSliced = needsSlices(writes.length);
      const called = isSliced ? { wall: host.wall(), now: host.now() } : undefined;
      let replacing: ReturnType<typeof withdraw> | undefined;
      const check = (each: BulkWrite<Value>): void => {
        const { forms, bytes, context, put } = each;
        // A guest's role may limit values to any size.
        if (isSliced && put?.validate) each.isSafeIfNew = put.validate() <= SAFE_LENGTH_MAX && !host.guest();
        else put?.prepare?.();
        if (distinct.get(forms.fresh) === each) steps.check(forms, bytes, { ...asked, context });
      };
      const begin = (each: BulkWrite<Value>): BucketWrite<Value> => {
        const { forms, hasValue, context, put } = each;
        if (put?.change === undefined) put?.prepare?.();
        const own = context === undefined ? asked : { ...asked, context };
        if (each.onValue) return (each.write ??= steps.beginClearing(forms, own, each.onValue));
        return (each.write ??= steps.begin(forms, put?.change ?? (hasValue ? each : null), own, called));
      };
      const readAhead = async (each: BulkWrite<Value>, own: Asked): Promise<void> => {
        const { isSafeIfNew, forms } = each;
        const got = isSafeIfNew && forms.all.length === 1 ? await steps.lookAhead(forms.fresh, own) : undefined;
        // A computed record takes several kilobytes until it is written, so one that cannot fail waits for its turn.
        if (got?.siblings.length !== 0) await begin(each).readAhead(own, got);
      };
      function* start(): Generator<void> {
        for (const each of writes) yield void distinct.set(each.forms.fresh, each);
        if (!isSliced) writes.forEach(check);
        replacing = withdraw(provisional);
        for (const each of distinct.values()) {
          // A put replaces what the store has seen by now, while a change looks at nothing before its turn.
          if (!isSliced || each.put === undefined) begin(each);
          // Every key takes its place in its queue now, so that a later call cannot overtake this one.
          each.turn = host.reserveTurn(each.forms.fresh);
          yield void begun.push(each);
        }
      }
      try {
        // A put also depends on what live lists have at its call, which can change at any time.
        const mayWait = isSliced && (writes[0]!.put !== undefined || !host.followed.overlaps(steps.name));
        if (mayWait) await host.deferred.run(steps.name, start());
        else host.device.outbox.together(() => Array.from(start()));
        if (isSliced) await inSlices(writes, check);
        const changes = begun.filter(({ put }) => put !== undefined);
        const errors = await inParallel(changes, asked, (each, own) =>
          each.turn!.run(own.endsAt, () => readAhead(each, own)),
        );
        if (errors.length > 0) throw errors[0];
        await sendAll(begun, asked, begin);
        return writes.map(({ forms, result }) => result ?? distinct.get(forms.fresh)!.result!);
      } finally {
        const ending = withdraw(begun.map(({ write }) => write?.draft));
        for (const { turn } of begun) turn?.release();
        await (replacing ? Promise.all([replacing, ending]) : ending);
      }
    });

  const sendAll = async (
    begun: readonly BulkWrite<Value>[],
    asked: Asked,
    begin: (each: BulkWrite<Value>) => BucketWrite<Value>,
  ): Promise<void> => {
    const uncertain = new Set<Key>();
    const send = async (each: BulkWrite<Value>, own: Asked): Promise<void> => {
      const { forms, put, turn } = each;
      try {
        each.result = await begin(each).run(own, turn);
        put?.onWritten?.();
        turn!.release();
        each.write = each.turn = undefined;
      } catch (error) {
        const { code, mayTakeEffect = !UNWRITTEN.test(code!) } = Object(error) as Record<string, string | undefined>;
        if (mayTakeEffect) uncertain.add(forms.fresh);
        throw error;
      }
    };
    const averageBytes = begun.reduce((sum, { bytes }) => sum + (bytes?.length ?? 0), 0) / begun.length;
    const fitting = Math.max(WRITES_MIN, Math.floor(WRITTEN_BYTES_MAX / averageBytes) || 0);
    // A server handles all writes of a slow commit in one step, and has no round trips of a client to make up for.
    const isServer = !host.device.isUsable && !host.device.contact.isLight;
    const writesMax = begun[0]?.write?.draft === undefined ? WRITES_MAX : DRAFTS_MAX;
    const countMax = Math.min(host.guest() ? PACED_MAX : isServer ? REQUESTS_MAX : writesMax, fitting);
    const errors = await inParallel(begun, asked, send, countMax, ({ bytes }) => bytes?.length ?? 0);
    if (errors.length === 0) return;
    const keys = { written: [] as string[], unwritten: [] as string[], uncertain: [] as string[] };
    // A store that has closed cannot withdraw its drafts, so the next visit sends them.
    for (const { key, forms, write, result } of begun) {
      const isUncertain = uncertain.has(forms.fresh) || (write?.draft?.state === "paused" && write.draft.isTaken);
      keys[result !== undefined ? "written" : isUncertain ? "uncertain" : "unwritten"].push(String(key));
    }
    throw new BulkWriteError(keys, errors[0]);
  };

  const writeCalled = (writes: readonly BulkWrite<Value>[], asked: Asked) => {
    const keysOf = (): KeyForms[] => {
      try {
        return writes.map(({ forms }) => forms);
      } catch {
        // A key is invalid, so the call is going to fail without writing anything.
        return [];
      }
    };
    steps.clears.beforeWrites(keysOf);
    return steps.clears.track(keysOf, writeAll(writes, asked));
  };

  const deletionOf = ([address, clock]: readonly [Key, Clock]): BulkWrite<Value> => {
    const write = new BulkWrite(keyWithin(steps.name, address), steps, { all: [address], fresh: address });
    write.context = encodeContext({ key: address, clock, first: host.self() });
    return write;
  };

  return {
    async getMany(given, options) {
      const asked = optionsOf("getMany", options, kinds);
      const reads = itemsOf("getMany", given).map((key, at) => ({ key: String(key), forms: formsOf(key), at }));
      const results: Awaited<ReturnType<typeof steps.get>>[] = [];
      const errors = await inParallel(reads, asked, async ({ forms, at }, own) => {
        results[at] = await steps.get(forms, own);
      });
      if (errors.length > 0) throw errors[0];
      const unreadable = reads.flatMap(({ key, at }): UnreadableEntry[] => {
        const { error } = results[at]!;
        return error ? [{ key, error }] : [];
      });
      return Object.defineProperty(results, "unreadable", { value: unreadable }) as never;
    },
    async putMany(given, options) {
      const asked = optionsOf("putMany", options, putKinds);
      const writes = mapEntries(given, (key, value, context, count) => {
        const write = new BulkWrite(key, steps);
        write.context = context instanceof Uint8Array ? new Uint8Array(context) : context;
        write.setValue(value as Value, steps.encodesJson && needsSlices(count));
        return write;
      });
      return writeCalled(writes, asked);
    },
    async [PUT_CHANGES](puts, options) {
      const asked = optionsOf("putMany", options, putKinds);
      const writes = puts.map((put) => {
        const write = new BulkWrite(put.key, steps);
        write.put = put;
        return write;
      });
      return writeCalled(writes, asked);
    },
    async deleteMany(given, options) {
      const asked = optionsOf("deleteMany", options, deleteKinds);
      const writes = itemsOf("deleteMany", given).map((key) => new BulkWrite(key, steps));
      return writeCalled(writes, asked);
    },
    async clear(...all) {
      const [options] = all;
      refuseMissing("The argument of clear", all, 0, "empty the whole bucket");
      refuseMissing("The option `prefix` of clear", options, "prefix", "empty the whole bucket");
      const known = { ...kinds, prefix: KEY, incomplete: oneOf("refuse", "tell") };
      const { prefix = "", incomplete, ...given } = optionsOf<Asked & ClearOptions>("clear", options, known);
      // Under last-write-wins, a delete would also remove what was written after the list.
      const asked = { ...given, policy: "siblings" } as const;
      const provisional = new Map<Key, Draft | undefined>();
      const deleted = new Set<string>();
      const early: Promise<BucketPutResult[]>[] = [];
      const clearingOf = (forms: KeyForms): BulkWrite<Value> => {
        const write = new BulkWrite(keyWithin(steps.name, forms.fresh), steps, forms);
        write.onValue = () => void deleted.add(write.key);
        return write;
      };
      const pending = steps.clears.add(formsOf(prefix), (keys) => {
        const drafts = keys.flatMap((forms) => forms.all.map((form) => provisional.get(form)));
        for (const forms of keys) for (const form of forms.all) provisional.delete(form);
        early.push(writeAll(keys.map(clearingOf), asked, drafts));
        early.at(-1)!.catch(() => withdraw(drafts));
      });
      try {
        // The list can take long, so the deletes of the keys that the device knows are saved first.
        for (const { forms, context } of knownUnder(formsOf(prefix)).map(deletionOf))
          provisional.set(forms.fresh, steps.begin(forms, null, { ...asked, context }).draft);
        const listing = await within(host, asked.endsAt, steps.lists.stored(prefix, asked.signal), "the list of keys");
        const complete = listing.complete!;
        if (!complete && incomplete !== "tell")
          throw new IncompleteListError(steps.name, listing.unreached, '`incomplete: "tell"`');
        // The provisional deletes hide their keys from the list, which has brought the device's records up to date.
        const hidden = knownUnder(formsOf(prefix)).filter(([address]) => provisional.get(address) !== undefined);
        const listed = listing.map(({ value: { address, clock } }) => [address, clock] as const);
        while (pending.creations.size > 0) await Promise.all(pending.creations);
        const writes = [...new Map([...hidden, ...listed])].filter(([key]) => !pending.spares(key)).map(deletionOf);
        // Of two writes of one key, the last counts.
        const unsettled = pending.unsettled.filter(({ fresh }) => !pending.spares(fresh)).map(clearingOf);
        writes.sort((a, b) => (a.key < b.key ? -1 : 1));
        const writing = writeAll([...writes, ...unsettled], asked, [...provisional.values()]);
        pending.end();
        const results = [await writing, ...(await Promise.all(early))].flat();
        for (const { key } of writes) deleted.add(key);
        return { deleted: [...deleted].sort(), complete, reached: results.every(({ reached }) => reached) };
      } finally {
        pending.end();
        await withdraw([...provisional.values()]);
      }
    },
  };
}
