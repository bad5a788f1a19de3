/**
 * The server's settings, from its flags and from `PORT`. `HOST` is not read, because some shells and tools set it
 * to something other than an address.
 */

import { parseArgs } from "node:util";
import type { IceServers, Invite } from "../src/client/api.ts";
import { TabringError } from "../src/base/errors.ts";
import { parseInvite } from "../src/client/open/invite.ts";
import { ONE_PROTOCOL } from "../src/host/driver/arguments.ts";
import { type Certificate, tidyPem } from "../src/server/http/certificate.ts";
import { ICE_FLAG_ADVICE, iceServersOfFlag } from "./ice-flag.ts";
import { DEFAULT_HOST } from "../src/server/http/listening.ts";
import { LIST_FLAGS, NODE_FLAGS, type NodeOptions, nodeOptionsOf } from "./node-flags.ts";
import { DEFAULT_DATA_FOLDER } from "../src/server/option-kinds.ts";
import { SECRET_LABEL, isFolder, publicAddressOf } from "../src/server/server-options.ts";
import { readUserFile } from "../src/server/user-files.ts";

/** A flag or its value is invalid. Nothing was started. */
export class UsageError extends TabringError {
  constructor(fault: string, advice: string) {
    super("usage", `${fault}. Nothing was started. ${advice}.`);
  }
}

export interface Settings {
  readonly port: number;
  readonly host: string;
  readonly data: string;
  /** Undefined if the flag was not given. */
  readonly staticFolder: string | undefined;
  /** Whether `index.html` is served for routes that match no file. */
  readonly spa: true | undefined;
  /** Whether the server's node holds data. Undefined leaves that to the data folder. */
  readonly keep: boolean | undefined;
  readonly node: NodeOptions;
  readonly invite: Invite | undefined;
  readonly newSecret: string | true | undefined;
  readonly ownClusterOnly: true | undefined;
  /** Whether the links go to a file in the data folder instead of the output. */
  readonly hideSecret: true | undefined;
  readonly address: string | undefined;
  readonly peerAddress: string | undefined;
  /** If `true`, the server generates a self-signed certificate. */
  readonly https: Certificate | true | undefined;
  readonly iceServers: IceServers | undefined;
  readonly shareTurn: true | undefined;
}

/** For each flag, the placeholder of its value and its help text. */
const FLAGS = {
  port: ["N", "port to listen on, or 0 for any free port (default: $PORT or 8787)"],
  host: ["ADDRESS", "127.0.0.1 for this computer only (default), or 0.0.0.0 for the network (as in npm start)"],
  data: ["FOLDER", "folder for the cluster's secret and the data (default: one for this project, in your home folder)"],
  static: ["FOLDER", "folder of static files to serve"],
  spa: ["", "serve index.html for routes that match no file, for single-page applications"],
  keep: [
    "",
    "keep the data on this server's disk, so that it is available while no tab is open; the folder remembers it",
  ],
  "no-keep": ["", "stop keeping: hand all data over to the next tabs that connect, and delete it from this disk"],
  invite: ["LINK", "serve the cluster of this invite link, for example as a second server; quote the link"],
  "new-secret": ["", "replace the secret and end all links, keeping the data; --new-secret=LABEL acts once per label"],
  "own-cluster-only": ["", "refuse the tabs of all clusters except this server's own"],
  "hide-secret": ["", "write the invite links to tabring.invite in the data folder, and print no links or keys"],
  address: ["URL", "public URL of this server, such as https://example.org/shop/ behind a proxy"],
  "peer-address": ["URL", "URL at which other servers reach this one, if they share --address behind a balancer"],
  https: ["", "also accept HTTPS, so that phones can be full members; self-signed unless --cert is given"],
  cert: ["FILE", "HTTPS certificate, in PEM format"],
  key: ["FILE", "private key of the certificate, in PEM format"],
  ice: ["SERVERS", "STUN and TURN servers for all tabs: stun:HOST,stun:HOST or a JSON file with a list"],
  "share-turn": ["", "also give the TURN passwords of --ice to clusters that pages create, and so to any visitor"],
  ...NODE_FLAGS,
  help: ["", "print this help"],
  version: ["", "print the version"],
} as const;
const ROWS = Object.entries(FLAGS).map(([name, [value, meaning]]) => ({ flag: `--${name} ${value}`.trim(), meaning }));
const USE = `Use ${ROWS.map(({ flag }) => flag).join(", ")}`;

export const HELP = [
  "Usage: tabring [flags]",
  "",
  "Introduces the tabs and phones of a cluster to each other, and prints the invite link.",
  "",
  ...ROWS.map(
    ({ flag, meaning }) => `  ${flag.length < 21 ? flag.padEnd(21) : `${flag}\n${" ".repeat(23)}`}${meaning}`,
  ),
].join("\n");

/** @throws UsageError */
export function settingsFrom(args: readonly string[], environment: NodeJS.ProcessEnv = process.env): Settings {
  const given = valuesOf(args);
  const port = given.port ?? environment["PORT"] ?? "8787";
  if (!/^\d{1,5}$/.test(port) || Number(port) > 65_535)
    throw new UsageError(
      `The port is ${JSON.stringify(port)}, but must be a number from 0 to 65535`,
      "Choose a port in that range, or 0 for any free port",
    );
  if (given.static !== undefined && !isFolder(given.static))
    throw new UsageError(
      `--static: ${JSON.stringify(given.static)} is not a directory`,
      "Pass the directory of your built pages, or omit the flag",
    );
  // `npm start` puts its own --keep before the user's flags.
  const keep = args.findLast((arg) => arg === "--keep" || arg === "--no-keep");
  const invite = given.invite === undefined ? undefined : inviteOf(given.invite);
  if (invite?.grant !== undefined)
    throw new UsageError("--invite is a guest link, but a server is a member", 'Use a link that contains "secret="');
  for (const flag of ["address", "peer-address"] as const)
    if (given[flag] !== undefined && publicAddressOf(given[flag]) === undefined)
      throw new UsageError(
        `--${flag} has the invalid value ${JSON.stringify(given[flag])}`,
        "Use a URL such as https://example.org or https://example.org/shop/",
      );
  return {
    port: Number(port),
    host: given.host ?? DEFAULT_HOST,
    data: given.data ?? DEFAULT_DATA_FOLDER,
    staticFolder: given.static,
    spa: given.spa === undefined ? undefined : true,
    keep: keep === undefined ? undefined : keep === "--keep",
    node: nodeOptionsOf(given, (fault, advice) => new UsageError(fault, advice)),
    invite,
    newSecret: given["new-secret"] === "" ? true : given["new-secret"],
    ownClusterOnly: given["own-cluster-only"] === undefined ? undefined : true,
    hideSecret: given["hide-secret"] === undefined ? undefined : true,
    address: given.address,
    peerAddress: given["peer-address"],
    https: certificateOf(given.cert, given.key) ?? (given.https === undefined ? undefined : true),
    iceServers: given.ice === undefined ? undefined : iceServersOf(given.ice),
    shareTurn: given["share-turn"] === undefined ? undefined : true,
  };
}

function certificateOf(cert: string | undefined, key: string | undefined): Certificate | undefined {
  if (cert === undefined && key === undefined) return undefined;
  if (cert === undefined || key === undefined)
    throw new UsageError(
      "--cert and --key must be used together",
      "Pass both, or --https alone to generate a certificate",
    );
  return { cert: pemOf("--cert", cert), key: pemOf("--key", key) };
}

function pemOf(flag: string, path: string): string {
  try {
    return tidyPem(readUserFile(path));
  } catch (error) {
    throw new UsageError(`${flag} names ${JSON.stringify(path)}, but ${(error as Error).message}`, "Pass a PEM file");
  }
}

function iceServersOf(value: string): IceServers {
  try {
    return iceServersOfFlag(value);
  } catch (error) {
    throw new UsageError((error as Error).message, ICE_FLAG_ADVICE);
  }
}

function inviteOf(link: string): Invite {
  try {
    const invite = parseInvite(link);
    if (invite !== undefined) return invite;
  } catch (error) {
    if (!(error instanceof TabringError)) throw error;
  }
  throw new UsageError(
    "--invite is not a complete invite link",
    'Put the link in quotes, because the shell splits it at "&"',
  );
}

function valuesOf(args: readonly string[]): Partial<Record<keyof typeof FLAGS, string>> {
  const options = Object.fromEntries(
    Object.entries(FLAGS).map(([name, [value]]) => [name, { type: value === "" ? "boolean" : "string" } as const]),
  );
  // Not strict, because the error messages of strict parsing are written for programmers.
  const { tokens } = parseArgs({ args: [...args], options, strict: false, tokens: true });
  const values: Partial<Record<keyof typeof FLAGS, string>> = {};
  for (const token of tokens) {
    if (token.kind === "option-terminator") continue;
    if (token.kind === "positional")
      // Without a preceding "--", npm consumes the flags itself and passes on only their values.
      throw new UsageError(`${JSON.stringify(token.value)} has no flag before it`, `${USE}; with npm, after "--"`);
    const { name, rawName, value = "", inlineValue } = token;
    if (name === "writes-protocol") throw new UsageError(`${rawName} was removed`, ONE_PROTOCOL.slice(0, -1));
    if (!isFlag(name)) throw new UsageError(`Unknown flag ${rawName}`, USE);
    const [wanted] = FLAGS[name];
    if (name === "new-secret" && inlineValue === true && !SECRET_LABEL.test(value))
      throw new UsageError(
        "--new-secret has an invalid label",
        "Use the flag alone, or with a label of up to 32 characters such as --new-secret=2027-spring",
      );
    if (wanted === "" && inlineValue === true && name !== "new-secret")
      throw new UsageError(`${rawName} takes no value`, `Use ${rawName} alone`);
    const isMissing = value === "" || (inlineValue === false && value.startsWith("--"));
    if (wanted !== "" && isMissing)
      throw new UsageError(
        `${rawName} requires a value`,
        `Use ${rawName} ${name === "host" ? "0.0.0.0 to accept connections from the network" : wanted}`,
      );
    values[name] = LIST_FLAGS.includes(name) && name in values ? `${values[name]},${value}` : value;
  }
  return values;
}

function isFlag(name: string): name is keyof typeof FLAGS {
  return Object.hasOwn(FLAGS, name);
}
