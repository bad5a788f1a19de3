/** Reads DynamoDB's replies to the requests of `typed-requests.ts` as the results that a plain table would give. */

import type { FoundItem, TableFailure, TableResult } from "../../core/tables/table-request.ts";
import { type Reply, type Request, tablesOf } from "./table-requests.ts";
import { type TypedJson, plainItem } from "./typed-values.ts";

interface Body {
  readonly __type?: string;
  readonly message?: string;
  readonly Message?: string;
  readonly Item?: TypedJson;
  readonly Attributes?: TypedJson;
  readonly Items?: readonly TypedJson[];
  readonly Responses?: readonly { readonly Item?: TypedJson }[];
  readonly LastEvaluatedKey?: TypedJson;
  readonly TableNames?: readonly string[];
  readonly CancellationReasons?: readonly { readonly Code: string }[];
}

/** DynamoDB's items have no version. */
const found = (item: TypedJson | undefined): FoundItem => ({
  version: 0,
  text: item && JSON.stringify(plainItem(item)),
});

export function replyOf(request: Request, result: TableResult): Reply {
  if (result.outcome !== "dynamodb" || request.kind === "dynamodb-read") return result;
  const { isError, report } = result;
  if (result.body === undefined) return { outcome: "bare", isError, report };
  const body = JSON.parse(result.body) as Body;
  const type = body.__type?.split("#")[1];
  if (type === "ConditionalCheckFailedException")
    return { outcome: "written", failed: 0, items: [found(body.Item)], report };
  const failed = body.CancellationReasons?.findIndex(({ Code }) => Code === "ConditionalCheckFailed") ?? -1;
  if (failed >= 0) return { outcome: "written", failed, items: [], report };
  if (isError)
    return { outcome: "failed", failure: failureOf(request, `${type}: ${body.message ?? body.Message}`), report };
  if (request.kind === "tables")
    return { outcome: "tables", tables: body.TableNames!.map((name) => ({ name, typed: true })), report };
  if (request.kind === "get")
    return { outcome: "read", items: (body.Responses ?? [body]).map(({ Item }) => found(Item)), report };
  if (request.kind === "query" || request.kind === "scan") {
    const next = body.LastEvaluatedKey && JSON.stringify(body.LastEvaluatedKey);
    return { outcome: "read", items: body.Items!.map(found), next, report };
  }
  const isUpdate = request.kind === "write" && request.writes.length === 1 && request.writes[0]!.kind === "update";
  const refused = request.kind === "batch" ? [] : undefined;
  return { outcome: "written", items: isUpdate ? [found(body.Attributes)] : [], refused, report };
}

/** UpdateTable also uses ResourceNotFoundException for an index that does not exist. */
function failureOf(request: Request, fault: string): TableFailure {
  const isMissing = fault.startsWith("ResourceNotFoundException") && !/index/i.test(fault);
  return isMissing ? { code: "no-table", table: tablesOf(request)[0]! } : { code: "invalid", fault };
}
