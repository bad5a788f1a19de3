/** The flags that configure the server's node: its disk, its metrics, and the options that all members must share. */

import type { ServerOptions } from "../src/server/server-options.ts";

/** For each flag, the placeholder of its value and its help text. */
export const NODE_FLAGS = {
  "data-limit": ["SIZE", "limit for bucket data on disk, such as 2GiB (default: 10GiB)"],
  mailbox: ["", "keep sealed hints for all clusters, so that devices that are never open together stay in sync"],
  "mailbox-limits": ["LIST", "sizes for the mailbox (default: cluster=32MiB,address=128MiB,server=1GiB)"],
  "mailbox-unused": ["TIME", "delete a cluster's hints after this time without a visit, or never (default: 90d)"],
  "connection-limit": ["N", "how many tabs and guests may be connected at once (default: 4000 if the machine allows)"],
  "list-limit": ["SIZE", "memory for the open lists of all guests (default: a quarter of Node's heap)"],
  salvage: ["", "if the data is corrupt, keep a copy, load what is intact, and fetch the rest from other nodes"],
  "accept-clock": ["DATE", "confirm that today is this date, such as 2027-09-01, after the clock has jumped"],
  history: ["LIST", "buckets that can be rewound and how far, as in the tabs, such as carts=24h,notes=7d; 0s ends one"],
  "forget-after": ["TIME", "with --keep, forget deleted keys after this time, or never (new clusters: 30d)"],
  "reap-after": ["TIME", "remove tombstones after this time, as with reapAfterMs in the tabs, such as 1h"],
  "remove-after": ["TIME", "remove closed tabs after this time, as with removeAfterMs in the tabs, such as 10m"],
  "dormant-after": ["TIME", "mark a closed tab dormant after this time, such as 5m or never (default: 45s or less)"],
  label: ["NAME", "the server's name in the list of members"],
  quorum: ["LIST", "parameters of a new cluster, or those expected of an existing one, such as n=3,r=2,w=2"],
  "table-votes": ["RULE", "who votes for tables: servers or shared (default for new tables with --keep: servers)"],
  "table-limit": ["SIZE", "limit for tables in memory, such as 2GiB (default: up to a quarter of Node's heap)"],
  "table-log-only": ["", "vote for tables with only their recent log, so that two other servers survive a crash"],
  metrics: ["", "serve metrics for Prometheus at /metrics, except to requests that come through a proxy"],
  dynamodb: ["", "serve DynamoDB's API at /dynamodb for the AWS SDKs and CLI, and print the endpoint and its keys"],
  "enforce-capacity": ["", "with --dynamodb, throttle requests beyond the provisioned throughput of their tables"],
  replaces: ["ID", "with --invite, take the place of the server with this id, whose disk is lost"],
  leave: ["", "hand the data and the tables to another server with --keep, leave the cluster for good, and exit"],
} as const;

/** Flags whose values accumulate when the flag is repeated. */
export const LIST_FLAGS: readonly string[] = ["history", "quorum", "mailbox-limits"];

type NodeFlag = keyof typeof NODE_FLAGS;
export type NodeOptions = Pick<
  ServerOptions,
  | "dataBytesMax"
  | "mailbox"
  | "connectionsMax"
  | "listBytesMax"
  | "salvage"
  | "acceptClock"
  | "history"
  | "forgetAfterMs"
  | "reapAfterMs"
  | "removeAfterMs"
  | "dormantAfterMs"
  | "label"
  | "quorum"
  | "tableVotes"
  | "tableBytesMax"
  | "tableLogOnly"
  | "metrics"
  | "dynamodb"
  | "enforceCapacity"
  | "replaces"
  | "leave"
>;

interface Quantity {
  /** The multiplier of each unit, by its lowercase name. */
  readonly units: Readonly<Record<string, number>>;
  readonly advice: string;
}

/** A duration requires a unit, because a bare number could mean either seconds or milliseconds. */
const TIME: Quantity = {
  units: { ms: 1, s: 1_000, m: 60_000, min: 60_000, h: 3_600_000, d: 86_400_000 },
  advice: "Use a duration with one of the units ms, s, m, h or d, such as 90s or 24h",
};
const SIZE: Quantity = {
  units: { "": 1, b: 1, kb: 1e3, mb: 1e6, gb: 1e9, kib: 2 ** 10, mib: 2 ** 20, gib: 2 ** 30 },
  advice: "Use a size in bytes, or with one of the units kB, MB, GB, KiB, MiB or GiB, such as 2GiB",
};
const MAILBOX_LIMITS: Readonly<Record<string, string>> = {
  cluster: "clusterBytesMax",
  address: "addressBytesMax",
  server: "bytesMax",
};
const COUNT: Quantity = { units: { "": 1 }, advice: "Use a whole number" };

/** Parses the flag values. `startServer` later validates their ranges and checks that they are consistent. */
export function nodeOptionsOf(
  given: Partial<Record<NodeFlag, string>>,
  refusal: (fault: string, advice: string) => Error,
): NodeOptions {
  const amount = (flag: NodeFlag, text: string, { units, advice }: Quantity): number => {
    const [, number, unit = ""] = /^(\d+(?:\.\d+(?= ?[a-z]))?) ?([a-z]*)$/.exec(text.trim().toLowerCase()) ?? [];
    if (number === undefined || !Object.hasOwn(units, unit))
      throw refusal(`--${flag} has the invalid value ${JSON.stringify(text)}`, advice);
    return Math.round(Number(number) * units[unit]!);
  };
  const single = (flag: NodeFlag, quantity: Quantity) =>
    given[flag] === undefined ? undefined : amount(flag, given[flag], quantity);
  const timeOrNever = (flag: NodeFlag) =>
    given[flag]?.trim().toLowerCase() === "never" ? Infinity : single(flag, TIME);
  const list = (flag: NodeFlag, quantity: Quantity, example: string) => {
    const amounts = new Map<string, number>();
    for (const item of given[flag]?.split(",") ?? []) {
      const [, name, value] = /^\s*([^/]+)=([^=]*)$/.exec(item) ?? [];
      if (name === undefined || value === undefined)
        throw refusal(`--${flag} has the invalid item ${JSON.stringify(item)}`, `Use the form ${example}`);
      if (amounts.has(name)) throw refusal(`--${flag} names ${JSON.stringify(name)} twice`, "List it only once");
      amounts.set(name, amount(flag, value, quantity));
    }
    return amounts.size === 0 ? undefined : [...amounts];
  };
  const history = list("history", TIME, "carts=24h,notes=7d");
  const quorum = list("quorum", COUNT, "n=3,r=2,w=2");
  const tableVotes = given["table-votes"];
  if (tableVotes !== undefined && tableVotes !== "servers" && tableVotes !== "shared")
    throw refusal(`--table-votes has the invalid value ${JSON.stringify(tableVotes)}`, "Use servers or shared");
  const sizes = list("mailbox-limits", SIZE, "cluster=32MiB,address=128MiB,server=1GiB") ?? [];
  const mailboxLimits = sizes.map(([name, bytes]): [string, number | undefined] => {
    if (Object.hasOwn(MAILBOX_LIMITS, name)) return [MAILBOX_LIMITS[name]!, bytes];
    throw refusal(`--mailbox-limits has the unknown name ${JSON.stringify(name)}`, "Use cluster, address or server");
  });
  if (given["mailbox-unused"] !== undefined) mailboxLimits.push(["unusedMs", timeOrNever("mailbox-unused")]);
  if (mailboxLimits.length > 0 && given.mailbox === undefined)
    throw refusal("--mailbox-limits and --mailbox-unused apply only to the mailbox", "Add --mailbox, or omit them");
  return {
    mailbox: given.mailbox === undefined ? undefined : Object.fromEntries(mailboxLimits),
    tableVotes,
    tableLogOnly: given["table-log-only"] === undefined ? undefined : true,
    tableBytesMax: single("table-limit", SIZE),
    dataBytesMax: single("data-limit", SIZE),
    connectionsMax: single("connection-limit", COUNT),
    listBytesMax: single("list-limit", SIZE),
    salvage: given.salvage === undefined ? undefined : true,
    acceptClock: given["accept-clock"],
    history: history && Object.fromEntries(history.map(([bucket, keepMs]) => [bucket, { keepMs }])),
    reapAfterMs: single("reap-after", TIME),
    removeAfterMs: single("remove-after", TIME),
    forgetAfterMs: timeOrNever("forget-after"),
    dormantAfterMs: timeOrNever("dormant-after"),
    label: given.label,
    quorum: quorum && Object.fromEntries(quorum),
    metrics: given.metrics === undefined ? undefined : true,
    dynamodb: given.dynamodb === undefined ? undefined : true,
    enforceCapacity: given["enforce-capacity"] === undefined ? undefined : true,
    replaces: given.replaces,
    leave: given.leave === undefined ? undefined : true,
  };
}
