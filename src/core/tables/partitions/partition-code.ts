/** The lazy chunk that a node needs to route requests to partitions and to lead one. A follower needs none of it. */

import { Gate } from "./gate.ts";
import { Router } from "./router.ts";

export const partitionCode = { Gate, Router };
export type PartitionCode = typeof partitionCode;
/** Returns undefined until the code is loaded. Calling it starts the loading, after which every group is settled. */
export type PartitionCodeSource = () => PartitionCode | undefined;
