/** Nodes that already include the parts that a page loads lazily. Used by the simulator and by tests. */

import { OwnStanding } from "./extensions/access/own-standing.ts";
import { PartitionReader } from "./extensions/backup/partition-reader.ts";
import * as keeper from "./keeper-parts.ts";
import { LightClient } from "./light-client.ts";
import { MemberAccess } from "./member-access.ts";
import { MemberNode, type NodeOptions } from "./node.ts";
import * as optIn from "./opt-in-parts.ts";
import { StatisticsCollector } from "./dynamo/statistics/cluster-statistics.ts";
import { MemberTables } from "./member-tables.ts";
import { Tables } from "./tables/tables.ts";
import { Reaping } from "./extensions/tombstones/reaping.ts";

export class DynamoNode extends MemberNode {
  constructor(options: NodeOptions) {
    super({ ...options, optIn, keeper });
    this.addReader(PartitionReader);
    this.addCollector(StatisticsCollector);
    this.addReaper(Reaping);
    this.addTables(MemberTables, options.savedTables ?? new Map());
    this.addAccess(MemberAccess, options.savedAccess, options.savedUsage ?? new Map());
  }
}

export class DynamoClient extends LightClient {
  constructor(options: NodeOptions) {
    super(options);
    this.addCollector(StatisticsCollector);
    this.addTables(Tables);
    this.addAccess(OwnStanding);
  }
}
