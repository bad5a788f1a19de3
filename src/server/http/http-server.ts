/**
 * Opens the server's port, or uses an application's HTTP server. One port serves static files, the routes of
 * `routes.ts`, and signaling, which is a WebSocket at `/signal` (`signaling/server.ts`).
 */

import { type IncomingMessage, type RequestListener, type Server, createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { Server as TlsServer } from "node:tls";
import { type SignalingLimits, defaultSignalingLimits } from "../../../signaling/limits.ts";
import { type RunningSignaling, type SignalingOptions, serveSignaling } from "../../../signaling/server.ts";
import { InvalidArgumentError } from "../../host/driver/arguments.ts";
import { isLoopback } from "../../host/wire/signaling-news.ts";
import { type Certificate, namesOf } from "./certificate.ts";
import { ConnectionLimit } from "./connection-limit.ts";
import type { ServerHealth } from "./health.ts";
import { JoinCodes } from "./join-codes.ts";
import { DEFAULT_HOST, listen, reachOf, signalAddressOf } from "./listening.ts";
import { type Routes, answer } from "./routes.ts";
import { answerText, isDemo, requestedPath } from "./static-files.ts";
import { acceptTls } from "./tls-port.ts";

export interface ServerLimits extends SignalingLimits {
  /** The maximum number of connections of any kind; see `connection-limit.ts`. */
  readonly tcpConnectionsMax: number;
  /** How long a request may take to arrive. */
  readonly requestWithinMs: number;
  /** A connection whose client reads nothing of the response for this long is closed. */
  readonly stalledMsMax: number;
}

export const defaultLimits: ServerLimits = {
  ...defaultSignalingLimits,
  tcpConnectionsMax: 4_096,
  requestWithinMs: 10_000,
  stalledMsMax: 30_000,
};

const FULL_NOTICE_MS = 600_000;

export interface ServerOptions {
  /** Use 0 for any free port. */
  readonly port: number;
  /** The address to listen on. The default is 127.0.0.1, which only this computer can reach. */
  readonly host?: string;
  /** An existing server that is already listening. Only its path `/signal` is handled. */
  readonly http?: Server;
  /** The public URL, `http(s)://host/path/`, if it differs from the listening address. */
  readonly address?: string | URL | undefined;
  /** If set, the port also accepts HTTPS. */
  readonly certificate?: Certificate | undefined;
  /** Files in this folder are never served. */
  readonly dataFolder?: string;
  /** The folder of static files. If omitted, only `/health` and `/signal` are served. */
  readonly staticFolder?: string;
  /** Whether `index.html` is served for routes that match no file. */
  readonly spa?: boolean;
  /** If false, relay envelopes between tabs are dropped. Those to and from the seed always pass. */
  readonly relay?: boolean;
  /** What `/health` reports; "ok" by default. */
  readonly health?: () => ServerHealth;
  /** Returns the body of `/metrics`. Without it, that path is like any other. */
  readonly metrics?: (() => string) | undefined;
  /** Answers the requests of DynamoDB's clients. */
  readonly dynamoDb?: RequestListener | undefined;
  /** If true, only clusters with a seed on this server get a room. */
  readonly ownClusterOnly?: boolean | undefined;
  /** Serves the WebSockets of the mailbox. */
  readonly mailboxUpgrade?: SignalingOptions["mailbox"];
  /** Called when a limit is reached, at most every ten minutes for each limit. */
  readonly onNotice?: (text: string) => void;
  readonly limits?: Partial<ServerLimits>;
}

export interface RunningServer extends Omit<RunningSignaling, "close"> {
  readonly port: number;
  /** For a browser on this machine: `http://localhost:port/`. */
  readonly address: string;
  /** The addresses for other devices; empty if only this computer can reach the server. */
  readonly network: readonly string[];
  /** For a tab's list of seeds: `ws://localhost:port/signal`. */
  readonly signalAddress: string;
  /** Closes every connection immediately, then resolves. Idempotent. */
  close(): Promise<void>;
}

/** Starts an HTTP server for the pages. @throws ListenError */
async function startHttp(
  options: ServerOptions,
  limits: ServerLimits,
  onFull: (notice: string) => void,
): Promise<{ http: Server; connections: ConnectionLimit; close(): Promise<void> }> {
  const { requestWithinMs } = limits;
  const { staticFolder: folder, dataFolder, spa = false } = options;
  const site = folder === undefined ? undefined : { folder, dataFolder, isDemo: isDemo(folder), spa };
  const routes: Routes = {
    site,
    joinCodes: site?.isDemo === true ? new JoinCodes() : undefined,
    health: options.health,
    metrics: options.metrics,
    dynamoDb: options.dynamoDb,
    base: baseOf(options),
    network: () => addressesOf(http, options).network,
  };
  const http = createServer(
    { headersTimeout: requestWithinMs, requestTimeout: requestWithinMs, connectionsCheckingInterval: requestWithinMs },
    (request, response) => {
      answer(routes, request, response).catch(() => {
        if (response.headersSent) response.destroy();
        else answerText(response, 500, "The file could not be read.");
      });
    },
  );
  if (options.certificate !== undefined) acceptTls(http, options.certificate, requestWithinMs);
  http.timeout = limits.stalledMsMax;
  const connections = new ConnectionLimit(http, limits.tcpConnectionsMax, onFull);
  http.on("connection", (connection) => {
    // Node removes its own listeners when it hands a connection over for an upgrade. These two listeners stay attached,
    // because an unhandled error would crash the process. After an error, Node closes the connection itself.
    connection.on("error", () => {});
    connection.on("timeout", () => connection.destroy());
  });
  await listen(http, options.port, options.host ?? DEFAULT_HOST);
  // A connection could not be accepted, for example because file descriptors ran out. The next one may succeed.
  http.on("error", () => {});
  const close = (): Promise<void> =>
    new Promise((resolve) => {
      http.close(() => resolve());
      connections.closeAll();
    });
  return { http, connections, close };
}

function addressesOf(http: Server, options: ServerOptions): Pick<RunningServer, "address" | "network"> {
  const { certificate } = options;
  const address = options.address?.toString();
  if (address !== undefined) return { address, network: isLoopback(address) ? [] : [address] };
  const listening = http.address() as AddressInfo;
  const { here, network } = reachOf(listening);
  const at = (host: string): string => {
    const isSecure = http instanceof TlsServer || (certificate !== undefined && !isLoopback(`http://${host}`));
    return `${isSecure ? "https" : "http"}://${host}/`;
  };
  const names = certificate === undefined || /^(127\.|::1$)/.test(listening.address) ? [] : namesOf(certificate);
  return { address: at(here), network: [...names.map((name) => `${name}:${listening.port}`), ...network].map(at) };
}

function baseOf({ address }: ServerOptions): string {
  return (address === undefined ? undefined : requestedPath(new URL(address).pathname)) ?? "/";
}

/** Drops repeats of a notice. There is one text for each limit, so the map stays small. */
export function throttled(notice: ServerOptions["onNotice"]): (text: string) => void {
  const reportedAt = new Map<string, number>();
  return (text) => {
    if (performance.now() - (reportedAt.get(text) ?? -Infinity) < FULL_NOTICE_MS) return;
    reportedAt.set(text, performance.now());
    notice?.(text);
  };
}

/** HTTP servers on which Tabring already handles `/signal`. */
const taken = new WeakSet<Server>();

/** @throws ListenError */
export async function startSignaling(options: ServerOptions): Promise<RunningServer> {
  const limits = { ...defaultLimits, ...options.limits };
  const onFull = throttled(options.onNotice);
  const host =
    options.http === undefined
      ? await startHttp(options, limits, onFull)
      : { http: options.http, connections: undefined, close: () => Promise.resolve() };
  const { http } = host;
  if (taken.has(http))
    throw new InvalidArgumentError(
      "Tabring is already running on the server in `http`. Nothing was started. Close that instance first.",
    );
  const addresses = addressesOf(http, options);
  taken.add(http);
  const { ownClusterOnly = false, relay = true } = options;
  const signaling = serveSignaling(http, {
    limits,
    ownClusterOnly,
    relay,
    onFull,
    mailbox: options.mailboxUpgrade,
    onOtherProtocol: (text) => options.onNotice?.(text),
    isForSignaling: (request) => isForSignaling(request, options),
    onUpgraded: (request) => host.connections?.onUpgraded(request),
  });
  const close = async (): Promise<void> => {
    signaling.close();
    taken.delete(http);
    await host.close();
  };
  let closed: Promise<void> | undefined;
  return {
    ...signaling,
    ...addresses,
    port: (http.address() as AddressInfo).port,
    signalAddress: signalAddressOf(addresses.address),
    close: () => (closed ??= close()),
  };
}

/** A page connects to `signal` in its own directory. On an existing HTTP server, other paths are the application's. */
function isForSignaling(request: IncomingMessage, options: ServerOptions): boolean {
  const path = requestedPath(request.url ?? "/") ?? "";
  if (options.http === undefined) return path.endsWith("/signal");
  return path === "/signal" || path === `${baseOf(options)}signal`;
}
