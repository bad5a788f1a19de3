/** A worker process of the pool (`run-pool.ts`). It runs the seeds that it receives, one at a time. */

import { type SeedOrder, runOrder } from "./seed-order.ts";

process.on("message", (order: SeedOrder) => process.send?.(runOrder(order)));
// Exit when the parent process is gone.
process.on("disconnect", () => process.exit());
