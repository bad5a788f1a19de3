/** Implements what a scenario can say about partitioned tables: their setting, their groups, and their change feeds. */

import { parseAddress } from "../../core/tables/rows/address.ts";
import { listed } from "../../core/tables/partitions/catalog.ts";
import { itemsFrom } from "../../core/tables/partitions/descriptor.ts";
import type { PartitionSettings } from "../../core/tables/partitions/partition-request.ts";
import { DECISIONS, INTENTS } from "../../core/tables/partitions/transaction-rows.ts";
import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import type { Replica } from "../../core/tables/raft/replica.ts";
import { viewOf } from "../../core/tables/rows/row-view.ts";
import type { TableRequest } from "../../core/tables/table-request.ts";
import { catalogOf, leadersIn } from "../partitions/groups-at-rest.ts";
import type { Reply } from "../tables/table-requests.ts";
import { formatFound, outcomeOf } from "../tables/table-transcript.ts";
import type { Simulator } from "../world/simulator.ts";
import { ScenarioError } from "./scenario-words.ts";

/** Any two items are enough for a split, so a script starts one by raising the number of partitions. */
export function partitionSettings(count: string): PartitionSettings {
  if (!/^[1-9]\d*$/.test(count)) throw new ScenarioError(`expected a number of partitions, but got "${count}"`);
  return { max: Number(count), splitAtBytes: 1 };
}

/** Evaluates the subject of a check; undefined if the check is not about partitions. It sends no request. */
export function lookAtPartitions(
  simulator: Simulator,
  node: NodeId,
  what: string | undefined,
  table: string,
): string | number | undefined {
  const replicas = [...(simulator.tablesOf(node)?.groups.values() ?? [])].map(({ replica }) => replica);
  const replicaOf = (number: number) => replicas.find(({ group }) => group === number);
  const count = (prefix: string): number => replicas.flatMap(({ log }) => [...viewOf(log.rows).within(prefix)]).length;
  const describe = (each: (group: number) => string): string => {
    const main = replicaOf(0);
    const partitions = (main && listed(catalogOf(main), table)?.partitions) ?? [];
    return partitions.map(({ group }) => each(group)).join(" | ") || "nothing";
  };
  switch (what) {
    case "groups":
      return replicas.filter(({ group }) => group !== 0).length;
    case "groups-led":
      return replicas.filter(({ group, leads }) => group !== 0 && leads).length;
    case "intents":
      return count(INTENTS);
    case "decisions":
      return count(DECISIONS);
    case "reserved": {
      const main = replicaOf(0);
      return (main && listed(catalogOf(main), table)?.reserved.length) ?? 0;
    }
    case "handed-in": {
      const main = replicaOf(0);
      return (main && catalogOf(main).abandoned?.filter(({ handedIn }) => handedIn !== undefined).length) ?? 0;
    }
    case "partitions":
      return describe((group) => keysIn(replicaOf(group), table));
    case "leaders":
      return describe((group) => {
        const leader = leadersIn(simulator).get(group);
        return leader === undefined ? "nobody" : simulator.nameOf(leader.host.self);
      });
    default:
      return undefined;
  }
}

function keysIn(replica: Replica | undefined, table: string): string {
  const rows = replica === undefined ? [] : [...itemsFrom(replica.log.rows, table, "")];
  return rows.map(([address]) => parseAddress(address).key[0]).join(" ") || "nothing";
}

export class ScenarioFeeds {
  readonly #cursors = new Map<string, string>();

  /** Reads the table's feed until a long poll finds no more changes. The first call only starts the feed. */
  read(table: string, send: (request: TableRequest) => Reply | undefined): string {
    const items: string[] = [];
    for (;;) {
      const result = send({ kind: "changes", table, since: this.#cursors.get(table) });
      if (result?.outcome !== "changes") return outcomeOf(result);
      this.#cursors.set(table, result.cursor);
      if (result.changes.length === 0) return items.join(", ") || "nothing";
      items.push(...result.changes.map(formatFound));
    }
  }
}
