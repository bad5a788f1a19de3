/** A worker process of the pool (`run-pool.ts`). It runs the seeds that it receives, one at a time. */

import { runAnyOrder } from "./run-order.ts";
import type { SeedOrder } from "./seed-order.ts";

process.on("message", (order: SeedOrder) => void runAnyOrder(order).then((report) => process.send?.(report)));
// Exit when the parent process is gone.
process.on("disconnect", () => process.exit());
