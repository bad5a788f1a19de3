/**
 * Runs one node in real time: feeds it events, performs its effects through the ports, sets its single timer, and
 * settles its callers' promises. The driver makes no protocol decisions.
 *
 * States: new, open, closed. A message that cannot be parsed changes no state: it is reported, and the link to its
 * sender is closed. Limits: the limits of the ports, and the node's `requestsMax` for requests in flight.
 */

import type { Seed } from "../../base/prng.ts";
import { unreachable } from "../../base/assert.ts";
import type { AccessChange, AccessChangeResult, GuestStanding } from "../../core/extensions/access/guest-protocol.ts";
import type { ListClient } from "../../core/extensions/access/list-client.ts";
import { isGuestId } from "../../core/dynamo/protocol/person.ts";
import type { ValueChecks } from "../../core/extensions/access/value-checks.ts";
import { BACKLOG_MS_MAX } from "../../core/dynamo/load/silence.ts";
import type { MemberAccess } from "../../core/member-access.ts";
import type { BucketProperties } from "../../core/dynamo/membership/buckets.ts";
import type { Answer, AnswerOf } from "../../core/protocol/answer.ts";
import type { ClusterParameters, Config } from "../../core/dynamo/protocol/config.ts";
import type { StoredRecord } from "../../core/dynamo/protocol/effect.ts";
import type { DvvSet } from "../../core/dynamo/replica/dvvset.ts";
import type { NodePhase, Note } from "../../core/dynamo/protocol/note.ts";
import type { Effect } from "../../core/protocol/effect.ts";
import {
  OverloadedError,
  OversizedError,
  ParametersDifferError,
  TabringError,
  UnknownMessageError,
} from "../../base/errors.ts";
import { personIn } from "../../core/dynamo/protocol/person.ts";
import type { NodeEvent } from "../../core/protocol/event.ts";
import { streamOf } from "../../core/dynamo/protocol/link-progress.ts";
import { observed, type ObservedEffect } from "../../core/protocol/observed-effect.ts";
import type { Followed, WantedKeys } from "../../core/extensions/follow/followed.ts";
import type { Gathered, Gathering } from "../../core/extensions/backup/partition-read.ts";
import type { ForwardedRequest } from "../../core/dynamo/requests/forwarded-request.ts";
import type { Key, Millis, NodeId, Partition, RequestId } from "../../core/dynamo/protocol/identifiers.ts";
import type { ChannelPost, ClientResult, ClientWrite, PartitionSize } from "../../core/dynamo/protocol/message.ts";
import type { ChangeRefusal, MembershipChange } from "../../core/dynamo/membership/membership-change.ts";
import type { View } from "../../core/dynamo/membership/membership.ts";
import type { StatisticsSnapshot } from "../../core/dynamo/statistics/statistics.ts";
import type { PartitionReader } from "../../core/extensions/backup/partition-reader.ts";
import type { TableRequest, TableResult } from "../../core/tables/table-request.ts";
import type * as KeeperCode from "../../core/keeper-parts.ts";
import type { LightClient } from "../../core/light-client.ts";
import type { MemberNode, NodeStatus, NodeView } from "../../core/node.ts";
import type { StatisticsCollector } from "../../core/dynamo/statistics/cluster-statistics.ts";
import { CLIENT_MESSAGES, clientCodec, isForMembers } from "../wire/client-codec.ts";
import { type Codec, type MessageTable, codecOf } from "../wire/message-encoding.ts";
import { type DistributedOmit, FreezableInput, type Happening } from "./freezable-input.ts";
import type { DiskRecords } from "./disk-records.ts";
import type * as GuestCode from "./guest-start.ts";
import type * as MemberCode from "./member-start.ts";
import type { NodeDisk } from "./node-disk.ts";
import { onDemand } from "./on-demand.ts";
import type { Clock, LinkInfo, Storage, Transport } from "./ports.ts";
import { ServerLinks } from "./server-links.ts";
import { forGuest } from "./guest-errors.ts";
import {
  type AskedNode,
  asError,
  bucketError,
  callAside,
  newStampAfter,
  notOpenError,
  requestError,
} from "./request-errors.ts";
import type { ArchivePort, TablesWatch } from "./tables-watch.ts";
import { type Deadline, loadedWithin, wholeMs } from "./time-limit.ts";
import { SilenceClock } from "./silence-clock.ts";
import { WaitingCallers } from "./waiting-callers.ts";

export const loadMember = onDemand("members", () => import("./member-start.ts"));
export const loadLightClient = onDemand("light clients", () => import("../../core/light-client.ts"));
const reaping = onDemand("reaping tombstones", () => import("../../core/extensions/tombstones/reaping.ts"));
const optInCode = onDemand("history and automatic removal", () => import("../../core/opt-in-parts.ts"));
const loadKeeper = onDemand("keeping servers", () => import("../../core/keeper-parts.ts"));
const tableCode = onDemand("tables", () => import("./table-start.ts"));
const clientTableCode = onDemand("tables", () => import("./client-tables.ts"));
const accessCode = onDemand("roles and guests", () => import("./access-start.ts"));

/**
 * How many table messages are queued while the node starts and the table code loads. On overflow the oldest is dropped,
 * which is safe because senders retry the messages that matter.
 */
const TABLE_MESSAGES_MAX = 32;
const LOAD_AGAIN_MS = 5_000;

const GATHERED: ReadonlySet<Happening["kind"]> = new Set(["message-received", "stored", "loaded", "client-put"]);

const CLOSED =
  "The store was closed while the request was in flight. A put may still take effect; acknowledged writes are safe.";
const CLOSED_IN_CHANGE =
  "This node was closed while storing a membership change. The change may or may not have been applied: " +
  "check `nodes()`. No data was lost.";
const CLOSED_IN_BUCKET =
  "This node was closed during `setBucket`. The settings may or may not have been applied: call it again. " +
  "No data was lost.";
const CLOSED_IN_ACCESS =
  "This node was closed while changing a role or revoking access. The change may or may not have been applied: " +
  "repeat it. No data was lost.";

export interface DriverOptions {
  readonly id: NodeId;
  readonly config: Config;
  readonly storage: Storage;
  readonly transport: Transport;
  readonly clock: Clock;
  /** Lets the host freeze the node. */
  readonly input?: FreezableInput;
  /** Random bytes from the host's best source. */
  readonly random: (bytes: number) => Uint8Array;
  readonly seeds?: readonly NodeId[];
  /** Runs a light client, which stores nothing. */
  readonly light?: boolean;
  /** A host that always runs members imports their code itself. Otherwise `open` loads it. */
  readonly memberCode?: typeof MemberCode | undefined;
  /** Likewise for a host that runs keeping servers. */
  readonly keeperCode?: typeof KeeperCode | undefined;
  /** The application's checks of what guests write. */
  readonly checks?: ValueChecks | undefined;
  /** Required for a guest. */
  readonly guestCode?: typeof GuestCode | undefined;
  readonly onNote?: (note: Note, atMs: Millis) => void;
  /** Whether `onNote` needs the trace events that every write produces. The default is true. */
  readonly isTraced?: () => boolean;
  /** Called when something was rejected: a wrong secret, a wrong version, or malformed bytes from a peer. */
  readonly onRefused?: (error: Error, peer: NodeId | undefined) => void;
  /** The node no longer belongs to the cluster, and other nodes have all its data. */
  readonly onDeparted?: (standing: "left" | "removed", by: NodeId) => void;
  /** Called when a channel message arrives. */
  readonly onHeard?: (channel: string, author: NodeId, text: string) => void;
  /** The disk begins to store a record, and has little else to do. Returns a function to call when the store ends. */
  readonly onStoring?: (key: Key, set: DvvSet) => (() => void) | undefined;
  /** Like `onStoring`, but also for the records that the page must not show yet. */
  readonly onRecord?: () => void;
  /** A link came up or was lost. */
  readonly onLinks?: () => void;
  /** `knowsNoCluster` may have changed for a peer. */
  readonly onGreeted?: () => void;
  /** `diskRefusal` has changed. */
  readonly onDisk?: () => void;
  /** The leader or the votes of the tables have changed. */
  readonly onTables?: () => void;
  readonly tableArchive?: ArchivePort | undefined;
  /** At a guest, `standing` may have changed. At a member, a guest was admitted or refused. */
  readonly onStanding?: () => void;
}

/**
 * Lets tools observe a node. The callbacks run synchronously, so they must return quickly. Exceptions that they throw
 * are rethrown asynchronously and never reach the node.
 */
export interface NodeObserver {
  /**
   * The node processed an event and returned these effects, which are performed after this call. `event.at` is measured
   * by the driver's clock. Do not modify the event or the effects.
   */
  stepped(event: NodeEvent, effects: readonly ObservedEffect[]): void;
  /** This record or hint is now durable at this address; null means that it was removed. */
  stored(store: "records" | "hints", address: string, record: StoredRecord | null): void;
}

type Got = Extract<ClientResult, { outcome: "got" }>;
type Put = Extract<ClientResult, { outcome: "put" }>;
/** A client request event, before the driver assigns its request id. */
type CallerEvent = DistributedOmit<Extract<Happening, { readonly request: RequestId }>, "request">;

interface RequestOptions {
  readonly request?: RequestId;
  readonly signal?: AbortSignal | undefined;
  /** The error message to use if the node closes before it answers. */
  readonly closedMessage?: string;
}

export class Driver {
  /** A member's codec arrives with its code, before the transport opens. */
  codec: Codec = clientCodec;
  /** Undefined for a light client, and until `open` has loaded it. */
  memberCode: typeof MemberCode | undefined;
  readonly #options: DriverOptions;
  readonly #servers: ServerLinks;
  /** Measures default timeouts. */
  readonly silence: SilenceClock;
  /** Undefined for a light client, and until a member's code is loaded. */
  #disk: NodeDisk | undefined;
  readonly #input: FreezableInput;
  readonly #callers = new WaitingCallers();
  readonly #links = new Map<NodeId, LinkInfo>();
  /** Connected peers that were rejected because their cluster parameters differ. Each peer is reported once. */
  readonly #mismatchedPeers = new Set<NodeId>();
  /** Until this node has a view: whether each peer's greetings have all been those of a node without a view. */
  readonly #greetings = new Map<NodeId, boolean>();
  readonly #observers = new Set<NodeObserver>();
  /** Events queued until the end of the current event loop turn. */
  readonly #gathered: Happening[] = [];
  #member: MemberNode | undefined;
  #client: LightClient | undefined;
  #tablesStart: Promise<void> | undefined;
  /** Defined once the table code and the stored table rows are loaded. */
  tables: TablesWatch | undefined;
  /** Whether stored rows or a peer have shown that tables concern this node, even if their code is still loading. */
  wantsTables = false;
  /**
   * Undefined once the node takes table messages. A starting node would drop them, and a peer sends its status only
   * once per link, so a node that has lost its tables would not learn of them.
   */
  #tableMessages: (Happening & { kind: "message-received" })[] | undefined = [];
  #accessStart: Promise<void> | undefined;
  #accessRetryAt: Millis = -Infinity;
  #denialError: AskedNode["denialError"];
  #phase: NodePhase = "starting";
  #closed = false;
  #overload: OverloadedError | undefined;
  #onStarted = (): void => undefined;
  /** Resolves when the node has loaded its initial state from disk and has persisted the fact that it started. */
  readonly started: Promise<void> = new Promise((resolve) => (this.#onStarted = resolve));
  #at: Millis = 0;
  #cancelTimer: (() => void) | undefined;
  #armedFor: Millis = Infinity;

  constructor(options: DriverOptions) {
    this.#options = options;
    this.memberCode = options.light === true ? undefined : options.memberCode;
    this.silence = new SilenceClock(options.clock);
    this.#input = options.input ?? new FreezableInput();
    this.#servers = new ServerLinks(options.transport, options.clock, () => this.status());
    this.#input.open((event) => this.#take(event));
  }

  /**
   * Opens the disk and the transport, and starts the node. Rejects if the node's code cannot be loaded, if the disk
   * cannot be opened, or if the node state stored on it is corrupt.
   */
  async open(): Promise<void> {
    const { transport, light } = this.#options;
    await (light === true ? this.#startClient() : this.#startMember());
    this.#assertNotClosed();
    await transport.open({
      connected: (peer, link) => {
        this.#links.set(peer, link);
        if (link.guest !== undefined && this.#lacksAccess()) this.#wantAccess();
        else this.#onConnected(peer, link);
        this.#options.onLinks?.();
      },
      lost: (peer) => {
        this.#links.delete(peer);
        this.#mismatchedPeers.delete(peer);
        this.#greetings.delete(peer);
        this.#step({ kind: "peer-lost", peer });
        this.#options.onLinks?.();
      },
      received: (peer, received) => this.#onReceived(peer, received),
      progressed: (peer, progress) => this.#step({ kind: "link-progress", peer, progress }),
      refused: (error, peer) => this.#options.onRefused?.(error, peer),
      moved: (peer, kind) => {
        const link = this.#links.get(peer);
        if (link !== undefined) this.#links.set(peer, { ...link, kind });
        this.#options.onLinks?.();
      },
      cut: (peer, isCut) => this.#step({ kind: "peer-cut", peer, isCut }),
      seedChanged: () => this.#options.onLinks?.(),
    });
  }

  /** Bootstraps a new cluster; see the event `found-cluster`. */
  found(parameters: ClusterParameters): void {
    this.#step({ kind: "found-cluster", parameters });
  }

  /** Whether the peer has said on its present link that it belongs to no cluster. */
  knowsNoCluster(peer: NodeId): boolean {
    return this.#greetings.get(peer) === true;
  }

  /** See the event `client-purge`. */
  purge(since: number): void {
    this.#step({ kind: "client-purge", since });
  }

  /** Sends a message on a channel. It is lost if the node is not open. */
  post(post: ChannelPost): void {
    this.#step({ kind: "channel-post", post });
  }

  /** See the event `signaling-time`. */
  setSignalingTime(
    time: Millis,
    news?: Pick<Happening & { kind: "signaling-time" }, "heard" | "closed" | "isEstimate">,
  ): void {
    this.#step({ kind: "signaling-time", time, ...news });
  }

  /** Merges records as copies. Resolves with false if this node keeps no copies, or could not store them all. */
  keepCopies(records: Followed["records"], view?: View): Promise<boolean> {
    return this.#submit({ kind: "client-copy", records, view }, ({ isStored }: AnswerOf<"copied">) => isStored);
  }

  /** See the event `peers-merged`. */
  setMerged(peers: readonly NodeId[]): void {
    this.#step({ kind: "peers-merged", peers });
  }

  /** See the event `outdated`. */
  setOutdated(): void {
    this.#step({ kind: "outdated" });
  }

  checkLinks(): void {
    this.#step({ kind: "check-links" });
  }

  setHidden(hidden: boolean): void {
    this.#step({ kind: "visibility", hidden });
  }

  get(
    key: Key,
    { r, pr }: { readonly r?: number | undefined; readonly pr?: number | undefined } = {},
    timeoutMs?: Millis | Deadline,
    signal?: AbortSignal,
  ): Promise<Got> {
    return this.#request<Got>({ kind: "get", key, r, pr }, undefined, timeoutMs, signal);
  }

  /** `prefer` names the node that should coordinate the put. */
  put(
    key: Key,
    write: ClientWrite,
    prefer: NodeId | undefined,
    timeoutMs: Millis | Deadline | undefined,
    signal?: AbortSignal,
  ): Promise<Put> {
    const putting = this.#request<Put>({ kind: "put", key, write }, prefer, timeoutMs, signal);
    if (write.since !== undefined) return putting;
    // The node has stamped this new write from its own view, which may be out of date.
    return putting.catch((error: unknown) => {
      const since = newStampAfter(error);
      if (since === undefined) throw error;
      return this.put(key, { ...write, since }, prefer, timeoutMs, signal);
    });
  }

  /**
   * Resolves when the bucket's settings are durable on this node. Rejects with InvalidBucketError, NotReadyError or
   * OverloadedError if the node refuses them.
   */
  setBucket(name: string, properties: BucketProperties): Promise<void> {
    const read = ({ refusal }: AnswerOf<"bucket-set">): void => {
      if (refusal !== undefined) throw bucketError(refusal);
    };
    return this.#submit({ kind: "set-bucket", name, properties }, read, { closedMessage: CLOSED_IN_BUCKET });
  }

  /** Changes roles or revocations. Rejects if the code for guests cannot be loaded. A light client needs `Client`. */
  async changeAccess(change: AccessChange, Client?: typeof ListClient): Promise<AccessChangeResult> {
    if (Client !== undefined) this.#client?.addListClient(Client);
    if (this.#lacksAccess()) await this.#startAccess();
    const read = ({ result }: AnswerOf<"access-changed">) => result;
    return this.#servers.withAll(() =>
      this.#submit({ kind: "change-access", change }, read, { closedMessage: CLOSED_IN_ACCESS }),
    );
  }

  /** Whether this member has found a sign that the cluster has roles. */
  get wantsAccess(): boolean {
    return this.#accessStart !== undefined || this.#accessRetryAt > -Infinity;
  }

  /** A member's roles, revocations and guests; undefined until the code for them is loaded. */
  get access():
    | Pick<MemberAccess, "list" | "personsFrom" | "guests" | "lastIssuedTo" | "followLimitsReached">
    | undefined {
    return this.#member?.access;
  }

  /** What the members have decided about this guest; undefined before the first decision, and for other nodes. */
  get standing(): GuestStanding | undefined {
    return this.#client?.access?.standing;
  }

  /** Replaces a guest's links, so that their handshakes present its new grant. */
  relink(): void {
    if (!this.#isOpen()) return;
    const { transport } = this.#options;
    const linked = [...this.#links.keys()];
    for (const peer of linked) transport.disconnect(peer);
    for (const peer of linked) transport.connect(peer, true);
  }

  /** Sends a table request. Rejects if the table code or the stored table rows cannot be loaded. */
  async table(request: TableRequest, timeoutMs: Millis, signal?: AbortSignal, limitMs?: Millis): Promise<TableResult> {
    const starting = this.#isOpen() ? this.#startTables() : Promise.resolve();
    // Once the tables are loaded, a request needs no timer for this wait.
    const [, leftMs = timeoutMs] = await loadedWithin(
      this.#options.clock,
      this.tables ? undefined : timeoutMs,
      starting,
    );
    const read = ({ result }: AnswerOf<"table-result">) => result;
    return this.#submit({ kind: "client-table", ask: request, timeoutMs: leftMs, limitMs }, read, { signal });
  }

  /** The statistics of all members, and the members that did not answer. The caller loads the code for this. */
  survey(
    Collector: typeof StatisticsCollector,
    messages: Partial<MessageTable>,
    timeoutMs: Millis | undefined,
    signal?: AbortSignal,
  ): Promise<AnswerOf<"report-statistics">> {
    this.#node?.addCollector(Collector);
    if (this.codec === clientCodec) this.codec = codecOf(() => ({ ...CLIENT_MESSAGES, ...messages }));
    const read = (answer: AnswerOf<"report-statistics">) => answer;
    return this.#servers.withAll(() => this.#submit({ kind: "client-statistics", timeoutMs }, read, { signal }));
  }

  /**
   * Returns the sizes of these partitions, in ascending partition order. A partition is omitted if no node reports its
   * size in time.
   */
  sizes(partitions: readonly Partition[], timeoutMs: Millis): Promise<readonly PartitionSize[]> {
    return this.#submit(
      { kind: "client-sizes", partitions, timeoutMs },
      ({ sizes }: AnswerOf<"report-sizes">) => sizes,
    );
  }

  /**
   * Applies an operator's membership change. Resolves with the reason if the change is rejected, or with undefined once
   * it is durable on this node and about to be gossiped.
   */
  changeMembership(change: MembershipChange): Promise<ChangeRefusal | undefined> {
    const read = ({ refusal }: AnswerOf<"report-change">) => refusal;
    const wallMs = this.#options.clock.wall();
    return this.#submit({ kind: "change-membership", change, wallMs }, read, { closedMessage: CLOSED_IN_CHANGE });
  }

  /**
   * Reads a partition from the cluster, page by page. The last item is "done" or "failed"; break out of the loop to
   * stop earlier. The caller passes in the reader class, so that applications that never need it do not load it.
   */
  async *gather(Reader: typeof PartitionReader, wanted: Gathering): AsyncGenerator<Gathered> {
    this.#node?.addReader(Reader);
    const request = this.#callers.nextRequest();
    let event: CallerEvent = { kind: "client-gather", wanted };
    let isOver = false;
    const { linked, release } = this.#servers.holdAll();
    try {
      if (linked !== undefined) await linked;
      while (!isOver) {
        const { what } = await this.#submit(event, (answer: AnswerOf<"gathered">) => answer, { request });
        isOver = what.outcome !== "page";
        yield what;
        event = { kind: "client-gather-more" };
      }
    } finally {
      release();
      if (!isOver) this.#step({ kind: "client-abandoned", request });
    }
  }

  /**
   * Subscribes to a window of keys. Each item holds the changes since the previous item. Throws when the signal aborts
   * or the node is closed.
   */
  async *follow(wanted: WantedKeys, signal: AbortSignal, cached?: Followed["records"]): AsyncGenerator<Followed> {
    const request = this.#callers.nextRequest();
    let event: CallerEvent = { kind: "client-follow", ...wanted, ...(cached && { cached }) };
    try {
      for (;;) {
        const { what } = await this.#submit(event, (answer: AnswerOf<"followed">) => answer, { request, signal });
        yield what;
        event = { kind: "client-follow-more" };
      }
    } finally {
      this.#step({ kind: "client-abandoned", request });
    }
  }

  get diskRefusal(): string | undefined {
    return this.#disk?.refusal;
  }

  get statistics(): StatisticsSnapshot | undefined {
    return this.#node?.statistics;
  }

  /** The state of the node as plain data; undefined before the disk is open. */
  inspect(listsGuests = false): NodeView | undefined {
    return this.#member?.inspect(listsGuests) ?? this.#client?.inspect(this.#options.transport.servers?.indirect);
  }

  /** Like `inspect`, without the costly details. */
  status(): NodeStatus | undefined {
    return this.#member?.status() ?? this.#client?.inspect(this.#options.transport.servers?.indirect);
  }

  /** The node's view of the cluster. Cheap, unlike `inspect`. */
  get view(): View | undefined {
    return this.#node?.view;
  }

  /** See `CopyBudget.keepsCopies`. Cheap, unlike `inspect`. */
  get keepsCopies(): boolean {
    return this.#member?.keepsCopies === true;
  }

  /** See `CopyBudget.allowsCopies`. */
  get allowsCopies(): boolean {
    return this.#member?.allowsCopies === true;
  }

  /** The sums of the replica's record digests in `count` equal parts of the ring. Empty at a light client. */
  sums(count: number): number[] {
    return this.#member?.sums(count) ?? [];
  }

  observe(observer: NodeObserver): () => void {
    this.#observers.add(observer);
    return () => void this.#observers.delete(observer);
  }

  /** Reads the node's own disk. Rejects if the disk does not answer or the node is closed. */
  recordsOf(key: Key): Promise<DiskRecords> {
    if (this.#options.light === true) return Promise.resolve({ record: undefined, damaged: false, hints: [] });
    return this.#disk?.recordsOf(key) ?? Promise.reject(notOpenError());
  }

  get linkCount(): number {
    return this.#links.size;
  }

  linkOf(peer: NodeId): LinkInfo["kind"] | undefined {
    return this.#links.get(peer)?.kind;
  }

  /** Stops the node and rejects the requests in flight. Acknowledged writes stay on disk. Idempotent. */
  async close(farewell?: (Happening & { kind: "closing" })["farewell"]): Promise<void> {
    if (this.#closed) return;
    this.#input.thaw();
    this.#step({ kind: "closing", ...(farewell && { farewell }) });
    this.#servers.close();
    this.#closed = true;
    this.#cancelTimer?.();
    this.#callers.rejectAll();
    await this.#options.transport.close();
    await (this.#disk ?? this.#options.storage).close();
  }

  get #node(): MemberNode | LightClient | undefined {
    return this.#member ?? this.#client;
  }

  /** The driver may be closed while `open` waits. Nothing would then close a disk or a transport that opens later. */
  #assertNotClosed(): void {
    if (this.#closed) throw notOpenError();
  }

  async #startClient(): Promise<void> {
    const { id, config, seeds = [], guestCode: guest, clock } = this.#options;
    const code = await loadLightClient();
    this.#assertNotClosed();
    this.#client = new code.LightClient({ id, config, meta: undefined, seed: this.#seed(), seeds });
    if (guest !== undefined) {
      this.#client.addAccess(guest.OwnStanding);
      this.#denialError = (what, denial) => guest.denialError(what, denial, this.standing);
    }
    this.#step({ kind: "started", wall: clock.wall() });
  }

  async #startMember(): Promise<void> {
    const { id, config, seeds = [], storage, clock, onDisk, onRefused } = this.#options;
    const code = (this.memberCode ??= await loadMember());
    this.#assertNotClosed();
    this.codec = code.memberCodec;
    const disk = (this.#disk = new code.NodeDisk(storage, clock, config.history, {
      ended: (result) => this.#step(result),
      // A node that is joining or fenced may store records that its followers must not see.
      storing: (key, set) => {
        this.#options.onRecord?.();
        return this.#phase === "member" ? this.#options.onStoring?.(key, set) : undefined;
      },
      stored: (writes) => this.#notifyStored(writes),
      refusalChanged: () => onDisk?.(),
    }));
    const meta = await disk.open(() => this.#member?.slicesPerSecond ?? Infinity);
    const hasTables = (await disk.tableRows(1)).entries.length > 0;
    const optIn = code.needsOptInParts(config) ? await optInCode() : undefined;
    const keeper = code.isKeeper(config) ? (this.#options.keeperCode ?? (await loadKeeper())) : undefined;
    this.#assertNotClosed();
    const node = (this.#member = new code.MemberNode({
      id,
      config,
      meta,
      seed: this.#seed(),
      seeds,
      hasTables,
      optIn,
      keeper,
      checks: this.#options.checks,
    }));
    // Not awaited: if the reaper fails to load, the only effect is that tombstones are kept longer.
    if (config.reapAfterMs < Infinity)
      reaping().then(
        ({ Reaping }) => node.addReaper(Reaping),
        (error: unknown) => onRefused?.(asError(error), undefined),
      );
    this.#step({ kind: "started", wall: clock.wall() });
    if (hasTables) this.#wantTables();
    if (disk.accessRow !== undefined) this.#wantAccess();
  }

  #loadTables(): Promise<TablesWatch> {
    const client = this.#client;
    if (client !== undefined) return clientTableCode().then(({ startTables }) => startTables(client));
    return tableCode().then(({ startTables }) => startTables(this.#member!, this.#disk!, this.#options));
  }

  #startTables(): Promise<void> {
    return (this.#tablesStart ??= this.#loadTables().then(
      (watch) => {
        this.tables = watch;
        this.#step({ kind: "wake" });
        void this.started.then(() => this.#passTableMessages());
      },
      (error: unknown) => {
        this.#tablesStart = undefined;
        if (!this.#closed) throw error;
      },
    ));
  }

  #passTableMessages(): void {
    const messages = this.#tableMessages ?? [];
    this.#tableMessages = undefined;
    for (const message of messages) if (this.#links.has(message.from)) this.#step(message);
  }

  /** Starts the tables in the background, and retries until that succeeds. Buckets keep working in the meantime. */
  #wantTables(): void {
    this.wantsTables = true;
    this.#startTables().catch((error: unknown) => {
      this.#options.onRefused?.(asError(error), undefined);
      this.#options.clock.after(LOAD_AGAIN_MS, () => this.#wantTables());
    });
  }

  #onConnected(peer: NodeId, { guest }: LinkInfo): void {
    this.#step({ kind: "peer-connected", peer, ...(guest && { guest }) });
  }

  #lacksAccess(): boolean {
    return this.#member !== undefined && this.#member.access === undefined;
  }

  #startAccess(): Promise<void> {
    return (this.#accessStart ??= accessCode().then(
      async ({ readUsage, startAccess }) => {
        const corruption = startAccess(this.#member!, this.#disk!, await readUsage(this.#disk!));
        if (corruption !== undefined) this.#options.onRefused?.(corruption, undefined);
        for (const [peer, link] of this.#links) if (link.guest !== undefined) this.#onConnected(peer, link);
      },
      (error: unknown) => {
        this.#accessStart = undefined;
        throw error;
      },
    ));
  }

  /**
   * Loads the gate in the background, and then compares lists, which makes up for the access messages that were dropped
   * in the meantime. After a failure, the next guest or access message causes another attempt.
   */
  #wantAccess(): void {
    if (this.#accessStart !== undefined || this.#options.clock.now() < this.#accessRetryAt) return;
    this.changeAccess({ kind: "compare" }).catch((error: unknown) => {
      this.#accessRetryAt = this.#options.clock.now() + LOAD_AGAIN_MS;
      if (!this.#closed) this.#options.onRefused?.(asError(error), undefined);
    });
  }

  #seed(): Seed {
    const words = new DataView(Uint8Array.from(this.#options.random(16)).buffer);
    return [words.getUint32(0), words.getUint32(4), words.getUint32(8), words.getUint32(12)];
  }

  #request<Result extends Got | Put>(
    what: ForwardedRequest,
    prefer: NodeId | undefined,
    limit: Millis | Deadline | undefined,
    signal?: AbortSignal,
  ): Promise<Result> {
    const isDeadline = typeof limit === "object";
    const timeoutMs = isDeadline ? wholeMs(limit.leftMs) : (limit ?? this.#options.config.requestTimeoutMs);
    const limitMs = Math.min(isDeadline ? wholeMs(limit.limitMs) : (limit ?? Infinity), BACKLOG_MS_MAX);
    const read = ({ result }: AnswerOf<"reply">): Result | Error => {
      if (result.outcome !== "failed") return result as Result;
      if (result.failure.code === "overloaded") return this.#overloaded();
      const node = { id: this.#options.id, view: this.view, status: () => this.status() };
      const error = requestError(what, timeoutMs, result, { ...node, denialError: this.#denialError });
      return personIn(node.id) === undefined ? error : forGuest(error, this.isLinked);
    };
    const request = this.#callers.nextRequest();
    const event: Happening =
      what.kind === "get"
        ? { kind: "client-get", request, key: what.key, r: what.r, pr: what.pr, timeoutMs, limitMs }
        : { kind: "client-put", request, key: what.key, write: what.write, prefer, timeoutMs, limitMs };
    return this.#submit(event, read, { request, signal });
  }

  /** Whether any peer is believed to be up. */
  get isLinked(): boolean {
    return this.status()?.peers.some(({ reachability }) => reachability === "up") === true;
  }

  /** All rejections in one turn share one error object, because capturing a stack trace is their main cost. */
  #overloaded(): OverloadedError {
    if (this.#overload === undefined) void Promise.resolve().then(() => (this.#overload = undefined));
    return (this.#overload ??= new OverloadedError());
  }

  /** Submits a client request to the node. `read` converts the node's answer into the caller's result or error. */
  #submit<What extends Answer, Result>(
    event: CallerEvent,
    read: (what: What) => Result | Error,
    { request = this.#callers.nextRequest(), signal, closedMessage = CLOSED }: RequestOptions = {},
  ): Promise<Result> {
    if (this.#closed || this.#node === undefined) return Promise.reject(notOpenError());
    if (signal?.aborted === true) return Promise.reject(asError(signal.reason));
    const abandoned = (): void => this.#step({ kind: "client-abandoned", request });
    // The kind of the event decides the kind of its answer.
    const result = this.#callers.wait(request, (what) => read(what as What), closedMessage, signal, abandoned);
    this.#step("request" in event ? (event as Happening) : { ...event, request });
    return result;
  }

  #onReceived(peer: NodeId, bytes: Uint8Array): void {
    if (this.#client !== undefined && isForMembers(bytes) && this.codec.kindOfMessage(bytes) === undefined) return;
    let decoded: ReturnType<Codec["decodeMessage"]>;
    try {
      decoded = this.codec.decodeMessage(bytes);
    } catch (error) {
      if (!(error instanceof TabringError)) throw error;
      // A guest's bad input is not a fault of this cluster, so it must not appear in the status.
      if (isGuestId(peer)) return this.#options.transport.disconnect(peer);
      this.#options.onRefused?.(error, peer);
      // A newer build may send message kinds that this build does not know. Any other parse error closes the link.
      if (!(error instanceof UnknownMessageError)) this.#options.transport.disconnect(peer);
      return;
    }
    if (!this.#isOpen()) return;
    const received = { kind: "message-received", from: peer, epoch: decoded.epoch, message: decoded.message } as const;
    const { message } = decoded;
    if (message.kind === "gossip-digest" && this.view === undefined) {
      this.#greetings.set(peer, message.ring === undefined && this.#greetings.get(peer) !== false);
      this.#options.onGreeted?.();
    }
    // A member that only forwards a table message does not need to load the table code.
    const { kind } = message.kind === "routed" && message.to === this.#options.id ? message.message : message;
    if (kind === "access-message" && this.#lacksAccess()) this.#wantAccess();
    if (kind === "table-message" && this.#tableMessages !== undefined) {
      if (this.#tableMessages.push(received) > TABLE_MESSAGES_MAX) this.#tableMessages.shift();
      if (!this.wantsTables) this.#wantTables();
    } else if (!this.#input.give(received, bytes.length)) this.#options.transport.disconnect(peer);
  }

  #isOpen(): boolean {
    return this.#node !== undefined && !this.#closed;
  }

  #step(event: Happening): void {
    if (this.#isOpen()) this.#input.give(event);
  }

  /**
   * The messages of one frame, the results of one transaction, and the puts of a bulk call arrive in the same turn.
   * They are batched into a single step at the end of that turn.
   */
  #take(event: Happening): void {
    const { kind } = event;
    const count = this.#gathered.push(event);
    if (!GATHERED.has(kind)) this.#stepGathered();
    // A resolved promise is cheaper than `queueMicrotask`, which calls out of the JavaScript engine.
    else if (count === 1) void Promise.resolve().then(() => this.#stepGathered());
  }

  #stepGathered(): void {
    const node = this.#node;
    // An earlier event in the same turn may have closed the driver.
    while (node !== undefined && !this.#closed && this.#gathered.length > 0) {
      this.#at = Math.max(this.#at, this.#options.clock.now());
      // Pass the wall clock too: the monotonic clock may stop while the computer sleeps, but a table lease must still
      // expire.
      const wall = this.#options.clock.wall();
      const doubtMs = this.#options.clock.jump?.doubtMs;
      const isQuiet = this.#options.isTraced?.() === false;
      let effects: Effect[];
      if (this.#member !== undefined && this.#observers.size === 0)
        effects = this.#member.stepAll(this.#gathered.splice(0), this.#at, isQuiet, undefined, wall, doubtMs);
      else {
        // Step through one event at a time, so that observers can see which event caused which effects.
        const event: NodeEvent = { wall, ...(doubtMs && { doubtMs }), ...this.#gathered.shift()!, at: this.#at };
        effects = node.step(event);
        this.#notifyObservers((observer) => observer.stepped(event, effects.map(observed)));
      }
      this.silence.onProgress(node.requestsMovedAt);
      for (const effect of effects) this.#perform(effect);
      this.#arm(node.wakeAt());
      if (this.tables?.hasChanged() === true) this.#options.onTables?.();
    }
  }

  #notifyObservers(what: (observer: NodeObserver) => void): void {
    for (const observer of this.#observers) callAside(() => what(observer));
  }

  #notifyStored(writes: Extract<Effect, { kind: "store" }>["writes"]): void {
    if (this.#observers.size === 0) return;
    for (const write of writes) {
      if (write.store !== "records" && write.store !== "hints") continue;
      const { store, address, record } = write;
      this.#notifyObservers((observer) => observer.stored(store, address, record));
    }
  }

  #arm(wakeAt: Millis | undefined): void {
    if (this.#closed || wakeAt === undefined || wakeAt >= this.#armedFor) return;
    this.#cancelTimer?.();
    this.#armedFor = wakeAt;
    this.#cancelTimer = this.#options.clock.after(Math.max(0, wakeAt - this.#options.clock.now()), () => {
      this.#armedFor = Infinity;
      this.#cancelTimer = undefined;
      this.#step({ kind: "wake" });
    });
  }

  #perform(effect: Effect): void {
    switch (effect.kind) {
      case "send":
        return this.#send(effect);
      case "connect":
        return this.#options.transport.connect(effect.peer, effect.ifPresent);
      case "disconnect":
        return this.#options.transport.disconnect(effect.peer);
      case "load":
        return this.#disk!.load(effect);
      case "store":
        return this.#disk!.store(effect);
      case "scan":
        return void this.#disk!.scan(effect);
      case "list-keys":
        return void this.#disk!.listKeys(effect);
      case "load-table":
        return this.#disk!.loadTable(effect);
      case "load-leaves":
        return void this.#disk!.loadLeaves(effect);
      case "answer":
        return this.#callers.answer(effect.request, effect.what);
      case "channel-heard":
        return this.#options.onHeard?.(effect.channel, effect.author, effect.text);
      case "departed":
        return this.#options.onDeparted?.(effect.standing, effect.by);
      case "note":
        if (effect.note.what === "phase") {
          this.#phase = effect.note.phase;
          this.#onStarted();
        }
        this.#servers.onNote(effect.note);
        if (effect.note.what === "guest") this.#onVerdict(effect.note);
        if (effect.note.what === "parameters-differ") this.#onMismatchedPeer(effect.note.peer, effect.note.difference);
        return this.#options.onNote?.(effect.note, this.#at);
      default:
        return unreachable(effect);
    }
  }

  #onVerdict({ peer, verdict }: Note & { what: "guest" }): void {
    if (isGuestId(peer)) this.#options.transport.setAdmitted?.(peer, verdict === "admitted");
    this.#options.onStanding?.();
  }

  #onMismatchedPeer(peer: NodeId, difference: string): void {
    if (this.#mismatchedPeers.has(peer)) return;
    this.#mismatchedPeers.add(peer);
    this.#options.onRefused?.(new ParametersDifferError(difference), peer);
  }

  /** A record that exceeds the maximum message size is not sent, and the request waiting for it times out. */
  #send({ to, epoch, lane, message }: Effect & { kind: "send" }): void {
    try {
      const { transport } = this.#options;
      const encode = transport.borrowsBytes === true ? this.codec.lendMessage : this.codec.encodeMessage;
      transport.send(to, encode(message, epoch), lane, streamOf(message));
    } catch (error) {
      if (!(error instanceof OversizedError)) throw error;
      this.#options.onRefused?.(error, to);
    }
  }
}
