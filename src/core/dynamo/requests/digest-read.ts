/**
 * Keeps one get from downloading a record that its coordinator already has, or the same large record several times.
 * The paper has every replica send its versions. Over a slow link, each needless copy of a large value takes seconds.
 *
 * The coordinator sends the digest of its own copy with each `replica-get`, and a replica with an equal copy replies
 * "same", without the record. If the coordinator has no digest that it can use, it sends `UNREAD_DIGEST`. A replica
 * whose copy differs and is large replies "large", also without the record. This class turns those two replies into
 * records, or into further requests. The states of a large record are:
 *
 *   unfetched  No replica has been asked to send it. While the coordinator reads its own disk, replies are deferred.
 *   fetching   One replica has been asked to send it. The "large" replies of the others are deferred.
 *   fetched    That replica has replied, or was given up. The others are asked whether they have the same.
 *
 * Limits: one deferred reply for each request that the get has sent.
 */

import { LARGE_BYTES, UNREAD_DIGEST } from "../load/silence.ts";
import type { Key, Millis, NodeId } from "../protocol/identifiers.ts";
import type { ReplicaGetReply } from "../protocol/message.ts";
import { type Digest, recordDigest } from "../repair/merkle-forest.ts";
import { type DvvSet, EMPTY } from "../replica/dvvset.ts";
import { mayBeForked } from "../replica/forks.ts";
import type { KnownVersion } from "../replica/key-cache.ts";
import { recordBytes } from "../replica/record-size.ts";

export type DeferredReply = readonly [from: NodeId, reply: ReplicaGetReply];

/** What the coordinator does with a reply. */
export type Resolution =
  /** Count the reply as if the replica had sent this outcome and this record. */
  | { readonly kind: "count"; readonly outcome: ReplicaGetReply["outcome"]; readonly set: DvvSet }
  /** Ask the replica again: for its record, or whether that has the digest `has`. */
  | { readonly kind: "ask-again"; readonly has?: Digest | undefined; readonly isLarge: boolean }
  /** The client has its answer, and this large record is not worth a download. */
  | { readonly kind: "skip" };

interface Fetch {
  state: "fetching" | "fetched";
  readonly node: NodeId;
  readonly at: Millis;
  got?: KnownVersion | undefined;
}

export class DigestRead {
  readonly #key: Key;
  /** This node's version when the get started. A "same" reply refers to it, even if the key has changed since. */
  #own: KnownVersion | undefined;
  /** This node is reading a copy whose version it does not know yet. */
  #isUnread: boolean;
  /** This node has no copy to compare with. */
  #isLacking: boolean;
  /** This node's copy is large, and no digest can confirm it. Only the copies that the quorum needs are fetched. */
  #isIncomparable: boolean;
  #fetch: Fetch | undefined;
  readonly #deferred: DeferredReply[] = [];

  /** `known` is what this node's replica has in memory. `isPartial` is true if the get asks only R replicas. */
  constructor(key: Key, known: KnownVersion | undefined, isHolder: boolean, isPartial: boolean) {
    this.#key = key;
    this.#own = comparable(known);
    this.#isUnread = known === undefined && isHolder;
    this.#isLacking = isPartial && !isHolder;
    this.#isIncomparable = isIncomparable(known?.set);
  }

  get memory(): unknown {
    return [this.#own, this.#isUnread, this.#isLacking, this.#isIncomparable, this.#fetch, this.#deferred];
  }

  /** The replica that has been asked for the large record and has not replied yet, and when it was asked. */
  get fetching(): Pick<Fetch, "node" | "at"> | undefined {
    return this.#fetch?.state === "fetching" ? this.#fetch : undefined;
  }

  get hasDeferred(): boolean {
    return this.#deferred.length > 0;
  }

  /** The digest for the first request to a replica. */
  firstDigest(): Digest | undefined {
    const cannotCompare = this.#isUnread || this.#isLacking || this.#isIncomparable;
    return this.#own?.digest ?? (cannotCompare ? UNREAD_DIGEST : undefined);
  }

  /** Keeps a reply that can be judged only after this node's disk read, or after the fetch. Returns whether it did. */
  defer(from: NodeId, reply: ReplicaGetReply, isReadingDisk: boolean): boolean {
    const outcome = this.#outcomeOf(reply);
    const isEvicted = this.#own !== undefined && this.#own.set === undefined;
    const awaitsDisk = isReadingDisk && (outcome === "same" ? isEvicted : outcome === "large" && this.#isUnread);
    const awaitsFetch = outcome === "large" && (this.fetching?.node ?? from) !== from;
    if (!awaitsDisk && !awaitsFetch) return false;
    if (!this.#deferred.some(([, each]) => each.request === reply.request)) this.#deferred.push([from, reply]);
    return true;
  }

  /** Judges a reply to a request that had the digest `sent`. `isAwaited` is false once the client has its answer. */
  resolve(from: NodeId, reply: ReplicaGetReply, sent: Digest | undefined, isAwaited: boolean, now: Millis): Resolution {
    const outcome = this.#outcomeOf(reply);
    const fetched = this.#fetch?.got;
    if (outcome === "large") {
      if (this.#isIncomparable && !isAwaited) return { kind: "skip" };
      // A request without a digest must not get this reply, so a faulty node cannot keep the get asking.
      if (sent === undefined) return FAILED;
      const digest = (fetched ?? this.#own)?.digest;
      if (digest !== undefined && digest !== sent) return { kind: "ask-again", has: digest, isLarge: true };
      this.#fetch ??= { state: "fetching", node: from, at: now };
      return { kind: "ask-again", isLarge: true };
    }
    if (outcome !== "same") return { kind: "count", outcome, set: reply.set ?? EMPTY };
    const same = (sent === fetched?.digest ? fetched?.set : undefined) ?? this.#own?.set;
    if (same !== undefined) return { kind: "count", outcome: "found", set: same };
    if (sent === undefined) return FAILED;
    // The disk no longer has the version whose digest was sent, so the replica has to send its record after all.
    this.#own = undefined;
    return { kind: "ask-again", isLarge: false };
  }

  /** This node has read its own copy, or has given up on it (`set` is then empty). Returns the replies to judge now. */
  onOwnCopy(set: DvvSet): DeferredReply[] {
    this.#isIncomparable ||= isIncomparable(set);
    if (this.#isUnread) {
      this.#isUnread = false;
      this.#isLacking = set === EMPTY;
      if (recordBytes(set) > LARGE_BYTES) this.#own = this.#versionOf(set);
    } else if (this.#own !== undefined && this.#own.set === undefined) {
      // The record had been evicted from memory. The copy on the disk serves only if it has the digest that was sent.
      const version = this.#versionOf(set);
      this.#own = version?.digest === this.#own.digest ? version : undefined;
    } else return [];
    return this.#deferred.splice(0);
  }

  /** Ends the fetch if `node` was asked for it. `set` is the record, if one came. Returns the replies to judge now. */
  endFetch(node: NodeId, set?: DvvSet): DeferredReply[] {
    const fetch = this.#fetch;
    if (fetch?.state !== "fetching" || fetch.node !== node) return [];
    fetch.state = "fetched";
    fetch.got = set && this.#versionOf(set);
    return this.#deferred.splice(0);
  }

  #versionOf(set: DvvSet): KnownVersion | undefined {
    return comparable({ set, digest: recordDigest(this.#key, set) });
  }

  #outcomeOf({ outcome }: ReplicaGetReply): ReplicaGetReply["outcome"] {
    return outcome === "same" && this.#isIncomparable ? "large" : outcome;
  }
}

const FAILED: Resolution = { kind: "count", outcome: "failed", set: EMPTY };

/** A digest does not cover values, so a "same" reply would hide a fork of a guest's version (`forks.ts`). */
function comparable(version: KnownVersion | undefined): KnownVersion | undefined {
  return version?.set !== undefined && mayBeForked(version.set) ? undefined : version;
}

function isIncomparable(set: DvvSet | undefined): boolean {
  return set !== undefined && mayBeForked(set) && recordBytes(set) > LARGE_BYTES;
}
