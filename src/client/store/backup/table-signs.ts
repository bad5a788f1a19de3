/** What a node can tell about its cluster's tables without loading their code. */

import { hasDeparted } from "../../../core/dynamo/membership/membership.ts";
import type { NodeId } from "../../../core/dynamo/protocol/identifiers.ts";
import type { StoreHost } from "../parts.ts";

/** Why an export lacks the tables. */
export interface TablesGap {
  /** Whole sentences. */
  readonly why: string;
  /** The nodes that would have been needed, as far as they are known. */
  readonly unread: readonly NodeId[];
  /** Whether the failure itself shows that there are tables. */
  readonly areKnown: boolean;
}

const membersOf = (host: StoreHost) => host.driver().view?.members.filter((member) => !hasDeparted(member)) ?? [];

/** Whether this node knows of tables, or a member has said through gossip that it does. */
export function hasHeardOfTables(host: StoreHost): boolean {
  if (host.driver().tables?.status !== undefined) return true;
  return membersOf(host).some((member) => member.acquaintance === "knows-tables");
}

/**
 * False if asking would be pointless. A member loads the table code as soon as a peer mentions tables, which every peer
 * that knows of them does on each new link. A light client is told nothing, and its view may be older than the tables.
 */
export function mayHaveTables(host: StoreHost): boolean {
  const { tables, wantsTables } = host.driver();
  if (tables !== undefined || wantsTables || hasHeardOfTables(host)) return true;
  return host.parts().light === true && membersOf(host).length > 0;
}
