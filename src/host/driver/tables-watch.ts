/** What a driver does for its node's tables after each step, on members and light clients alike. */

import type { LightClient } from "../../core/light-client.ts";
import { memberOf } from "../../core/dynamo/membership/membership.ts";
import type { MemberNode } from "../../core/node.ts";
import type { ArchiveJobs } from "../../core/tables/group-host.ts";
import { partitionStatuses } from "../../core/tables/partitions/status.ts";
import { isEnough, marginOf } from "../../core/tables/raft/quorum.ts";
import type { Replica } from "../../core/tables/raft/replica.ts";
import type { TablesView } from "../../core/tables/table-request.ts";
import type { Tables } from "../../core/tables/tables.ts";
import { onDemand } from "./on-demand.ts";

export const dynamoDbCode = onDemand("DynamoDB's requests", () => import("../../core/dynamodb/engine.ts"));

/** A server's archive of tables; see `src/server/table-history/`. */
export interface ArchivePort extends ArchiveJobs {
  /** Called after each step, with the replica of group 0. */
  observe(replica: Replica): void;
}

/** Tracks the status of a node's tables. The fields are documented in `client/api/tables.ts`. */
export class TablesWatch {
  readonly #node: MemberNode | LightClient;
  readonly #archive: ArchivePort | undefined;
  #before: string | undefined;
  #sources: readonly unknown[] = [];
  #isLoading = false;

  constructor(node: MemberNode | LightClient, archive?: ArchivePort) {
    this.#node = node;
    this.#archive = archive;
  }

  get routesIndex(): number | undefined {
    return this.#node.tables?.hosted?.routesIndex;
  }

  /** The groups that hold tables, as far as this node has heard of them. */
  get views(): TablesView[] {
    return this.#node.tables?.hosted?.inUse.flatMap(({ view }) => view ?? []) ?? [];
  }

  get status() {
    const { tables, view: cluster } = this.#node;
    const view = tables?.group?.view;
    if (view === undefined || cluster === undefined) return undefined;
    const { era, leader, isDoubtful: doubtful, tableVotes, logReplicas } = view;
    const partitions = partitionStatuses(tables!.hosted!);
    const lacking = [view, ...partitions].find((count) => !isEnough(count));
    const degraded = [view, ...partitions].filter((count) => count.missing.length > 0);
    const { needed, reached, missing } = lacking ?? degraded.sort((a, b) => marginOf(a) - marginOf(b))[0] ?? view;
    const seats = [...reached, ...missing].filter((seat) => seat.votes > 0);
    const zones = new Set(seats.map(({ node }) => memberOf(cluster, node)?.zone));
    const votes = { needed, reached, missing, available: lacking === undefined, oneZone: zones.size === 1 };
    const lists = { ...(logReplicas.length > 0 && { logReplicas }), ...(partitions.length > 0 && { partitions }) };
    return { era, leader, ...votes, doubtful, tableVotes, ...lists };
  }

  /**
   * Whether the status changed since the last call. This is polled, because a follower learns of a new leader or new
   * voters without emitting a trace event.
   */
  hasChanged(): boolean {
    const { tables } = this.#node;
    if (tables?.wantsDynamoDb === true) this.#loadDynamoDb(tables);
    if (tables?.group !== undefined) this.#archive?.observe(tables.group.replica);
    // This runs after every step, so compare the inputs cheaply before building the status.
    const sources: unknown[] = [tables?.peerChanges, tables?.hosted?.routes, tables?.group?.replica.rule];
    for (const { replica } of tables?.groups.values() ?? []) {
      const { era, leader, knownSeats, isDoubtful, suspended, stalled, log } = replica;
      sources.push(era, leader, knownSeats, log.committedConfig, isDoubtful, suspended.size, stalled);
    }
    if (sources.every((source, i) => source === this.#sources[i])) return false;
    this.#sources = sources;
    const before = this.#before;
    this.#before = JSON.stringify(this.status);
    return this.#before !== before;
  }

  /** If loading fails, a waiting request asks again until it times out. */
  #loadDynamoDb(tables: Tables): void {
    tables.wantsDynamoDb = false;
    if (this.#isLoading) return;
    this.#isLoading = true;
    dynamoDbCode().then(
      ({ engine }) => (tables.dynamoDb = engine),
      () => (this.#isLoading = false),
    );
  }
}
