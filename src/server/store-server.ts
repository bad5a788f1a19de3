/**
 * `tabring/server`: a server with a store. It serves pages, introduces tabs to each other, connects to the cluster's
 * other servers, and runs a node on its own disk. With `keep`, that node keeps the data while all tabs are
 * closed.
 */

import { randomBytes } from "node:crypto";
import type { IncomingMessage, ServerResponse } from "node:http";
import type { Invite, Store } from "../client/api.ts";
import { nodeChecks } from "../client/bindings/checks/node-checks.ts";
import { parametersFrom } from "../core/dynamo/protocol/config.ts";
import { InvalidArgumentError } from "../host/driver/arguments.ts";
import { Gateway } from "../client/dynamodb/gateway.ts";
import { TabringStore } from "../client/store/store.ts";
import { serverParts } from "../client/open/server-parts.ts";
import { TableArchive } from "./table-history/table-archive.ts";
import { DYNAMODB_PATH, Endpoint, REGION } from "./dynamodb/endpoint.ts";
import { SavedWrites } from "./dynamodb/saved-writes.ts";
import { credentialsOf, requiringSignature } from "./dynamodb/signature.ts";
import { onlyServer, runningServers } from "./running-servers.ts";
import { historyFolder } from "./table-history/history-folder.ts";
import { keepCertificate, ownCertificate } from "./http/certificate.ts";
import { ClusterRooms } from "../../signaling/seed/cluster-rooms.ts";
import { leaveGitSubfolder } from "./storage/migrations/git-subfolder.ts";
import { placeDataFolder } from "./storage/default-folder.ts";
import { GuestHold, HELD_FOR_GUESTS, admitGuests, holdGuests } from "./storage/guest-hold.ts";
import { assertNotServed } from "./storage/vite-projects.ts";
import { NOTHING_STARTED } from "./option-kinds.ts";
import { ACCESS_KEY } from "../host/driver/node-disk.ts";
import { originOf } from "./storage/restored-folder.ts";
import { checkLostOptions, storedOptions } from "./storage/stored-options.ts";
import { recordAddress } from "./storage/address-file.ts";
import { openDataFolder, rememberServers, renewIdentity } from "./storage/data-folder.ts";
import { type Health, type ServerHealth, healthOf } from "./http/health.ts";
import { answerMonitor } from "./http/routes.ts";
import { joinThroughBalancer, replaceServer } from "./node/joining.ts";
import { ServerDirectory } from "./node/server-directory.ts";
import { NO_REDUNDANCY, ServerWatch } from "./node/server-watch.ts";
import { iceServersOf, refreshIceServers, stunServersIn } from "./ice-refresh.ts";
import { RequestMeter } from "./metrics/request-meter.ts";
import { nodeMetrics, processMetrics } from "./metrics/server-metrics.ts";
import { type Metric, formatMetrics } from "./metrics/text-format.ts";
import { openReactions } from "./reactions/server-reactions.ts";
import { retire, watchServers } from "./node/retirement.ts";
import { noticeChecks } from "./node/check-notices.ts";
import { noticeForgetting } from "./node/forgetting-notices.ts";
import { noticeKeeping } from "./node/keeping-notices.ts";
import { noticeLists } from "./node/list-notices.ts";
import { ownAddresses, signalAddressOf } from "./http/listening.ts";
import { connectionLimits, defaultListBytes } from "./connection-limits.ts";
import { SeedTransport } from "../../signaling/seed/seed-transport.ts";
import { openServerClock } from "./node/server-clock.ts";
import { type ServerOptions, serverOptions } from "./server-options.ts";
import { startSignaling, throttled } from "./http/http-server.ts";
import { MailboxSockets } from "./mailbox/mailbox-sockets.ts";
import { type RunningMailbox, startMailbox } from "./mailbox/server-mailbox.ts";
import { boxIdOf, tokenOf } from "../host/mailbox/sealed-box.ts";
import { noticeRefusals } from "./node/refusal-notices.ts";
import { noticeTables } from "./node/table-notices.ts";

export { type Check, type CheckOptions, type GuestWrite, type Writer, check } from "../client/bindings/checks/check.ts";
export type { CheckRead, CheckReads } from "../client/bindings/checks/reads.ts";
export { type KeyChange, type Reaction, type ReactionOptions, reaction } from "./reactions/reaction.ts";
export { ListenError, PortTakenError } from "./http/listening.ts";
export { type App, type AppSetup, type ServeAppOptions, serveApp } from "./app-host.ts";
export { staticPages } from "./http/static-pages.ts";
export type { ServerHealth } from "./http/health.ts";
export type { MailboxLimits } from "../host/mailbox/mailbox-limits.ts";
export type { ServerOptions } from "./server-options.ts";

/** How to reach a server's DynamoDB endpoint. It can be passed to `new DynamoDBClient` as it is. */
export interface DynamoDbAccess {
  /** The server's address, followed by "dynamodb". */
  readonly endpoint: string;
  /** The region in the ARNs of tables. The endpoint accepts any region. */
  readonly region: string;
  /** Give full access to the tables of the DynamoDB API. They change with the cluster's secret. */
  readonly credentials: { readonly accessKeyId: string; readonly secretAccessKey: string };
}

/** A running server. */
export interface TabringServer {
  /** The `address` option if given, and otherwise the address for a browser on this computer. */
  readonly address: URL;
  /** The addresses for other devices, most likely to work first. Empty if only this computer can reach the server. */
  readonly network: readonly URL[];
  /** The invite for `openStore` and `inviteLink`. Its seeds are this server, followed by the other known servers. */
  readonly invite: Invite;
  /** The store of the server's own node. Scripts use it to read, write and watch data, just as a tab does. */
  readonly store: Store;
  /** The absolute path of the data folder. */
  readonly dataFolder: string;
  /** Whether the server keeps the data, because of the option `keep` or because its data folder remembers that. */
  readonly keeps: boolean;
  /** Undefined unless the server was started with `dynamodb: true`. */
  readonly dynamodb: DynamoDbAccess | undefined;
  /**
   * Returns what /metrics serves, in Prometheus's text format. Use it to serve the metrics from your own HTTP server.
   * Throws an `InvalidArgumentError` unless the server was started with `metrics: true`.
   *
   * ```ts
   * const server = await startServer({ metrics: true });
   * console.log(server.metrics());
   * ```
   */
  metrics(): string;
  /**
   * Returns what /health reports: this server's state, how many more servers may fail, what is missing, and which
   * reactions are stuck.
   *
   * ```ts
   * const server = await startServer();
   * const { mayFail, missing } = server.health();
   * console.log(mayFail, missing);
   * ```
   */
  health(): ServerHealth;
  /**
   * Middleware for the server in the `http` option, as in Express's `app.use(server.monitoring)`. It answers /health
   * and, with `metrics: true`, /metrics. For any other request, it calls `next`.
   */
  readonly monitoring: (request: IncomingMessage, response: ServerResponse, next: () => void) => void;
  /**
   * Lets guests in after a restore. A server that starts on a snapshot, on a copy of its folder or after a salvage
   * refuses them until then, because it may lack revocations and erasures. Repeat those first, and do not call this at
   * every start.
   *
   * ```ts
   * const server = await startServer({ keep: true });
   * await server.store.revoke({ user: "u20" });
   * await server.admitGuests();
   * ```
   */
  admitGuests(): Promise<void>;
  /**
   * Closes every connection and unlocks the data folder. The data is kept, and a second call does nothing. If the
   * tables need this server's vote and another server is connected, the vote is transferred first.
   *
   * ```ts
   * const server = await startServer();
   * await server.close();
   * ```
   */
  close(): Promise<void>;
}

const START_POLL_MS = 10;

const random = (bytes: number): Uint8Array => new Uint8Array(randomBytes(bytes));

/**
 * Starts a server. With an `invite`, resolves without waiting for contact with that cluster; use `store.ready()` to
 * wait for contact.
 *
 * Rejects with an `InvalidArgumentError` for an invalid option, a `ListenError` if the port or host cannot be used, and
 * a `StorageError` if the data folder is in use, is corrupt or belongs to another cluster. A failed start leaves
 * nothing open.
 *
 * For a server with much data, start Node with `--heap-growing-percent=50`, as the command does. It limits how far V8's
 * heap grows between collections.
 *
 * ```ts
 * const server = await startServer({ staticFolder: "dist", keep: true });
 * await server.store.bucket<string>("notes").put("today", "buy milk");
 * ```
 */
export async function startServer(options?: ServerOptions): Promise<TabringServer> {
  const own = serverOptions(options);
  const dataFolder = await placeDataFolder(own.dataFolder, own.onNotice);
  assertNotServed(dataFolder, NOTHING_STARTED);
  const files = await leaveGitSubfolder(dataFolder, own.onNotice);
  const server = await start({ ...own, dataFolder: files }, dataFolder);
  const close = server.close.bind(server);
  server.close = () => close().finally(() => runningServers().delete(server));
  runningServers().set(server, own.http);
  return server;
}

/**
 * Returns the server that is running in this process, for the routes of a framework such as SvelteKit. Call it for each
 * request, because Vite and tests restart the server. Throws a `NotReadyError` unless exactly one is running.
 *
 * ```ts
 * const grantFor = (user: string) => runningServer().store.grant({ role: "user", user, expiresMs: 900_000 });
 * ```
 */
export function runningServer(): TabringServer {
  return onlyServer() as TabringServer;
}

/** `outerFolder` is the folder that the user has named, in which scripts look for the certificate. */
async function start(
  own: ReturnType<typeof serverOptions> & { readonly dataFolder: string },
  outerFolder: string,
): Promise<TabringServer> {
  const { dataFolder, iceServers = [], onNotice: notice } = own;
  const keeps = own.keep === true || (own.capacity ?? 0) > 0;
  if (!keeps && Object.values(own.reactions ?? {}).some((each) => each !== "removed"))
    throw new InvalidArgumentError(
      "Only a server that keeps the data can run `reactions`. Nothing was started. Pass `keep: true`.",
    );
  const limits = connectionLimits(own.connectionsMax);
  const { tableBytesMax, listBytesMax = defaultListBytes() } = own;
  const firstIceServers = await iceServersOf(iceServers);
  const made = own.https === true ? await ownCertificate(outerFolder, ownAddresses()) : undefined;
  const certificate = typeof own.https === "object" ? own.https : made;
  let health = (): Health => "starting";
  let watch: ServerWatch | undefined;
  let hold: GuestHold | undefined;
  let stuckReactions = (): string[] => [];
  const fullHealth = (): ServerHealth => ({
    state: health(),
    ...(watch?.redundancy ?? NO_REDUNDANCY),
    missing: [...(watch?.redundancy.missing ?? []), ...(hold?.complaints ?? [])],
    stuckReactions: stuckReactions(),
  });
  const meter = own.metrics === true ? new RequestMeter() : undefined;
  let metricsOfNode = (): Metric[] => [];
  const metrics = (): string => {
    if (meter === undefined)
      throw new InvalidArgumentError("This server collects no metrics. Start it with the option `metrics: true`.");
    return formatMetrics([
      ...processMetrics(fullHealth(), server.countConnections(), limits.server.membersMax),
      ...metricsOfNode(),
      ...meter.metrics,
    ]);
  };
  const endpoint = own.dynamodb === true ? new Endpoint(own.address, own.enforceCapacity) : undefined;
  const routes = { health: fullHealth, metrics: meter && metrics, dynamoDb: endpoint?.serve };
  const mailboxNotice = throttled(notice);
  // Tabs must hear of the mailbox from the start, or they would take their replicas for all that there is.
  const sockets = own.mailbox ? new MailboxSockets(limits.server.outsideMax, mailboxNotice) : undefined;
  let mailbox: RunningMailbox | undefined;
  const listening = { ...routes, certificate, limits: limits.server, mailboxUpgrade: sockets?.upgrade };
  const server = await startSignaling({ port: 8787, ...own, ...listening });
  // Tabs of other clusters can link while the data is still loading.
  server.offerIceServers(stunServersIn(firstIceServers));
  if (own.http !== undefined) endpoint?.attach(own.http);
  let closeNode = () => Promise.resolve();
  let closed: Promise<void> | undefined;
  const closeRest = () => Promise.resolve(endpoint?.close()).then(() => server.close());
  const close = () => (closed ??= ((mailbox ?? sockets)?.close(), closeNode().finally(closeRest)));
  try {
    const { storage, node, nodeKey, privateKey, cluster, secret, formerSecrets, servers } = await openDataFolder({
      ...own,
      onLoss: (disk) => checkLostOptions(disk, own, notice),
    });
    closeNode = () => storage.close();
    const { capacity, history, label, keepsSince, save: saveOptions } = await storedOptions(storage, node, own, notice);
    const reactions = await openReactions(storage, privateKey, own, notice);
    stuckReactions = reactions.stuck;
    const { startsFrom, onStarted } = await originOf(dataFolder, storage, capacity > 0);
    const { clock, close: closeClock } = await openServerClock(dataFolder, own.acceptClock, notice);
    closeNode = () => closeClock().finally(() => storage.close());
    await recordAddress(own, server);
    const [roles] = await storage.read([{ store: "meta", key: ACCESS_KEY }]);
    const { refuses } = (hold = await GuestHold.open(dataFolder, roles !== undefined, notice));
    if (made !== undefined)
      await keepCertificate(outerFolder, made).catch((error: unknown) =>
        notice(`The certificate was not saved (${String(error)}). After a restart, browsers warn again.`),
      );
    const secretBytes = Buffer.from(secret, "base64url");
    const onlyBox = own.ownClusterOnly === true ? boxIdOf(tokenOf(cluster, secretBytes)) : undefined;
    const wall = () => clock.wall();
    mailbox = startMailbox(sockets, { dataFolder, given: own.mailbox, wall, notice: mailboxNotice, onlyBox });
    const savedWrites = endpoint && (await SavedWrites.open(storage, clock));
    const tableArchive = await TableArchive.open({ files: historyFolder(dataFolder), clock, random, notice });
    closeNode = () =>
      tableArchive
        .close()
        .finally(closeClock)
        .finally(() => storage.close());
    const guestRefusal = () => (refuses() ? HELD_FOR_GUESTS : undefined);
    const attach = () => server.attachSeed(cluster, node, secretBytes, { former: formerSecrets, guestRefusal });
    const rooms = new ClusterRooms(attach, cluster, node, nodeKey, secretBytes);
    rooms.onNotice = notice;
    const address = signalAddressOf(server.network[0] ?? server.address);
    const peer = own.peerAddress === undefined ? undefined : signalAddressOf(String(own.peerAddress));
    const addresses = { local: server.signalAddress, announced: address, peer };
    const directory = new ServerDirectory(rooms, addresses);
    const remember = () => rememberServers(storage, directory.toStore).catch((error: unknown) => notice(String(error)));
    const transport = new SeedTransport({
      self: node,
      cluster,
      secret: secretBytes,
      room: rooms,
      clock,
      random,
      address,
      meter,
      refusesGuests: refuses,
      isBalanced: peer !== undefined,
      peerReport: () => JSON.stringify({ ...watch?.report, ...reactions.report() }),
      onNews: (news) => {
        if (directory.onNews(node, news)) void remember();
      },
    });
    const handOut = (list: typeof firstIceServers): void => {
      transport.handOut(list);
      server.offerIceServers(own.shareTurn === true ? list : stunServersIn(list));
    };
    handOut(firstIceServers);
    const stopRefresh = refreshIceServers(iceServers, handOut, notice);
    const checks = nodeChecks(own.checks ?? {}, cluster, notice);
    const store = new TabringStore({
      ...serverParts({ node, capacity, checks, tableArchive, tableBytesMax, listBytesMax, ...limits.node }),
      cluster,
      get invite() {
        return { cluster, secret, seeds: directory.forPages };
      },
      storage: reactions.storage,
      transport,
      clock,
      random,
      expects: own.quorum,
      history,
      reapAfterMs: own.reapAfterMs,
      forgetAfterMs: own.forgetAfterMs,
      startsFrom,
      keepsSince,
      removeAfterMs: own.removeAfterMs,
      dormantAfterMs: own.dormantAfterMs,
      label,
      merges: own.merges,
      tableVotes: own.tableVotes,
      tableLogOnly: own.tableLogOnly,
      awaitReactions: reactions.awaitCalls,
      holdGuests: async () => {
        await holdGuests(dataFolder);
        // This tells the operator now, rather than when the first guest arrives.
        refuses();
      },
      discard: async () => {
        const advice = await renewIdentity(dataFolder, notice).then(
          () => "Start it again to join as a new member.",
          String,
        );
        notice(`This server is no longer a member, and has handed its data over. ${advice}`);
      },
      onClosed: stopRefresh,
    });
    tableArchive.attach(store);
    // The server must stop even if transferring its vote fails. It then keeps the vote for its next start.
    const onKeptVote = (error: unknown) => notice(`The vote for the tables was not handed over: ${String(error)}`);
    const stopCheckNotices = noticeChecks(store, checks, notice);
    const stopListNotices = noticeLists(store, listBytesMax, notice);
    closeNode = async () => {
      stopCheckNotices();
      stopListNotices();
      watch?.close();
      tableArchive.stop();
      if (own.reactions !== undefined) await reactions.close();
      if (endpoint !== undefined) await endpoint.drain();
      await store.resign().catch(onKeptVote);
      await Promise.all([tableArchive.close(), closeClock()]);
      await Promise.all([savedWrites?.close(), store.close()]);
    };
    health = () => healthOf(store.status.state, storage.trouble);
    metricsOfNode = () => [...nodeMetrics(store, storage), ...reactions.metrics()];
    watch = new ServerWatch({ store, transport, rooms, addresses, health, notice });
    watchServers(store, (seed, wasLast) => {
      rooms.forget(seed, wasLast);
      void remember();
    });
    noticeRefusals(store, notice);
    if (capacity > 0) noticeKeeping(store, notice, own.tableVotes);
    noticeForgetting(store, notice);
    noticeTables(store, notice);
    await saveOptions();
    // A node that already knows its cluster ignores the bootstrap parameters.
    await store.open(servers === undefined ? parametersFrom(own.quorum ?? {}) : undefined);
    directory.open([...(servers ?? []), ...(own.invite?.seeds ?? [])]);
    if (directory.toStore.length > 0) await remember();
    await leftStarting(store, () => storage.trouble === "failing");
    await onStarted(notice);
    watch.check();
    reactions.start(store, transport);
    if (own.address !== undefined && own.invite?.seeds.includes(address) && store.status.state === "waiting") {
      if (peer !== undefined) void joinThroughBalancer(store, rooms, address);
      else if (directory.toStore.length === 0)
        notice(
          "The invite leads only to this server's own address, so the server waits for a tab. If that address is a " +
            "load balancer's, give each server its own --peer-address (the option `peerAddress`).",
        );
    }
    if (own.replaces !== undefined) void replaceServer(store, transport, own.replaces, notice);
    const credentials = credentialsOf(cluster, secretBytes);
    endpoint?.open(new Gateway(store, savedWrites), requiringSignature(credentials, own.address));
    if (own.leave === true) {
      const retired = retire(store, reactions.owed, notice);
      const closeStore = closeNode;
      // The command exits as soon as the server has closed, so the outcome must have been reported by then.
      closeNode = () => closeStore().finally(() => retired);
      retired.then(close).catch((error: unknown) => notice(String(error)));
    }
    return {
      address: new URL(server.address),
      network: server.network.map((at) => new URL(at)),
      get invite() {
        return store.invite;
      },
      store,
      dataFolder: outerFolder,
      keeps: capacity > 0,
      admitGuests: () => admitGuests(dataFolder),
      dynamodb: endpoint && {
        endpoint: server.address + DYNAMODB_PATH,
        region: REGION,
        credentials: { ...credentials },
      },
      metrics,
      health: fullHealth,
      monitoring: (request, response, next) => {
        if (!answerMonitor(routes, request, response)) next();
      },
      close,
    };
  } catch (error) {
    await Promise.allSettled([close()]);
    throw error;
  }
}

/** Resolves when the node has persisted its startup state or its disk has failed. Until then, requests are refused. */
function leftStarting(store: Store, isFailing: () => boolean): Promise<void> {
  return new Promise((resolve) => {
    const check = (): void => {
      if (store.status.state === "starting" && !isFailing()) setTimeout(check, START_POLL_MS);
      else resolve();
    };
    check();
  });
}
