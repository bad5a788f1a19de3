/** Runs requests through the engine on one `Rows`, as a leader would that commits every entry at once. */

import { remainsOfDropped } from "../../tables/plain/drop.ts";
import { entryOf } from "../../tables/serving/dynamodb-engine.ts";
import { surplusRecords } from "../../tables/serving/stream-upkeep.ts";
import type { Entry, Row } from "../../tables/rows/entry.ts";
import { viewOf } from "../../tables/rows/row-view.ts";
import { Rows } from "../../tables/rows/rows.ts";
import type { DynamoDbReply } from "../../tables/table-request.ts";
import { engine, requestIn } from "../engine.ts";
import { isPartiQl, outlineOf } from "../partiql/outline.ts";

const READ_ACTION = /^(Get|BatchGet|TransactGet|Query|Scan|Describe|List)/;

type Response = Record<string, unknown>;

export class LocalEngine {
  readonly rows = new Rows(1);
  /** The leader's wall clock. Tests advance it. */
  wall = 1_800_000_000_000;
  /** The log entry of the last write. */
  lastEntry: Entry | undefined;
  #index = 0;

  /** Returns the response. An error is thrown with the message "Type: message". */
  call(action: string, request: object): Response {
    const { isError, body } = this.send(action, JSON.stringify(request));
    if (!isError) return JSON.parse(body) as Response;
    const { type, message } = errorIn(body);
    throw new Error(`${type}: ${message}`);
  }

  /** Returns the error of a request that must fail: its `type` without the namespace, and its other members. */
  errorOf(action: string, request: object): Response & { type: string; message: string } {
    const { isError, body } = this.send(action, JSON.stringify(request));
    if (!isError) throw new Error(`${action} succeeded: ${body.slice(0, 200)}`);
    return errorIn(body);
  }

  send(action: string, body: string): DynamoDbReply {
    const { rows, wall } = this;
    const expired = [...rows.expiredAt(wall).map(([address]) => address), ...engine.expired(rows, wall)];
    this.#delete([...expired, ...surplusRecords(rows)], true);
    if (isRead(action, body)) return engine.read({ action, body }, { rows, wall });
    const result = engine.write({ action, body }, { view: viewOf(rows), index: ++this.#index, wall });
    this.lastEntry = { term: 1, wall, ...entryOf(result) };
    rows.apply(this.#index, this.lastEntry);
    if (action === "DeleteTable") this.#delete(remainsOfDropped(viewOf(rows)));
    return result.reply;
  }

  /** Creates an on-demand table. `keys` gives the partition key and any sort key, as in `{ pk: "S", sk: "N" }`. */
  createTable(name: string, keys: Readonly<Record<string, string>>, more: object = {}): Response {
    return this.call("CreateTable", {
      TableName: name,
      KeySchema: keySchema(...Object.keys(keys)),
      AttributeDefinitions: attributeDefinitions(keys),
      BillingMode: "PAY_PER_REQUEST",
      ...more,
    });
  }

  #delete(addresses: readonly string[], isExpiry = false): void {
    const index = ++this.#index;
    const { wall } = this;
    const deletes = addresses.map((address): Row => [address, null, index, 0]);
    const rows = engine.withRecords(deletes, { view: viewOf(this.rows), index, wall }, { isExpiry });
    this.rows.apply(index, { term: 1, wall, rows });
  }
}

function isRead(action: string, body: string): boolean {
  try {
    return isPartiQl(action) ? !outlineOf(action, requestIn(body)).isWrite : READ_ACTION.test(action);
  } catch {
    return true;
  }
}

export const keySchema = (...names: string[]): object[] =>
  names.map((name, place) => ({ AttributeName: name, KeyType: place === 0 ? "HASH" : "RANGE" }));

export const attributeDefinitions = (types: Readonly<Record<string, string>>): object[] =>
  Object.entries(types).map(([name, type]) => ({ AttributeName: name, AttributeType: type }));

function errorIn(body: string): Response & { type: string; message: string } {
  const { __type, Message, message, ...rest } = JSON.parse(body) as {
    __type: string;
    Message?: string;
    message: string;
  };
  return { type: __type.slice(__type.indexOf("#") + 1), message: Message ?? message, ...rest };
}
