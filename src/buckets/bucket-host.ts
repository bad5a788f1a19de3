/** What all buckets of a store share: its requests, what it has seen and follows, and the turns of writers. */

import type { Store } from "../api.ts";
import { toHex } from "../base/bytes.ts";
import { bucketNamed } from "../core/membership/buckets.ts";
import type { Key, NodeId } from "../core/protocol/identifiers.ts";
import { writersOf } from "../core/requests/request-quorum.ts";
import { onDemand } from "../driver/on-demand.ts";
import type { StoreHost } from "../store-parts.ts";
import { ExpiredKeys } from "./expired-keys.ts";
import { FollowedPrefixes } from "./followed-keys.ts";
import type { RequestHost } from "./kept-requests.ts";
import { OperationUses } from "./operation-uses.ts";
import { SeenVersions } from "./seen-versions.ts";
import { UnspreadWrites } from "./unspread-writes.ts";
import type { MergeRules } from "./versions.ts";

const prefixReader = onDemand("lists from older builds", () => import("./prefix-reader.ts"));

/** The keys are those of the store: `name/key`. */
export interface BucketHost extends RequestHost, MergeRules {
  readonly seen: SeenVersions;
  readonly unspread: UnspreadWrites;
  readonly followed: FollowedPrefixes;
  readonly expired: ExpiredKeys;
  readonly operations: OperationUses;
  /** How many copies a write asks for, however few nodes there are. */
  writersOf(key: Key, w: number | undefined): number;
  firstOwner(key: Key): NodeId;
  newOperation(): string;
  /** A random whole number from 0 to `bound` - 1. */
  below(bound: number): number;
  /** Runs `work` when all earlier work of this store on the key has ended, whether it succeeded or not. */
  inTurn<Result>(key: Key, work: () => Promise<Result>): Promise<Result>;
  /** Whether work of `inTurn` on the key is under way. */
  hasTurns(key: Key): boolean;
  /** Runs `work` while no other tab of this browser runs work on the key. */
  inTurnOfTabs<Result>(key: Key, work: () => Promise<Result>): Promise<Result>;
  /** Throws unless the store is open. */
  demandOpen(): void;
}

export function bucketHost(
  store: Pick<Store, "preferenceList">,
  { parts, driver, wall, random, demandOpen }: StoreHost,
  { get, put }: Pick<RequestHost, "get" | "put">,
  closed: AbortSignal,
): BucketHost {
  const requests: RequestHost = {
    get,
    put,
    self: () => parts().node,
    now: () => parts().clock.now(),
    wall,
    after: (ms, callback) => parts().clock.after(ms, callback),
    closed,
  };
  const expired = new ExpiredKeys(requests);
  const turns = new Map<Key, Promise<unknown>>();
  const firstOwner = (key: Key): NodeId =>
    store.preferenceList(key).find(({ role, reachable }) => role === "owner" && reachable)?.node ?? parts().node;
  return {
    ...requests,
    demandOpen,
    firstOwner,
    operations: new OperationUses({
      now: () => requests.now(),
      firstOwner,
      read: (key, timeoutMs, signal) => driver().get(key, undefined, timeoutMs, signal),
    }),
    expired,
    seen: new SeenVersions(),
    // Any key's preference list names all nodes that store data.
    unspread: new UnspreadWrites(requests, () => store.preferenceList("any").filter((node) => node.reachable).length),
    followed: new FollowedPrefixes({
      ...requests,
      onRead: (key, set) => expired.onRead(key, set),
      follow: (...wanted) => driver().follow(...wanted),
      readKey: async (key, signal) => (await driver().get(key, undefined, undefined, signal)).set,
      readPrefix: async (prefix, signal) => (await prefixReader()).readPrefix(driver(), prefix, signal),
    }),
    writersOf(key, w) {
      const { view } = driver();
      return view === undefined ? (w ?? 1) : writersOf(view, key, w);
    },
    newOperation: () => toHex(parts().random(16)),
    below: (bound) => random().below(bound),
    async inTurn(key, work) {
      const turn = turns.get(key)?.then(work, work) ?? work();
      turns.set(key, turn);
      try {
        return await turn;
      } finally {
        if (turns.get(key) === turn) turns.delete(key);
      }
    },
    hasTurns: (key) => turns.has(key),
    inTurnOfTabs: (key, work) => parts().inTurnOfTabs?.(`tabring/${parts().cluster}/update/${key}`, work) ?? work(),
    policyOf: (bucket) => bucketNamed(driver().view?.buckets ?? [], bucket)?.properties.policy,
    mergeNamed(merge) {
      const { merges = {} } = parts();
      return Object.hasOwn(merges, merge) ? merges[merge] : undefined;
    },
  };
}
