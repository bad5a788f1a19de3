/**
 * The implementation of `Store`: this tab's node of a cluster, and the methods that applications call. `api.ts`
 * documents each method. This class creates and closes the node, and passes most calls on, such as `get` and `put` to
 * `raw-calls.ts`.
 *
 * A store is open or closed. After `close`, the next `openStore` resumes as the same node, with its data.
 */

import type {
  Bucket,
  BucketSettings,
  Canary,
  Channel,
  ClusterStatistics,
  GetOptions,
  GetResult,
  Invite,
  MembershipPlan,
  NodeInfo,
  OperatorChange,
  PreferenceEntry,
  PutOptions,
  PutResult,
  RecoveryPlan,
  Store,
  StoreEvents,
  StoreInspector,
  TypedBucketOptions,
  StoreStatus,
  SignOutOptions,
} from "../api.ts";
import { NotReadyError, ProtocolVersionError, RtcRefusedError } from "../../base/errors.ts";
import { plainCopy } from "../../base/plain-copy.ts";
import { Prng } from "../../base/prng.ts";
import { accessCalls, assertNotGuest, loadMemberCalls, personOf } from "./access/store-access.ts";
import { makeBucket } from "./buckets/bucket.ts";
import { bucketHost } from "./buckets/bucket-host.ts";
import { CANARY, TIMED_AND_STOPPABLE, EVENT, LIST_BUCKETS, SETTINGS, STOPPABLE, isNotShared } from "./call-options.ts";
import { CANARY_BUCKET, CANARY_INTERVAL_MS, LIGHT_CANARY, validateCanaryInterval, clientKey } from "./canary.ts";
import type { RunningCanary } from "../../host/driver/running-canary.ts";
import type { BucketEntry } from "../../core/dynamo/membership/buckets.ts";
import { type ClusterParameters, defaultParameters } from "../../core/dynamo/protocol/config.ts";
import { NO_STATISTICS, type StatisticsFigures, figuresOf } from "../../core/dynamo/statistics/statistics.ts";
import { FUNCTION, OBJECT, parseArgument, rejectOptions, parseOptions } from "../../host/driver/arguments.ts";
import { Driver } from "../../host/driver/driver.ts";
import { FreezableInput } from "../../host/driver/freezable-input.ts";
import { onDemand } from "../../host/driver/on-demand.ts";
import { parseKey } from "../../host/driver/request.ts";
import { loadedWithin } from "../../host/driver/time-limit.ts";
import { notOpenError } from "../../host/driver/request-errors.ts";
import { CLOCK_CHANNEL, ExpiryClock } from "./expiry-clock.ts";
import { EXTENSION_HOST } from "./extension-host.ts";
import type { Founding } from "../../host/driver/founding.ts";
import type { HandIn } from "../../host/driver/hand-in.ts";
import { ListedRecords } from "../offline/listed-records.ts";
import { SIGNED_OUT } from "../values/live.ts";
import { PersonalData } from "./access/personal-data.ts";
import { RawCalls } from "./raw-calls.ts";
import { abortError, until, untilReady } from "./readiness.ts";
import { preferenceListOf, ringOwnersOf } from "./key-owners.ts";
import { Listeners } from "./listeners.ts";
import { InvalidClusterOptionsError } from "./open-options.ts";
import { DepartedError } from "./membership/operator.ts";
import { Refusals } from "./membership/refusals.ts";
import { backupCalls } from "./backup/backups.ts";
import { StoreChannels } from "./channels.ts";
import { StoreFaults } from "./faults.ts";
import { inspectorOf } from "./inspector.ts";
import { INTERNALS, type StoreInternals } from "./internals.ts";
import { StoreMembership } from "./membership/membership.ts";
import { type Spares, type StoreHost, type StoreParts, configOf } from "./parts.ts";
import { type Validator, validatorIn } from "./schema.ts";
import { ExpectedLinks } from "./expected-links.ts";
import { type Closure, changesStatus, nodesOf, statusOf, warningOf, withAwaited, withReleases } from "./status.ts";
import { SafetyWatch } from "./safety.ts";
import { StoreMailbox } from "./store-mailbox.ts";
import { StoreTables } from "./tables/store-tables.ts";

const loadBucketNames = onDemand("listBuckets", () => import("./buckets/bucket-names.ts"));
const loadPurge = onDemand("purge", () => import("./purge.ts"));
const loadSetAside = onDemand("setAside", () => import("./set-aside.ts"));
const loadClusterMetrics = onDemand("statistics", () => import("./cluster-figures.ts"));

/** Status changes within this interval are reported as one event. */
const STATUS_MS = 30;

const NOTHING_CHANGED = "Nothing was changed.";

export class TabringStore implements Store {
  faults!: StoreFaults;
  inspector!: StoreInspector;
  #parts!: StoreParts;
  #driver!: Driver;
  #random!: Prng;
  readonly #listeners = new Listeners<StoreEvents>();
  #closing: Promise<void> | undefined;
  /** Valid once `#closing` is set. */
  #closure: Closure = { why: "", data: "kept" };
  #refusals!: Refusals;
  #statusQueued = false;
  readonly #expectedLinks = new ExpectedLinks(() => this.#queueStatus());
  #canary: RunningCanary | undefined;
  #departure: StoreEvents["departed"] | undefined;
  #detachCut: (() => void) | undefined;
  #founding: Founding | undefined;
  #handIn: HandIn | undefined;
  #spares: Promise<Spares | undefined> | undefined;
  readonly #forgetSpares = (): undefined => (this.#spares = undefined);
  readonly #host: StoreHost = {
    parts: () => this.#parts,
    driver: () => this.#driver,
    guest: () => this.#parts.guest,
    random: () => this.#random,
    wall: () => this.faults.clock.wall(),
    expiry: () => this.#expiry,
    doubt: () => this.#buckets.device.contact.doubt,
    mailbox: () => this.#mailbox,
    n: () => this.#n(),
    parametersDiffer: () => this.#refusals.otherParameters !== undefined,
    meetsOtherProtocol: () => this.#isSuperseded || this.#parts.transport.serverRefusal instanceof ProtocolVersionError,
    isCut: () => this.faults.on.includes("cut"),
    isRefused: () => this.#refusals.verdict !== undefined,
    isStranger: (node) => this.#refusals.isStranger(node),
    assertOpen: () => this.#assertOpen(),
    spareSeats: async () =>
      this.#closing ? undefined : (this.#spares ??= this.#parts.spares?.(this.#host).catch(this.#forgetSpares)),
    handIn: () => this.#handIn,
    statusChanged: () => this.#queueStatus(),
  };
  readonly #expiry: ExpiryClock = new ExpiryClock(
    this.#host,
    (node) => this.#buckets.device.contact.links.isHere(node),
    () => this.#buckets.followed.onClockChange(),
  );
  readonly #membership = new StoreMembership(this.#host);
  readonly #access = accessCalls(this.#host, this);
  readonly #backups = backupCalls(this.#host, this, () => this.#buckets);
  readonly #over = new AbortController();
  readonly #channels: StoreChannels = new StoreChannels(this.#host, this.#over.signal, () => this.#buckets);
  #outdated: Pick<StoreStatus, "outdated"> | undefined;
  /** Whether a newer release of Tabring has been met. A newer schema alone does not keep the node from its duties. */
  #isSuperseded = false;
  #newerProtocol: ProtocolVersionError | undefined;
  readonly #onNewerValue = (): void => this.markOutdated("schema");
  readonly #tables = new StoreTables(this.#host, this.#over.signal, this.#onNewerValue);
  readonly [EXTENSION_HOST] = this.#channels.extensionHost;
  readonly #raw: RawCalls = new RawCalls(this, this.#host, this.#listeners, () => this.#buckets);
  readonly #buckets = bucketHost(
    this,
    this.#host,
    {
      get: (key, options) => this.#raw.getKey(clientKey(key), options),
      read: (key, options) => this.#raw.read(key, options),
      resultOf: (key, got) => this.#raw.resultOf(key, got),
      prepare: (...write) => this.#raw.prepare(...write),
      send: (...write) => this.#raw.send(...write),
      undeliverable: (key, error) => this.#listeners.tell("undeliverable", { key, error }),
      onConflictsDropped: (key, count) => {
        if (this.#listeners.has("warning")) return this.#warn({ kind: "conflicts-dropped", key, count });
        // oxlint-disable-next-line no-console -- A page without listeners would otherwise lose the values silently.
        console.warn(
          `Tabring: ${JSON.stringify(key)} has too many unresolved conflicts, so this write replaces the oldest ` +
            `${count} of its hidden values. To merge them, read \`values\` or listen to the event "conflict".`,
        );
      },
      put: (key, value, options, terms) => this.#raw.putKey(clientKey(key), value, options, terms),
    },
    this.#over.signal,
  );
  #earlyWarnings: StoreEvents["warning"][] | undefined;
  readonly #mailbox: StoreMailbox = new StoreMailbox(
    this.#host,
    this.#buckets.device,
    (warning) => this.#warn(warning),
    () => this.#safety.review(),
  );
  readonly #safety: SafetyWatch = new SafetyWatch(this.#host, this.#buckets.device, this.#mailbox, this.#over.signal);
  readonly safety: Store["safety"] = this.#safety.live;
  readonly #listed = new ListedRecords(this.#host, this.#buckets.device.cache);
  readonly #personal = new PersonalData(this.#host, this.#buckets.device, this.#buckets.conflicts.marks, (why) =>
    this.closeBecause(why, "signed-out"),
  );
  readonly [INTERNALS]: StoreInternals = [this.#host, this.#buckets.device, this.#tables.opened];
  /** Buckets without options are cached, so that they and their live values keep their identity across renders. */
  readonly #plainBuckets = new Map<string, unknown>();
  readonly unspread: Store["unspread"] = this.#buckets.device.outbox.count.emptyOnSignOut(this.#over.signal, 0);
  readonly refusedWrites: Store["refusedWrites"] = this.#buckets.refusedWrites;

  constructor(parts: StoreParts) {
    this.begin(parts);
    const { device } = this.#buckets;
    device.onLoss = () => {
      if (device.isOutdated) this.markOutdated("database");
      if (device.loss !== undefined) this.#listeners.tell("warning", { kind: "storage-lost", key: "", count: 1 });
      this.#queueStatus();
    };
    // A guest's status counts its writes.
    if (parts.guest) for (const live of [this.unspread, this.refusedWrites]) live.subscribe(() => this.#queueStatus());
  }

  get invite(): Invite {
    return plainCopy(this.#parts.invite ?? { cluster: this.#parts.cluster, secret: "", seeds: [] });
  }

  get(key: string | Uint8Array, options?: GetOptions): Promise<GetResult> {
    return this.#raw.get(key, options);
  }

  put(key: string | Uint8Array, value: Uint8Array, options?: PutOptions): Promise<PutResult> {
    return this.#raw.put(key, value, options);
  }

  delete(key: string | Uint8Array, options?: PutOptions): Promise<PutResult> {
    return this.#raw.delete(key, options);
  }

  bucket<Value, Output extends Value = Value, Input = Output>(
    name: string,
    options?: TypedBucketOptions<Value, Output, Input>,
  ): Bucket<Output, Input> {
    const make = (given?: object, validator?: Validator) => {
      const bucket = makeBucket(this.#buckets, name, given, validator);
      return this.#parts.guest?.guard(bucket, !("codec" in { ...given })) ?? bucket;
    };
    const open = (given: object, validator: Validator | undefined = validatorIn(given, this.#onNewerValue, this)) =>
      make(given, validator);
    // A value type with its own write path, such as `record()`, wraps the bucket, so only its users load that code.
    const wrap = (options as Record<symbol, (...given: unknown[]) => unknown> | undefined)?.[
      Symbol.for("tabring.wrap-bucket")
    ];
    if (options !== undefined)
      return (wrap?.(this, open, options, name, this.#onNewerValue) ?? open(options)) as Bucket<Output, Input>;
    if (!this.#plainBuckets.has(name)) this.#plainBuckets.set(name, make());
    return this.#plainBuckets.get(name) as Bucket<Output, Input>;
  }

  channel<Message>(name: string): Channel<Message> {
    rejectOptions("channel", arguments[1]);
    return this.#channels.open(name);
  }

  async setBucket(name: string, settings: BucketSettings): Promise<void> {
    assertNotGuest(this.#host, "setBucket");
    const given = parseArgument("The second argument of setBucket", settings, OBJECT, NOTHING_CHANGED);
    const taken = parseOptions("setBucket", given, SETTINGS, NOTHING_CHANGED, "refused");
    this.#assertOpen();
    const { r, w, pr, pw, dw, buffered = false, policy = "siblings" } = taken;
    await this.#driver.setBucket(name, { r, w, pr, pw, dw, buffered, policy });
    // The status follows a little later, but the very next call must know whether the device may serve this bucket.
    this.#buckets.device.onStatus();
  }

  buckets(): readonly BucketEntry[] {
    return plainCopy(this.#driver.view?.buckets ?? []);
  }

  listBuckets: Store["listBuckets"] = async (given) => {
    const options = parseOptions("listBuckets", given, LIST_BUCKETS, "Nothing was listed.", isNotShared);
    const [code, leftMs] = await loadedWithin(this.#parts.clock, options.timeoutMs, loadBucketNames());
    return code.listBuckets(this[INTERNALS], options, leftMs);
  };

  setRole: Store["setRole"] = this.#access.setRole;
  roles: Store["roles"] = this.#access.roles;
  grant: Store["grant"] = this.#access.grant;
  revoke: Store["revoke"] = this.#access.revoke;
  scopes: Store["scopes"] = this.#access.scopes;
  setScopes: Store["setScopes"] = this.#access.setScopes;
  addScopes: Store["addScopes"] = this.#access.addScopes;
  removeScopes: Store["removeScopes"] = this.#access.removeScopes;
  endSessions: Store["endSessions"] = this.#access.endSessions;
  renewGrant: Store["renewGrant"] = this.#access.renewGrant;
  usage: Store["usage"] = this.#access.usage;
  reclaim: Store["reclaim"] = this.#access.reclaim;
  eraseUser: Store["eraseUser"] = this.#access.eraseUser;
  guests: Store["guests"] = this.#access.guests;
  can: Store["can"] = this.#access.can;
  personOf: Store["personOf"] = personOf;

  setTable: Store["setTable"] = (...given) => this.#tables.call("setTable", ...given);
  dropTable: Store["dropTable"] = (...given) => this.#tables.call("dropTable", ...given);
  dropIndex: Store["dropIndex"] = (...given) => this.#tables.call("dropIndex", ...given);
  restoreTable: Store["restoreTable"] = (...given) => this.#tables.call("restoreTable", ...given);
  tableHistory: Store["tableHistory"] = (...given) => this.#tables.call("tableHistory", ...given);
  tables: Store["tables"] = (...given) => this.#tables.call("tables", ...given);
  table: Store["table"] = (name, options) => this.#tables.table(name, options) as never;
  transact: Store["transact"] = (...given) => this.#tables.call("transact", ...given);
  batch: Store["batch"] = (...given) => this.#tables.call("batch", ...given);
  together: Store["together"] = (...given) => this.#tables.call("together", ...given);
  leftBehind: Store["leftBehind"] = (options) => this.#tables.call("leftBehind", options);
  /** For a server that is about to stop: transfers its vote for the tables to another server, if there is one. */
  resign = (): Promise<void> => (this.status.tables ? this.#tables.call("resign") : Promise.resolve());

  nodes(): readonly NodeInfo[] {
    const node = this.#driver.status();
    return node === undefined ? [] : nodesOf(node, (peer) => this.#driver.linkOf(peer), this.#host.wall());
  }

  preferenceList(key: string | Uint8Array): readonly PreferenceEntry[] {
    return preferenceListOf(this.#host, parseKey(key));
  }

  ring(): ReturnType<Store["ring"]> {
    return ringOwnersOf(this.#host);
  }

  statistics(): StatisticsFigures {
    return plainCopy(figuresOf(this.#driver.statistics ?? NO_STATISTICS));
  }

  async clusterStatistics(options?: { timeoutMs?: number; signal?: AbortSignal }): Promise<ClusterStatistics> {
    assertNotGuest(this.#host, "clusterStatistics");
    const { timeoutMs, signal } = parseOptions("clusterStatistics", options, TIMED_AND_STOPPABLE);
    this.#assertOpen();
    const [code, leftMs] = await loadedWithin(this.#parts.clock, timeoutMs, loadClusterMetrics());
    return code.clusterStatistics(this.#driver, leftMs, signal);
  }

  async purge(options?: { timeoutMs?: number; signal?: AbortSignal }): Promise<void> {
    assertNotGuest(this.#host, "purge");
    const { timeoutMs, signal } = parseOptions("purge", options, TIMED_AND_STOPPABLE);
    this.#assertOpen();
    const [code, leftMs] = await loadedWithin(this.#parts.clock, timeoutMs, loadPurge());
    return code.purge(this.#host, leftMs, signal);
  }

  setAside: Store["setAside"] = async (options) => {
    assertNotGuest(this.#host, "setAside");
    const { timeoutMs, signal } = parseOptions("setAside", options, TIMED_AND_STOPPABLE);
    this.#assertOpen();
    const [code, leftMs] = await loadedWithin(this.#parts.clock, timeoutMs, loadSetAside());
    return code.listSetAside(this, this[INTERNALS], leftMs, signal);
  };

  plan: Store["plan"] = async (change: OperatorChange | { kind: "recover" }, options?: { timeoutMs?: number }) => {
    assertNotGuest(this.#host, "plan");
    return (
      isRecovery(change)
        ? this.#tables.call("planRecovery", options)
        : this.#membership.plan(change as OperatorChange, options)
    ) as never;
  };
  remove: Store["remove"] = (node, options) => this.#membership.remove(node, options);
  goOnWithout: Store["goOnWithout"] = (nodes) => this.#membership.goOnWithout(nodes);
  commit: Store["commit"] = async (plan: MembershipPlan | RecoveryPlan | undefined, options?: object) => {
    assertNotGuest(this.#host, "commit");
    if (isRecovery(plan?.change)) return this.#tables.call("recover", plan, options);
    const kind = await this.#membership.commit(plan as MembershipPlan, options);
    if (kind === "leave") await this.#departed();
  };

  async leave(options?: { signal?: AbortSignal }): Promise<void> {
    assertNotGuest(this.#host, "leave");
    const { signal } = parseOptions("leave", options, STOPPABLE, NOTHING_CHANGED, isNotShared);
    this.#assertOpen();
    signal?.throwIfAborted();
    await this.#membership.leave();
    await this.#departed(signal);
  }

  /** Resolves when other nodes hold all of this node's data and the store is closed. */
  async #departed(signal?: AbortSignal): Promise<void> {
    const isClosing = (): boolean => {
      if (this.#closing === undefined && signal?.aborted === true)
        throw abortError(signal, "The wait was cancelled. The node is still leaving.");
      return this.#closing !== undefined;
    };
    await until(this.#listeners, isClosing, [signal]);
    await this.#closing;
    if (this.#departure === undefined)
      throw new NotReadyError(
        `This node was closed before it finished leaving: ${this.#closure.why}. ` +
          "It resumes leaving when the store is opened again.",
      );
  }

  export: Store["export"] = (options) => this.#backups.export(options);
  verifyArchive: Store["verifyArchive"] = (source, options) => this.#backups.verifyArchive(source, options);
  restore: Store["restore"] = (source, options) => this.#backups.restore(source, options);
  previewRewind: Store["previewRewind"] = (bucket, at, options) => this.#backups.previewRewind(bucket, at, options);
  rewind: Store["rewind"] = (bucket, at, options) => this.#backups.rewind(bucket, at, options);

  startCanary(options?: { intervalMs?: number }): Canary {
    assertNotGuest(this.#host, "startCanary");
    const { intervalMs = CANARY_INTERVAL_MS } = parseOptions("startCanary", options, CANARY, "No canary was started.");
    const fault = this.#parts.light === true ? LIGHT_CANARY : validateCanaryInterval(intervalMs);
    if (fault !== undefined) throw new InvalidClusterOptionsError(`${fault}. No canary was started.`);
    this.#assertOpen();
    if (this.#canary?.isStopped === false) return this.#canary;
    const key = parseKey(`${CANARY_BUCKET}/${this.#parts.node}`);
    this.#canary = new this.#memberCode.RunningCanary(
      {
        get: () => this.#raw.getKey(key, {}),
        put: (value, context) => this.#raw.putKey(key, value, { context }),
        answers: () => this.#driver.view !== undefined,
        clock: this.#parts.clock,
      },
      intervalMs,
    );
    return this.#canary;
  }

  get status(): StoreStatus {
    const closure = this.#closing === undefined ? undefined : this.#closure;
    const node = this.#driver.status();
    const status = statusOf(
      node,
      this.#parts,
      closure,
      this.#refusals.verdict,
      this.faults.on,
      this.#buckets.device.loss ?? this.#driver.diskRefusal,
      this.#driver.tables?.status,
      this.#buckets.device.contact.links.count(),
      this.#expectedLinks.members(closure === undefined ? node : undefined, this.#parts),
      closure === undefined ? this.#mailbox.state : undefined,
    );
    const backlog = { waiting: this.unspread.current, refused: this.refusedWrites.current.length };
    const ofRole = this.#parts.guest?.status(status, backlog, closure?.why) ?? status;
    const told = withAwaited(ofRole, closure === undefined ? this.#host.doubt().awaited : []);
    const own = withReleases(told, this.#isSuperseded, this.#refusals.otherVersionNotice);
    return plainCopy({ ...own, ...this.#outdated, persistent: this.#parts.persistent?.(this.#host.statusChanged) });
  }

  on<Name extends keyof StoreEvents>(
    name: Name,
    listener: (event: StoreEvents[Name]) => void,
    options?: { signal?: AbortSignal },
  ): () => void {
    const nothing = "No listener was added.";
    parseArgument("The event to listen to", name, EVENT, nothing);
    parseArgument(`The listener for "${name}"`, listener, FUNCTION, nothing);
    const { signal } = parseOptions("on", options, STOPPABLE, nothing);
    if (name === "conflict") return this.#buckets.conflicts.listen(listener as (event: unknown) => void, signal);
    return this.#listeners.add(name, listener, signal);
  }

  async ready(options?: { signal?: AbortSignal }): Promise<void> {
    const { signal } = parseOptions("ready", options, STOPPABLE);
    const store = {
      host: this.#host,
      listeners: this.#listeners,
      mayFound: this.#founding !== undefined,
      status: () => this.status,
      refusals: () => this.#refusals,
      newerProtocol: () => this.#newerProtocol,
      whyClosed: () => this.#closure.why,
    };
    await untilReady(store, signal);
  }

  /**
   * Creates the node. Called again whenever the page is restored, in which case listeners and buckets are kept. Must be
   * followed by `open`.
   */
  protected begin(parts: StoreParts): void {
    this.#closing = undefined;
    this.#mailbox.open();
    this.#safety.setClosed(false);
    this.#refusals = new Refusals(this.#host);
    this.#founding = undefined;
    this.#handIn = undefined;
    this.#spares = undefined;
    this.#parts = parts.cutKeeper && parts.device ? { ...parts, device: parts.cutKeeper.wrap(parts.device) } : parts;
    const input = new FreezableInput();
    this.faults = new StoreFaults(
      parts,
      input,
      (bytes) => this.#driver.codec.decodeMessage(bytes),
      () => {
        // Whoever injects a fault expects the status to show its effect soon, also on an idle page.
        if (this.faults.losesMessages) this.#driver.checkLinks();
        this.#queueStatus();
      },
      (fault, message) => this.#listeners.tell("caught", { fault, message }),
    );
    this.#driver = new Driver({
      id: parts.node,
      config: configOf(parts),
      storage: this.faults.storage,
      transport: this.faults.transport,
      clock: this.faults.clock,
      input,
      random: parts.random,
      light: parts.light === true,
      memberCode: parts.memberCode,
      keeperCode: parts.keeperCode,
      checks: parts.checks && {
        ...parts.checks,
        issuesOf: (write) => parts.checks!.issuesOf({ ...write, personsFrom: this.#driver.access?.personsFrom }),
      },
      guestCode: parts.guest?.driverCode,
      isTraced: () => this.#listeners.has("trace") || this.#buckets.conflicts.hasListeners,
      onNote: (note, atMs) => {
        this.#listeners.tell("trace", { atMs, note });
        this.#channels.onNote(note);
        this.#handIn?.onNote(note);
        this.#listed.onNote(note);
        if (note.what === "peer-up") this.#expiry.onLink(note.peer);
        if (note.what === "merged" && note.changed && note.siblings > 1) this.#buckets.conflicts.onSiblings(note.key);
        if (note.what === "leftovers") parts.onLeftovers?.(this, this.#host, note.keys);
        if (note.what === "quota-reached") parts.onQuotaReached?.(this, this.#host, note.person);
        const warning = warningOf(note);
        if (warning !== undefined) this.#warn(warning);
        if (changesStatus(note)) this.#queueStatus();
      },
      onRefused: (error, peer) => {
        this.#refusals.note(error, peer);
        // One early page must not keep a server from its duties until it restarts. Its operator is told instead.
        if (error instanceof ProtocolVersionError && error.newer !== undefined && parts.isServer !== true) {
          this.#newerProtocol = error;
          this.markOutdated(peer !== undefined && peer === parts.transport.seedNode ? "server" : error.newer);
        }
        if (error instanceof RtcRefusedError)
          this.#listeners.tell("warning", { kind: "rtc-refused", key: error.url ?? "", count: 1 });
        this.#listeners.tell("refused", { error, peer });
        this.#queueStatus();
      },
      onHeard: (channel, author, text) =>
        channel === CLOCK_CHANNEL
          ? this.#expiry.onReport(author, Number(text))
          : this.#channels.onHeard(channel, author, text),
      onStoring: (key, set) => (this.#buckets.device.isOpen ? this.#buckets.followed.onArrival(key, set) : undefined),
      onRecord: () => this.#mailbox.onRecord(),
      onLinks: () => {
        this.#founding?.checkNow();
        this.#queueStatus();
      },
      onGreeted: () => this.#founding?.checkNow(),
      onDisk: () => this.#queueStatus(),
      tableArchive: parts.tableArchive,
      onTables: () => this.#queueStatus(),
      onStanding: () => (parts.guest ? parts.guest.onStanding(this.#driver.standing!) : this.#queueStatus()),
      onDeparted: (standing, by) => {
        this.#departure = { standing, by };
        this.#listeners.tell("departed", { standing, by });
        void this.closeBecause(
          standing === "left" ? "it has left the cluster" : `it was removed from the cluster by ${by.slice(0, 6)}`,
          "given",
        );
      },
    });
    this.#random = Prng.fromNumber(new DataView(Uint8Array.from(parts.random(4)).buffer).getUint32(0));
    this.inspector = inspectorOf(this.#driver);
    this.#detachCut = parts.cutKeeper?.attach({
      node: parts.node,
      isSpare: parts.isSpare === true,
      setCut: (cut) => this.faults.applyCut(cut),
    });
    parts.guest?.start({
      host: this.#host,
      refusals: this.#refusals,
      close: (why) => void this.closeBecause(why, "signed-out"),
      erase: () => void this.#personal.erase(),
      device: this.#buckets.device,
    });
  }

  /** Opens the disk and links. With `found`, creates the cluster unless it already exists; see `founding.ts`. */
  async open(found: ClusterParameters | undefined): Promise<void> {
    const early: StoreEvents["warning"][] = (this.#earlyWarnings = []);
    await Promise.all([this.#personal.open(), this.#driver.open()]);
    this.#earlyWarnings = undefined;
    // The page can add its listener only once the store has opened.
    for (const warning of early) this.#parts.clock.after(0, () => this.#warn(warning));
    if (this.#isSuperseded) this.#driver.setOutdated();
    const { closedTabs, light } = this.#parts;
    if (closedTabs !== undefined && light !== true && this.#closing === undefined) {
      const own = { driver: this.#driver, isCut: this.#host.isCut, onChange: this.#host.statusChanged };
      this.#handIn = new this.#memberCode.HandIn({ ...this.#parts, ...own, closedTabs });
    }
    if (found === undefined || this.#parts.light === true) return;
    this.#founding = new this.#memberCode.Founding(this.#host, found);
    await this.#founding.start();
  }

  #warn(warning: StoreEvents["warning"]): void {
    if (this.#earlyWarnings === undefined) this.#listeners.tell("warning", warning);
    else this.#earlyWarnings.push(warning);
  }

  close(): Promise<void> {
    return this.closeBecause("it was closed by the page");
  }

  signOut(options?: SignOutOptions): Promise<void> {
    return this.#personal.signOut(options);
  }

  /** Closes the store. Its status then reports the reason, and what happened to the data on this disk. */
  closeBecause(why: string, data: Closure["data"] = "kept"): Promise<void> {
    this.#closing ??= (async () => {
      this.#closure = { why, data };
      this.#canary?.stop();
      this.#handIn?.close();
      this.#mailbox.close();
      this.#safety.setClosed(true);
      this.#expectedLinks.stop();
      const farewell = this.unspread.current === 0 ? { at: this.#host.doubt().serverTime } : undefined;
      this.#host.doubt().stop();
      this.#detachCut?.();
      this.#buckets.device.close(this.#departure !== undefined);
      await Promise.all([
        this.#personal.close(this.#departure !== undefined),
        this.#driver.close(farewell),
        this.#parts.guest?.stop(),
        this.#spares?.then((spares) => spares?.close()),
      ]);
      await this.#founding?.end();
      try {
        if (this.#departure !== undefined) await this.#parts.discard?.();
      } finally {
        await this.#parts.onClosed?.();
        this.#queueStatus();
      }
    })();
    if (data === "signed-out" && !this.#over.signal.aborted) {
      // A page that is being restored has been closed before, for another reason.
      this.#closure = { why, data };
      this.#personal.dropFromMemory(this.#closing);
      this.#over.abort(Object.assign(new NotReadyError(`This store is closed: ${why}.`), { [SIGNED_OUT]: true }));
    }
    if (this.isOver) this.#over.abort();
    this.#queueStatus();
    return this.#closing;
  }

  /**
   * Releases the disk immediately. A departed node keeps its lock, because it could otherwise delete a database that
   * another tab has started to use.
   */
  protected abandon(): void {
    if (this.#departure === undefined) this.#parts.abandon?.();
  }

  /** Replaces the reason that the status gives for this store being closed. */
  protected explainClosing(why: string): void {
    this.#closure = { ...this.#closure, why };
    this.#queueStatus();
  }

  /** Sets `status.outdated`, which stays set even if the page is restored. */
  markOutdated(cause: StoreEvents["outdated"]["cause"]): void {
    if (cause !== "schema" && !this.#isSuperseded) {
      this.#isSuperseded = true;
      // The driver may be in the middle of a step.
      queueMicrotask(() => this.#driver.setOutdated());
      this.#queueStatus();
    }
    if (this.#outdated !== undefined) return;
    this.#outdated = { outdated: true };
    this.#listeners.tell("outdated", { cause });
    this.#queueStatus();
  }

  setHidden(hidden: boolean): void {
    this.#driver.setHidden(hidden);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  /** True if the store is closed permanently, not just until its page is restored. */
  protected get isOver(): boolean {
    return this.#closing !== undefined;
  }

  get #memberCode(): NonNullable<Driver["memberCode"]> {
    if (this.#driver.memberCode === undefined) throw notOpenError();
    return this.#driver.memberCode;
  }

  #n(): number {
    return this.#driver.view?.parameters.n ?? defaultParameters.n;
  }

  #assertOpen(): void {
    if (this.#departure !== undefined) throw new DepartedError(this.#closure.why);
    if (this.#parts.guest?.erasure) throw this.#parts.guest.erasure;
    const { state, reason } = this.#closing === undefined ? {} : this.status;
    if (state === "starting") throw new NotReadyError(`${reason} Nothing was sent. Wait for \`ready()\`, then retry.`);
    if (state !== undefined)
      throw new NotReadyError(
        `This ${this.#parts.guest ? "store" : "node"} is closed: ${this.#closure.why}. ` +
          "Nothing was sent. Open the store again.",
      );
  }

  #queueStatus(): void {
    this.#host.doubt().onChange();
    if (this.#statusQueued) return;
    this.#statusQueued = true;
    // Each guest that joins or leaves a server's crowd asks for a new status.
    this.#parts.clock.after(STATUS_MS * (1 + Math.floor(this.#driver.linkCount / 128)), () => {
      this.#statusQueued = false;
      if (this.#closing === undefined) this.#refusals.askOthers();
      if (this.#closing === undefined) this.#mailbox.onStatus();
      if (this.#closing === undefined) this.#host.doubt().onStatus();
      this.#parts.guest?.onStatus();
      if (this.#closing === undefined) this.#buckets.onStatus();
      // This also preloads the code for tables, because the web server may be unreachable by the first call.
      if (this.#driver.tables) this.#tables.call("watchVotes").catch(() => undefined);
      if (this.#driver.access) loadMemberCalls().catch(() => undefined);
      this.#safety.review();
      this.#listeners.tell("status", this.status);
      this.#listeners.tell("membership", this.nodes());
    });
  }
}

/** Tolerates undefined, because the argument has not been validated yet. */
function isRecovery(change: { readonly kind: string } | undefined): boolean {
  return change?.kind === "recover";
}
