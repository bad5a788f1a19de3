/** The options of `startServer` and their validation. */

import { existsSync, realpathSync, statSync } from "node:fs";
import type { Server } from "node:http";
import { resolve } from "node:path";
import type { IceServers, Invite, OpenStoreOptions, TableVotes } from "../client/api.ts";
import type { Check } from "../client/bindings/checks/check.ts";
import { REACTIONS, type Reaction } from "./reactions/reaction.ts";
import { CHECKS } from "../client/bindings/checks/node-checks.ts";
import {
  FLAG,
  FUNCTION,
  InvalidArgumentError,
  type Kinds,
  kind,
  oneOf,
  parseOptions,
} from "../host/driver/arguments.ts";
import {
  defaultConfig,
  graceFault,
  profileFault,
  parametersFault,
  parametersFrom,
} from "../core/dynamo/protocol/config.ts";
import { INVITE } from "../client/open/invite.ts";
import { FORGET_AFTER_MS_MIN } from "../core/dynamo/horizon/settings.ts";
import { SPAN, memberOptions } from "../host/driver/member-options.ts";
import { iceOption } from "../host/driver/ice-option.ts";
import { TABLE_BYTES } from "../host/driver/table-memory.ts";
import { validateCertificate, tidyPem } from "./http/certificate.ts";
import { type MailboxLimits, mailboxOption } from "../host/mailbox/mailbox-limits.ts";
import { NAME, NOTHING_STARTED, upTo, warn } from "./option-kinds.ts";

/** The options of `startServer`. */
export interface ServerOptions {
  /** The port to listen on; 8787 by default. Use 0 for any free port. */
  readonly port?: number;
  /** The default, "127.0.0.1", accepts connections only from this computer; "0.0.0.0" accepts them from the network. */
  readonly host?: string;
  /**
   * An existing HTTP or HTTPS server that is already listening. Tabring handles only WebSockets to its path /signal,
   * and `close` leaves it running. With this option, `port` and `host` are ignored, and `staticFolder` and `https` are
   * rejected.
   */
  readonly http?: Server;
  /** The public URL, such as "https://example.org/shop/" behind a proxy. Defaults to the listening address. */
  readonly address?: string | URL | undefined;
  /**
   * The URL at which the cluster's other servers reach this one, such as "http://10.0.0.1:8787/". Servers that share
   * one `address` behind a load balancer need it. Pages are never given it, so it requires `address`.
   */
  readonly peerAddress?: string | URL | undefined;
  /**
   * Also accepts HTTPS on the same port, so that other devices can be full members. Pass a certificate and its key as
   * PEM strings. With `true`, the server generates a self-signed certificate and stores it in the data folder; browsers
   * then show a warning.
   *
   * Your certificate comes first in the chain, its key has no password, and the links for phones use its host names. A
   * self-signed certificate is valid for 30 days. It does not authenticate the server, so use it only on a network that
   * you trust. If a phone refuses it, change the link to `http://` to join as a light client.
   */
  readonly https?: boolean | { readonly cert: string; readonly key: string };
  /**
   * The folder of static files to serve. If omitted, the server serves no pages.
   *
   * A path /a gets the file `a`, `a.html` or `a/index.html`. Data folders are never served, and neither are hidden
   * files outside `.well-known`. A file with a bundler's hash in its name is cached for a year, provided that every
   * script and stylesheet in its folder has such a hash.
   */
  readonly staticFolder?: string;
  /**
   * For single-page applications: serves the `index.html` of `staticFolder` for routes that match no file, such as
   * /orders/7. A missing script or image still gets 404. Off by default.
   *
   * This applies to navigations, and to paths without an extension whose request accepts any type.
   */
  readonly spa?: boolean;
  /**
   * The folder for the cluster's secret and the data. Only one server can use it at a time. By default, each working
   * directory has its own in the user's data home, such as ~/.local/share/tabring. The path ".tabring" stands
   * for that folder, also in ".tabring/shop".
   *
   * Its files are readable only by your account, and git ignores them. They are not encrypted, except for the values of
   * sealed buckets. A folder that Vite would serve is rejected, unless the project has the plugin from `tabring/vite`.
   */
  readonly dataFolder?: string;
  /**
   * Makes the server a full member that keeps the data on its disk. The data folder remembers this, and a new folder
   * leaves the data to the tabs. `false` hands all data over to the next tabs that connect, and then deletes it here.
   *
   * A server that gets this option later first copies the data and compares it with two replicas. It lacks the writes
   * that only dormant tabs have.
   */
  readonly keep?: boolean | undefined;
  /**
   * Keeps sealed hints for every cluster without a keeping server, so that devices that are never open together see
   * each other's writes. The server cannot read them. Pages need no option. An object sets limits. False by default.
   */
  readonly mailbox?: boolean | Partial<MailboxLimits> | undefined;
  /** The server's weight on the ring. The data folder remembers it. With `keep: true`, it starts at 1. */
  readonly capacity?: number;
  /**
   * The maximum size of the bucket data that the server holds, with keys and clocks; 10 GiB by default. A full server
   * refuses new values. Reads, deletes, tables and restarts still work.
   *
   * A refused write's `QuorumError` lists the server in `atDataLimit`. A delete of a key that the server does not have
   * is refused too. Other tombstones and up to 64 MiB of history can exceed the limit.
   */
  readonly dataBytesMax?: number | undefined;
  /**
   * Starts even if the database in the data folder is corrupt, truncated or missing. The server keeps a copy of it,
   * loads what is intact, and fetches the rest from other nodes. Has no effect on an intact folder. False by default.
   *
   * Without this option, the server still drops a torn write, salvages a database that lacks only its last write, and
   * restores `tabring.identity` from the database. After a salvage that lost writes, the history of buckets is complete
   * only from then on, and with `reapAfterMs` a deleted value can return.
   */
  readonly salvage?: boolean | undefined;
  /**
   * Today's date, such as "2027-09-01". Confirms that the system clock is right, although it has jumped or the server
   * was stopped for over 120 days. It has no effect over a day from that date, so it can stay in the configuration.
   *
   * The server does not believe a jump of over 18 hours, and dates writes and expiry by the earlier of the system's
   * time and its own. After a jump ahead while it runs, it admits guests and issues grants by its own time. After a
   * jump back or a long downtime, it admits only grants that are valid by both times, and `grant` rejects with a
   * `NotReadyError`. The clock is believed at a first start, also on a snapshot, and after any sleep that the system's
   * uptime includes.
   */
  readonly acceptClock?: string | undefined;
  /**
   * Which nodes are voters for the cluster's tables. The cluster stores this setting, and omitting it changes nothing.
   * - "servers": tables are available whenever the server is up, regardless of the tabs, and unavailable while it is
   *   down. This is the default for new tables if a server has `keep`.
   * - "shared": tabs vote too. Tables survive the loss of the server, but need a recovery if many tabs vanish at once.
   */
  readonly tableVotes?: TableVotes | undefined;
  /**
   * The size at which the tables refuse further data. An item counts as its JSON and its encoded keys, plus 128 bytes.
   * The default is a quarter of Node's heap limit or a sixth of the memory, whichever is less, but at least 128 MiB.
   * The lowest limit among the servers applies, and at most 16 MiB while tabs vote. Partitions do not count.
   */
  readonly tableBytesMax?: number | undefined;
  /**
   * Makes this server a log replica: it votes for the tables and stores their recent log, but no copy of their items.
   * With it, the tables of two other servers survive the crash of any one of the three.
   */
  readonly tableLogOnly?: boolean | undefined;
  /** As for `openStore`: the parameters of the cluster that this server creates, or expects if it joins a cluster. */
  readonly quorum?: OpenStoreOptions["quorum"];
  /**
   * As for `openStore`. `rewind` needs the same value on every member, including the server. The data folder remembers
   * each bucket's `keepMs`, and only a `keepMs` of 0 deletes a bucket's history.
   */
  readonly history?: OpenStoreOptions["history"];
  /** As for `openStore`. Tombstones are removed only if every member, including the server, sets this option. */
  readonly reapAfterMs?: number | undefined;
  /**
   * The running time after which the cluster forgets deleted keys, at least 30 seconds; Infinity stops that. It needs
   * `keep`, and stays the setting of the whole cluster until a server is started with another. A cluster that such
   * a server creates starts with 30 days. Any other forgets nothing until this option is given once.
   */
  readonly forgetAfterMs?: number | undefined;
  /** As for `openStore`: removes a closed tab after this time. Use the same value on all members. */
  readonly removeAfterMs?: number | undefined;
  /** How long a tab may be absent before it becomes dormant, unless the tab sets its own value; see `openStore`. */
  readonly dormantAfterMs?: number | undefined;
  /** As for `openStore`: the server's name in `nodes()`. The data folder remembers it. */
  readonly label?: string | undefined;
  /** As for `openStore`: the named merge functions that `store` needs to read buckets with the policy `merge:NAME`. */
  readonly merges?: OpenStoreOptions["merges"];
  /**
   * What guests may store, by the name of a bucket or table; see `check`. The server applies each check to all
   * guests from its first request on, and never to members.
   */
  readonly checks?: Readonly<Record<string, Check>> | undefined;
  /**
   * What the server does after a bucket's keys have changed; see `reaction`. Progress is stored under each name, so a
   * renamed reaction is a new one. Give every server the same reactions. The server goes on collecting the changes
   * for a reaction that is omitted, until it gets "removed" under that name.
   */
  readonly reactions?: Readonly<Record<string, Reaction | "removed">> | undefined;
  /**
   * Serves this cluster instead of creating one, and connects to the servers in `seeds`. Both are saved in the data
   * folder. With `found: true` and no seeds, the server bootstraps the cluster.
   *
   * Pages discover up to eight servers. Guests and light clients spread evenly over them within 30 seconds, and a page
   * remembers its server in `localStorage`. A server that accepts no inbound connections keeps data, but gets no
   * visitors.
   */
  readonly invite?: Invite | undefined;
  /**
   * Replaces the cluster's secret with a generated one, or with the secret of `invite`. Data and roles are kept, and
   * all earlier links and grants stop working. A string is a label, such as "2027-spring", and not the secret: each
   * label takes effect once, so it can stay in the configuration. Without `invite`, `true` is rejected at the second
   * start in a row.
   *
   * A crash leaves either the old or the new secret, with all data. The server forgets the other servers, and refuses
   * an invite with a secret that it has replaced.
   */
  readonly newSecret?: boolean | string | undefined;
  /**
   * Retires this server. Once another server with `keep` has all data, this one hands over its data and its vote
   * for the tables, leaves the cluster permanently, and closes. Until then it works as usual. False by default.
   *
   * Tabs that have just closed delay this until they are dormant. A server that is only switched off would remain an
   * absent member.
   */
  readonly leave?: boolean | undefined;
  /**
   * The id of a server whose disk is lost, or at least its first six digits. Once this server has joined, it removes
   * that one from the cluster, unless it is running. Afterwards the option has no effect.
   */
  readonly replaces?: string | undefined;
  /**
   * Serves metrics for Prometheus at /metrics, to every client that does not come through a proxy. With `http`, pass
   * requests to the server's `monitoring`. False by default.
   */
  readonly metrics?: boolean | undefined;
  /**
   * Serves DynamoDB's HTTP API at /dynamodb, to clients that sign their requests with the keys in the server's
   * `dynamodb` property. With `http`, POST requests to that path no longer reach your own listeners. False by default.
   */
  readonly dynamodb?: boolean | undefined;
  /** With `dynamodb`, throttles the requests that exceed the throughput of their tables. False by default. */
  readonly enforceCapacity?: boolean | undefined;
  /** Refuses the tabs of all clusters except the server's own. By default, the server introduces those too. */
  readonly ownClusterOnly?: boolean | undefined;
  /**
   * How many members, light clients and guests of the server's cluster may be connected at once. Further ones are
   * refused and keep retrying. The default is 4,000, or fewer if memory or the limit on open files is low.
   *
   * The server does not start unless it may open two files for each connection, and 256 more.
   *
   * The full default needs 800 MB of memory and 8,256 open files, and the lowest is 500. At the limit, the server
   * prints a notice at most every ten minutes, and `/health` stays 200.
   */
  readonly connectionsMax?: number | undefined;
  /**
   * The memory for the lists and live values of all guests; by default a quarter of what Node's heap may use. A server
   * that holds all data needs little of it, because it serves lists from its disk. At the limit, the guests with the
   * largest lists get a `FollowLimitError`, and `onNotice` is called.
   */
  readonly listBytesMax?: number | undefined;
  /**
   * Sent to members, light clients and admitted guests. Other clusters, such as those that pages create, get only the
   * STUN servers. A function is called at startup, then every minute.
   *
   * An address is `stun:HOST[:PORT]` or `turn:HOST[:PORT][?transport=udp|tcp]`, or the same with `stuns` and `turns`.
   * An invalid list is rejected at startup. If the function later returns one, the last valid list stays in use.
   */
  readonly iceServers?: IceServers;
  /**
   * Also gives the TURN servers of `iceServers` to other clusters. Anybody who reaches the server can create a cluster,
   * and so gets their passwords. False by default.
   */
  readonly shareTurn?: boolean | undefined;
  /**
   * Receives messages for the operator, such as a check's error, what the server repaired and which peers it refused.
   * By default they go to `console.warn`.
   */
  readonly onNotice?: (text: string) => void;
  /**
   * Called once if the server cannot store anything until it is restarted: its disk has failed, or its database is
   * corrupt or was replaced. A full disk is no such failure. By default the `StorageError` is thrown as an uncaught
   * exception, which ends the process so that its supervisor restarts it.
   */
  readonly onFailure?: (error: Error) => void;
}

/** Excludes words such as "false", with which a user means not to replace the secret. */
export const SECRET_LABEL = /^(?!(true|false|no|off|0)$)[\w.-]{1,32}$/i;

const POSITIVE = kind("a whole number, 1 or more", (given) => Number.isSafeInteger(given) && Number(given) >= 1);

export const SERVER_OPTIONS: Kinds<ServerOptions> = {
  port: upTo(65_535),
  host: NAME,
  http: kind('a listening node:http or node:https server; wait for its "listening" event', isListening),
  address: { wanted: 'an address without "?" or "#", such as "https://example.org/shop/"', own: publicAddressOf },
  peerAddress: { wanted: 'an address without "?" or "#", such as "http://10.0.0.1:8787/"', own: publicAddressOf },
  https: { wanted: "true, or { cert, key } with a certificate and its key as PEM strings", own: httpsOf },
  staticFolder: kind("the path of a folder that exists", isFolder),
  spa: FLAG,
  dataFolder: NAME,
  keep: FLAG,
  mailbox: mailboxOption(NOTHING_STARTED),
  capacity: upTo(1_000),
  dataBytesMax: POSITIVE,
  salvage: FLAG,
  acceptClock: kind(
    'today\'s date, such as "2027-09-01"',
    (given) => typeof given === "string" && /^\d{4}-\d\d-\d\d$/.test(given) && Date.parse(given) > 0,
  ),
  tableVotes: oneOf("servers", "shared"),
  tableBytesMax: TABLE_BYTES,
  tableLogOnly: FLAG,
  ...memberOptions(NOTHING_STARTED),
  forgetAfterMs: SPAN,
  checks: CHECKS,
  reactions: REACTIONS,
  invite: INVITE,
  // A label is shorter than a secret, so a secret that is passed here by mistake is rejected.
  newSecret: kind(
    'true, or a label of 1 to 32 letters, digits, ".", "_" and "-" (to choose the secret, also pass `invite`)',
    (given) => typeof given === "boolean" || (typeof given === "string" && SECRET_LABEL.test(given)),
  ),
  leave: FLAG,
  replaces: kind(
    'the first 6 to 32 digits of a server\'s id, as "tabring status" shows it',
    (given) => typeof given === "string" && /^[0-9a-f]{6,32}$/.test(given),
  ),
  metrics: FLAG,
  dynamodb: FLAG,
  enforceCapacity: FLAG,
  ownClusterOnly: FLAG,
  connectionsMax: POSITIVE,
  listBytesMax: POSITIVE,
  iceServers: iceOption(NOTHING_STARTED),
  shareTurn: FLAG,
  onNotice: FUNCTION,
  onFailure: FUNCTION,
};

/** Returns a validated copy of the options. @throws InvalidArgumentError */
export function serverOptions(given: unknown): ServerOptions & Required<Pick<ServerOptions, "onNotice">> {
  const options = parseOptions("startServer", given, SERVER_OPTIONS, NOTHING_STARTED, "refused");
  const { http, https = false, address, staticFolder, dataFolder = "" } = options;
  const refusal = (fault: string, advice: string) =>
    new InvalidArgumentError(`${fault}. ${NOTHING_STARTED} ${advice}.`);
  if (http !== undefined && staticFolder !== undefined)
    throw refusal("With `http`, your own server serves the static files", "Omit `staticFolder`");
  if (options.peerAddress !== undefined && address === undefined)
    throw refusal(
      "`peerAddress` (--peer-address) is only for other servers, so pages need another address",
      "Set `address` (--address) to the public URL",
    );
  if (/^https?:\/\/(0\.0\.0\.0|\[::\])[:/]/.test(String(options.peerAddress)))
    throw refusal("`peerAddress` (--peer-address) names no particular computer", "Use this computer's own address");
  if (options.spa === true && (staticFolder === undefined || !existsSync(resolve(staticFolder, "index.html"))))
    throw refusal(
      "`spa` (--spa) serves index.html for unknown routes, but that file was not found",
      "Set `staticFolder` (--static) to the folder that contains it",
    );
  if (http !== undefined && https !== false)
    throw refusal("With `http`, your own server handles HTTPS", "Omit `https`");
  // Bun parses HTTP before any listener sees the connection, so `tls-port.ts` would never get a handshake.
  if (https !== false && process.versions["bun"] !== undefined)
    throw refusal(
      "Under Bun, `https` (--https) cannot serve HTTPS",
      "Pass a node:https server as `http`, use a proxy, or run Node",
    );
  const fault = typeof https === "object" ? validateCertificate(https) : undefined;
  if (fault !== undefined)
    throw refusal(
      `The certificate cannot be used: ${fault}`,
      "Pass a valid certificate, or let the server generate one",
    );
  if (typeof http?.address() === "string" && address === undefined)
    throw refusal(
      "The server in `http` is not listening on a TCP port",
      "Set `address` to the URL at which tabs reach it",
    );
  if (staticFolder !== undefined && isFolder(dataFolder) && realpathSync(dataFolder) === realpathSync(staticFolder))
    throw refusal("The folder to serve is the data folder, which holds the secret", "Use two different folders");
  checkMemberOptions(options);
  return { ...options, onNotice: options.onNotice ?? warn };
}

/** Checks the ranges of the options that a server shares with tabs. @throws InvalidArgumentError */
export function checkMemberOptions(options: ServerOptions): void {
  const { quorum = {}, reapAfterMs = defaultConfig.reapAfterMs, removeAfterMs = defaultConfig.removeAfterMs } = options;
  const fault =
    keepFault(options) ??
    parametersFault(parametersFrom(quorum)) ??
    profileFault(options) ??
    graceFault({ reapAfterMs, removeAfterMs }) ??
    forgettingFault(options);
  if (fault !== undefined) throw new InvalidArgumentError(`The options cannot be used: ${fault}. ${NOTHING_STARTED}`);
  if (options.shareTurn === true && (options.iceServers === undefined || options.ownClusterOnly === true))
    throw new InvalidArgumentError(
      "`shareTurn` (--share-turn) has no effect without `iceServers` (--ice), or with `ownClusterOnly` " +
        `(--own-cluster-only). ${NOTHING_STARTED} Omit it.`,
    );
  if (options.enforceCapacity === true && options.dynamodb !== true)
    throw new InvalidArgumentError(
      "`enforceCapacity` (--enforce-capacity) applies only to the DynamoDB endpoint. " +
        `${NOTHING_STARTED} Add \`dynamodb\` (--dynamodb), or omit it.`,
    );
}

function keepFault({ keep, capacity }: ServerOptions): string | undefined {
  if (keep === undefined || capacity === undefined || keep === capacity > 0) return undefined;
  return `\`keep: ${keep}\` contradicts \`capacity: ${capacity}\`: omit one of them`;
}

function forgettingFault({ forgetAfterMs, keep = false, capacity = Number(keep) }: ServerOptions): string | undefined {
  const name = "`forgetAfterMs` (--forget-after)";
  if (forgetAfterMs === undefined) return undefined;
  if (forgetAfterMs < FORGET_AFTER_MS_MIN) return `${name} is ${forgetAfterMs} ms, but must be 30 seconds or more`;
  if (capacity === 0) return `${name} needs a server that keeps data: add \`keep\` (--keep), or omit it`;
  return undefined;
}

/** Checks the shape and not the class, because Bun's `http.Server` does not extend `net.Server`. */
function isListening(given: unknown): boolean {
  const { listening, on, address } = Object(given) as Record<string, unknown>;
  return listening === true && typeof on === "function" && typeof address === "function";
}

export function isFolder(path: unknown): boolean {
  try {
    return typeof path === "string" && statSync(path).isDirectory();
  } catch {
    return false;
  }
}

/** Normalizes a URL to `http(s)://host/path/`. Returns undefined if it has another scheme or any further part. */
export function publicAddressOf(given: unknown): string | undefined {
  const text = String(given);
  if (!/^https?:/.test(text) || !URL.canParse(text)) return undefined;
  const { href, origin, pathname } = new URL(text);
  return href === origin + pathname ? href.replace(/\/?$/, "/") : undefined;
}

function httpsOf(given: unknown): ServerOptions["https"] {
  if (typeof given === "boolean") return given;
  const { cert, key } = Object(given) as Record<string, unknown>;
  const isText = (part: unknown): part is string | Buffer => typeof part === "string" || Buffer.isBuffer(part);
  return isText(cert) && isText(key) ? { cert: tidyPem(cert), key: tidyPem(key) } : undefined;
}
