/**
 * Finds the buckets that hold live data. This lazy chunk is loaded at the first call of `listBuckets`.
 *
 * No node keeps a list of buckets, so this is a skip scan over the members' key indexes: it reads the first live key,
 * skips the rest of that key's bucket, and repeats. A guest may not scan all keys, so it probes what its role names.
 *
 * Limits: one window at a time, of at most WINDOW_KEYS_MAX live keys.
 */

import type { BucketListing, ListBucketsOptions } from "../../api.ts";
import { AccessError, FollowLimitError, IncompleteListError } from "../../base/errors.ts";
import type { Followed, WantedKeys } from "../../core/follow/followed.ts";
import { bucketNameOf } from "../../core/membership/buckets.ts";
import type { Key, Millis } from "../../core/protocol/identifiers.ts";
import { type DvvSet, EMPTY, sync } from "../../core/replica/dvvset.ts";
import { FLAG, type Kinds, SIGNAL, oneOf, parseOptions } from "../../driver/arguments.ts";
import { onDemand } from "../../driver/on-demand.ts";
import type { GuestHost } from "../access/guest-host.ts";
import { assertAdmitted } from "../access/store-access.ts";
import { isNotShared } from "../call-options.ts";
import { isLiveAt } from "../expiry.ts";
import type { StoreInternals } from "../internals.ts";
import { pause } from "./kept-requests.ts";
import { isKey } from "./key-forms.ts";

const prefixReader = onDemand("lists from older builds", () => import("./prefix-reader.ts"));

const OPTIONS: Kinds<ListBucketsOptions> = { reserved: FLAG, offline: oneOf("fail", "keep"), signal: SIGNAL };
const WINDOW_KEYS_MAX = 256;
/** A window counts as incomplete if nothing arrives for this long. Lists of keys wait equally long. */
const SILENCE_MS: Millis = 15_000;
const RIGHTS_POLL_MS: Millis = 50;

export async function listBuckets(internals: StoreInternals, given: unknown): Promise<BucketListing> {
  const options = parseOptions<ListBucketsOptions>("listBuckets", given, OPTIONS, "Nothing was listed.", isNotShared);
  options.signal?.throwIfAborted();
  internals[0].assertOpen();
  const search = new BucketSearch(internals, options);
  await search.run();
  const names = [...search.names].filter((name) => options.reserved === true || !name.startsWith("$")).sort();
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
  readonly #host: StoreInternals[0];
  readonly #device: StoreInternals[1];
  readonly #signal: AbortSignal | undefined;
  readonly #acceptsPartial: boolean;
  /** The members' records of the keys that the device also knows, so that a cached value cannot outlive its delete. */
  readonly #confirmed = new Map<Key, DvvSet>();
  /** True once a window has received no reply at all. Asking for further windows would only repeat the wait. */
  #isUnanswered = false;

  constructor([host, device]: StoreInternals, { signal, offline }: ListBucketsOptions) {
    this.#host = host;
    this.#device = device;
    this.#signal = signal;
    this.#acceptsPartial = offline === "keep";
  }

  async run(): Promise<void> {
    const guest = this.#host.guest();
    await (guest === undefined ? this.#scan("") : this.#probe(guest));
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
      if (isFound && prefix !== "") return;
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
      await pause(clock, RIGHTS_POLL_MS, this.#signal);
      this.#signal?.throwIfAborted();
      this.#host.assertOpen();
    }
    const { rights, ended } = guest;
    if (ended !== undefined) throw ended;
    if (rights === undefined) return this.#onIncomplete([], false);
    const patterns = rights.allowed("read");
    const isOpen = (pattern: string): boolean => pattern === "/" || pattern.split("/").includes("*");
    const isFound = (pattern: string): boolean => this.names.has(pattern.split("/")[0]!);
    // Such a role may list any bucket by name, and the buckets with settings are names worth trying.
    const configured = this.#host.driver().view?.buckets.map(({ name }) => `${name}/`) ?? [];
    const probes = [...patterns, ...configured.filter((prefix) => rights.can("list", prefix))];
    for (const probe of probes) {
      if (isOpen(probe) || isFound(probe) || this.#isUnanswered) continue;
      if (!isKey(probe) || !rights.can("read", probe)) continue;
      await (probe.endsWith("/") ? this.#scan(probe) : this.#read({ prefix: probe, isOneKey: true }));
    }
    const open = patterns.find((pattern) => isOpen(pattern) && !isFound(pattern));
    if (open === undefined) return;
    this.isComplete = false;
    if (this.#acceptsPartial) return;
    const { role } = rights.terms;
    throw new AccessError(
      `A guest can only find the buckets that its role names, but the role "${role}" has the wildcard pattern ` +
        `${JSON.stringify(open)}. Nothing was listed. Name the buckets in the role, use a store with the secret, ` +
        'or set `offline: "keep"` to accept a partial list.',
      { reason: "rights", role, action: "listBuckets", allowed: patterns },
    );
  }

  /** Adds the buckets of a window's live keys. Returns the window's last key if more keys may follow. */
  async #read(wanted: WantedKeys): Promise<Key | undefined> {
    const records = new Map<Key, DvvSet>();
    let last = await this.#follow(wanted, records);
    if (last?.limited === true) throw new FollowLimitError(wanted.prefix || "The list of buckets");
    if (last?.older === true) last = await this.#readOlder(wanted, records);
    if (last?.complete !== true) this.#onIncomplete(last?.unreached ?? [], last?.answered === true);
    const until = last?.until;
    for (const [key, set] of records) {
      // Not every member has been asked about the keys beyond the window.
      if (until !== undefined && key > until) continue;
      if (this.#device.knows(key)) this.#confirmed.set(key, set);
      this.#add(key, set);
    }
    return until;
  }

  /** Collects records until the members have nothing more to send. Returns the last update, if there was one. */
  async #follow(wanted: WantedKeys, records: Map<Key, DvvSet>): Promise<Partial<Followed> | undefined> {
    const { clock } = this.#host.parts();
    const device = this.#device;
    const stop = new AbortController();
    const abort = (): void => stop.abort();
    let last: Followed | undefined;
    let cancelSilence = clock.after(SILENCE_MS, abort);
    const cancelPatience = clock.after(device.patienceMs(false), () => {
      if (device.isUsable && device.contact.isCutOff) abort();
    });
    this.#signal?.addEventListener("abort", abort);
    try {
      this.#signal?.throwIfAborted();
      for await (last of this.#host.driver().follow(wanted, stop.signal)) {
        for (const { key, set } of last.records) records.set(key, set);
        if (!last.waits) break;
        cancelSilence();
        cancelSilence = clock.after(SILENCE_MS, abort);
      }
    } catch (error) {
      this.#signal?.throwIfAborted();
      if (!stop.signal.aborted) throw error;
    } finally {
      cancelSilence();
      cancelPatience();
      this.#signal?.removeEventListener("abort", abort);
    }
    return last;
  }

  /** Members whose build cannot be followed have no key index either, so all keys with the prefix are read. */
  async #readOlder(wanted: WantedKeys, records: Map<Key, DvvSet>): Promise<Partial<Followed>> {
    const signal = this.#signal ?? new AbortController().signal;
    const { readPrefix } = await prefixReader();
    const found = await readPrefix(this.#host.driver(), wanted.prefix, signal).catch(() => signal.throwIfAborted());
    this.#host.assertOpen();
    for (const { key, set } of found ?? []) records.set(key, sync(records.get(key) ?? EMPTY, set));
    return { complete: found !== undefined, answered: records.size > 0 };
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
    const wall = this.#host.wall();
    const { siblings } = this.#device.outbox.over(key, set);
    if (name !== undefined && siblings.some((sibling) => isLiveAt(wall, sibling))) this.names.add(name);
  }
}
