/**
 * Checks the column "limit" of `docs/limits.md` against the code. Most limits are private to their module, so they are
 * read from the source text.
 */

import { runInNewContext } from "node:vm";
import { expect, test } from "vitest";
import { mailboxLimits } from "../../src/host/mailbox/mailbox-limits.ts";
import { limitsOf } from "../../src/core/extensions/access/role.ts";
import { linkBudget } from "../../src/core/extensions/overlay/neighbours.ts";
import { defaultConfig as config, defaultParameters, storeDefaults } from "../../src/core/dynamo/protocol/config.ts";
import { CHANNEL_BYTES_MAX, SIBLING_BYTES_MAX } from "../../src/base/limits.ts";
import { MERGED_VALUE_BYTES_MAX } from "../../src/core/dynamo/protocol/identifiers.ts";
import { BUCKETS_MAX } from "../../src/core/dynamo/membership/buckets.ts";
import { textOf } from "./page-snippets.ts";

/** The values of constants or properties in a file, each of which must be a simple arithmetic expression. */
function from(file: string, ...names: string[]): number[] {
  const text = textOf(`${file.startsWith("signaling/") ? "" : "src/"}${file}.ts`);
  return names.map((name) => {
    const expression = new RegExp(String.raw`\b${name}(?: =|:) ([\dA-Z_ *+-]+)[;,}]`).exec(text)?.[1];
    if (expression === undefined) throw new Error(`${file}.ts does not define ${name}. Update this test.`);
    return runInNewContext(expression, { BUCKETS_MAX, CHANNEL_BYTES_MAX }) as number;
  });
}

const role = limitsOf({});
const identifiers = (...names: string[]) => from("core/dynamo/protocol/identifiers", ...names);
const tables = (...names: string[]) => from("core/tables/table-request", ...names);
const dynamodb = (file: string, ...names: string[]) => from(`core/dynamodb/${file}`, ...names);
const [work = 0, itemWork = 0] = dynamodb("reading/page", "WORK_MAX", "ITEM_WORK");

/** For each row of the page, the numbers that it must state, in order. */
const LIMITS: Readonly<Record<string, readonly (number | readonly number[])[]>> = {
  key: identifiers("KEY_BYTES_MAX"),
  value: identifiers("VALUE_BYTES_MAX"),
  "levels of a value": from("client/store/json", "VALUE_DEPTH_MAX"),
  "an update that shrinks a merged value": [MERGED_VALUE_BYTES_MAX],
  "remembered [conversions](schemas.md#conversions)": from("client/store/conversions", "KEYS_MAX", "READINGS_MAX"),
  "siblings that a put may leave": [
    from("base/limits", "SIBLINGS_MAX"),
    SIBLING_BYTES_MAX.member,
    SIBLING_BYTES_MAX.guest,
  ],
  "a message between nodes": from("base/limits", "LARGE_MESSAGE_BYTES_MAX"),
  "entries in a key's clock": identifiers("CLOCK_ENTRIES_MAX"),
  "buckets with settings": [BUCKETS_MAX],
  "a list's `limit`": from("client/store/call-options", "LIST_MAX"),
  "live values and lists of a store": [config.followedMax],
  "rejected writes that a [collection](queries.md) keeps": from(
    "client/bindings/tanstack/refused-rows",
    "REJECTED_MAX",
  ),
  "requests in flight at a node": [config.requestsMax],

  cache: from("client/offline/shared-records", "records", "bytes"),
  "acknowledged writes kept for a restore": from(
    "client/offline/receipt-trimming",
    "RECEIPTS_MS",
    "RECEIPTS_BYTES_MAX",
  ),
  "earlier writes to the same keys, kept for [checks](checks.md#after-a-restore)": [
    from("client/offline/receipt-trimming", "RECEIPTS_MS", "STEPS_BYTES_MAX"),
    from("client/offline/receipt-steps", "STEPS_MAX"),
  ],
  "retries of writes that are refused after a restore": from(
    "client/offline/restore-retries",
    "RETRIED_MS",
    "BYTES_PER_MS",
  ),
  outbox: from("client/offline/outbox", "OUTBOX_ROWS_MAX", "OUTBOX_BYTES_MAX"),
  "keys whose writes too few nodes have stored, such as only this device's replicas": from(
    "client/offline/outbox",
    "STORED_ROWS_MAX",
  ),
  "unsent edits of one key": from("client/offline/outbox", "STEPS_MAX"),
  "functions of unsent updates, in a page's memory": from("client/offline/folded-updates", "FOLDED_BYTES_MAX"),
  "updates whose `operation` id the device remembers across reloads": from(
    "client/offline/named-updates",
    "NAMED_UPDATES_MAX",
  ),
  "files on the device": from("client/offline/device-files", "FILES_MAX", "FILES_BYTES_MAX"),
  file: from("client/files/formats", "FILE_BYTES_MAX"),
  "file name": from("client/files/file-calls", "NAME_BYTES_MAX"),

  message: [CHANNEL_BYTES_MAX],
  "messages on one channel": from("client/store/channels", "PER_SECOND", "BURST"),
  "messages from one node": from("core/extensions/channels/channel-router", "PER_SECOND", "BURST"),
  "presence state": from("client/bindings/presence/room", "STATE_BYTES_MAX"),
  "others in a presence room": from("client/bindings/presence/peers", "OTHERS_MAX"),
  "parts of a stored Yjs document": from("client/bindings/yjs/stored-document", "PARTS_MAX", "PART_BYTES"),

  "`valueBytes`": [role.valueBytes],
  "`requestsPerSecond`": [role.requestsPerSecond],
  "`bytesPerSecond`": [role.bytesPerSecond],
  "bytes that a guest reads": from("core/extensions/access/guest-rates", "READ_BYTES_PER_REQUEST"),
  "`follows`": [role.follows],
  "`links`": [role.links],
  "all persons of one grant": from("core/extensions/access/guest-rates", "GRANT_FACTOR"),
  "issues of a refused write": from("core/extensions/access/check-issues", "ISSUES_MAX"),
  roles: from("core/extensions/access/access-list", "ROLES_MAX"),
  "patterns in one list of a role": from("core/extensions/access/role", "PATTERNS_MAX"),
  "scopes of a grant": from("host/wire/grant", "SCOPES_MAX", "SCOPE_BYTES_MAX"),
  "stored scopes of a user": from("core/extensions/access/user-record", "USER_SCOPES_MAX"),
  revocations: from("core/extensions/access/access-list", "REVOCATIONS_MAX"),
  "a guest's table requests in flight": from(
    "core/tables/guests/guest-requests",
    "IN_FLIGHT_PER_PERSON_MAX",
    "IN_FLIGHT_MAX",
  ),
  "guests' entries in a key's clock": from(
    "core/extensions/access/claims",
    "PERSON_CLOCK_ENTRIES_MAX",
    "GUEST_CLOCK_ENTRIES_MAX",
  ),

  "all unpartitioned tables together, and each partition": [
    from("core/tables/raft/public-terms", "GROUP_BYTES_MAX"),
    from("core/tables/raft/public-terms", "SERVERS_BYTES_MAX"),
  ],
  "plain tables": tables("TABLES_MAX", "INDEXES_MAX"),
  item: tables("ITEM_BYTES_MAX", "ITEM_DEPTH_MAX"),
  "item's key": tables("TABLE_KEY_BYTES_MAX"),
  transaction: tables("TRANSACTION_ITEMS_MAX", "PAGE_BYTES_MAX"),
  batch: tables("BATCH_ITEMS_MAX", "PAGE_BYTES_MAX"),
  "page of a query or scan": tables("PAGE_ITEMS_MAX", "PAGE_BYTES_MAX"),
  partitions: from("core/tables/partitions/partition-request", "PARTITIONS_MAX", "GROUPS_MAX"),
  "log of changes": from("core/tables/raft/log", "LOG_WEIGHT_MAX"),
  "log of a log replica": [config.logReplicaBytesMax],
  "remembered operation ids": [config.tableOperationsMax],

  "DynamoDB tables": [
    dynamodb("catalog/create-table", "TYPED_TABLES_MAX"),
    dynamodb("catalog/key-schema", "GLOBAL_INDEXES_MAX", "LOCAL_INDEXES_MAX"),
    dynamodb("catalog/tags", "TAGS_MAX"),
  ],
  "item of a DynamoDB table": [
    dynamodb("values/attribute-value", "TYPED_ITEM_BYTES_MAX", "VALUE_DEPTH_MAX"),
    dynamodb("message-size", "ITEM_LENGTH_MAX"),
  ],
  expression: dynamodb("expressions/limits", "EXPRESSION_BYTES_MAX", "OPERATORS_MAX"),
  "values of `IN`": dynamodb("expressions/limits", "IN_OPERANDS_MAX"),
  "page of `Query` or `Scan`": [dynamodb("reading/page", "READ_BYTES_MAX"), work / itemWork],
  "`BatchWriteItem`": dynamodb("items/batch-write", "WRITES_MAX"),
  "`BatchGetItem`": dynamodb("items/batch-get", "KEYS_MAX"),
  "`TransactWriteItems`": dynamodb("items/transaction", "max", "TRANSACTION_BYTES_MAX"),
  "request or response": tables("DYNAMODB_BYTES_MAX"),
  "PartiQL statement": [
    dynamodb("partiql/tokens", "STATEMENT_LENGTH_MAX"),
    dynamodb("partiql/where-keys", "BRANCHES_MAX"),
  ],
  "parameters of an expression or statement": dynamodb("expressions/limits", "SUBSTITUTIONS_BYTES_MAX"),
  "PartiQL statements in one request": [
    dynamodb("partiql/execute-batch", "STATEMENTS_MAX"),
    dynamodb("partiql/outline", "STATEMENTS_MAX"),
  ],
  "records of all streams": [
    from("core/tables/serving/stream-upkeep", "RECORD_BYTES_MAX"),
    dynamodb("streams/stream", "KEPT_MS"),
  ],
  "streams that have ended": dynamodb("streams/stream", "CLOSED_MAX"),

  members: identifiers("MEMBERS_MAX"),
  "members in a full mesh": [linkBudget(config.linksMax) + 1],
  "links of a tab": [config.linksMax, config.lightPeersMax],
  "tabs of one browser without a server": from("host/wire/room-messages", "ROOM_MEMBERS_MAX"),
  "partitions of the ring": [defaultParameters.partitions, identifiers("PARTITIONS_MAX")],
  "hints that a node keeps for others": [config.hintsMax],
  "[copies on every member](absent-devices.md)": [
    storeDefaults.copyBytesMax,
    ...from("core/extensions/copies/copy-budget", "WHOLE_MEMBERS_MAX"),
  ],
  "remembered dormant members": [config.dormantMax],
  "remembered departures": identifiers("DEPARTED_MAX"),

  "tabs and guests of the server's cluster": from("server/connection-limits", "DEFAULT_MAX", "DEFAULT_MIN"),
  "tabs of another cluster": from("signaling/rooms/admission", "foreignRoomMax"),
  "strangers that are introduced to a cluster's tabs": from("signaling/rooms/admission", "listedStrangersMax"),
  clusters: from("signaling/rooms/admission", "roomsMax"),
  "lists and live values of all guests": from("server/connection-limits", "FOLLOWS_PER_GUEST"),
  "memory for guests' lists": [],
  "bucket data": from("server/storage/data-limit", "DATA_BYTES_MAX"),
  "[the mailbox](mailbox.md#limits)": Object.values(mailboxLimits(true)),
  "relayed traffic of one tab": from("signaling/limits", "relayedBytesPerSecond"),

  "a file of [`exportJson` and `importJson`](boards.md#export-to-json)": from(
    "client/json/json-format",
    "FILE_BYTES_MAX",
  ),
  "history of buckets at one node": [config.historyBytesMax],
  "exports of tables at one time": from("core/tables/serving/export-snapshots", "SNAPSHOTS_MAX"),
  "DynamoDB backups on one server": from("server/table-history/backup-operations", "BACKUPS_MAX"),
};

const UNITS: Readonly<Record<string, number>> = {
  KiB: 2 ** 10,
  MiB: 2 ** 20,
  GiB: 2 ** 30,
  hours: 3_600_000,
  days: 86_400_000,
};

const numbersIn = (cell: string): number[] =>
  [...cell.matchAll(/(\d+(?:,\d{3})*)(?: (\w+))?/g)].map(
    ([, digits = "", unit = ""]) => Number(digits.replaceAll(",", "")) * (UNITS[unit] ?? 1),
  );

test("every row of docs/limits.md states the numbers that the code has, and no row is unchecked", () => {
  const stated = [...textOf("docs/limits.md").matchAll(/^\| (.+?) \| (.+?) \|/gm)]
    .filter(([, what]) => what !== "what")
    .map(([, what, limit = ""]) => [what, numbersIn(limit)]);
  expect(stated).toEqual(Object.entries(LIMITS).map(([what, numbers]) => [what, numbers.flat()]));
});
