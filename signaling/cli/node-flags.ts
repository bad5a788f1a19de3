/** The flags that configure the server's node: its disk, and the options that all members of a cluster must share. */

import type { ServerOptions } from "../server-options.ts";

/** The value that each flag takes, and its meaning. */
export const NODE_FLAGS = {
  "data-limit": ["SIZE", "the most bucket data that it holds, in memory and on disk, such as 2GiB; 512MiB"],
  salvage: ["", "if the log is damaged: keep a copy, load what is intact, and fetch the rest from other nodes"],
  history: ["LIST", "buckets that can be rewound and how far, as in the tabs, such as carts=24h,notes=7d"],
  "reap-after": ["TIME", "remove tombstones after this time, as with reapAfterMs in the tabs, such as 1h"],
  "remove-after": ["TIME", "remove closed tabs after this time, as with removeAfterMs in the tabs, such as 10m"],
  "dormant-after": ["TIME", "go on without a closed tab after this time, such as 5m, or never; by default 45s or less"],
  label: ["NAME", "the server's name in the list of members"],
  quorum: ["LIST", "the parameters of a new cluster, or those that it expects, such as n=3,r=2,w=2"],
  "table-votes": ["RULE", "who votes for tables: servers or shared; servers for new tables with --keep"],
  "writes-protocol": ["N", "use no features of a later protocol version, so that you can go back to an older release"],
} as const;

/** Flags whose values add up when they are repeated. */
export const LIST_FLAGS: readonly string[] = ["history", "quorum"];

type NodeFlag = keyof typeof NODE_FLAGS;
export type NodeOptions = Pick<
  ServerOptions,
  | "dataBytesMax"
  | "salvage"
  | "history"
  | "reapAfterMs"
  | "removeAfterMs"
  | "dormantAfterMs"
  | "label"
  | "quorum"
  | "tableVotes"
  | "writesProtocol"
>;

interface Quantity {
  /** By the name of the unit, in lower case. */
  readonly units: Readonly<Record<string, number>>;
  readonly advice: string;
}

/** A time needs its unit, because people take a bare number for seconds as often as for milliseconds. */
const TIME: Quantity = {
  units: { ms: 1, s: 1_000, m: 60_000, min: 60_000, h: 3_600_000, d: 86_400_000 },
  advice: "Write a time with one of the units ms, s, m, h or d, such as 90s or 24h",
};
const SIZE: Quantity = {
  units: { "": 1, b: 1, kb: 1e3, mb: 1e6, gb: 1e9, kib: 2 ** 10, mib: 2 ** 20, gib: 2 ** 30 },
  advice: "Write a size in bytes, or with one of the units kB, MB, GB, KiB, MiB or GiB, such as 2GiB",
};
const COUNT: Quantity = { units: { "": 1 }, advice: "Write a whole number" };

/** Reads the values. `startServer` checks their ranges, and whether they contradict each other. */
export function nodeOptionsOf(
  given: Partial<Record<NodeFlag, string>>,
  refusal: (fault: string, advice: string) => Error,
): NodeOptions {
  const amount = (flag: NodeFlag, text: string, { units, advice }: Quantity): number => {
    const [, number, unit = ""] = /^(\d+(?:\.\d+(?= ?[a-z]))?) ?([a-z]*)$/.exec(text.trim().toLowerCase()) ?? [];
    if (number === undefined || !Object.hasOwn(units, unit))
      throw refusal(`--${flag} has the value ${JSON.stringify(text)}`, advice);
    return Math.round(Number(number) * units[unit]!);
  };
  const single = (flag: NodeFlag, quantity: Quantity) =>
    given[flag] === undefined ? undefined : amount(flag, given[flag], quantity);
  const list = (flag: NodeFlag, quantity: Quantity, example: string) => {
    const amounts = new Map<string, number>();
    for (const item of given[flag]?.split(",") ?? []) {
      const [, name, value] = /^\s*([^/]+)=([^=]*)$/.exec(item) ?? [];
      if (name === undefined || value === undefined)
        throw refusal(`--${flag} has the item ${JSON.stringify(item)}`, `Write it like ${example}`);
      if (amounts.has(name)) throw refusal(`--${flag} names ${JSON.stringify(name)} twice`, "Name it once");
      amounts.set(name, amount(flag, value, quantity));
    }
    return amounts.size === 0 ? undefined : [...amounts];
  };
  const history = list("history", TIME, "carts=24h,notes=7d");
  const quorum = list("quorum", COUNT, "n=3,r=2,w=2");
  const tableVotes = given["table-votes"];
  if (tableVotes !== undefined && tableVotes !== "servers" && tableVotes !== "shared")
    throw refusal(`--table-votes has the value ${JSON.stringify(tableVotes)}`, "Write servers or shared");
  return {
    tableVotes,
    dataBytesMax: single("data-limit", SIZE),
    salvage: given.salvage === undefined ? undefined : true,
    history: history && Object.fromEntries(history.map(([bucket, keepMs]) => [bucket, { keepMs }])),
    reapAfterMs: single("reap-after", TIME),
    removeAfterMs: single("remove-after", TIME),
    dormantAfterMs: given["dormant-after"]?.trim().toLowerCase() === "never" ? Infinity : single("dormant-after", TIME),
    label: given.label,
    quorum: quorum && Object.fromEntries(quorum),
    writesProtocol: single("writes-protocol", COUNT),
  };
}
