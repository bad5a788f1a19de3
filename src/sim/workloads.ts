/** The names of the workloads, and the combinations that seeds draw. */

import { Prng } from "../base/prng.ts";

/**
 * The last eight run whole stores instead of the simulator's nodes. "restores" combines only with "splits", and
 * "application" only with "lines" or with "forgetting", which makes every seed one in which the cluster forgets.
 * "edits" is a cheap part of "application", and with "members" all its tabs are members. Half of its seeds have no
 * keeping server; with "busy" none has, and edits are frequent. "servers" runs alone, and "days" alone or with
 * "mailbox". "copies" is a variant of the simulator's own workloads, in which members keep copies of all records.
 */
export const WORKLOADS = [
  "buckets",
  "tables",
  "guests",
  "splits",
  "lines",
  "copies",
  "servers",
  "restores",
  "application",
  "forgetting",
  "edits",
  "members",
  "busy",
  "days",
  "mailbox",
] as const;
export type WorkloadName = (typeof WORKLOADS)[number];

/** With "mixed", each seed draws its own combination. */
export type WorkloadChoice = readonly WorkloadName[] | "mixed";

const COMBINATIONS = 0x3c_0b1e;
/** Every combination but buckets with tables, which has long seeds of its own. Guests with splits count twice. */
const MIXED: readonly (readonly WorkloadName[])[] = [
  ["guests", "splits"],
  ["guests", "splits"],
  ["buckets", "splits"],
  ["tables", "splits"],
  ["buckets", "guests"],
  ["tables", "guests"],
  ["buckets", "tables", "guests"],
  ["buckets", "tables", "splits"],
  ["buckets", "guests", "splits"],
  ["tables", "guests", "splits"],
  ["buckets", "tables", "guests", "splits"],
];

export function workloadsOf(seed: number, choice: WorkloadChoice = ["buckets"]): readonly WorkloadName[] {
  if (choice !== "mixed") return choice;
  const prng = Prng.fromNumber(seed ^ COMBINATIONS).fork();
  return prng.pick(MIXED)!;
}

/**
 * Returns the named workloads in their usual order, or the buckets if there is no name.
 *
 * @throws Error if a name is unknown, or if the workloads cannot run together.
 */
export function parseWorkloads(names: readonly string[]): WorkloadChoice {
  const known: readonly string[] = [...WORKLOADS, "mixed"];
  const unknown = names.find((name) => !known.includes(name));
  if (unknown !== undefined) throw new Error(`unknown workload "${unknown}"; choose from ${known.join(", ")}`);
  if (names.includes("mixed")) {
    if (names.every((name) => name === "mixed")) return "mixed";
    throw new Error('"mixed" chooses the workloads of each seed, so it cannot be combined with another workload');
  }
  if (names.includes("edits") && names.some((name) => !["edits", "members", "busy"].includes(name)))
    throw new Error('"edits" is a part of "application", and cannot be combined except with "members" or "busy"');
  for (const variant of ["members", "busy"])
    if (names.includes(variant) && !names.includes("edits"))
      throw new Error(`"${variant}" is a variant of "edits"; use --workload edits,${variant}`);
  if (names.includes("copies") && names.every((name) => name === "copies"))
    throw new Error('"copies" is a variant of other workloads; use --workload buckets,copies');
  if (names.includes("mailbox") && !names.includes("days"))
    throw new Error('"mailbox" is a variant of "days"; use --workload days,mailbox');
  for (const lone of ["servers", "days"])
    if (names.includes(lone) && names.some((name) => name !== lone && name !== "mailbox"))
      throw new Error(`"${lone}" has a cluster of its own, and cannot be combined with another workload`);
  const variants = new Set(names.filter((name) => name !== "application"));
  if (names.includes("application") && !["", "lines", "forgetting"].includes([...variants].join()))
    throw new Error('"application" runs whole stores, and cannot be combined except with "lines" or "forgetting"');
  if (names.includes("forgetting") && !names.includes("application"))
    throw new Error('"forgetting" is a variant of "application"; use --workload application,forgetting');
  if (names.includes("restores") && names.some((name) => name !== "restores" && name !== "splits"))
    throw new Error('"restores" runs whole stores, and can be combined only with "splits"');
  return names.length === 0 ? ["buckets"] : WORKLOADS.filter((name) => names.includes(name));
}

/** The workloads that the flags `--tables`, `--guests` and `--splits` select. */
export const WORKLOAD_FLAGS: Readonly<Record<string, readonly WorkloadName[]>> = {
  tables: ["buckets", "tables"],
  guests: ["guests"],
  splits: ["splits"],
};
