/** The parts of a group that callers see too. Stores load this file without Raft, so it imports no code. */

import type { NodeId } from "../../dynamo/protocol/identifiers.ts";

export type { GroupChange } from "../../dynamo/protocol/note.ts";

/** The maximum size of a group in which tabs may vote; see `Replica.bytesMax`. */
export const GROUP_BYTES_MAX = 16 * 1_048_576;
/** The maximum size of a partition on servers, and of any group on a server without `tableBytesMax`. */
export const SERVERS_BYTES_MAX = 128 * 1_048_576;

/** The limit that a write has met, and how to raise it, for error messages. */
export function sizeLimitOf({ bytesMax = GROUP_BYTES_MAX }: { readonly bytesMax?: number | undefined }) {
  const where = bytesMax === GROUP_BYTES_MAX ? "If only servers vote, the" : "The";
  return {
    size: `${Number((bytesMax / 1_048_576).toFixed(1))} MiB`,
    advice: `${where} limit for unpartitioned tables is the lowest \`tableBytesMax\` (--table-limit) of the servers.`,
  };
}

/** Which nodes may be voters for the tables: only servers, or both servers and tabs. */
export type TableVotes = "servers" | "shared";

/** A voter of the Raft group, with the number of votes that it holds. */
export interface Seat {
  readonly node: NodeId;
  readonly votes: number;
}

/** The voters as far as the node knows them. Before the first table exists, the nodes that must agree to create it. */
export interface VoteCount {
  readonly needed: number;
  readonly reached: readonly Seat[];
  readonly missing: readonly Seat[];
}
