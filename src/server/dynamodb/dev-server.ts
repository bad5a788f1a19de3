/**
 * `tabring/dynamodb-dev`: the development mode of the DynamoDB endpoint, for tests and local work. It has the same
 * engine and gateway as a server's endpoint, but checks no signature. Its node belongs to no cluster that others can
 * join, so no real data is ever behind it.
 */

import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { FLAG, FUNCTION, type Kinds, kind, parseOptions } from "../../host/driver/arguments.ts";
import { SPAN } from "../../host/driver/member-options.ts";
import { TABLE_BYTES } from "../../host/driver/table-memory.ts";
import { DEFAULT_HOST, listen } from "../http/listening.ts";
import { NAME, NOTHING_STARTED, upTo } from "../option-kinds.ts";
import { DEV_KEY, DevDatabases } from "./dev-databases.ts";
import { placeDataFolder } from "../storage/default-folder.ts";
import { assertNotServed } from "../storage/vite-projects.ts";
import { Endpoint, REGION } from "./endpoint.ts";
import { isHostName, refusingPages } from "./web-pages.ts";

/** The options of `startDynamoDbDev`. */
export interface DynamoDbDevOptions {
  /** The port to listen on; 8000 by default. Use 0 for any free port. */
  readonly port?: number | undefined;
  /**
   * The default, "127.0.0.1", accepts connections only from this computer. With "0.0.0.0", as a container needs,
   * everyone who can reach the port has full access.
   */
  readonly host?: string | undefined;
  /** Keeps the tables in this folder, which must not be a cluster's. By default they are only in memory. */
  readonly dataFolder?: string | undefined;
  /**
   * Further host names by which clients reach the endpoint. IP addresses, names without a dot, and names that end in
   * ".localhost" or ".internal" are always accepted.
   */
  readonly allowedHosts?: readonly string[] | undefined;
  /**
   * Keeps an item for this long after its time to live has passed, and after its last write. With Infinity, no item
   * expires. By default, an expired item is deleted within about a second. A `dataFolder` remembers this option.
   */
  readonly ttlDelayMs?: number | undefined;
  /**
   * The size at which the tables refuse further data. An item counts as its JSON and its encoded keys, plus 128 bytes.
   * The default is a quarter of Node's heap limit or a sixth of the memory, whichever is less, but at least 128 MiB.
   * It applies to each database.
   */
  readonly tableBytesMax?: number | undefined;
  /** Gives each access key and region its own tables, like DynamoDB Local without `-sharedDb`. False by default. */
  readonly separateDatabases?: boolean | undefined;
  /** Throttles the requests that exceed the throughput of their tables. False by default. */
  readonly enforceCapacity?: boolean | undefined;
  /** Receives warnings, such as that the endpoint is open to the network. By default they go to `console.warn`. */
  readonly onNotice?: ((text: string) => void) | undefined;
}

/** A running endpoint in development mode. */
export interface DynamoDbDev extends AsyncDisposable {
  /** The URL for clients on this computer, such as "http://127.0.0.1:8000". */
  readonly endpoint: string;
  /** Can be passed to `new DynamoDBClient` as it is. Any other region and keys work too. */
  readonly config: {
    readonly endpoint: string;
    readonly region: string;
    readonly credentials: { readonly accessKeyId: string; readonly secretAccessKey: string };
  };
  /**
   * Closes every connection and the port. Without a `dataFolder`, the tables are gone. A second call does nothing.
   *
   * ```ts
   * import { startDynamoDbDev } from "tabring/dynamodb-dev";
   *
   * const dev = await startDynamoDbDev({ port: 0 });
   * await dev.close();
   * ```
   */
  close(): Promise<void>;
}

/** The port of DynamoDB Local, which existing configurations name. */
const PORT = 8_000;
/** Node's default of 5 s closes idle connections just as SDKs reuse them, and a retry may repeat a write. */
const IDLE_MS = 600_000;

const OPTIONS: Kinds<DynamoDbDevOptions> = {
  port: upTo(65_535),
  host: NAME,
  dataFolder: NAME,
  allowedHosts: kind(
    'an array of host names without a scheme or port, such as ["dynamodb.example.test"]',
    (given) => Array.isArray(given) && given.every(isHostName),
  ),
  ttlDelayMs: SPAN,
  tableBytesMax: TABLE_BYTES,
  separateDatabases: FLAG,
  enforceCapacity: FLAG,
  onNotice: FUNCTION,
};

/**
 * Starts a DynamoDB endpoint that accepts any keys and any date, and refuses web pages. Every program that can reach
 * its port can read, change and delete its tables, and inject faults.
 *
 * Rejects with an `InvalidArgumentError` for an invalid option, a `ListenError` if the port or host cannot be used, and
 * a `StorageError` if the data folder is in use, is corrupt or is a cluster's. A failed start leaves nothing open.
 *
 * ```ts
 * import { DynamoDB } from "@aws-sdk/client-dynamodb";
 * import { startDynamoDbDev } from "tabring/dynamodb-dev";
 *
 * const dev = await startDynamoDbDev({ port: 0 });
 * console.log((await new DynamoDB(dev.config).listTables()).TableNames);
 * await dev.close();
 * ```
 */
export async function startDynamoDbDev(options?: DynamoDbDevOptions): Promise<DynamoDbDev> {
  const own = parseOptions<DynamoDbDevOptions>("startDynamoDbDev", options, OPTIONS, NOTHING_STARTED, "refused");
  const { port = PORT, host = DEFAULT_HOST, allowedHosts = [], onNotice = console.warn } = own;
  const dataFolder = own.dataFolder && (await placeDataFolder(own.dataFolder, onNotice));
  if (dataFolder) assertNotServed(dataFolder, NOTHING_STARTED);
  const endpoint = new Endpoint(undefined, own.enforceCapacity);
  const http = createServer({ keepAliveTimeout: IDLE_MS }, endpoint.serve);
  await listen(http, port, host);
  const databases = new DevDatabases({ ...own, dataFolder, onNotice });
  let closed: Promise<void> | undefined;
  const stop = async (): Promise<void> => {
    const stopped = new Promise((resolve) => http.close(resolve));
    const drained = endpoint.drain();
    const nodes = await databases.nodes();
    for (const node of nodes) node.archive.stop();
    await drained;
    endpoint.close();
    http.closeAllConnections();
    await Promise.all([stopped, ...nodes.map((node) => node.close())]);
  };
  const close = () => (closed ??= stop());
  try {
    await databases.open();
    endpoint.open(databases, refusingPages(allowedHosts));
    const bound = http.address() as AddressInfo;
    if (!/^(::1$|(::ffff:)?127\.)/.test(bound.address)) onNotice(exposureOf(bound));
    const url = urlOf(bound);
    const credentials = { accessKeyId: DEV_KEY, secretAccessKey: "local" };
    return {
      endpoint: url,
      config: { endpoint: url, region: REGION, credentials },
      close,
      [Symbol.asyncDispose]: close,
    };
  } catch (error) {
    await Promise.allSettled([close()]);
    throw error;
  }
}

/** Not "localhost", which some clients resolve only to "::1". */
function urlOf({ address, port }: AddressInfo): string {
  const host = address === "0.0.0.0" || address === "::" ? DEFAULT_HOST : address;
  return `http://${host.includes(":") ? `[${host}]` : host}:${port}`;
}

const exposureOf = ({ address, port }: AddressInfo): string =>
  `Warning: the DynamoDB endpoint listens on ${address} and checks no keys. Everyone on the network who can reach ` +
  `port ${port} can read, change and delete its tables. Use it only for test data, and publish a container's port ` +
  `only to this computer, as in 127.0.0.1:${port}:${port}.`;
