/** The option `tableBytesMax` of servers and test clusters, whose default follows the memory of the process. */

import { SERVERS_BYTES_MAX } from "../../core/tables/raft/public-terms.ts";
import { kind } from "./arguments.ts";

const MIB = 1_048_576;

export const TABLE_BYTES = kind(
  `a whole number of bytes, at least ${MIB} (1 MiB)`,
  (given) => Number.isSafeInteger(given) && (given as number) >= MIB,
);

/** Test clusters also run in browsers, so this file cannot import Node's modules. */
interface NodeProcess {
  constrainedMemory?(): number | undefined;
  getBuiltinModule?: ((name: "v8") => { getHeapStatistics(): { heap_size_limit: number } }) &
    ((name: "os") => { totalmem(): number });
}

/**
 * The rest of the heap is for indexes, streams and text that takes two bytes a character. The default is never below
 * the fixed limit of earlier releases, so that an upgrade leaves no server full.
 */
export function defaultTableBytes(host = (globalThis as { process?: NodeProcess }).process): number {
  if (host?.getBuiltinModule === undefined) return SERVERS_BYTES_MAX;
  const heap = host.getBuiltinModule("v8").getHeapStatistics().heap_size_limit;
  const memory = Math.min(host.getBuiltinModule("os").totalmem(), host.constrainedMemory?.() || Infinity);
  return Math.max(SERVERS_BYTES_MAX, Math.floor(Math.min(heap / 4, memory / 6) / MIB) * MIB);
}
