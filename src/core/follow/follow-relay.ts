/**
 * Follows keys for light clients. A light client has links to a few members, and none of them has all keys. So it asks
 * one member, which follows the whole cluster itself and passes on what it learns.
 *
 * States of a prefix: gathering (requests wait), followed. It is given up when the last lease has ended.
 *
 * Limits: RELAYED_MAX prefixes; WAITING_MAX requests for each; a lease is LEASE_MS long;
 * RECORDS_PER_PAGE_MAX records and `transferPageBytesMax` in a page.
 */

import type { Environment } from "../protocol/environment.ts";
import type { Epoch, Key, Millis, NodeId, RequestId } from "../protocol/identifiers.ts";
import type { FollowNews, FollowPage, FollowRequest } from "../protocol/message.ts";
import type { DvvSet } from "../replica/dvvset.ts";
import { type Followed, LEASE_MS, type WantedKeys } from "./followed.ts";
import type { Follower } from "./follower.ts";

const RELAYED_MAX = 1_024;
const WAITING_MAX = 256;
const RECORDS_PER_PAGE_MAX = 1_024;

export interface FollowRelayActions {
  reply(to: NodeId, page: FollowPage, epoch: Epoch): void;
  tell(to: NodeId, news: FollowNews): void;
}

interface Relayed {
  readonly prefix: string;
  /** Before its first answer nobody needs news: the pages will have everything. */
  hasAnswered: boolean;
  readonly request: RequestId;
  /** Names the order of these changes. Another start of this node counts anew. */
  readonly log: string;
  /** By the number of their last change, ascending. */
  readonly records: Map<Key, { readonly set: DvvSet; readonly position: number }>;
  position: number;
  state: Omit<Followed, "records">;
  readonly leases: Map<NodeId, Millis>;
  readonly waiting: { readonly to: NodeId; readonly epoch: Epoch; readonly asked: FollowRequest }[];
}

export class FollowRelay {
  readonly #env: Environment;
  readonly #follower: Pick<Follower, "start" | "more" | "onAbandoned">;
  readonly #node: FollowRelayActions;
  readonly #relayed = new Map<string, Relayed>();

  constructor(
    env: Environment,
    follower: Pick<Follower, "start" | "more" | "onAbandoned">,
    actions: FollowRelayActions,
  ) {
    this.#env = env;
    this.#follower = follower;
    this.#node = actions;
  }

  get size(): number {
    return this.#relayed.size;
  }

  get memory(): unknown {
    return this.#relayed;
  }

  onRequest(from: NodeId, asked: FollowRequest): void {
    const name = `${asked.isOneKey} ${asked.prefix}`;
    const epoch = this.#env.epochOf(from);
    const known = this.#relayed.get(name);
    if (known === undefined ? this.#relayed.size >= RELAYED_MAX : known.waiting.length >= WAITING_MAX) {
      this.#node.reply(from, pageOf(asked, "refused"), epoch);
      return;
    }
    const relayed = known ?? this.#begin(name, asked);
    relayed.leases.set(from, this.#env.now + LEASE_MS);
    relayed.waiting.push({ to: from, epoch, asked });
    this.#answer(relayed);
  }

  /** News of a prefix that this relay follows. Returns false if somebody else does. */
  onFollowed(request: RequestId, { records, ...state }: Followed): boolean {
    for (const relayed of this.#relayed.values()) {
      if (relayed.request !== request) continue;
      relayed.state = state;
      for (const { key, set } of records) {
        relayed.records.delete(key);
        relayed.records.set(key, { set, position: ++relayed.position });
        if (!relayed.hasAnswered) continue;
        for (const node of relayed.leases.keys())
          this.#node.tell(node, { kind: "follow-news", prefix: relayed.prefix, key, set });
      }
      this.#answer(relayed);
      this.#follower.more(request);
      return true;
    }
    return false;
  }

  onTimer(): void {
    for (const [name, { request, leases }] of [...this.#relayed]) {
      for (const [node, until] of leases) if (until <= this.#env.now) leases.delete(node);
      if (leases.size > 0) continue;
      this.#relayed.delete(name);
      this.#follower.onAbandoned(request);
    }
  }

  #begin(name: string, { prefix, isOneKey }: WantedKeys): Relayed {
    const relayed: Relayed = {
      prefix,
      hasAnswered: false,
      request: -this.#env.nextRequest(),
      log: this.#env.random.hex(8),
      records: new Map(),
      position: 0,
      state: { complete: false, waits: true, answered: false, older: false },
      leases: new Map(),
      waiting: [],
    };
    this.#relayed.set(name, relayed);
    this.#follower.start(relayed.request, { prefix, isOneKey });
    return relayed;
  }

  #answer(relayed: Relayed): void {
    if (!relayed.state.complete && relayed.state.waits) return;
    relayed.hasAnswered = true;
    for (const { to, epoch, asked } of relayed.waiting.splice(0))
      this.#node.reply(to, this.#pageFor(relayed, asked), epoch);
  }

  #pageFor({ log, records, position, state }: Relayed, asked: FollowRequest): FollowPage {
    if (!state.answered) return pageOf(asked, "refused");
    if (asked.since !== undefined && asked.since.log !== log) return { ...pageOf(asked, "restart"), log };
    const after = asked.since?.position ?? Number(asked.after || 0);
    const { transferPageBytesMax } = this.#env.config;
    const found: { readonly key: Key; readonly set: DvvSet }[] = [];
    let bytes = 0;
    let last = position;
    let hasMore = false;
    for (const [key, record] of records) {
      if (record.position <= after) continue;
      if (found.length === RECORDS_PER_PAGE_MAX || (found.length > 0 && bytes >= transferPageBytesMax)) {
        hasMore = true;
        break;
      }
      found.push({ key, set: record.set });
      for (const { value } of record.set.siblings) bytes += value?.length ?? 0;
      last = record.position;
    }
    const partitions = this.#env.ring?.view.claims.map((_, partition) => partition) ?? [];
    return {
      ...pageOf(asked, "page"),
      records: found,
      next: hasMore ? String(last) : undefined,
      serves: state.complete && !hasMore ? partitions : [],
      log,
      // After the first page the changes since then follow. Later it is as far as this page goes.
      upTo: hasMore && asked.since !== undefined ? last : position,
    };
  }
}

function pageOf({ request }: FollowRequest, outcome: FollowPage["outcome"]): FollowPage {
  return { kind: "follow-page", request, outcome, records: [], next: undefined, serves: [], log: NO_LOG, upTo: 0 };
}

const NO_LOG = "0".repeat(16);
