/** Checks that the internal maps and queues of all running nodes are within their size limits. */

import { WIDER_TIMES } from "../../core/dynamo/transfer/transfer.ts";
import { InvariantViolation } from "./invariant.ts";
import type { Watched } from "./watched.ts";

export function checkLimits(world: Watched): void {
  const peersMax = world.nodes.length + (world.lightsEver ?? 0);
  for (const node of [...world.running, ...(world.lights ?? [])]) {
    const config = world.configOf(node);
    const view = world.inspect(node);
    if (view === undefined) continue;
    const members = view.view?.members.length ?? 1;
    const partitions = view.view?.claims.length ?? 1;
    const { sizes } = view;
    const limits: readonly (readonly [name: string, size: number | undefined, most: number])[] = [
      ["requests", view.requests, config.requestsMax + members],
      ["hints", sizes["hints"], config.hintsMax],
      ["hints owed", view.hintsOwed, config.hintsMax],
      ["transfers", view.transfers.length, config.transfersInFlightMax * (config.isEager ? WIDER_TIMES : 1)],
      ["peers", sizes["peers"], peersMax],
      ["greeted", sizes["greeted"], peersMax],
      ["limited", sizes["limited"], peersMax],
      ["recent writes", sizes["recentWrites"], Math.max(config.recentWritesMax, partitions)],
      ["positions in logs", sizes["positions"], 64 * partitions],
      ["gatherings", sizes["gatherings"], 64],
      ["archive pages", sizes["archivePages"], 64],
      ["puts", sizes["puts"], config.requestsMax],
      ["gets", sizes["gets"], 2 * config.requestsMax],
      ["forwarded", sizes["forwarded"], config.requestsMax],
      ["timers", sizes["timers"], 4 * config.requestsMax + 1_000],
    ];
    for (const [name, size = 0, most] of limits)
      if (size > most)
        throw new InvariantViolation("bounded", `${world.nameOf(node)} has ${size} ${name}, more than ${most}`);
  }
}
