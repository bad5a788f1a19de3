/**
 * Lets members leave tombstones out of a window's listings, so that a list does not download every key that was ever
 * deleted. The follower asks for that once it has seen `tombstonesMax` of them.
 *
 * An omitted tombstone matters only if the follower has a value of that key, from its cache or from a stale replica.
 * Such a key is **in doubt**: the follower asks the member for its record, and withholds the value until it has that.
 *
 * Limits: one request for each member at a time, of KEYS_PER_CHECK keys.
 */

import type { Key, Millis, NodeId, RequestId } from "../../dynamo/protocol/identifiers.ts";
import type { FollowPage } from "../../dynamo/protocol/message.ts";
import type { DvvSet } from "../../dynamo/replica/dvvset.ts";
import { CLOCKS_DIFFER_MS } from "../../dynamo/replica/write-clock.ts";
import type { KeyedRecord } from "./followed.ts";

export const KEYS_PER_CHECK = 256;

/** One member's listing that has been asked to omit tombstones. */
interface Omission {
  /** The time of the latest tombstone that was left out. Undefined while none was. */
  latestAt: Millis | undefined;
  /** The cursor from which tombstones may be missing. */
  readonly from: string;
  /** The keys that the listing has had since. Undefined once it has ended. */
  sent: Set<Key> | undefined;
  readonly doubted: Set<Key>;
  check: { readonly request: RequestId; readonly at: Millis; readonly keys: readonly Key[] } | undefined;
}

export class Omissions {
  readonly #byMember = new Map<NodeId, Omission>();

  get hasDoubts(): boolean {
    return [...this.#byMember.values()].some(({ doubted }) => doubted.size > 0);
  }

  get memory(): unknown {
    return this.#byMember;
  }

  isDoubted(key: Key): boolean {
    for (const { doubted } of this.#byMember.values()) if (doubted.has(key)) return true;
    return false;
  }

  /** Takes a page of a member's listing, which was requested with the cursor `after` and without tombstones. */
  onPage(node: NodeId, after: string, { omittedUntil }: FollowPage, records: readonly KeyedRecord[]): void {
    if (!this.#byMember.has(node))
      this.#byMember.set(node, {
        latestAt: undefined,
        from: after,
        sent: new Set(),
        doubted: new Set(),
        check: undefined,
      });
    const omission = this.#byMember.get(node)!;
    if (omittedUntil !== undefined) omission.latestAt = Math.max(omission.latestAt ?? 0, omittedUntil);
    for (const { key } of records) omission.sent?.add(key);
  }

  /** The member's listing has ended. `valuesAfter` returns the keys that have a value and that it may hold. */
  onListed(node: NodeId, valuesAfter: (cursor: string) => readonly Key[]): void {
    const omission = this.#byMember.get(node);
    if (omission?.sent === undefined) return;
    if (omission.latestAt === undefined) return this.forget(node);
    for (const key of valuesAfter(omission.from)) if (!omission.sent.has(key)) omission.doubted.add(key);
    omission.sent = undefined;
  }

  /** A key has got a value from `sender`. A new write is later than every omitted tombstone, and needs no check. */
  onValue(sender: NodeId, key: Key, { siblings }: DvvSet, mayHold: (node: NodeId) => boolean): void {
    for (const [node, { latestAt = -Infinity, sent, doubted }] of this.#byMember) {
      if (node === sender || sent !== undefined) continue;
      if (siblings.some(({ at }) => at <= latestAt + CLOCKS_DIFFER_MS) && mayHold(node)) doubted.add(key);
    }
  }

  /** The member lists the window again, or has stopped being a source. */
  forget(node: NodeId): void {
    this.#byMember.delete(node);
  }

  /** Calls `ask` for each member that has keys to check, and no unanswered request younger than `timeoutMs`. */
  askAll(
    now: Millis,
    timeoutMs: Millis,
    ask: (node: NodeId, keys: Key[], begin: (id: RequestId) => void) => void,
  ): void {
    for (const [node, omission] of this.#byMember) {
      if (omission.doubted.size === 0 || now - (omission.check?.at ?? -Infinity) < timeoutMs) continue;
      const keys = [...omission.doubted].slice(0, KEYS_PER_CHECK);
      ask(node, keys, (request) => (omission.check = { request, at: now, keys }));
    }
  }

  /** Returns false if the page is not the reply to a check. A page that is full covers the keys up to its `next`. */
  onChecked(node: NodeId, { request, outcome, next }: FollowPage): boolean {
    const omission = this.#byMember.get(node);
    if (omission?.check?.request !== request || outcome !== "page") return false;
    const { keys } = omission.check;
    for (const key of next === undefined ? keys : keys.slice(0, keys.indexOf(next as Key) + 1))
      omission.doubted.delete(key);
    omission.check = undefined;
    return true;
  }
}
