/** The options of `startServer`, and their checks. */

import { existsSync, realpathSync, statSync } from "node:fs";
import type { Server } from "node:http";
import { Server as NetServer } from "node:net";
import { resolve } from "node:path";
import type { IceServers, Invite, OpenStoreOptions, TableVotes } from "../src/api.ts";
import {
  FLAG,
  FUNCTION,
  InvalidArgumentError,
  type Kind,
  type Kinds,
  kind,
  oneOf,
  parseOptions,
} from "../src/driver/arguments.ts";
import {
  defaultConfig,
  graceFault,
  profileFault,
  parametersFault,
  parametersFrom,
} from "../src/core/protocol/config.ts";
import { INVITE } from "../src/open/invite.ts";
import { memberOptions } from "../src/driver/member-options.ts";
import { iceOption } from "../src/driver/ice-option.ts";
import { validateCertificate, tidyPem } from "./http/certificate.ts";

/** The options of `startServer`. */
export interface ServerOptions {
  /** 8787 by default; 0 takes any that is free. */
  readonly port?: number;
  /** "127.0.0.1" by default, which only this computer can reach; "0.0.0.0" lets in everybody on its network. */
  readonly host?: string;
  /**
   * An HTTP or HTTPS server that listens already. Only WebSockets to its path /signal are taken, and `close` leaves it
   * running. `port` and `host` have no effect then, and `staticFolder` and `https` are refused.
   */
  readonly http?: Server;
  /** Where others reach it, such as "https://example.org/shop/" behind a proxy. By default where it listens. */
  readonly address?: string | URL;
  /**
   * Also takes HTTPS on its port, so that other devices can be full members. Give the PEM texts of a certificate and
   * its key. With `true` the server makes its own and keeps it in the data folder; browsers then show a warning.
   */
  readonly https?: boolean | { readonly cert: string; readonly key: string };
  /** A folder with the pages to serve. Without it the server serves none. */
  readonly staticFolder?: string;
  /**
   * For a single-page application: a route without a file, such as /orders/7, gets the `index.html` of `staticFolder`.
   * A missing script or image still gets 404. Off by default.
   */
  readonly spa?: boolean;
  /** Where the cluster's secret and the data are kept; ".tabring" by default. One server at a time can use it. */
  readonly dataFolder?: string;
  /** From 1 on, the server is a full member and keeps data on its disk. With 0, the default, it leaves that to tabs. */
  readonly capacity?: number;
  /**
   * The most bucket data that the server holds, in memory and on disk; 512 MiB by default. A full server refuses new
   * values. Reads, deletes, tables and restarts still work.
   */
  readonly dataBytesMax?: number | undefined;
  /**
   * Starts even if the log in the data folder is corrupt, truncated or missing: keeps a copy of it, loads what is
   * intact, and fetches the rest from other nodes. It has no effect on an intact folder. False by default.
   */
  readonly salvage?: boolean | undefined;
  /**
   * Who votes for the tables of the whole cluster. The cluster remembers it, and omitting it changes nothing.
   * - "servers": tables work whenever the server is up, whatever the tabs do, and stop while it is down. New tables
   *   get this rule if a server has a `capacity`.
   * - "shared": tabs vote too. Tables survive the loss of the server, but need a recovery if many tabs vanish at once.
   */
  readonly tableVotes?: TableVotes | undefined;
  /** As for `openStore`: the parameters of a cluster that this server founds, or those that it expects if it joins. */
  readonly quorum?: OpenStoreOptions["quorum"];
  /** As for `openStore`. `rewind` needs the same value on every member, and the server is one. */
  readonly history?: OpenStoreOptions["history"];
  /** As for `openStore`. Tombstones are removed only if every member has this option, and the server is one. */
  readonly reapAfterMs?: number | undefined;
  /** As for `openStore`: removes a closed tab after this time. Set it alike for all members. */
  readonly removeAfterMs?: number | undefined;
  /** How long a tab may be absent before it becomes dormant, unless the tab has chosen a time; see `openStore`. */
  readonly dormantAfterMs?: number | undefined;
  /** As for `openStore`: the server's name in `nodes()`. */
  readonly label?: string | undefined;
  /** As for `openStore`: holds back the features of later protocol versions. */
  readonly writesProtocol?: number | undefined;
  /** As for `openStore`: the merges by name that `store` needs to read buckets with the policy `merge:NAME`. */
  readonly merges?: OpenStoreOptions["merges"];
  /**
   * Serves this cluster instead of a new one, and links to the servers in `seeds`. The data folder remembers both. With
   * `found: true` and no seeds, the server founds the cluster.
   */
  readonly invite?: Invite | undefined;
  /** Handed to every tab that has proved the secret. A function is asked at the start and then once a minute. */
  readonly iceServers?: IceServers;
  /** Is told what an operator should know, such as what the server had to repair and whom it has refused. */
  readonly onNotice?: (text: string) => void;
}

export const NOTHING_STARTED = "Nothing was started.";
export const DEFAULT_DATA_FOLDER = ".tabring";

const upTo = (most: number): Kind =>
  kind(
    `a whole number from 0 to ${most}`,
    (given) => typeof given === "number" && Number.isInteger(given) && given >= 0 && given <= most,
  );
const POSITIVE = kind("a whole number, 1 or more", (given) => Number.isSafeInteger(given) && Number(given) >= 1);
const NAME = kind("text that is not empty", (given) => typeof given === "string" && given !== "");

export const SERVER_OPTIONS: Kinds<ServerOptions> = {
  port: upTo(65_535),
  host: NAME,
  http: kind(
    'a server of node:http or node:https that listens; wait for its event "listening"',
    (given) => given instanceof NetServer && given.listening,
  ),
  address: { wanted: 'an address without "?" or "#", such as "https://example.org/shop/"', own: publicAddressOf },
  https: { wanted: "true, or { cert, key } with the PEM texts of a certificate and its key", own: httpsOf },
  staticFolder: kind("the path of a folder that exists", isFolder),
  spa: FLAG,
  dataFolder: NAME,
  capacity: upTo(1_000),
  dataBytesMax: POSITIVE,
  salvage: FLAG,
  tableVotes: oneOf("servers", "shared"),
  ...memberOptions(NOTHING_STARTED),
  invite: INVITE,
  iceServers: iceOption(NOTHING_STARTED),
  onNotice: FUNCTION,
};

/** Returns a checked copy. @throws InvalidArgumentError */
export function serverOptions(given: unknown): ServerOptions & { readonly dataFolder: string } {
  const options = parseOptions("startServer", given, SERVER_OPTIONS, NOTHING_STARTED, "refused");
  const { http, https = false, address, staticFolder } = options;
  const dataFolder = resolve(options.dataFolder ?? DEFAULT_DATA_FOLDER);
  const refusal = (fault: string, advice: string) =>
    new InvalidArgumentError(`${fault}. ${NOTHING_STARTED} ${advice}.`);
  if (http !== undefined && staticFolder !== undefined)
    throw refusal("With `http`, your own server answers all requests for files", "Leave out `staticFolder`");
  if (options.spa === true && (staticFolder === undefined || !existsSync(resolve(staticFolder, "index.html"))))
    throw refusal(
      "`spa` (--spa) answers routes with index.html, but there is no such file to serve",
      "Name the folder that contains it with `staticFolder` (--static)",
    );
  if (http !== undefined && https !== false)
    throw refusal("With `http`, your own server decides on HTTPS", "Leave out `https`");
  const fault = typeof https === "object" ? validateCertificate(https) : undefined;
  if (fault !== undefined)
    throw refusal(`The certificate cannot be used: ${fault}`, "Give a valid one, or let the server make its own");
  if (typeof http?.address() === "string" && address === undefined)
    throw refusal("The server in `http` listens on no port", "Say with `address` where tabs reach it");
  if (staticFolder !== undefined && isFolder(dataFolder) && realpathSync(dataFolder) === realpathSync(staticFolder))
    throw refusal("The folder to serve is the data folder, which holds the secret", "Name two different folders");
  checkMemberOptions(options);
  return { ...options, dataFolder };
}

/** Checks the ranges of the options that a server shares with tabs. @throws InvalidArgumentError */
export function checkMemberOptions(options: ServerOptions): void {
  const { quorum = {}, reapAfterMs = defaultConfig.reapAfterMs, removeAfterMs = defaultConfig.removeAfterMs } = options;
  const fault =
    parametersFault(parametersFrom(quorum)) ?? profileFault(options) ?? graceFault({ reapAfterMs, removeAfterMs });
  if (fault !== undefined) throw new InvalidArgumentError(`The options cannot be used: ${fault}. ${NOTHING_STARTED}`);
}

export function isFolder(path: unknown): boolean {
  try {
    return typeof path === "string" && statSync(path).isDirectory();
  } catch {
    return false;
  }
}

/** `http(s)://host/path/`; undefined for an address with anything more, or of another kind. */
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
