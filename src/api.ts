/// <reference lib="esnext.disposable" preserve="true" />
/**
 * The public types of a store. `Store` is what `openStore` returns; `api/` has the types of its arguments and results.
 * `store.ts` implements it.
 *
 * A store checks and copies its arguments when you call it, and returns copies. You may change both afterwards. An
 * argument of a wrong type is refused with an `InvalidArgumentError`, which is a TypeError, and the call has no effect.
 */

import type {
  ArchiveManifestInfo,
  ArchiveSource,
  ExportOptions,
  RestoreOptions,
  RestoreReport,
  RewindOptions,
  RewindPreview,
  RewindReport,
} from "./api/backups.ts";
import type { Bucket, BucketEntry, BucketOptions, BucketSettings } from "./api/buckets.ts";
import type { Channel } from "./api/channels.ts";
import type { StoreEvents } from "./api/events.ts";
import type { FaultControls } from "./api/faults.ts";
import type { StoreInspector } from "./api/inspector.ts";
import type { Live } from "./api/live.ts";
import type { MembershipPlan, NodeInfo, OperatorChange } from "./api/membership.ts";
import type { Invite } from "./api/open-store-options.ts";
import type { GetOptions, GetResult, PreferenceEntry, PutOptions, PutResult } from "./api/requests.ts";
import type { Canary, ClusterStatistics } from "./api/statistics.ts";
import type { StoreStatus } from "./api/status.ts";
import type {
  Got,
  LeftItem,
  RecoveryPlan,
  RequestOptions,
  Table,
  TableRead,
  TableSettings,
  TableWrite,
  TransactOptions,
  Written,
} from "./api/tables.ts";
import type { NodeId, Partition } from "./core/protocol/identifiers.ts";
import type { StatisticsFigures } from "./core/statistics/statistics.ts";

export type * from "./api/backups.ts";
export type * from "./api/buckets.ts";
export type * from "./api/channels.ts";
export type * from "./api/events.ts";
export type * from "./api/faults.ts";
export type * from "./api/inspector.ts";
export type * from "./api/live.ts";
export type * from "./api/membership.ts";
export type * from "./api/open-store-options.ts";
export type * from "./api/requests.ts";
export type * from "./api/statistics.ts";
export type * from "./api/status.ts";
export type * from "./api/tables.ts";

/** One node of a cluster, in this tab. */
export interface Store extends AsyncDisposable {
  /** What others need to open the same cluster. `inviteLink` makes a link of it. */
  readonly invite: Invite;
  /** The state of this node and of its cluster, as far as it knows. The event `status` reports changes. */
  readonly status: StoreStatus;
  /**
   * Reads the values of a key, as bytes. Concurrent writes leave several (siblings): reconcile them, and write the
   * result with the context of this read. Rejects with a `QuorumError` if fewer than r nodes answer in time. `bucket`
   * gives values of your own type instead.
   *
   * ```ts
   * const { values, context } = await store.get("carts/ada");
   * ```
   */
  get(key: string | Uint8Array, options?: GetOptions): Promise<GetResult>;
  /**
   * Writes a value, and resolves when w nodes have stored it. Give it the context of the read that it follows, so that
   * it replaces what you have read. Rejects with a `QuorumError` if fewer than w nodes acknowledge it in time; the
   * write may still take effect then.
   *
   * ```ts
   * await store.put("carts/ada", new TextEncoder().encode("Emma"), { context });
   * ```
   */
  put(key: string | Uint8Array, value: Uint8Array, options?: PutOptions): Promise<PutResult>;
  /**
   * Deletes a key, like a `put` without a value. A tombstone stays in its place.
   *
   * ```ts
   * await store.delete("carts/ada", { context });
   * ```
   */
  delete(key: string | Uint8Array, options?: PutOptions): Promise<PutResult>;
  /**
   * The keys that begin with `name/`, with values of your own type. Without options, values are JSON, and the newest
   * one is what you read; see `BucketOptions`.
   *
   * ```ts
   * const notes = store.bucket<string>("notes");
   * await notes.put("today", "buy milk");
   * console.log((await notes.get("today")).value);
   * ```
   */
  bucket<Value>(name: string, options?: Partial<BucketOptions<Value>>): Bucket<Value>;
  /**
   * How many writes of this browser have not reached their quorum: the rows of the outbox. Writes of a key that follow
   * each other count once. They spread when other nodes answer, and with a `cache` the count survives a reload. Other
   * tabs of this browser count as nodes; see `StoreStatus.oneZone`.
   */
  readonly unspread: Live<number>;
  /**
   * Opens a channel for messages that no node stores, such as cursors. Light clients have channels too. Throws an
   * `InvalidArgumentError` unless the name has 1 to 256 characters, and a `NotReadyError` if the store is closed.
   *
   * ```ts
   * const chat = store.channel<string>("chat");
   * chat.on((text, from) => console.log(from, text));
   * chat.send("hello");
   * ```
   */
  channel<Message>(name: string): Channel<Message>;
  /**
   * Sets the defaults for requests to one bucket, in the whole cluster. The new settings replace the old ones. It
   * resolves when this node has stored them; gossip brings them to the others, and each node uses what it knows. If two
   * nodes set them at the same time, one of the two wins everywhere. A bucket has no n of its own: the cluster's holds.
   *
   * Rejects with an `InvalidBucketError` if the name contains a "/" or more than 64 characters, a setting is out of
   * range, or 256 buckets are set already. Rejects with a `NotReadyError` if this node is not a member yet.
   *
   * ```ts
   * await store.setBucket("catalogue", { r: 1, w: 3 });
   * ```
   */
  setBucket(name: string, settings: BucketSettings): Promise<void>;
  /**
   * The buckets that `setBucket` has set, by name, as far as this node knows.
   *
   * ```ts
   * for (const { name, properties } of store.buckets()) console.log(name, properties.policy);
   * ```
   */
  buckets(): readonly BucketEntry[];
  /**
   * Creates a table, and resolves when it exists for all nodes. Every tab may call it at its start: the same settings
   * again change nothing. A name has 1 to 64 characters of a-z, A-Z, 0-9, `_`, `.` and `-`.
   *
   * Rejects with an `InvalidTableRequestError` if the table exists with other settings or there are 64 tables, and with
   * a `NoMajorityError` if too few votes can be reached.
   *
   * ```ts
   * await store.setTable("messages", { partition: "room", sort: "at" });
   * ```
   */
  setTable(name: string, settings: TableSettings, options?: RequestOptions): Promise<void>;
  /**
   * A table that `setTable` has created, on this node or another. Unlike a bucket it has one history, so a write can
   * have a condition. In return it works only where more than half of its votes can be reached.
   *
   * ```ts
   * const users = store.table<{ name: string; born: number }>("users");
   * const { written } = await users.put({ name: "ada", born: 1815 }, { if: "absent" });
   * ```
   */
  table<Item extends object = Record<string, unknown>>(name: string): Table<Item>;
  /**
   * Writes 1 to 32 different items of any tables, all or none, and answers for each. Rejects like the calls of a
   * `Table`.
   *
   * ```ts
   * const [{ written }] = await store.transact([
   *   { table: store.table("stock"), update: { isbn: "1" }, change: { add: { left: -1 } }, if: { left: 1 } },
   *   { table: store.table("orders"), put: { customer: "ada", isbn: "1" } },
   * ]);
   * ```
   */
  transact<Items extends readonly unknown[]>(
    writes: { readonly [At in keyof Items]: TableWrite<Items[At]> },
    options?: TransactOptions,
  ): Promise<{ -readonly [At in keyof Items]: Written<Items[At]> }>;
  /**
   * Reads 1 to 32 items of any tables, strongly, as they all were at one moment. Rejects like the calls of a `Table`.
   *
   * ```ts
   * const [stock, order] = await store.together([
   *   { table: store.table("stock"), get: { isbn: "1" } },
   *   { table: store.table("orders"), get: { customer: "ada" } },
   * ]);
   * ```
   */
  together<Items extends readonly unknown[]>(
    reads: { readonly [At in keyof Items]: TableRead<Items[At]> },
    options?: RequestOptions,
  ): Promise<{ -readonly [At in keyof Items]: Got<Items[At]> }>;
  /**
   * The writes that the tables have continued without, after a recovery or a restored backup, as far as nodes have
   * come back with them. None is restored by itself, and each is kept for 30 days. Rejects like the calls of a `Table`.
   *
   * ```ts
   * for (const { table, key, item } of await store.leftBehind()) console.log(table, key, item ?? "deleted");
   * ```
   */
  leftBehind(options?: RequestOptions): Promise<LeftItem[]>;
  /**
   * The members of the cluster, as this node sees them.
   *
   * ```ts
   * const away = store.nodes().filter(({ reachability }) => reachability === "down");
   * ```
   */
  nodes(): readonly NodeInfo[];
  /**
   * The nodes that are asked for a key, in this order. Empty until this node has met its cluster.
   *
   * ```ts
   * const owners = store.preferenceList("carts/ada").filter(({ role }) => role === "owner");
   * ```
   */
  preferenceList(key: string | Uint8Array): readonly PreferenceEntry[];
  /**
   * For a picture of the ring: the first owner of each partition, and which partitions a node holds.
   *
   * ```ts
   * const tokens = store.ring().owners.filter((node) => node === store.status.node).length;
   * ```
   */
  ring(): { readonly owners: readonly NodeId[]; holds(node: NodeId, partition: Partition): boolean };
  /**
   * What requests through this node have seen since it was opened: latencies up to the 99.9th percentile, failures,
   * siblings, and requests by the minute. A restart begins at zero.
   *
   * ```ts
   * console.table(store.statistics());
   * ```
   */
  statistics(): StatisticsFigures;
  /**
   * The statistics of all members, one by one and together. It waits up to 5 seconds by default, and lists members that
   * do not answer instead of failing. Rejects with a `NotReadyError` if the store is closed or the code for this cannot
   * be loaded.
   *
   * ```ts
   * const { merged, silent } = await store.clusterStatistics({ timeoutMs: 2_000 });
   * ```
   */
  clusterStatistics(options?: { timeoutMs?: number; signal?: AbortSignal }): Promise<ClusterStatistics>;
  /**
   * Starts a canary: it puts a small value and gets it again in every interval, and so measures the store as a client
   * sees it. The interval is 1,000 to 3,600,000 milliseconds, 10,000 by default. If a canary is running already, it is
   * returned.
   *
   * The canary uses one key for each node, in the bucket `$canary`, which is closed to other requests. Its requests
   * count in this node's statistics. A light client cannot have one: it gets a new id at each opening, and would leave
   * a key behind each time.
   *
   * ```ts
   * const canary = store.startCanary();
   * setInterval(() => console.log(canary.report.availability), 60_000);
   * ```
   */
  startCanary(options?: { intervalMs?: number }): Canary;
  /**
   * Previews a recovery of the tables, for when half of their votes or more are gone for good. The plan names the
   * missing votes and what may be lost. It changes nothing.
   *
   * ```ts
   * const { isNeeded, summary } = await store.plan({ kind: "recover" });
   * ```
   */
  plan(change: { readonly kind: "recover" }, options?: RequestOptions): Promise<RecoveryPlan>;
  /**
   * Previews a membership change, and changes nothing. It waits for other nodes to report the size of their data, up to
   * 10 seconds by default. Rejects with a `MembershipChangeError` if this node has not met its cluster yet, and with a
   * `NotReadyError` if its code cannot be loaded.
   *
   * ```ts
   * const { keys, bytes } = await store.plan({ kind: "join", capacity: 2 });
   * ```
   */
  plan(change: OperatorChange, options?: { timeoutMs?: number }): Promise<MembershipPlan>;
  /**
   * Lets the tables go on without the missing votes, from the newest copy that can be reached. Writes that were
   * answered may be lost, so this never happens by itself. Rejects with an `InvalidTableRequestError`, and changes
   * nothing, if no recovery is needed or the plan is out of date.
   *
   * ```ts
   * const plan = await store.plan({ kind: "recover" });
   * if (plan.isNeeded && confirm(plan.summary)) await store.commit(plan, { accept: "loss" });
   * ```
   */
  commit(plan: RecoveryPlan, options: RequestOptions & { readonly accept: "loss" }): Promise<void>;
  /**
   * Carries out a plan. Rejects with a `MembershipChangeError`, and changes nothing, if the ring has changed since the
   * plan was made or the change is not safe.
   *
   * `force` removes a node even if it still answers, or if too few other nodes have its data. Data that only this node
   * has is then lost, unless it comes back.
   *
   * ```ts
   * await store.commit(await store.plan({ kind: "move" }));
   * ```
   */
  commit(plan: MembershipPlan, options?: { force?: boolean }): Promise<void>;
  /**
   * Leaves the cluster for good. This node hands its data to other nodes, deletes its own copies and closes; then the
   * promise resolves. `status` shows the progress. If a new owner of the data cannot be reached, this node waits for
   * it. Rejects with a `MembershipChangeError` if no other node can take over.
   *
   * ```ts
   * await store.leave({ signal: AbortSignal.timeout(60_000) });
   * ```
   */
  leave(options?: { signal?: AbortSignal }): Promise<void>;
  /**
   * Removes a member that will not come back, and other nodes take over its tokens. If it does come back, it hands its
   * data to the owners and can join again as a new node. Rejects with a `MembershipChangeError` if the node is unknown
   * or still answers, or if too few other nodes have its data. `force` is explained at `commit`.
   *
   * ```ts
   * const lost = store.nodes().find(({ reachability }) => reachability === "down");
   * if (lost !== undefined) await store.remove(lost.node);
   * ```
   */
  remove(node: string, options?: { force?: boolean }): Promise<void>;
  /**
   * Continues without members that will not come back, when this node waits for them or its reads fail without them.
   * They are removed, and this node continues with the data that is here. Partitions of which they had the only copy
   * are lost, unless they come back. `inspector.view.waitsFor` lists the nodes and the number of such partitions.
   *
   * With an empty list, a node that has never met its cluster founds it anew. Should the old cluster still exist, the
   * two become one when they meet. This never happens by itself. Rejects with a `MembershipChangeError`, and changes
   * nothing, if one of the nodes answers.
   *
   * ```ts
   * const away = store.nodes().filter(({ reachability }) => reachability === "down");
   * if (confirm("Give up what only the closed tabs have?")) await store.goOnWithout(away.map(({ node }) => node));
   * ```
   */
  goOnWithout(nodes: readonly string[]): Promise<void>;
  /**
   * Exports the cluster's data as a stream of bytes, while it stays in use. For each partition the archive contains
   * every write that was acknowledged before its export began, or a later one that replaced it. The export waits for a
   * slow reader, and keeps only a few pages in memory. The archive has the buckets' keys, and no tables.
   *
   * Throws an `IncompleteGatheringError` if too few members answer, a `NotReadyError` or an `OverloadedError`. What was
   * read until then has no end and cannot be restored.
   *
   * ```ts
   * const chunks: Uint8Array[] = [];
   * for await (const chunk of store.export({ bucket: "notes" })) chunks.push(chunk);
   * ```
   */
  export(options?: ExportOptions): AsyncIterable<Uint8Array>;
  /**
   * Checks a whole archive and returns its description. Throws an `ArchiveError` that says what is wrong.
   *
   * ```ts
   * console.log(await store.verifyArchive(archive));
   * ```
   */
  verifyArchive(source: ArchiveSource, options?: { signal?: AbortSignal }): Promise<ArchiveManifestInfo>;
  /**
   * Checks a whole archive and then writes its values with ordinary puts, into this or another cluster, under the same
   * keys or in another bucket. Siblings are restored as siblings, with their original times. Deleted keys come back,
   * and keys that have another value keep it; `deleted` and `existing` change that. The report names the keys
   * that were skipped, and why.
   *
   * Throws an `ArchiveError` before it writes anything, or the error of a put. Then run it again: a second run
   * completes the first and repeats nothing.
   *
   * ```ts
   * const { broughtBack, skipped } = await store.restore(archive);
   * ```
   */
  restore(source: ArchiveSource, options?: RestoreOptions): Promise<RestoreReport>;
  /**
   * Reports what `rewind` would do, and writes nothing. `at` is a wall clock time in milliseconds since 1970.
   *
   * Throws a `MomentNotCoveredError` if the bucket keeps no history or not enough of it (the error says how far it
   * reaches), and an `IncompleteGatheringError` if too few members answer.
   *
   * ```ts
   * console.log(await store.previewRewind("prices", Date.now() - 60_000));
   * ```
   */
  previewRewind(bucket: string, at: number, options?: RewindOptions): Promise<RewindPreview>;
  /**
   * Gives the keys of a bucket the values that they had at an earlier moment. Keys that did not exist then are deleted.
   * It uses ordinary puts with the context of a read, so a concurrent write stays as a sibling, and you can rewind the
   * rewind. `at` is compared with the clocks of the writers: if one was wrong by a minute, so is the result for its
   * writes.
   *
   * It reads the whole bucket before the first write. Throws like `previewRewind`, or the error of a put; then run it
   * again.
   *
   * ```ts
   * await store.rewind("prices", Date.now() - 60_000);
   * ```
   */
  rewind(bucket: string, at: number, options?: RewindOptions): Promise<RewindReport>;
  /** Injects faults into this node, for demonstrations and tests. */
  readonly faults: FaultControls;
  /** Shows the inside of this node to tools. */
  readonly inspector: StoreInspector;
  /**
   * Calls a listener for each event of this name, until you call the returned function or the signal aborts. An error
   * in a listener does not affect the store or other listeners. The platform reports it like any error of an event
   * listener: `error` at the window, `uncaughtException` in Node.
   *
   * ```ts
   * store.on("status", ({ state, reason }) => console.log(state, reason));
   * ```
   */
  on<Name extends keyof StoreEvents>(
    name: Name,
    listener: (event: StoreEvents[Name]) => void,
    options?: { signal?: AbortSignal },
  ): () => void;
  /**
   * Resolves when this node is a member and another member answers it. If none answers within some seconds, it resolves
   * too. Rejects with a `ParametersDifferError` if the cluster has other parameters, and with a `WrongSecretError` if
   * the server's node or all members that are there have refused the secret. Rejects with a `NobodyThereError` if no
   * member has answered after 15 seconds. The node goes on looking, and you may call `ready` again.
   *
   * ```ts
   * await store.ready().catch((error: Error) => (document.body.textContent = error.message));
   * ```
   */
  ready(options?: { signal?: AbortSignal }): Promise<void>;
  /**
   * Stops this node. It stays a member and keeps its data, and the next `openStore` of this cluster continues as the
   * same node. A second call does nothing.
   *
   * ```ts
   * await store.close();
   * ```
   */
  close(): Promise<void>;
}
