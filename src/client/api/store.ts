/// <reference lib="esnext.disposable" preserve="true" />
/**
 * The type of a store, which `openStore` returns. `client/store/store.ts` has the implementation.
 *
 * A store validates and copies its arguments during the call and returns copies, so you may modify both afterwards. An
 * argument of the wrong type causes an `InvalidArgumentError`, which is a TypeError, and the call has no effect.
 */

import type {
  AccessAction,
  AccessChangeReport,
  EraseOptions,
  EraseReport,
  Grant,
  GrantOptions,
  GuestInfo,
  NamedRole,
  Person,
  ReclaimOptions,
  ReclaimReport,
  Revocation,
  Role,
  SignOutOptions,
  UsageOptions,
  UsageReport,
  UserChangeReport,
} from "./access.ts";
import type {
  ArchiveManifestInfo,
  ArchiveSource,
  ArchiveVerdict,
  ExportOptions,
  RestoreOptions,
  RestoreReport,
  RewindOptions,
  RewindPreview,
  RewindReport,
} from "./backups.ts";
import type { BucketListing, ListBucketsOptions } from "./bucket-listing.ts";
import type { Bucket, BucketEntry, BucketSettings, RefusedWrite } from "./buckets.ts";
import type { Channel } from "./channels.ts";
import type { StoreEvents } from "./events.ts";
import type { FaultControls } from "./faults.ts";
import type { StoreInspector } from "./inspector.ts";
import type { Live } from "./live.ts";
import type { MembershipPlan, NodeInfo, OperatorChange } from "./membership.ts";
import type { Invite } from "./open-store-options.ts";
import type { GetOptions, GetResult, PreferenceEntry, PutOptions, PutResult } from "./requests.ts";
import type { SchemaOptions, TypedBucketOptions } from "./schemas.ts";
import type { SetAsideValue } from "./set-aside.ts";
import type { Canary, ClusterStatistics } from "./statistics.ts";
import type { Safety, StoreStatus } from "./status.ts";
import type { HistorySpan, RestoreTableOptions, TableRestored } from "./table-history.ts";
import type {
  Got,
  LeftItem,
  ReadOptions,
  RecoveryPlan,
  RequestOptions,
  Table,
  TableInfo,
  TableRead,
  TableSettings,
  TableWrite,
  TransactOptions,
  Written,
} from "./tables.ts";
import type { NodeId, Partition } from "../../core/dynamo/protocol/identifiers.ts";
import type { StatisticsFigures } from "../../core/dynamo/statistics/statistics.ts";

/** This tab's node of a cluster, and the entry point for reading and writing data. Returned by `openStore`. */
export interface Store extends AsyncDisposable {
  /**
   * The details that others need to open the same cluster. Pass them to `inviteLink` to create a link. A guest's invite
   * has no secret, and has a grant only if the guest entered through a shared link.
   */
  readonly invite: Invite;
  /** The state of this node, and its current view of the cluster. The `status` event reports changes. */
  readonly status: StoreStatus;
  /**
   * Reads the values of a key as bytes. Concurrent writes leave several values (siblings): reconcile them, then write
   * the result with the context of this read. Use `bucket` to work with typed values instead of bytes.
   *
   * Rejects with a `QuorumError` if fewer than r nodes reply in time. By default, one of two servers is enough; see
   * {@link GetResult.reached}.
   *
   * ```ts
   * const { values, context } = await store.get("carts/ada");
   * ```
   */
  get(key: string | Uint8Array, options?: GetOptions): Promise<GetResult>;
  /**
   * Writes a value, and resolves when w nodes have stored it. Pass the context of the preceding read so that the write
   * replaces the versions you read.
   *
   * Rejects with a `QuorumError` if fewer than w nodes acknowledge the write in time. The write may still take effect
   * in that case. By default, one of two servers is enough; see {@link PutResult.reached}.
   *
   * ```ts
   * await store.put("carts/ada", new TextEncoder().encode("Emma"), { context });
   * ```
   */
  put(key: string | Uint8Array, value: Uint8Array, options?: PutOptions): Promise<PutResult>;
  /**
   * Deletes a key by writing a tombstone. Otherwise behaves like `put`.
   *
   * ```ts
   * await store.delete("carts/ada", { context });
   * ```
   */
  delete(key: string | Uint8Array, options?: PutOptions): Promise<PutResult>;
  /**
   * Returns a typed view of the keys that start with `name/`. By default, values are stored as JSON and a read returns
   * the newest value. See {@link BucketOptions} for the alternatives.
   *
   * With a `schema`, the bucket validates its values and takes its types from it. Writes of an invalid value reject
   * with a `SchemaError`. So does `get` for an invalid stored value, which lists only report.
   *
   * ```ts
   * const notes = store.bucket<string>("notes");
   * await notes.put("today", "buy milk");
   * console.log((await notes.get("today")).value);
   * ```
   */
  bucket<Value, Output extends Value = Value, Input = Output>(
    name: string,
    options?: TypedBucketOptions<Value, Output, Input>,
  ): Bucket<Output, Input>;
  /**
   * The number of writes from this browser that have not reached their quorum yet (pending writes in the outbox).
   * A write counts from its call, and finished writes to one key count once. Unless it sets its own `w`, it stops
   * counting once a keeping server or the mailbox has it or, for a guest or light client, the cluster's only
   * member. Pending writes are replicated when other nodes become reachable, and with the `cache` option the count
   * survives a reload. The quorum must include another device than this browser, if the cluster has one; see
   * {@link StoreStatus.otherDevices}.
   *
   * Once the store has closed, `state` is "offline", and 0 does not mean that everything is saved.
   */
  readonly unspread: Live<number>;
  /**
   * Whether the user's work is only on this device or safe elsewhere, or the page waits for somebody who has the data.
   *
   * ```ts
   * store.safety.subscribe(({ text }) => (document.title = text));
   * ```
   */
  readonly safety: Live<Safety>;
  /**
   * The writes from the outbox that were refused: a guest's role changed while it was offline, or a write was first
   * sent too long ago (`WriteTooOldError`). They stay in this browser until you retry or discard them.
   *
   * They count toward the outbox's limits. A write whose acknowledgement was lost can be listed although it was stored,
   * if the guest may no longer read the key. Retrying it adds no second version, unless the first has been replaced
   * since.
   */
  readonly refusedWrites: Live<readonly RefusedWrite[]>;
  /**
   * Opens a channel for ephemeral messages, such as cursor positions. No node stores them. Channels also work on light
   * clients.
   *
   * Throws an `InvalidArgumentError` unless the name has 1 to 256 characters, and a `NotReadyError` if the store is
   * closed.
   *
   * ```ts
   * const chat = store.channel<string>("chat");
   * chat.on((text, from) => console.log(from, text));
   * chat.send("hello");
   * ```
   */
  channel<Message>(name: string): Channel<Message>;
  /**
   * Sets a bucket's request defaults for the whole cluster, replacing its previous settings. Resolves when this node
   * has stored them. Other nodes learn them through gossip, and use the previous settings until then. If two nodes set
   * them concurrently, the same one wins everywhere. The replication factor n cannot be set per bucket.
   *
   * Rejects with an `InvalidBucketError` if the name contains a "/" or is longer than 64 characters, a setting is out
   * of range, or 256 buckets are already configured. Rejects with a `NotReadyError` if this node is not a member yet.
   *
   * ```ts
   * await store.setBucket("catalogue", { r: 1, w: 3 });
   * ```
   */
  setBucket(name: string, settings: BucketSettings): Promise<void>;
  /**
   * Returns the buckets configured with `setBucket` that this node knows of, sorted by name. Use `listBuckets` to find
   * the buckets that hold data.
   *
   * ```ts
   * for (const { name, properties } of store.buckets()) console.log(name, properties.policy);
   * ```
   */
  buckets(): readonly BucketEntry[];
  /**
   * Lists the buckets that hold at least one value that is neither deleted nor expired, sorted by name. A key's bucket
   * is the text before its first "/", so a key without one is in no bucket. The call takes one round trip per bucket,
   * and skips the rest of a bucket once it has found a value.
   *
   * Rejects with an `IncompleteListError` if too few nodes reply, unless `offline` is "keep".
   *
   * A guest gets the buckets in which it may read a value. Members do not expand wildcards for it, so `complete` is
   * false if a wildcard in its role may match further buckets. With the pattern "/", it finds every bucket whose name
   * starts with a printable ASCII character, at the cost of about 100 small requests.
   *
   * ```ts
   * for (const { name } of await store.listBuckets()) console.log(name);
   * ```
   */
  listBuckets(options?: ListBucketsOptions): Promise<BucketListing>;
  /**
   * Defines or replaces a role for the whole cluster. The new definition also applies to grants that were already
   * issued. Resolves when this node has stored it, and the reachable members have confirmed it or timed out.
   *
   * Rejects with an `InvalidArgumentError` if the name or a pattern is invalid, and with an `AccessError` if there are
   * already 64 roles. Like `roles`, `grant` and `revoke`, it rejects with an `AccessError` on a guest or light client,
   * and with a `NotReadyError` if this node is not a member yet.
   *
   * If two members set a role at the same time, the later call by the wall clock wins. A definition that all members
   * are known to have is not written again.
   *
   * ```ts
   * await store.setRole("pupil", { read: ["class/"], write: ["answers/{self}"] });
   * ```
   */
  setRole(name: string, role: Role): Promise<AccessChangeReport>;
  /**
   * Returns the roles that this member knows, sorted by name.
   *
   * ```ts
   * for (const { name, role } of await store.roles()) console.log(name, role.write);
   * ```
   */
  roles(): Promise<NamedRole[]>;
  /**
   * Issues a grant, with which a guest can open the cluster in the given role. Nothing is stored.
   *
   * Rejects with an `AccessError` if the role is unknown or the user has been revoked.
   *
   * ```ts
   * await store.setRole("reader", { read: ["/"] });
   * const link = inviteLink(await store.grant({ role: "reader", expiresMs: 86_400_000 }), location.href);
   * ```
   */
  grant(options: GrantOptions): Promise<Grant>;
  /**
   * Permanently ends the access of a person, a user or a grant. Each member disconnects the affected guests when it
   * learns of the revocation. Their earlier writes stay. Resolves like `setRole`, and is safe to repeat.
   *
   * A revoked person who has a shared link can return as a new person, so also revoke that grant with `keepGuests`.
   *
   * Rejects with an `AccessError` if there are already 4,096 revocations.
   *
   * The cluster keeps no list of grants or users, so the call also succeeds for a mistyped id.
   *
   * ```ts
   * const { unconfirmed } = await store.revoke({ user: "u17" });
   * ```
   */
  revoke(whom: Revocation): Promise<AccessChangeReport>;
  /**
   * Gives a user further values of `{scope}`, such as the groups that it joins. They apply to all its grants and roles,
   * and reach its open pages at once. Concurrent calls all take effect, also at different members. Needs the secret.
   *
   * A scope has 1 to 64 bytes without "/", and is stored in its composed Unicode spelling. Rejects with an
   * `AccessError` beyond 2,000 scopes, and like `put` if no member stores the change. It is safe to repeat.
   *
   * ```ts
   * await store.addScopes("u17", ["trip-to-rome"]);
   * ```
   */
  addScopes(user: string, scopes: readonly string[]): Promise<UserChangeReport>;
  /**
   * Takes stored scopes from a user. Members stop sending their data, and refuse writes that arrive afterwards. Scopes
   * in a grant's own `scope` stay. If two members that cannot reach each other add and remove one scope, the later call
   * wins, by their clocks. Otherwise like `addScopes`.
   *
   * ```ts
   * await store.removeScopes("u17", ["trip-to-rome"]);
   * ```
   */
  removeScopes(user: string, scopes: readonly string[]): Promise<UserChangeReport>;
  /**
   * Adds these scopes and removes the user's others, for applications that keep memberships in a database of their own.
   * To change one membership, use `addScopes` or `removeScopes`: a list that you have read may be out of date.
   *
   * ```ts
   * await store.setScopes("u17", ["flat", "trip-to-rome"]);
   * ```
   */
  setScopes(user: string, scopes: readonly string[]): Promise<UserChangeReport>;
  /**
   * Returns a user's stored scopes, sorted. Needs the secret; a guest finds its own in `status.guest.scopes`.
   *
   * ```ts
   * const isInGroup = (await store.scopes("u17")).includes("flat");
   * ```
   */
  scopes(user: string): Promise<string[]>;
  /**
   * Makes all grants that a user has received so far count as expired. Later grants work, and there is no limit on the
   * number of calls. Needs the secret. End your application's own sessions first, because the user's pages call their
   * logins at once, and continue if they get a grant. Their unsent writes stay in either case.
   *
   * Grants are compared with the call by their issuers' clocks. If another computer issues them and is behind, its new
   * grants are refused for that long. If it is ahead, its grants of that last stretch stay valid, unless they are
   * connected to this member. Rejects like `addScopes`, and with a `NotReadyError` after a jump of the clock.
   *
   * ```ts
   * await store.endSessions("u17");
   * ```
   */
  endSessions(user: string): Promise<UserChangeReport>;
  /**
   * Calls this guest's login now, and resolves when a member has admitted the grant that it returns. The guest then has
   * that grant's role, and the scopes that the member knows.
   *
   * Rejects with an `AccessError` if members refuse the grant, and with an `InvalidArgumentError` if the store has no
   * login. Rejects with a `NotReadyError` if the login fails, if it names another user or nobody, which closes the
   * store, and after 30 seconds without a reply.
   *
   * ```ts
   * await store.renewGrant().catch((error: Error) => console.log(error.message));
   * ```
   */
  renewGrant(): Promise<void>;
  /**
   * Reports the bytes that guests store, largest first, as `limits.storedBytes` counts them. Needs the secret; a guest
   * finds its own usage in `status.guest`. Rejects with a `NotReadyError` if no member replies.
   *
   * ```ts
   * const { persons } = await store.usage({ limit: 10 });
   * ```
   */
  usage(options?: UsageOptions): Promise<UsageReport>;
  /**
   * Frees space by deleting the values and files that only this person has written. To delete an account, use
   * `eraseUser`. Needs the secret. It reads all keys below the prefix, works on a full server, and is safe to repeat.
   * Revoke the person first if it is not to write again. `purge` then frees the space of the tombstones.
   *
   * ```ts
   * const { keys, bytes } = await store.reclaim({ user: "u17", prefix: "photos/", dryRun: true });
   * ```
   */
  reclaim(options: ReclaimOptions): Promise<ReclaimReport>;
  /**
   * Deletes a user's account data: ends its sessions, removes its scopes, and deletes its own keys, files, documents
   * and table items. Those are what lies under a role's pattern with `{self}`, unless another guest has written it too,
   * and what only this user has written. In tables, only `write` patterns count. The report lists what stays.
   * For what an erasure cannot find, see "Deleting an account" in `docs/forgetting.md`.
   *
   * On a server, the call waits for the reactions that are running with a value that it deletes, for at most their
   * `timeoutMs`. If a reaction makes the call, pass that reaction's `signal`.
   *
   * The user id is never admitted again, so no device can bring the data back. The call needs the secret, reads all
   * keys and items at least twice, and is safe to repeat. `purge` then removes the bytes from the servers' disks.
   *
   * ```ts
   * const { deleted, kept } = await store.eraseUser({ user: "u17", dryRun: true });
   * ```
   */
  eraseUser(options: EraseOptions): Promise<EraseReport>;
  /**
   * Returns the guests that are connected to this member, one entry per tab. The `status` event reports changes. Throws
   * an `AccessError` on a guest or light client.
   *
   * ```ts
   * const persons = new Set(store.guests().map(({ person }) => person));
   * ```
   */
  guests(): readonly GuestInfo[];
  /**
   * Returns whether this store may perform an action, for example to hide a button. Always true with the secret. A
   * guest uses its last known rights, also offline. The result is false before its first admission and after its access
   * has ended. The `status` event reports changes. Throws an `InvalidArgumentError` if the action is unknown.
   *
   * Until a guest connects, its calls are checked against the rights of its last visit. Await `ready()` if a call needs
   * a newer right.
   *
   * ```ts
   * const isReadOnly = !store.can("write", "notes/today");
   * ```
   */
  can(action: AccessAction, target: string): boolean;
  /**
   * Returns the person behind a guest's node id, or undefined for a node that has the secret.
   *
   * ```ts
   * store.channel<string>("chat").on((text, from) => console.log(store.personOf(from), text));
   * ```
   */
  personOf(node: string): Person | undefined;
  /**
   * Creates a table, and resolves when it exists for all nodes. The call is idempotent, so every tab can make it at
   * startup. A name has 1 to 64 characters from a-z, A-Z, 0-9, `_`, `.` and `-`.
   *
   * It adds the `indexes` that the table lacks, and leaves its other indexes in place.
   *
   * Rejects with an `InvalidTableRequestError` if the table or an index exists with different settings or there are
   * already 64 tables, and with a `NoMajorityError` if a majority of the votes cannot be reached.
   *
   * ```ts
   * await store.setTable("messages", { partition: "room", sort: "at" });
   * ```
   */
  setTable(name: string, settings: TableSettings, options?: RequestOptions): Promise<void>;
  /**
   * Permanently deletes a table with its items and indexes. `setTable` can then create an empty table of that name,
   * with any settings. Rejects with a `NoTableError` if there is no such table.
   *
   * It works even when the tables are full, and other writes wait until it has finished. The table's feeds throw a
   * `ChangesGoneError`. If the table is created again, existing table objects refer to the new one, whose versions are
   * higher than all earlier ones. A table of the DynamoDB API can only be deleted through that API.
   *
   * ```ts
   * await store.setTable("drafts", { partition: "id" });
   * await store.dropTable("drafts");
   * ```
   */
  dropTable(name: string, options?: TransactOptions): Promise<void>;
  /**
   * Removes a secondary index, and keeps the items. Rejects with an `InvalidTableRequestError` if the table has no such
   * index.
   *
   * ```ts
   * await store.setTable("pets", { partition: "id", indexes: { byOwner: { partition: "owner" } } });
   * await store.dropIndex("pets", "byOwner");
   * ```
   */
  dropIndex(table: string, index: string, options?: TransactOptions): Promise<void>;
  /**
   * Creates the table `to` with the items that `from` had at a past moment, even if `from` has been dropped since. It
   * needs the setting `history` and a server. The new table appears only once it is complete. Rejects with a
   * `TableRestoreError` if the moment cannot be restored exactly.
   *
   * The new table has the keys, indexes, capacity and `expires` of that moment, but no `history`, and its items get new
   * versions. It counts towards the size limit of the tables, so drop the original first if there is no room for both.
   * Tables that are restored to the same moment agree on every transaction. Guests cannot restore.
   *
   * The server does the work, and continues if the caller goes away. Until it has finished, requests for the new name
   * get a `NoTableError`, and `dropTable` on that name cancels the restore.
   *
   * ```ts
   * const undo = () => store.restoreTable("orders", "orders-before", { at: Date.now() - 60_000 });
   * ```
   */
  restoreTable(from: string, to: string, options: RestoreTableOptions): Promise<TableRestored>;
  /**
   * Lists the spans of time to which the reachable servers can restore a table, oldest first. Rejects with a
   * `TableRestoreError` if no server answers.
   *
   * Each server with a copy of the tables keeps its own history. It has a gap:
   * - while the server was down, unless another leader served and the server caught up from the last 4 MiB of the log.
   *   After a crash, the gap begins at the last write to any table, but at most an hour earlier.
   * - from the last write until a recovery. Earlier moments can show writes that were left behind.
   * - for moments that happened twice because the leader's clock went back, if the table was written the second time.
   * - if over 64 MiB of changes pile up while less than 256 MiB of disk is free.
   * - from the damage in a corrupt file to the next snapshot.
   *
   * ```ts
   * const earliest = async () => (await store.tableHistory("orders"))[0]?.from;
   * ```
   */
  tableHistory(name: string, options?: RequestOptions): Promise<HistorySpan[]>;
  /**
   * Lists the cluster's tables, sorted by name. Rejects with a `NoMajorityError` if a majority of the votes cannot be
   * reached.
   *
   * ```ts
   * for (const { name, settings } of await store.tables()) console.log(name, settings?.indexes);
   * ```
   */
  tables(options?: ReadOptions): Promise<TableInfo[]>;
  /**
   * Returns a table that was created with `setTable` on any node. Unlike a bucket, a table has a single history, so it
   * supports conditional writes. In exchange, it works only where a majority of its votes can be reached.
   *
   * With a `schema`, the returned object validates the items that it writes and reads, and takes its types from it.
   *
   * ```ts
   * const users = store.table<{ name: string; born: number }>("users");
   * const { written } = await users.put({ name: "ada", born: 1815 }, { if: "absent" });
   * ```
   */
  table<Item extends object = Record<string, unknown>, Input extends object = Item>(
    name: string,
    options?: SchemaOptions<Input, Item>,
  ): Table<Item, Input>;
  /**
   * Atomically writes 1 to 32 distinct items in any tables, and returns a result for each. Either all writes are
   * applied or none is. Rejects with the same errors as the methods of {@link Table}.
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
   * Sends up to 1,000 independent writes to distinct items in one request of at most 1 MiB. A failed condition stops
   * only its own write. Rejects with the same errors as the methods of {@link Table}; if one write is invalid, none is
   * applied.
   *
   * ```ts
   * const table = store.table("users");
   * const results = await store.batch(["ada", "bob"].map((name) => ({ table, put: { name }, if: "absent" })));
   * console.log(results.filter(({ written }) => written).length);
   * ```
   */
  batch<Items extends readonly unknown[]>(
    writes: { readonly [At in keyof Items]: TableWrite<Items[At]> },
    options?: TransactOptions,
  ): Promise<{ -readonly [At in keyof Items]: Written<Items[At]> }>;
  /**
   * Reads 1 to 32 items from any tables as one strongly consistent snapshot (a read-only transaction). Rejects with the
   * same errors as the methods of {@link Table}.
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
   * Lists the writes that were dropped from the tables' history by a recovery or a restored backup. A write is listed
   * only after a node that has it has returned. Such writes are kept for 30 days and are never reapplied automatically.
   * Rejects with the same errors as the methods of {@link Table}.
   *
   * ```ts
   * for (const { table, key, item } of await store.leftBehind()) console.log(table, key, item ?? "deleted");
   * ```
   */
  leftBehind(options?: RequestOptions): Promise<LeftItem[]>;
  /**
   * Returns the members of the cluster, as this node sees them.
   *
   * ```ts
   * const away = store.nodes().filter(({ reachability }) => reachability === "down");
   * ```
   */
  nodes(): readonly NodeInfo[];
  /**
   * Returns the nodes that are contacted for a key, in order. The array is empty until this node has met its cluster.
   *
   * ```ts
   * const owners = store.preferenceList("carts/ada").filter(({ role }) => role === "owner");
   * ```
   */
  preferenceList(key: string | Uint8Array): readonly PreferenceEntry[];
  /**
   * Returns the data for drawing the ring: the first owner of each partition, and a function that tests whether a node
   * holds a partition.
   *
   * ```ts
   * const tokens = store.ring().owners.filter((node) => node === store.status.node).length;
   * ```
   */
  ring(): { readonly owners: readonly NodeId[]; holds(node: NodeId, partition: Partition): boolean };
  /**
   * Returns metrics for the requests made through this node since it was opened: latencies up to the 99.9th percentile,
   * failures, siblings, and requests per minute. A restart resets them.
   *
   * ```ts
   * console.table(store.statistics());
   * ```
   */
  statistics(): StatisticsFigures;
  /**
   * Collects the metrics of all members, both per member and combined. Waits up to 5 seconds by default. Members that
   * do not reply are listed in the result and do not cause an error.
   *
   * Rejects with a `NotReadyError` if the store is closed or the code for this method cannot be loaded.
   *
   * ```ts
   * const { merged, silent } = await store.clusterStatistics({ timeoutMs: 2_000 });
   * ```
   */
  clusterStatistics(options?: { timeoutMs?: number; signal?: AbortSignal }): Promise<ClusterStatistics>;
  /**
   * Starts a canary, which periodically writes a small value and reads it back to measure the store from a client's
   * point of view. The interval is 1,000 to 3,600,000 milliseconds, and defaults to 10,000. If a canary is already
   * running, returns that canary.
   *
   * The canary uses one key per node in the reserved bucket `$canary`, and its requests count in this node's
   * statistics. A light client cannot run a canary, because it gets a new id each time it opens and would leave a key
   * behind each time.
   *
   * ```ts
   * const canary = store.startCanary();
   * setInterval(() => console.log(canary.report.availability), 60_000);
   * ```
   */
  startCanary(options?: { intervalMs?: number }): Canary;
  /**
   * Previews a recovery of the tables, which is needed when half or more of their votes are permanently lost. The plan
   * lists the missing votes and what may be lost. Planning changes nothing.
   *
   * ```ts
   * const { isNeeded, summary } = await store.plan({ kind: "recover" });
   * ```
   */
  plan(change: { readonly kind: "recover" }, options?: RequestOptions): Promise<RecoveryPlan>;
  /**
   * Previews a membership change without applying it. Waits for other nodes to report the size of their data, up to 10
   * seconds by default.
   *
   * Rejects with a `MembershipChangeError` if this node has not met its cluster yet, and with a `NotReadyError` if the
   * code for this method cannot be loaded.
   *
   * ```ts
   * const { keys, bytes } = await store.plan({ kind: "join", capacity: 2 });
   * ```
   */
  plan(change: OperatorChange, options?: { timeoutMs?: number }): Promise<MembershipPlan>;
  /**
   * Recovers the tables from the newest reachable copy, without the missing votes. Acknowledged writes may be lost, so
   * a recovery never happens automatically.
   *
   * Rejects with an `InvalidTableRequestError`, and changes nothing, if no recovery is needed or the plan is out of
   * date.
   *
   * ```ts
   * const plan = await store.plan({ kind: "recover" });
   * if (plan.isNeeded && confirm(plan.summary)) await store.commit(plan, { accept: "loss" });
   * ```
   */
  commit(plan: RecoveryPlan, options: RequestOptions & { readonly accept: "loss" }): Promise<void>;
  /**
   * Applies a membership plan. Rejects with a `MembershipChangeError`, and changes nothing, if the ring has changed
   * since the plan was made or the change is unsafe.
   *
   * `force` removes a node even if it is still reachable, or if too few other nodes have its data. Data that only the
   * removed node has is then lost, unless that node returns.
   *
   * ```ts
   * await store.commit(await store.plan({ kind: "move" }));
   * ```
   */
  commit(plan: MembershipPlan, options?: { force?: boolean }): Promise<void>;
  /**
   * Leaves the cluster permanently. This node transfers its data to other nodes, deletes its own copies and closes, and
   * then the promise resolves. `status` shows the progress. If a new owner of the data is unreachable, this node waits
   * for that owner.
   *
   * Rejects with a `MembershipChangeError` if no other node can take over.
   *
   * ```ts
   * const timeout = new AbortController();
   * setTimeout(() => timeout.abort(), 60_000);
   * await store.leave({ signal: timeout.signal });
   * ```
   */
  leave(options?: { signal?: AbortSignal }): Promise<void>;
  /**
   * Removes a member that is not expected to return. Other nodes take over its tokens. If the member does return, it
   * transfers its data to the owners and can rejoin as a new node.
   *
   * Rejects with a `MembershipChangeError` if the node is unknown or still reachable, or if too few other nodes have
   * its data. See `commit` for the `force` option.
   *
   * Until the member learns of its removal, it serves reads with `r: 1` from its own, possibly stale, copy.
   *
   * ```ts
   * const lost = store.nodes().find(({ reachability }) => reachability === "down");
   * if (lost !== undefined) await store.remove(lost.node);
   * ```
   */
  remove(node: string, options?: { force?: boolean }): Promise<void>;
  /**
   * Makes the cluster forget deleted keys and unneeded clock entries now, and not only after the server's
   * `forgetAfterMs`. Resolves once deleted values and items have left the files of every server that keeps data,
   * apart from histories and backups. Devices that are away are then treated as if they had been away for that long:
   * nothing is lost, but what cannot be judged is set aside.
   *
   * The manual lists what a purge leaves, which a privacy policy may have to name: see "Free the space now" in
   * `docs/forgetting.md`.
   *
   * Rejects with a `NotReadyError` if the cluster does not forget, or after `timeoutMs`, ten minutes by default.
   * Rejects with a `StorageError` if a server's disk is too full to go on, or its files cannot be wiped.
   *
   * ```ts
   * await store.purge();
   * ```
   */
  purge(options?: { timeoutMs?: number; signal?: AbortSignal }): Promise<void>;
  /**
   * Lists the values that members have set aside, in key order. A member that returns after the cluster has forgotten
   * its deletes does that with each value of which it cannot tell whether it was deleted, and gets the warning
   * "set-aside". Any node can list them, but no guest.
   *
   * Rejects with an `IncompleteListError` if too few members reply.
   *
   * ```ts
   * for (const entry of await store.setAside()) console.log(entry.key, new Date(entry.at));
   * ```
   */
  setAside(options?: { timeoutMs?: number; signal?: AbortSignal }): Promise<SetAsideValue[]>;
  /**
   * Forcibly removes members that will not return. Use it when this node is waiting for them, or when reads fail
   * without them. This node continues with the data that is available. Partitions that only the removed members held
   * are lost, unless those members return. `inspector.view.waitsFor` lists the members and the number of such
   * partitions. It also ends the wait for the members in `status.awaited`.
   *
   * With an empty array, a node that has never met its cluster creates the cluster again. If the old cluster still
   * exists, the two merge when they meet. This never happens automatically.
   *
   * Rejects with a `MembershipChangeError`, and changes nothing, if any of the nodes is reachable.
   *
   * ```ts
   * const away = store.nodes().filter(({ reachability }) => reachability === "down");
   * if (confirm("Give up what only the closed tabs have?")) await store.goOnWithout(away.map(({ node }) => node));
   * ```
   */
  goOnWithout(nodes: readonly string[]): Promise<void>;
  /**
   * Exports the cluster's data as a stream of bytes while the cluster stays in use. For each partition, the archive
   * contains every write acknowledged before the export of that partition began, or a later write that replaced it. The
   * stream applies backpressure and keeps only a few pages in memory. It includes buckets, tables and roles.
   *
   * Without a keeping server, it also has everything that this page can show, including unsent writes, even while the
   * device is alone or offline. After the last chunk, `complete` says whether absent members may have more.
   *
   * Throws an `IncompleteGatheringError` as {@link ExportOptions.incomplete} says, a `NotReadyError` or an
   * `OverloadedError`. After an error, the bytes read so far are an incomplete archive and cannot be restored.
   *
   * A light client's export reads from every member, so it needs a ring of at most 64 members that are not dormant.
   * Reading the tables needs a majority of their votes, and starts again, up to five times, if their leader changes.
   * Items' versions, change cursors, operation ids and left-behind items are not exported.
   *
   * ```ts
   * const chunks: Uint8Array[] = [];
   * const archive = store.export({ bucket: "notes" });
   * for await (const chunk of archive) chunks.push(chunk);
   * if (!archive.complete) console.log("Other devices may have more.");
   * ```
   */
  export(options?: ExportOptions): AsyncIterable<Uint8Array> & ArchiveVerdict;
  /**
   * Verifies an entire archive and returns its manifest. Rejects with an `ArchiveError` that describes the problem.
   *
   * ```ts
   * console.log(await store.verifyArchive(archive));
   * ```
   */
  verifyArchive(source: ArchiveSource, options?: { signal?: AbortSignal }): Promise<ArchiveManifestInfo>;
  /**
   * Verifies an entire archive, then writes its values with ordinary puts. The target can be the same or a different
   * cluster, and the same keys or a different bucket. Siblings are restored as siblings, with their original
   * timestamps. By default, deleted keys are restored and keys with a different value keep that value; see the
   * `deleted` and `existing` options. The report lists the skipped keys with their reasons.
   *
   * Another cluster takes over the archive's persons, so that users with a login keep their data; see `persons`.
   *
   * Rejects with an `ArchiveError` before writing anything, or with the error of a failed put. A restore is safe to
   * retry: a second run completes the first without repeating any write.
   *
   * A restore is not one transaction. It creates the tables, restores the buckets, and then writes the items in
   * batches. Items get new versions and appear in `changes`, and expired ones are skipped. If a table exists with other
   * key attributes, key types or `expires`, it rejects with an `InvalidTableRequestError` and writes nothing. If the
   * tables are full, it restores what fits and rejects with a `TablesFullError`. Guests' values keep their authors. A
   * store with `history` for the bucket dates replacing versions anew, so that a rewind can undo the restore.
   *
   * ```ts
   * const { broughtBack, skipped } = await store.restore(archive);
   * ```
   */
  restore(source: ArchiveSource, options?: RestoreOptions): Promise<RestoreReport>;
  /**
   * Reports what `rewind` would do, without writing anything. `at` is a wall-clock time in milliseconds since 1970.
   *
   * Rejects with a `MomentNotCoveredError` if the bucket's history does not cover that time (the error says how far
   * back it reaches), and with an `IncompleteGatheringError` if too few members reply.
   *
   * All but w - 1 members need a complete history back to `at`. A member's history begins when it was first opened with
   * `history`, and is limited by `keepMs` and to 64 MiB. It is lost when the member leaves or is removed, and when it
   * is dormant unless a server keeps all data.
   *
   * ```ts
   * console.log(await store.previewRewind("prices", Date.now() - 60_000));
   * ```
   */
  previewRewind(bucket: string, at: number, options?: RewindOptions): Promise<RewindPreview>;
  /**
   * Resets the keys of a bucket to their values at an earlier time (point-in-time recovery). Keys that did not exist at
   * that time are deleted. The rewind uses ordinary puts with the context of a read, so a concurrent write survives as
   * a sibling, and the rewind itself can be rewound. `at` is compared with the writers' clocks: if a writer's clock was
   * off by a minute, the result for its writes is off by a minute too.
   *
   * The whole bucket is read before the first write. Rejects like `previewRewind`, or with the error of a failed put,
   * in which case you should run it again.
   *
   * ```ts
   * await store.rewind("prices", Date.now() - 60_000);
   * ```
   */
  rewind(bucket: string, at: number, options?: RewindOptions): Promise<RewindReport>;
  /** Fault injection for this node, for demonstrations and tests. */
  readonly faults: FaultControls;
  /** Access to this node's internal state, for tools. */
  readonly inspector: StoreInspector;
  /**
   * Adds an event listener, and returns a function that removes it. Aborting `signal` also removes it.
   *
   * An exception in a listener does not affect the store or other listeners. The platform reports it like any other
   * listener exception: as an `error` event on the window, or as `uncaughtException` in Node.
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
   * Resolves when this node is a member and can reach another member. If this node is a member but no other member
   * replies within a few seconds, it resolves anyway.
   *
   * Rejects with:
   * - a `ParametersDifferError` if the cluster has different parameters;
   * - a `WrongSecretError` if the server's node, or every member that is present, rejected the secret;
   * - an `AccessError` if members refuse this guest;
   * - a `NobodyThereError` if no member was found within 15 seconds. The node keeps looking, so you can call `ready`
   *   again.
   *
   * ```ts
   * await store.ready().catch((error: Error) => (document.body.textContent = error.message));
   * ```
   */
  ready(options?: { signal?: AbortSignal }): Promise<void>;
  /**
   * Stops this node. The node remains a member and keeps its data, and the next `openStore` for this cluster resumes as
   * the same node. Calling `close` again has no effect.
   *
   * Leaving a page releases its node without this call. If the back button restores the page, the same store object
   * reopens, and `ready()` waits for that. If another tab has taken the node meanwhile, the page comes back as a new
   * node.
   *
   * ```ts
   * await store.close();
   * ```
   */
  close(): Promise<void>;
  /**
   * Removes this store's person from the browser: deletes the person's cache and remembered grant, closes the person's
   * stores in all tabs, and empties their live values. Other people's data and unsent writes stay. It works offline.
   * The person is a user, a shared link's role and scopes, or for a light client whoever has the secret.
   *
   * It also ends your application's session, if the store was opened with `endSession`. It does not revoke the grant.
   *
   * Rejects, and changes nothing, with:
   * - an `UnsentWritesError` while the person has unsent or refused writes, without `confirm` or `discardUnsent`;
   * - an `InvalidClusterOptionsError` for a member, whose replica would stay. Use `forgetCluster` instead;
   * - a `NotReadyError` if the store is closed, unless its login has closed it, as after `eraseUser`.
   *
   * Rejects with a `StorageError` if the browser fails to delete the data, and with a `NotReadyError` if `endSession`
   * fails. The store is closed in both cases.
   *
   * A browser stays the same person for shared links, so opening the link again gives access to the same `{self}` keys.
   * When a light client signs out, the members in its browser close too, and keep their replicas. The call does not
   * clear a `Y.Doc` or your own copies of values, and leaves an empty database that is named after the person's id.
   *
   * ```ts
   * await store.signOut({ confirm: () => confirm("Some changes are only on this device. Lose them?") });
   * ```
   */
  signOut(options?: SignOutOptions): Promise<void>;
}
