/**
 * Finds the buckets that hold live data. This lazy chunk is loaded at the first call of `listBuckets`.
 *
 * No node keeps a list of buckets, so this is a skip scan over the members' key indexes: it reads the first live key,
 * skips the rest of that key's bucket, and repeats. A guest may not scan all keys, so it probes what its role names.
 *
 * Limits: windows of at most WINDOW_KEYS_MAX live keys; one at a time, or up to PROBES_MAX for a guest.
 */

import type { BucketListing, ListBucketsOptions } from "../../api.ts";
import { IncompleteListError, TimedOutError } from "../../../base/errors.ts";
import { composed } from "../../../base/spellings.ts";
import { TokenBucket } from "../../../base/token-bucket.ts";
import type { Rights } from "../../../core/extensions/access/rights.ts";
import type { WantedKeys } from "../../../core/extensions/follow/followed.ts";
import { bucketNameOf } from "../../../core/dynamo/membership/buckets.ts";
import type { Key, Millis } from "../../../core/dynamo/protocol/identifiers.ts";
import { type DvvSet, EMPTY, sync } from "../../../core/dynamo/replica/dvvset.ts";
import type { GuestHost } from "../access/guest-host.ts";
import { assertAdmitted } from "../access/store-access.ts";
import { isLiveAt } from "../../values/expiry.ts";
import type { StoreInternals } from "../internals.ts";
import { pause, pauseWhile } from "../../offline/kept-requests.ts";
import { isKey } from "./key-forms.ts";
import { SILENCE_MS, readWindow } from "./key-window.ts";

const WINDOW_KEYS_MAX = 256;
const PROBES_MAX = 8;
const POLL_MS: Millis = 50;
/** Members refuse a guest the empty prefix, which includes the reserved buckets. These are the next shortest. */
const INITIALS = Array.from({ length: 95 }, (_, i) => String.fromCharCode(32 + i)).filter((each) => each !== "/");

/** A guest's searches use at most half of its request rate, so that the application's requests are not refused. */
const budgets = new WeakMap<Rights, TokenBucket>();
const warned = new WeakSet<GuestHost>();

/** The store has validated and copied the options. `leftMs` is what remains of `timeoutMs` after loading this code. */
export async function listBuckets(
  internals: StoreInternals,
  { signal, reserved, offline }: ListBucketsOptions,
  leftMs: Millis | undefined,
): Promise<BucketListing> {
  const [host] = internals;
  signal?.throwIfAborted();
  host.assertOpen();
  const stop = new AbortController();
  signal?.addEventListener("abort", () => stop.abort(signal.reason), { signal: stop.signal });
  const expire = (): void => stop.abort(new TimedOutError("the members to list their buckets"));
  const cancel = leftMs === undefined ? undefined : host.parts().clock.after(leftMs, expire);
  const search = new BucketSearch(internals, stop.signal, offline === "keep");
  await search.run().finally(() => {
    cancel?.();
    stop.abort();
  });
  const found = [...search.names].filter((name) => reserved === true || !name.startsWith("$")).sort();
  // Two spellings of a name are one bucket.
  const names = [...new Map(found.map((name) => [composed(name), name])).values()].sort();
  // The properties are not enumerable, so that the listing equals a plain array of its entries.
  return Object.defineProperties(
    names.map((name) => ({ name })),
    { complete: { value: search.isComplete }, unreached: { value: [...search.unreached].sort() } },
  ) as unknown as BucketListing;
}

class BucketSearch {
  readonly names = new Set<string>();
  readonly unreached = new Set<string>();
  isComplete = true;
  readonly #internals: StoreInternals;
  readonly #host: StoreInternals[0];
  readonly #device: StoreInternals[1];
  readonly #signal: AbortSignal;
  readonly #acceptsPartial: boolean;
  /** The members' records of the keys that the device also knows, so that a cached value cannot outlive its delete. */
  readonly #confirmed = new Map<Key, DvvSet>();
  /** True once a window has received no reply at all. Asking for further windows would only repeat the wait. */
  #isUnanswered = false;

  constructor(internals: StoreInternals, signal: AbortSignal, acceptsPartial: boolean) {
    this.#internals = internals;
    [this.#host, this.#device] = internals;
    this.#signal = signal;
    this.#acceptsPartial = acceptsPartial;
  }

  async run(): Promise<void> {
    const guest = this.#host.guest();
    const doubt = this.#host.doubt();
    await pauseWhile(this.#host.parts().clock, () => doubt.waitMs > 0, doubt.waitMs, this.#signal);
    const { awaited, exists } = doubt;
    await (guest === undefined ? this.#scan("") : this.#probe(guest));
    for (const node of [...awaited, ...doubt.awaited]) this.unreached.add(node);
    if (exists || doubt.exists) this.isComplete = false;
    const { cache, outbox } = this.#device;
    for (const key of this.isComplete ? outbox.keys() : this.#device.keys("")) {
      const known = sync(this.#confirmed.get(key) ?? EMPTY, this.isComplete ? EMPTY : cache.get(key));
      if (guest?.refusal("read", key) === undefined) this.#add(key, known);
    }
  }

  /** Finds the buckets of the keys with this prefix. */
  async #scan(prefix: string): Promise<void> {
    let after: Key | undefined;
    for (let limit = 1; ;) {
      const until = await this.#read({ prefix, isOneKey: false, after, limit });
      if (until === undefined) return;
      const name = bucketNameOf(until);
      const isFound = name !== undefined && this.names.has(name);
      if (isFound && prefix.includes("/")) return;
      // "0" is the character after "/", so this key follows all keys of the bucket, and is in no bucket itself.
      after = isFound ? (`${name}0` as Key) : until;
      // Keys that have expired or have no bucket cannot be skipped, so read them in growing windows.
      limit = isFound ? 1 : Math.min(4 * limit, WINDOW_KEYS_MAX);
    }
  }

  async #probe(guest: GuestHost): Promise<void> {
    const { clock } = this.#host.parts();
    for (const endsAt = clock.now() + SILENCE_MS; guest.rights === undefined && clock.now() < endsAt;) {
      assertAdmitted(this.#host);
      await this.#pause();
    }
    const { rights, ended } = guest;
    if (ended !== undefined) throw ended;
    if (rights === undefined) return this.#onIncomplete([], false);
    const patterns = rights.allowed("read");
    const isOpen = (pattern: string): boolean => pattern === "/" || pattern.split("/").includes("*");
    const isFound = (pattern: string): boolean => pattern.includes("/") && this.names.has(pattern.split("/")[0]!);
    const probe = async (pattern: string): Promise<void> => {
      if (isOpen(pattern) || isFound(pattern) || this.#isUnanswered) return;
      if (!isKey(pattern) || !rights.can("read", pattern)) return;
      await (pattern.endsWith("/") ? this.#scan(pattern) : this.#read({ prefix: pattern, isOneKey: true }));
    };
    const initials = INITIALS.filter((initial) => rights.can("list", initial));
    const scanInitials = async (): Promise<void> => {
      while (initials.length > 0 && !this.#isUnanswered) await this.#scan(initials.pop()!);
    };
    // Most of the role's follows are left to the application.
    const length = Math.min(PROBES_MAX, Math.ceil(rights.limits.follows / PROBES_MAX));
    await Promise.all(Array.from({ length }, scanInitials));
    // Where a wildcard stands for the bucket, the buckets with settings are names worth trying.
    const configured = this.#host.driver().view?.buckets.map(({ name }) => name) ?? [];
    for (const pattern of patterns) {
      const rest = pattern === "/" ? pattern : /^\*(\/.*)/s.exec(pattern)?.[1];
      for (const each of rest === undefined ? [pattern] : configured.map((name) => name + rest)) await probe(each);
    }
    // The pattern "*" matches only keys that are in no bucket.
    const open = patterns.find((pattern) => pattern !== "*" && isOpen(pattern) && !isFound(pattern));
    if (open === undefined) return;
    this.isComplete = false;
    if (this.#acceptsPartial || warned.has(guest)) return;
    warned.add(guest);
    // oxlint-disable-next-line no-console -- This caller has not asked for a partial list, and may not check for one.
    console.warn(
      `Tabring: listBuckets may miss buckets, because the role "${rights.terms.role}" has the wildcard pattern ` +
        `${JSON.stringify(open)}. Name the buckets in the role, or set \`offline: "keep"\` to accept a partial list.`,
    );
  }

  /** Adds the buckets of a window's live keys. Returns the window's last key if more keys may follow. */
  async #read(wanted: WantedKeys): Promise<Key | undefined> {
    const rights = this.#host.guest()?.rights;
    if (rights !== undefined) await this.#spend(rights);
    const { records, until, complete, unreached, answered } = await readWindow(this.#internals, wanted, this.#signal);
    if (complete !== true) this.#onIncomplete(unreached ?? [], answered === true);
    for (const [key, set] of records) {
      // Not every member has been asked about the keys beyond the window.
      if (until !== undefined && key > until) continue;
      if (this.#device.knows(key)) this.#confirmed.set(key, set);
      this.#add(key, set);
    }
    return until;
  }

  /** Waits until the guest's budget allows one more request. */
  async #spend(rights: Rights): Promise<void> {
    const { clock } = this.#host.parts();
    const rate = rights.limits.requestsPerSecond;
    if (!budgets.has(rights)) budgets.set(rights, new TokenBucket(rate / 2, 2 * rate, clock.now()));
    while (!budgets.get(rights)!.tryTake(1, clock.now())) await this.#pause();
  }

  async #pause(): Promise<void> {
    await pause(this.#host.parts().clock, POLL_MS, this.#signal);
    this.#signal.throwIfAborted();
    this.#host.assertOpen();
  }

  #onIncomplete(unreached: readonly string[], isAnswered: boolean): void {
    const isKept = this.#acceptsPartial && (isAnswered || this.#device.isUsable);
    if (!isKept) {
      assertAdmitted(this.#host);
      throw new IncompleteListError("the cluster, so buckets may be missing", unreached);
    }
    this.isComplete = false;
    this.#isUnanswered ||= !isAnswered;
    for (const node of unreached) this.unreached.add(node);
  }

  /** Like a list of keys, the result includes this browser's pending writes. */
  #add(key: Key, set: DvvSet): void {
    const name = bucketNameOf(key);
    const wall = this.#host.expiry().reading();
    const { siblings } = this.#device.outbox.over(key, set);
    if (name !== undefined && siblings.some((sibling) => isLiveAt(wall, sibling))) this.names.add(name);
  }
}
