/**
 * The other pages in a room. A peer goes through three states: present, probed (it is silent, or a link to it was lost)
 * and gone.
 *
 * Elapsed time alone never removes a peer, because this page may have been hidden, frozen or asleep. A peer is gone
 * only if it has been probed, and this page was running when the time for its reply ended.
 */

import type { Person } from "../../api.ts";
import type { Millis } from "../../../core/dynamo/protocol/identifiers.ts";

/** Another page that is present in the room. */
export interface Present<State> {
  /** The page's node id, as in its `store.status.node`. Use it to address channel messages to that page. */
  readonly node: string;
  /** An id that all tabs of one browser share. For a guest it is the person, and otherwise the page's own claim. */
  readonly device: string;
  /** The person, if the page is a guest. Members verify it, whereas `state` is whatever the page chose to send. */
  readonly author?: Person;
  /** The state that the page shares. */
  readonly state: State;
}

const PROBE_AFTER_MS: Millis = 6_000;
const REPLY_MS: Millis = 3_500;
/** After a link to a node is lost, the node has this long to reply by another route. */
const SUSPECT_MS: Millis = 1_000;
const OTHERS_MAX = 1_024;
/** Stops one guest from filling the room with invented ids. */
const IDS_PER_GUEST_MAX = 4;

interface Peer<State> {
  readonly id: string;
  readonly present: Present<State>;
  readonly heardAt: Millis;
  readonly changedAt: Millis;
  /** Defined while the peer is probed: when it is gone unless it replies. */
  goneAt?: Millis;
  isExtended?: boolean;
}

export class Peers<State> {
  /** Keyed by node and id, so that a page cannot replace or remove another page's entry by copying its id. */
  readonly #known = new Map<string, Peer<State>>();

  /** The latest presence of each node, in order of arrival. */
  get all(): Present<State>[] {
    return [...new Map([...this.#known.values()].map(({ present }) => [present.node, present])).values()];
  }

  /** For each device except `own`, in order of arrival, the presence that has changed last. */
  people(own: string): Present<State>[] {
    const [shown, latest] = [new Set(this.all), new Map<string, Peer<State>>()];
    for (const peer of this.#known.values()) {
      const { device } = peer.present;
      const isLatest = peer.changedAt >= (latest.get(device)?.changedAt ?? -Infinity);
      if (device !== own && shown.has(peer.present) && isLatest) latest.set(device, peer);
    }
    return [...latest.values()].map(({ present }) => present);
  }

  /** The ids of the peers that should reply. */
  get probed(): string[] {
    return [...this.#known.values()].flatMap(({ id, goneAt }) => (goneAt === undefined ? [] : [id]));
  }

  hear(id: string, present: Present<State>, now: Millis): void {
    const { node, author } = present;
    const before = this.#known.get(`${node} ${id}`);
    if (before === undefined && this.#known.size >= OTHERS_MAX) return;
    const isSame = before !== undefined && JSON.stringify(before.present) === JSON.stringify(present);
    const latest = isSame ? { present: before.present, changedAt: before.changedAt } : { present, changedAt: now };
    this.#known.set(`${node} ${id}`, { id, heardAt: now, ...latest });
    if (author === undefined || before !== undefined) return;
    const keys = [...this.#known.keys()].filter((key) => key.startsWith(node));
    for (const key of keys.slice(0, -IDS_PER_GUEST_MAX)) this.#known.delete(key);
  }

  /**
   * `successor` is another presence of the same page. If it has not been heard yet, it inherits the entry and is
   * probed, so that the page stays listed.
   */
  remove(node: string, id: string, successor?: { readonly id: string; readonly now: Millis }): void {
    const peer = this.#known.get(`${node} ${id}`);
    this.#known.delete(`${node} ${id}`);
    if (peer === undefined || successor === undefined || this.#known.has(`${node} ${successor.id}`)) return;
    this.#known.set(`${node} ${successor.id}`, { ...peer, id: successor.id, goneAt: successor.now + REPLY_MS });
  }

  clear(): void {
    this.#known.clear();
  }

  /** Returns whether the node has a peer in this room. */
  suspect(node: string, now: Millis): boolean {
    const peers = [...this.#known.values()].filter(({ present }) => present.node === node);
    for (const peer of peers) peer.goneAt = Math.min(peer.goneAt ?? Infinity, now + SUSPECT_MS);
    return peers.length > 0;
  }

  /** `wasPaused` means that this page has not run for a while, so that replies may be queued behind this call. */
  review(now: Millis, wasPaused: boolean): void {
    for (const [key, peer] of this.#known)
      if (peer.goneAt === undefined) {
        if (now - peer.heardAt >= PROBE_AFTER_MS) peer.goneAt = now + REPLY_MS;
      } else if (now >= peer.goneAt) {
        // The time is extended only once, because every review of a hidden tab can be late.
        if (wasPaused && peer.isExtended !== true) [peer.goneAt, peer.isExtended] = [now + REPLY_MS, true];
        else this.#known.delete(key);
      }
  }
}
