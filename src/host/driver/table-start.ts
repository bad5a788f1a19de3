/**
 * Adds the table code to a member, together with the table rows from its disk. A driver loads this file at the first
 * table call, at the first table message, or at startup if the disk has table rows.
 */

import type { MemberNode } from "../../core/node.ts";
import type { Config } from "../../core/dynamo/protocol/config.ts";
import { MemberTables } from "../../core/member-tables.ts";
import type { NodeDisk } from "./node-disk.ts";
import { decodeTableRow, lendTableRow } from "./table-row.ts";
import { type ArchivePort, TablesWatch, dynamoDbCode } from "./tables-watch.ts";

const PAGE_ROWS = 4_096;

/**
 * If a page of rows cannot be read, this rejects and leaves the node without tables, because a node that mistook the
 * failure for an empty disk would forget its votes. Nothing writes table rows while this runs.
 */
export async function startTables(
  node: MemberNode,
  disk: NodeDisk,
  { tableArchive: archive, config }: { readonly tableArchive?: ArchivePort | undefined; readonly config: Config },
): Promise<TablesWatch> {
  const saved = new Map<string, string | undefined>();
  for (let after: string | undefined, done = false; !done;) {
    const page = await disk.tableRows(PAGE_ROWS, after);
    for (const [key, bytes] of page.entries) saved.set((after = key), decodeTableRow(bytes));
    done = page.done;
  }
  // A node that is configured for DynamoDB's requests need not make the first of them poll for the engine.
  const { ttlDelayMs } = config;
  const code = ttlDelayMs === undefined ? undefined : await dynamoDbCode();
  Object.assign(disk, { lendTableRow, decodeTableRow });
  node.addTables(MemberTables, saved);
  if (archive !== undefined) node.tables!.archive = archive;
  if (code !== undefined) node.tables!.dynamoDb = code.withTtlDelay(code.engine, ttlDelayMs!);
  return new TablesWatch(node, archive);
}
