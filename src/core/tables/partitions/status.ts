/** Describes the partitions as one node sees them. The fields are documented in `client/api/tables.ts`. */

import { END } from "../rows/address.ts";
import { isEnough } from "../raft/quorum.ts";
import type { Groups } from "./groups.ts";

const fractionOf = (hash: string): number => (hash === END ? 1 : Number.parseInt(hash || "0", 16) / 2 ** 32);

export function partitionStatuses({ routes, all }: Groups) {
  const tables = routes?.catalog.tables.map(({ name }) => name).sort() ?? [];
  return tables.flatMap((table) =>
    routes!.of(table).map(({ group, from, route }) => {
      const count = all.get(group)?.count ?? { needed: 1, reached: [], missing: [] };
      const range = { from: fractionOf(from), to: fractionOf(route.to) };
      return { table, group, ...range, leader: all.get(group)?.replica.leader, available: isEnough(count), ...count };
    }),
  );
}
