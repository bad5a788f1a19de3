/** Positions in the logs of recent writes, as bytes in messages and on the disk. */

import type { CaughtUp } from "../core/protocol/effect.ts";
import { MEMBERS_MAX, PARTITIONS_MAX } from "../core/protocol/identifiers.ts";
import { ascends, checked, type Field, hex, list, struct, uint } from "./fields.ts";
import { inNodeOrder, NODE_BYTES, nodeId, partitions } from "./values.ts";

const LOG_ID_BYTES = 8;
export const logId = hex("a log's id", LOG_ID_BYTES);
export const position = uint("a position");

/** Positions ascending, each with its partitions */
export const since: Field<CaughtUp["since"]> = checked(
  list("positions", PARTITIONS_MAX, 3, struct<CaughtUp["since"][number]>({ position, partitions })),
  (positions) => {
    if (!ascends(positions, (each) => each.position)) return "the positions are not in order";
    if (positions.some((each) => each.partitions.length === 0)) return "a position is of no partition";
    const told = positions.flatMap((each) => each.partitions);
    return new Set(told).size < told.length ? "a partition has two positions" : undefined;
  },
);

/** How far a node has followed the logs of its peers, peers ascending. record.ts stores it on disk. */
export const caughtUp = inNodeOrder(
  list("logs", MEMBERS_MAX, NODE_BYTES + LOG_ID_BYTES + 1, struct<CaughtUp>({ peer: nodeId, log: logId, since })),
  ({ peer }) => peer,
);
