/** The tables of a member, with the code that light clients and guests do not load. */

import type { Environment } from "./dynamo/protocol/environment.ts";
import { GuestRequests } from "./tables/guests/guest-requests.ts";
import { MEMBER_PARTS } from "./tables/member-parts.ts";
import { TableScrub } from "./tables/table-scrub.ts";
import { type SavedTables, Tables, type TablesNode } from "./tables/tables.ts";

export class MemberTables extends Tables {
  constructor(env: Environment, node: TablesNode, saved: SavedTables) {
    super(env, node, saved, { ...MEMBER_PARTS, GuestRequests, TableScrub });
  }
}
