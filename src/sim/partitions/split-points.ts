/** The situations that a run of many seeds with splits must reach, like those in `checkers/sometimes.ts`. */

/** The steps of the protocols at which faults are aimed. */
export const MOMENTS = [
  "catalog changed",
  "group founded",
  "split logged",
  "group sealed",
  "transaction prepared",
  "transaction decided",
  "transaction finished",
] as const;
export type Moment = (typeof MOMENTS)[number];

export const splitPoints: readonly string[] = [
  ...MOMENTS.map((moment) => `ambush after ${moment}`),
  ...["written", "refused", "no-majority", "forgotten", "invalid", "no-table"].map((outcome) => `write ${outcome}`),
  ...["written", "refused"].map((outcome) => `batch ${outcome}`),
  ...["get", "query", "scan", "index", "export", "sum", "feed", "drop"].map((what) => `${what} checked`),
  "split by load",
  "split by size",
  "split abandoned",
  "transaction aborted by a participant",
  "leader inherited locks",
  "retry resolved a doubt",
  "retry after a reply",
  "cheque cashed",
  "light client served",
  "partition recovered",
  "catalog recovered",
  "write throttled",
  "scan throttled",
  "split with a capacity",
  "split with a dormant member",
  ...["restore", "isolated restore", "restore of all"].map((kind) => `fault ${kind}`),
  "write from before a backup checked",
];

/** The situations in which two workloads meet. */
export const mixedPoints: readonly string[] = [
  ...["write", "batch", "get", "query", "scan", "changes"].map((kind) => `teller ${kind} served`),
  "split of a guests' table",
  "split with a capacity",
  "split with a dormant member",
  "write from before a backup checked",
  "partition recovered",
  "core served alone",
  "guest served at the end",
  "table served after the leader's end",
];
