/**
 * The background work of a partition's leader: it splits the partition when that is due, and otherwise keeps it in
 * agreement with the catalog. One task does both, so they never overlap.
 *
 *   reserve a group -> hold writes to the upper side -> log the plan -> found the group from a copy of that side ->
 *   log the split -> delete the side here -> report the split to the catalog
 *
 * Only the entry that logs the split changes anything, so a leader that stops before it leaves nothing to undo.
 */

import type { Millis } from "../../dynamo/protocol/identifiers.ts";
import { batchesOf, rowWeight } from "../rows/entry.ts";
import { settingsAddress, settingsOf } from "../plain/item.ts";
import type { PendingEntries } from "../serving/pending-entries.ts";
import type { Replica } from "../raft/replica.ts";
import { PAGE_WEIGHT } from "../rows/rows.ts";
import type { TableSettings } from "../table-request.ts";
import { CatalogSync } from "./catalog-sync.ts";
import { hasRoom, listed } from "./catalog.ts";
import { DESCRIPTOR, type Descriptor, itemsFrom, partitionIn } from "./descriptor.ts";
import { found, newGroupNumber } from "./founding.ts";
import { checkSplit } from "./invariants.ts";
import type { OpenTransactions } from "./open-transactions.ts";
import { SPLIT_DEFAULTS } from "./partition-request.ts";
import { tabsFor } from "./placement.ts";
import type { Routes } from "./routes.ts";
import { LoadSampler, pointBySize } from "./split-point.ts";
import { planRow } from "./split-seeds.ts";
import { committed } from "./table-lifecycle.ts";
import type { Task } from "./tasks.ts";

const SYNC_PAUSE_MS = 50;
const SYNC_RETRY_MS = 1_000;
/** How long a split waits for the locks in its partition to be released. */
const DRAIN_MS = 1_000;
/** How long a split waits for the followers to learn of its plan. One that is later is sent a page in vain. */
const ANNOUNCE_MS = 500;
const SPLIT_RETRY_MS = 5_000;
/** A partition that cannot be divided by size is examined again when it has grown by this factor. */
const GROWTH = 1.1;

export class Splitter {
  readonly sampler: LoadSampler;
  /** During a split, the first hash whose items must not be written. */
  frozenFrom: string | undefined;
  isSyncDue = true;
  readonly #replica: Replica;
  readonly #pending: PendingEntries;
  readonly #open: OpenTransactions;
  readonly #sync: CatalogSync;
  /** The new group, while writes wait for it. */
  #child: number | undefined;
  /** The catalog at the last synchronization. */
  #agreed: Routes | undefined;
  /** A cache, because every step needs the thresholds. */
  #settings: (TableSettings & { readonly version: number }) | undefined;
  #trimmedUpTo = Infinity;
  #examinedBytes = 0;
  /** When a failed split may be tried again. */
  #retryAt: Millis | undefined;

  constructor(replica: Replica, pending: PendingEntries, open: OpenTransactions) {
    this.#replica = replica;
    this.#pending = pending;
    this.#open = open;
    this.#sync = new CatalogSync(replica, pending, open);
    this.sampler = new LoadSampler(replica.host);
  }

  /** Whether the committed rows may still include items that have moved to another group. */
  get isTrimming(): boolean {
    return this.#replica.log.commitIndex < this.#trimmedUpTo;
  }

  /** When the copy for which writes are waiting last made progress. */
  get copiedAt(): Millis {
    if (this.#child === undefined) return -Infinity;
    return this.#replica.host.partitions!.replicatedAt?.(this.#child) ?? -Infinity;
  }

  *run(): Task {
    const { host } = this.#replica;
    // An earlier leader may have stopped in the middle of these deletes.
    yield* this.#trim();
    for (let seen = host.partitions!.routesDigest; ;) {
      let point: string | undefined;
      const isDue = () => this.isSyncDue || seen !== host.partitions!.routesDigest;
      yield { until: () => (point = this.#splitPoint()) !== undefined || isDue() };
      if (point !== undefined) yield* this.#split(point);
      seen = host.partitions!.routesDigest;
      this.isSyncDue = false;
      this.#agreed = yield* this.#sync.run();
      yield* this.#trim();
      this.isSyncDue ||= this.#agreed === undefined;
      yield { at: host.now + (this.#agreed === undefined ? SYNC_RETRY_MS : SYNC_PAUSE_MS) };
    }
  }

  #limits({ table, version }: Descriptor): typeof SPLIT_DEFAULTS {
    if (this.#settings?.version !== version)
      this.#settings = { version, ...settingsOf(table, (address) => this.#replica.log.rows.get(address)) };
    const { partitions } = this.#settings;
    // The settings come from JSON, so none of their fields is undefined.
    return { ...SPLIT_DEFAULTS, ...(typeof partitions === "object" && partitions) } as typeof SPLIT_DEFAULTS;
  }

  /** Whether only a log replica works beside this node. A new group would then have its rows on a single disk. */
  get #isOnlyCopy(): boolean {
    const { logReplicas, host } = this.#replica;
    if (logReplicas.length === 0) return false;
    return this.#replica.workingVotes.reached.every(({ node }) => node === host.self || logReplicas.includes(node));
  }

  #splitPoint(): string | undefined {
    const { log, host, group } = this.#replica;
    const [descriptor, routes] = [partitionIn(log.rows), this.#agreed];
    if (descriptor?.isSealed !== false || routes?.all.some((each) => each.group === group) !== true) return undefined;
    // A recovery from a corrupt copy may have lost the settings. The items wait for the table to be defined again.
    if (log.rows.get(settingsAddress(descriptor.table)) === undefined) return undefined;
    const { splitAtBytes, splitAtWrites, max } = this.#limits(descriptor);
    const point = this.sampler.takePoint(splitAtWrites);
    // A retry waits for a request, because an idle partition does not grow, and the split may keep failing.
    const isPaused = this.#retryAt !== undefined && (host.now < this.#retryAt || this.sampler.isIdle);
    if (descriptor.count >= max || isPaused) return undefined;
    if (this.#isOnlyCopy) return undefined;
    this.#examinedBytes = Math.min(this.#examinedBytes, log.rows.bytes);
    const isLarge = log.rows.bytes > Math.max(splitAtBytes, GROWTH * this.#examinedBytes);
    if ((point === undefined && !isLarge) || !hasRoom(routes.catalog)) return undefined;
    if (point !== undefined) return point;
    this.#examinedBytes = log.rows.bytes;
    return pointBySize(itemsFrom(log.rows, descriptor.table, ""), splitAtBytes);
  }

  *#split(point: string): Task {
    const { host, log } = this.#replica;
    const [group, startedAt] = [newGroupNumber(this.#replica), host.now];
    const routes = yield* this.#sync.run({ group, max: this.#limits(partitionIn(log.rows)!).max });
    yield* this.#trim();
    const descriptor = partitionIn(log.rows)!;
    const slot =
      routes && listed(routes.catalog, descriptor.table)?.reserved.find((each) => each.group === group)?.slot;
    const isPossible = slot !== undefined && !descriptor.isSealed && descriptor.from < point && point < descriptor.to;
    if (isPossible) [this.frozenFrom, this.#child] = [point, group];
    const isDone = isPossible && (yield* this.#move(descriptor, point, group, slot));
    this.frozenFrom = this.#child = undefined;
    this.#examinedBytes = 0;
    this.sampler.reset();
    // A split that fails slowly must not keep the partition's writes waiting for most of the time.
    this.#retryAt = isDone ? undefined : host.now + SPLIT_RETRY_MS + 4 * (host.now - startedAt);
  }

  *#move(parent: Descriptor, from: string, group: number, slot: number): Task<boolean> {
    const replica = this.#replica;
    const { host, log } = replica;
    // Intents stay in the group whose number their coordinator knows, so none may be open.
    yield { at: host.now + DRAIN_MS, until: () => this.#open.intents === 0 };
    if (this.#open.intents > 0) return false;
    const count = parent.count + 1;
    const upper = { ...parent, from, slot, tabs: tabsFor(slot, host), children: [], count, wasListed: undefined };
    const plan = { group, era: replica.era, founder: host.self, child: upper };
    const bornAt = this.#pending.append({ rows: [planRow(plan)] });
    yield* committed(replica);
    yield { at: host.now + ANNOUNCE_MS, until: () => this.#pending.isAnnounced(bornAt) };
    if (!(yield* found(replica, group, host.partitions!.seedOf(group)!))) return false;
    if (this.#isOnlyCopy) return false;
    const child = { group, from, parent: replica.group, bornAt, slot };
    checkSplit(parent, child, log.rows, this.#open.intents);
    const rest = { ...parent, to: from, children: [...parent.children, child], count };
    this.#pending.append({ rows: [DESCRIPTOR.row(rest, log.last.index + 1)] });
    yield* this.#trim();
    return true;
  }

  /** Deletes the items beyond the range, and waits until that and any change of the descriptor is committed. */
  *#trim(): Task {
    const { host, log } = this.#replica;
    if (this.#sync.hasUnmoved) this.#trimmedUpTo = Infinity;
    while (this.#sync.hasUnmoved && !(yield* this.#sync.handInUnmoved())) yield { at: host.now + SYNC_RETRY_MS };
    const descriptor = DESCRIPTOR.in(log.rows, this.#pending.rows);
    const moved = descriptor === undefined ? [] : [...itemsFrom(log.rows, descriptor.table, descriptor.to)];
    for (const run of batchesOf(moved, ([address]) => rowWeight([address, null, 0, 0]), PAGE_WEIGHT))
      this.#pending.append({ rows: run.map(([address]) => [address, null, log.last.index + 1, 0]) });
    this.#trimmedUpTo = moved.length > 0 ? log.last.index : 0;
    yield* committed(this.#replica);
  }
}
