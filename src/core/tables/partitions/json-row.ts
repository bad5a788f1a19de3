/** An internal row that holds one JSON value at a fixed address. */

import type { Shape } from "../../dynamo/protocol/shapes.ts";
import { addressOf } from "../rows/address.ts";
import type { Row } from "../rows/entry.ts";
import { parsed } from "../group-message.ts";

export class JsonRow<Value> {
  readonly address: string;
  readonly #shape: Shape<Value>;
  /** A cache, because every request needs these values. */
  readonly #parsed = new WeakMap<Row, Value | undefined>();

  constructor(name: string, shape: Shape<Value>) {
    // "#" is not a valid name for an application's table, so this address cannot collide.
    this.address = addressOf("#", [name]);
    this.#shape = shape;
  }

  /** `pending` holds the leader's uncommitted rows. */
  in(rows: { get(address: string): Row | undefined }, pending?: ReadonlyMap<string, Row>): Value | undefined {
    return this.of(pending?.get(this.address) ?? rows.get(this.address));
  }

  of(row: Row | undefined): Value | undefined {
    if (row !== undefined && !this.#parsed.has(row)) this.#parsed.set(row, parsed(this.#shape, row[1]));
    return row && this.#parsed.get(row);
  }

  /** The shape fixes the order of the fields, so that equal values have equal texts. */
  row(value: Value, version: number): Row {
    return [this.address, JSON.stringify(this.#shape(value, [])), version, 0];
  }
}
