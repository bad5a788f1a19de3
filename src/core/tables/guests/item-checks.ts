/**
 * Runs the application's checks (`extensions/access/value-checks.ts`) on a guest's writes to tables. Only the leader
 * knows the items that an update or a transaction produces. The guest's member therefore adds the writer to the
 * request, and the leader runs the checks in the step in which it evaluates the request.
 */

import { utf8Encode } from "../../../base/bytes.ts";
import type { Rights } from "../../extensions/access/rights.ts";
import { type ValueChecks, hasCheck, requiresCheck } from "../../extensions/access/value-checks.ts";
import type { Millis } from "../../dynamo/protocol/identifiers.ts";
import { ownWrites } from "../partitions/transaction-rows.ts";
import { decide } from "../plain/item.ts";
import { type WritesRequest, writesItems } from "../request-kinds.ts";
import { parseAddress } from "../rows/address.ts";
import type { Row } from "../rows/entry.ts";
import { Refused } from "../rows/refused.ts";
import type { RowView } from "../rows/row-view.ts";
import type { TableDenial, TableRequest } from "../table-request.ts";

/** Replaces any writer that the guest has supplied. */
export function withWriter(request: TableRequest, { terms }: Rights, checks: ValueChecks | undefined): TableRequest {
  if (!writesItems(request)) return request;
  const { person, role, scopes, definition } = terms;
  const tables = new Set(request.writes.flatMap(({ kind, table }) => (kind === "check" ? [] : [table])));
  const checked = [...tables].filter((table) => hasCheck(checks, table) || requiresCheck(definition, table));
  return { ...request, writer: checked.length === 0 ? undefined : { person, role, scopes, checked } };
}

/** `index` is that of the entry which the request would get. One refused write refuses a whole batch. */
export function checkDenial(
  request: WritesRequest,
  checks: ValueChecks | undefined,
  { index, view, wall }: { readonly index: number; readonly view: RowView; readonly wall: Millis },
): TableDenial | undefined {
  const { checked, ...writer } = request.writer!;
  let rows: Row[];
  try {
    ({ rows } = decide(ownWrites(request), index, view, wall, request.kind === "batch"));
  } catch (error) {
    // The evaluation rejects the request for the same reason, and logs that.
    if (error instanceof Refused) return undefined;
    throw error;
  }
  for (const [address, text, version] of rows) {
    const { table: name, key } = parseAddress(address);
    if (version !== index || !checked.includes(name)) continue;
    if (!hasCheck(checks, name)) return { why: "unchecked", target: name };
    const before = view.at(address)?.[1] ?? null;
    const values = { value: text === null ? null : utf8Encode(text), replaced: before ? [utf8Encode(before)] : [] };
    const issues = checks.issuesOf({ name, isTable: true, key: key.join("/"), writer, wall, kept: [], ...values });
    if (issues !== undefined) return { why: "invalid", target: `${name}/${key[0]}`, issues };
  }
  return undefined;
}
