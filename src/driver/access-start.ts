/**
 * Adds the gate to a member, together with the access list from its disk. A driver loads this file when a caller, a
 * guest or another member first needs it, or at startup if the disk has an access list.
 */

import { StorageError } from "../base/errors.ts";
import { MemberAccess } from "../core/member-access.ts";
import type { MemberNode } from "../core/node.ts";
import { decodeTableRow, encodeTableRow } from "./table-row.ts";
import type { NodeDisk } from "./node-disk.ts";

/** Returns an error to report if the stored list is corrupt. The node then starts with an empty list. */
export function startAccess(node: MemberNode, disk: NodeDisk): Error | undefined {
  // The list is stored like a table row: as a string with a checksum.
  const saved = disk.accessRow && (decodeTableRow(disk.accessRow) ?? "");
  disk.encodeTableRow = encodeTableRow;
  node.addAccess(MemberAccess, saved);
  if (saved !== "") return undefined;
  return new StorageError(
    "This node's copy of the roles and revocations is corrupt. Keys and tables are not affected. The node copies the " +
      "list from another member. If there is none, repeat your revocations, and then set the roles again.",
  );
}
