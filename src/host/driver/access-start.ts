/**
 * Adds the gate to a member, together with the access list from its disk. A driver loads this file when a caller, a
 * guest or another member first needs it, or at startup if the disk has an access list.
 */

import { StorageError } from "../../base/errors.ts";
import { MemberAccess } from "../../core/member-access.ts";
import type { MemberNode } from "../../core/node.ts";
import { decodeTableRow, lendTableRow } from "./table-row.ts";
import type { NodeDisk } from "./node-disk.ts";

/** A row that is corrupt or cannot be read is left out, and the node counts its partition again. */
export async function readUsage(disk: NodeDisk): Promise<Map<number, string>> {
  const rows = new Map<number, string>();
  for (let after: string | undefined, done = false; !done;) {
    const page = await disk.usageRows(after).catch(() => ({ entries: [], done: true }));
    for (const [key, bytes] of page.entries) rows.set(Number((after = key).split("/")[1]), decodeTableRow(bytes) ?? "");
    done = page.done;
  }
  return rows;
}

/** Returns an error to report if the stored list is corrupt. The node then starts with an empty list. */
export function startAccess(node: MemberNode, disk: NodeDisk, usage: ReadonlyMap<number, string>): Error | undefined {
  // The list is stored like a table row: as a string with a checksum.
  const saved = disk.accessRow && (decodeTableRow(disk.accessRow) ?? "");
  disk.lendTableRow = lendTableRow;
  node.addAccess(MemberAccess, saved, usage);
  if (saved !== "") return undefined;
  return new StorageError(
    "This node's copy of the roles and revocations is corrupt. Keys and tables are not affected. The node copies the " +
      "list from another member. If there is none, repeat your revocations, and then set the roles again.",
  );
}
