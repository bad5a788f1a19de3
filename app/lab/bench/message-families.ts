/**
 * Groups the messages of the protocol into families that a beginner can tell apart, each with its own shape and word.
 */

import type { Flight } from "../model/worlds/world.ts";

export type Family =
  | "request"
  | "write"
  | "read"
  | "hint"
  | "repair"
  | "tree"
  | "copy"
  | "extra"
  | "table"
  | "gossip"
  | "ping";

export interface FamilyLook {
  readonly word: string;
  /** What the messages are for, in a few words. */
  readonly meaning: string;
  /** An SVG outline of 12 by 12, centred on 0, 0. */
  readonly outline: string;
}

export const FAMILIES: Readonly<Record<Family, FamilyLook>> = {
  request: {
    word: "request",
    meaning: "a caller’s request to its coordinator, the node that handles it, and the answer",
    outline: "M-6 -5H6V5H-6Z",
  },
  write: {
    word: "write",
    meaning: "a version sent to a replica, a node that keeps a copy, and the confirmation",
    outline: "M0 -6.5L6.5 0L0 6.5L-6.5 0Z",
  },
  read: {
    word: "read",
    meaning: "a question to a replica about its copy, and the answer",
    outline: "M-5.5 0A5.5 5.5 0 1 1 5.5 0A5.5 5.5 0 1 1 -5.5 0Z",
  },
  hint: {
    word: "hint",
    meaning: "a write kept for a node that is away, or delivered to it",
    outline: "M0 -6.5L6.5 5.5H-6.5Z",
  },
  repair: {
    word: "repair",
    meaning: "a read brings an outdated replica up to date",
    outline: "M-2 -6H2V-2H6V2H2V6H-2V2H-6V-2H-2Z",
  },
  tree: {
    word: "comparison",
    meaning: "two replicas compare their data, by trees of checksums (Merkle trees) or by their recent writes",
    outline: "M-3 -5.5H3L6 0L3 5.5H-3L-6 0Z",
  },
  copy: {
    word: "copy",
    meaning: "partitions, parts of the data, copied to their new owners or fetched as extra copies",
    outline: "M-6.5 -3.5H6.5V3.5H-6.5Z",
  },
  extra: {
    word: "extra copy",
    meaning: "a write passed to a node that does not own its key, or a comparison of all data; not in the paper",
    outline: "M-6 -6H2V-2H6V6H-2V2H-6Z",
  },
  table: {
    word: "table",
    meaning: "a request to the leader of the tables, an entry of its log, or a vote",
    outline: "M-6.5 -5.5H6.5V-1H2.2V6H-2.2V-1H-6.5Z",
  },
  gossip: {
    word: "gossip",
    meaning: "news about the members and what each one owns",
    outline: "M-3.5 0A3.5 3.5 0 1 1 3.5 0A3.5 3.5 0 1 1 -3.5 0Z",
  },
  ping: { word: "ping", meaning: "are you there?", outline: "M-1.8 0A1.8 1.8 0 1 1 1.8 0A1.8 1.8 0 1 1 -1.8 0Z" },
};

/** The first word of a message kind. */
type Topic<Kind = Flight["kind"]> = Kind extends `${infer First}-${string}` ? First : Kind;

const BY_TOPIC: Readonly<Record<Topic, Family>> = {
  coordinate: "request",
  replica: "read",
  follow: "read",
  hint: "hint",
  tree: "tree",
  leaf: "tree",
  fetch: "tree",
  recent: "tree",
  reap: "tree",
  purge: "gossip",
  transfer: "copy",
  copy: "extra",
  farewell: "extra",
  release: "copy",
  known: "copy",
  sizes: "copy",
  archive: "copy",
  table: "table",
  gossip: "gossip",
  channel: "gossip",
  access: "gossip",
  load: "gossip",
  light: "gossip",
  liveness: "gossip",
  unlink: "gossip",
  sync: "gossip",
  still: "request",
  routed: "request",
  view: "gossip",
  statistics: "gossip",
  ping: "ping",
  pong: "ping",
  probe: "ping",
};

/** `role` is the message's role in its request, if it belongs to one. */
export function familyOf(kind: Flight["kind"], role: Flight["role"]): Family {
  if (kind === "replica-put")
    return role === "hint" || role === "handoff" ? "hint" : role === "repair" ? "repair" : "write";
  return kind === "replica-put-reply" ? "write" : BY_TOPIC[kind.split("-")[0] as Topic];
}
