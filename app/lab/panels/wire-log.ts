/**
 * Filters the log of messages by kind (one for each family of messages), sender, receiver, key and outcome.
 * All filters apply together, and the latest message comes first.
 *
 * If no kind is chosen, pings and gossip are left out unless requested, because they are most of the traffic.
 * A message without a key matches no filter for keys.
 */

import type { NodeId } from "../../../src/core/dynamo/protocol/identifiers.ts";
import type { Fate, Flight } from "../model/worlds/world.ts";
import { type Family, familyOf } from "../bench/message-families.ts";

/** "under way" means in flight: every message that has not ended, including held messages. */
export const WIRE_FATES = ["under way", "any", "arrived", "late", "lost", "dropped", "unseen"] as const;
export type WireFate = (typeof WIRE_FATES)[number];

export interface WireFilter {
  /** If empty, all except pings and gossip. */
  readonly families: ReadonlySet<Family>;
  /** If undefined, any node. */
  readonly from: NodeId | undefined;
  readonly to: NodeId | undefined;
  /** Whether `from` and `to` may also be swapped. */
  readonly eitherWay: boolean;
  /** A case-insensitive substring of the key. If empty, all messages match, including those without a key. */
  readonly key: string;
  readonly fate: WireFate;
}

/** The initial filter. Like the ring, it shows the messages in flight. */
export const OPEN_FILTER: WireFilter = {
  families: new Set(),
  from: undefined,
  to: undefined,
  eitherWay: false,
  key: "",
  fate: "under way",
};

export interface LoggedFlight {
  readonly flight: Flight;
  readonly family: Family;
}

export interface WireLog {
  /** How many messages are kept. */
  readonly total: number;
  /** How many of them match the filter. */
  readonly fitting: number;
  /** The latest of the matching ones, in that order. */
  readonly listed: readonly LoggedFlight[];
}

/** If `quietToo` is true, pings and gossip are included like any other message. */
export function wireLog(flights: readonly Flight[], filter: WireFilter, quietToo: boolean, listedMax: number): WireLog {
  const fitting = flights
    .map((flight) => ({ flight, family: familyOf(flight.kind, flight.role) }))
    .filter((logged) => fits(logged, filter, quietToo));
  const listed = fitting.sort((a, b) => b.flight.sentAt - a.flight.sentAt || b.flight.id - a.flight.id);
  return { total: flights.length, fitting: fitting.length, listed: listed.slice(0, listedMax) };
}

function fits({ flight, family }: LoggedFlight, filter: WireFilter, quietToo: boolean): boolean {
  const { families, from, to, eitherWay, key, fate } = filter;
  if (families.size > 0 ? !families.has(family) : !quietToo && isQuiet(family)) return false;
  const wanted = key.trim().toLowerCase();
  if (wanted !== "" && flight.key?.toLowerCase().includes(wanted) !== true) return false;
  const goes = (a: NodeId, b: NodeId): boolean => (from ?? a) === a && (to ?? b) === b;
  if (!goes(flight.from, flight.to) && !(eitherWay && goes(flight.to, flight.from))) return false;
  return fate === "any" || fateOf(flight.fate) === fate;
}

function isQuiet(family: Family): boolean {
  return family === "ping" || family === "gossip";
}

function fateOf(fate: Fate): Exclude<WireFate, "any"> {
  return fate === "under-way" || fate === "held" ? "under way" : fate;
}

/** Names the filters that are set; empty if none is. */
export function setIn({ families, from, to, key, fate }: WireFilter): string[] {
  return [
    ...(families.size > 0 ? ["kind"] : []),
    ...(from !== undefined || to !== undefined ? ["node"] : []),
    ...(key.trim() === "" ? [] : ["key"]),
    ...(fate === OPEN_FILTER.fate ? [] : ["fate"]),
  ];
}
