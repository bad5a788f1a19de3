/**
 * Performs calls: operations that can be run against both a bucket and a table. A call to a bucket is a get, followed
 * for a write by a put with the context of that get, as in `store.update`. A call to the table is a single request; the
 * first call also defines the table.
 *
 * The lab imports the table code only through this file, so a page without calls does not load that code.
 */

import type { Key, Millis, NodeId } from "../../../../src/core/dynamo/protocol/identifiers.ts";
import type { ClientResult } from "../../../../src/core/dynamo/protocol/message.ts";
import type { Clock } from "../../../../src/core/dynamo/replica/dvvset.ts";
import { LightClient } from "../../../../src/core/light-client.ts";
import { DynamoNode } from "../../../../src/core/dynamo-node.ts";
import type { NodeOptions } from "../../../../src/core/node.ts";
import type { TableRequest, TableResult } from "../../../../src/core/tables/table-request.ts";
import { Tables } from "../../../../src/core/tables/tables.ts";
import type { SimulatedNode } from "../../../../src/sim/world/simulator-options.ts";
import { textOf } from "../trace/tracer.ts";
import { type CallAction, describeAct, isWriteCall } from "../worlds/actions.ts";
import type { Answer } from "../worlds/load-generator.ts";
import type { SimulationObserver } from "../worlds/simulation-observer.ts";
import type { CallAnswer } from "../worlds/world.ts";
import { TableTraffic } from "./table-traffic.ts";

/** The table that calls use. Its items are `{ key, value }`. */
const TABLE = "lab";
const CALL_TIMEOUT_MS: Millis = 8_000;

export interface CallEnvironment {
  readonly watch: SimulationObserver;
  get(node: NodeId, key: Key, r: number | undefined, answer: Answer): void;
  put(node: NodeId, key: Key, value: string, context: Clock, answer: Answer): void;
}

type Answered = (answer: CallAnswer) => void;

export class Calls {
  readonly traffic: TableTraffic;
  readonly #env: CallEnvironment;
  #calls = 0;
  #isDefined = false;

  constructor(env: CallEnvironment) {
    this.#env = env;
    this.traffic = new TableTraffic(env.watch);
  }

  static makeNode(options: NodeOptions, light: boolean): SimulatedNode {
    if (!light) return new DynamoNode(options);
    const client = new LightClient(options);
    client.addTables(Tables, new Map());
    return client;
  }

  perform(node: NodeId, act: CallAction): void {
    const { recorder } = this.#env.watch;
    const call = ++this.#calls;
    const about = { key: act.key as Key, request: undefined };
    recorder.record(node, { ...about, label: describeAct(act), event: { what: "called", call, act } });
    const answered: Answered = (answer) => {
      const values = answer.values.map((value) => ` ${value ?? "(deleted)"}`).join("");
      const label = `= ${act.store}: ${answer.outcome}${answer.why === undefined ? values : ` (${answer.why})`}`;
      recorder.record(node, { ...about, label, event: { what: "call-answered", call, act, ...answer } });
    };
    if (act.store === "bucket") this.#callBucket(node, act, answered);
    else this.#callTable(node, act, call, answered);
  }

  #callBucket(node: NodeId, act: CallAction, answered: Answered): void {
    const key = act.key as Key;
    this.#env.get(node, key, act.how === "read-any" ? 1 : undefined, (got) => {
      if (got?.outcome !== "got") return answered(bucketFailure(got));
      const values = got.set.siblings.map(({ value }) => textOf(value));
      if (!isWriteCall(act)) return answered({ outcome: "read", values });
      if (act.how === "write-if-absent" && values.some((value) => value !== undefined))
        return answered({ outcome: "taken", values });
      this.#env.put(node, key, act.value, got.set.clock, (put) =>
        answered(put?.outcome === "put" ? { outcome: "written", values } : bucketFailure(put)),
      );
    });
  }

  #callTable(node: NodeId, act: CallAction, call: number, answered: Answered): void {
    const { simulator } = this.#env.watch;
    const ask = (): unknown =>
      simulator.table(node, askOf(act, operationOf(2 * call)), CALL_TIMEOUT_MS, (result) =>
        answered(tableAnswer(result)),
      );
    if (this.#isDefined) return void ask();
    const operation = operationOf(2 * call + 1);
    const define: TableRequest = { kind: "define", table: TABLE, settings: { partition: "key" }, operation };
    simulator.table(node, define, CALL_TIMEOUT_MS, (result) => {
      if (result?.outcome !== "written") return answered({ ...tableAnswer(result), mayTakeEffect: false });
      this.#isDefined = true;
      ask();
    });
  }
}

const operationOf = (number: number): string => number.toString(16).padStart(32, "0");

function askOf(act: CallAction, operation: string): TableRequest {
  const { key, value, how } = act;
  if (!isWriteCall(act)) return { kind: "get", keys: [{ table: TABLE, key: { key } }], isEventual: how === "read-any" };
  const condition = how === "write-if-absent" ? "absent" : undefined;
  return { kind: "write", writes: [{ table: TABLE, kind: "put", item: { key, value }, condition }], operation };
}

function bucketFailure(result: ClientResult | undefined): CallAnswer {
  return { outcome: "refused", values: [], why: result?.outcome === "failed" ? result.failure.code : "ended" };
}

function tableAnswer(result: TableResult | undefined): CallAnswer {
  if (result?.outcome === "failed") {
    const { failure } = result;
    const lacks = failure.code === "no-majority" && { votes: failure, mayTakeEffect: failure.mayTakeEffect };
    return { outcome: "refused", values: [], why: failure.code, ...lacks };
  }
  if (result?.outcome !== "read" && result?.outcome !== "written")
    return { outcome: "refused", values: [], why: "ended" };
  const { items, report } = result;
  if (result.outcome === "written" && result.failed === undefined) return { outcome: "written", values: [], report };
  const values = items.flatMap(({ text }) =>
    text === undefined ? [] : [(JSON.parse(text) as { value: string }).value],
  );
  return { outcome: result.outcome === "read" ? "read" : "taken", values, report };
}
