/**
 * Rate limits for guests. Each person has its own token buckets, which outlive its links. Anyone with a shared link can
 * create new persons at no cost, so all persons of one grant together also get only GRANT_FACTOR times those rates.
 *
 * What a guest sends is charged before a message is handled. What a request costs, such as the large item that a small
 * change rewrites, is known only afterwards. It is charged to a `Budget`, and a person in debt has to wait.
 *
 * Limits: BUCKETS_MAX buckets, or BUCKETS_PER_GUEST for each possible guest if that is more, evicting
 * the least recently used.
 */

import { LatestMap } from "../../../base/bounded-map.ts";
import { TokenBucket } from "../../../base/token-bucket.ts";
import type { Millis } from "../../dynamo/protocol/identifiers.ts";
import type { GuestPass } from "./guest-protocol.ts";
import type { RoleLimits } from "./role.ts";

const GRANT_FACTOR = 100;
/** A guest may use this many seconds of its rates at once, for example when a page opens. */
const BURST_SECONDS = 4;
/** Pings, view requests and renewals have a fixed rate, so that a strict role cannot break its guests' links. */
const UPKEEP_PER_SECOND = 100;
/** A person may read this much for each request of its rate. */
const READ_BYTES_PER_REQUEST = 65_536;
const BUCKETS_MAX = 32_768;
const BUCKETS_PER_GUEST = 8;

/** Each kind is counted separately, so that moving a cursor never delays a write. */
type GuestWork = "requests" | "messages" | "upkeep";

/** What a message counts as when it arrives: a number of messages of its kind, and its bytes of content. */
export type Price = readonly [GuestWork, count: number, bytes: number];

/**
 * The bytes that a request has made the cluster read and store.
 *
 * A read counts the keys and values or the items, including those that partitions read but the page leaves out. A list
 * that is closed before its last page counts the rest that the member had gathered. A write to tables that is rejected
 * as invalid counts as reading 256 KiB per item, up to 8 MiB.
 */
export interface Cost {
  readonly read: number;
  readonly written: number;
}

export interface Budget {
  /** When the person's debts are paid. Reads do not wait for the debts of writes. */
  readyAt(isWrite: boolean): Millis;
  charge(cost: Cost): void;
  /**
   * Charges a change that is pushed to a live query, unless earlier ones have left a debt. Pushes have a rate of their
   * own, or a busy key would starve the person's requests.
   */
  tryPush(bytes: number): boolean;
}

export class GuestRates {
  readonly #buckets: LatestMap<string, TokenBucket>;

  constructor(guestsMax: number) {
    this.#buckets = new LatestMap(Math.max(BUCKETS_MAX, BUCKETS_PER_GUEST * guestsMax));
  }

  get memory(): unknown {
    return [...this.#buckets].map(([name, bucket]) => [name, bucket.memory]);
  }

  /** Charges one message. Returns false if that exceeds a rate. */
  admits({ person, grant }: GuestPass, limits: RoleLimits, [work, count, bytes]: Price, now: Millis): boolean {
    const { bytesPerSecond, valueBytes } = limits;
    const bytesBurst = Math.max(BURST_SECONDS * bytesPerSecond, valueBytes);
    // An oversized value must reach the check that refuses it by name. Otherwise its sender would retry it forever.
    const cost = bytes > valueBytes ? 0 : bytes;
    const charge = (who: string, factor: number): boolean =>
      this.#counter(who, factor, work, limits, now).tryTake(count, now) &&
      (cost === 0 ||
        this.#bucket(`${who} bytes`, factor * bytesPerSecond, factor * bytesBurst, now).tryTake(cost, now));
    // The person is charged first, so that its excess does not use up what the grant's other guests need.
    return charge(`person ${person}`, 1) && charge(`grant ${grant}`, GRANT_FACTOR);
  }

  /** Charges a request that has been admitted as `count` more requests. */
  surcharge({ person, grant }: GuestPass, limits: RoleLimits, count: number, now: Millis): void {
    this.#counter(`person ${person}`, 1, "requests", limits, now).take(count, now);
    this.#counter(`grant ${grant}`, GRANT_FACTOR, "requests", limits, now).take(count, now);
  }

  budgetOf({ person, grant }: GuestPass, limits: RoleLimits, clock: { readonly now: Millis }): Budget {
    const readRate = READ_BYTES_PER_REQUEST * limits.requestsPerSecond;
    const rates = { read: readRate, pushed: readRate, written: limits.bytesPerSecond };
    /** Returns how long the debt takes to pay. */
    const take = (kind: keyof typeof rates, bytes: number): Millis => {
      const burst = Math.max(BURST_SECONDS * rates[kind], limits.valueBytes);
      const from = (who: string, factor: number, cost: number): Millis =>
        this.#bucket(`${who} ${kind}`, factor * rates[kind], factor * burst, clock.now).take(cost, clock.now);
      // One costly request must not put all guests of a grant with low limits in debt.
      return Math.max(from(`person ${person}`, 1, bytes), from(`grant ${grant}`, GRANT_FACTOR, Math.min(bytes, burst)));
    };
    return {
      readyAt: (isWrite) => clock.now + Math.ceil(Math.max(take("read", 0), isWrite ? take("written", 0) : 0)),
      charge({ read, written }) {
        take("read", read);
        take("written", written);
      },
      tryPush(bytes) {
        const isPaid = take("pushed", 0) === 0;
        if (isPaid) take("pushed", bytes);
        return isPaid;
      },
    };
  }

  #counter(who: string, factor: number, work: GuestWork, limits: RoleLimits, now: Millis): TokenBucket {
    const perSecond = factor * (work === "upkeep" ? UPKEEP_PER_SECOND : limits.requestsPerSecond);
    return this.#bucket(`${who} ${work}`, perSecond, BURST_SECONDS * perSecond, now);
  }

  #bucket(owner: string, perSecond: number, burst: number, now: Millis): TokenBucket {
    // The name includes the limits, so that a changed role takes effect immediately.
    const name = `${owner} ${perSecond} ${burst}`;
    const known = this.#buckets.get(name);
    // A change that is pushed to a crowd uses the grant's bucket once for each guest. Moving the same entry of a large
    // map again and again takes time in proportion to the map's size.
    if (known?.usedAtMs === now) return known;
    const bucket = known ?? new TokenBucket(perSecond, burst, now);
    this.#buckets.set(name, bucket);
    return bucket;
  }
}
