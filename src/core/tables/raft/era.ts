/**
 * An era is one unbroken history of the group, with its own terms. Bootstrapping begins the first era, and each
 * recovery begins another. The era whose name sorts higher wins: the one with more recoveries, or the older one in a
 * tie. The empty name means that there are no tables.
 *
 * A name has the form `count.age.founder.parent.from`. The era contains everything that its parent had committed up to
 * the index `from`.
 *
 * If a server bootstraps the tables, they count as being as old as that server, because its cluster has had no others
 * since. A page that could not reach the server, and has created tables of its own meanwhile, cannot displace them.
 * Their `age` then has two parts: the server's, and their own.
 */

import { utf8Encode } from "../../../base/bytes.ts";
import { crc32 } from "../../../base/crc32.ts";
import type { Millis, NodeId } from "../../dynamo/protocol/identifiers.ts";

export const ERA = /^(\d{6}\.(\d{14}){1,2}\.[0-9a-f]{32}\.\d{1,10}\.\d{1,16})?$/;
/** A new era skips this many indexes, so that the item versions of the old era are not reused. */
export const ERA_GAP = 2 ** 20;
const WALL_END = 10 ** 14 - 1;

const markOf = (era: string): string => String(crc32(utf8Encode(era)));

const ageOf = (wall: Millis): string =>
  String(WALL_END - Math.min(WALL_END, Math.max(0, Math.floor(wall)))).padStart(14, "0");

export function eraAfter(parent: string, from: number, founder: NodeId, wall: Millis, keepsSince?: Millis): string {
  const count = String(Math.min(999_999, Number(parent.slice(0, 6)) + 1)).padStart(6, "0");
  const serverAge = parent === "" && keepsSince !== undefined ? ageOf(Math.min(keepsSince, wall)) : "";
  return [count, serverAge + ageOf(wall), founder, markOf(parent), from].join(".");
}

/** The index up to which `era` contains the entries of `earlier`; 0 unless `earlier` is its parent. */
export function sharedUpTo(earlier: string, era: string): number {
  const [, , , parent, from] = era.split(".");
  return parent === markOf(earlier) ? Number(from) : 0;
}

/** Whether the era contains any entries of its parent. */
export const continuesParent = (era: string): boolean => Number(era.split(".")[4]) > 0;

export function isBegunBy(era: string, parent: string, founder: NodeId): boolean {
  const [, , by, mark] = era.split(".");
  return by === founder && mark === markOf(parent);
}

/** All indexes below this one belong to earlier eras. */
export function firstIndexOf(era: string): number {
  const [count, , , , from] = era.split(".");
  return Number(count) > 1 ? Number(from) + ERA_GAP : 0;
}
