/**
 * The clients of the workload "servers", and its checker. They write new values and read them back, in a
 * bucket and in each table. Every request must succeed at its first attempt, within the default timeout, unless the
 * server that was asked goes down itself. A table write must be flushed on two disks when it is acknowledged.
 */

import type { Prng } from "../../base/prng.ts";
import type { ClientResult } from "../../core/dynamo/protocol/message.ts";
import type { Key, Millis, NodeId, OperationId } from "../../core/dynamo/protocol/identifiers.ts";
import type { TableRequest, TableResult } from "../../core/tables/table-request.ts";
import { InvariantViolation } from "../checkers/invariant.ts";
import type { ServerCluster } from "./server-cluster.ts";

export const TABLES = { plain: {}, split: { partitions: { splitAtBytes: 1_500, max: 2 } } };
const PAUSE_MS_MAX = 500;
const QUORUM_MS = 2_000;

type Answer<Result> = (result: Result | undefined) => void;
type Send<Result> = (node: NodeId, answer: Answer<Result>) => void;
type BucketAttempt = (
  node: NodeId,
  quorum: number | undefined,
  timeoutMs: Millis | undefined,
  answer: Answer<ClientResult>,
) => void;

interface Call {
  readonly node: NodeId;
  readonly at: Millis;
}

export class ServerCallers {
  /** The acknowledged table writes. */
  readonly written: { readonly table: string; readonly key: { readonly id: string } }[] = [];
  servedMsMax = 0;
  readonly #cluster: ServerCluster;
  readonly #prng: Prng;
  readonly #open = new Set<Call>();
  #up: readonly NodeId[] = [];

  constructor(cluster: ServerCluster, prng: Prng) {
    this.#cluster = cluster;
    this.#prng = prng;
    this.#tick();
  }

  /** Sends requests to these servers from now on, and abandons those at the others. */
  use(up: readonly NodeId[]): void {
    this.#up = up;
    for (const call of this.#open) if (!up.includes(call.node)) this.#open.delete(call);
  }

  /** Waits for the requests that are open now. */
  drain(): void {
    const calls = [...this.#open];
    this.#cluster.until("all requests are answered", () => !calls.some((call) => this.#open.has(call)));
  }

  pause(): void {
    this.#up = [];
    this.drain();
  }

  checkWritten(node: NodeId): void {
    for (const key of this.written) checkFound(key, this.#cluster.ask(node, getOf(key)));
  }

  #tick(): void {
    this.#cluster.simulator.after(1 + this.#prng.below(PAUSE_MS_MAX), () => this.#tick());
    const table = this.#prng.pick([undefined, ...Object.keys(TABLES)]);
    if (table === undefined) this.#useBucket();
    else this.#useTable(table);
  }

  #useBucket(): void {
    const { simulator } = this.#cluster;
    const operation = this.#cluster.operation() as OperationId;
    const key = `carts/${Number(operation)}` as Key;
    const write = { value: Uint8Array.of(1), context: [], operation, at: simulator.now };
    const put = this.#kept((node, w, timeoutMs, answer) =>
      simulator.put(node, key, { ...write, w }, { timeoutMs }, answer),
    );
    const get = this.#kept((node, r, timeoutMs, answer) => simulator.get(node, key, { r, timeoutMs }, answer));
    this.#call(`a put of ${key}`, put, () => this.#call(`a get of ${key}`, get));
  }

  /**
   * Tries the default quorum and then one node, like a default bucket (`client/offline/kept-requests.ts`). Only a
   * cluster with a log replica, which holds no bucket data, may need that. Three full servers must reach the quorum.
   */
  #kept(attempt: BucketAttempt): Send<ClientResult> {
    const { simulator } = this.#cluster;
    if (!simulator.nodes.some((node) => simulator.configOf(node).tableLogOnly))
      return (node, answer) => attempt(node, undefined, undefined, answer);
    return (node, answer) =>
      attempt(node, undefined, QUORUM_MS, (result) => {
        if (result?.outcome !== "failed" || result.failure.code !== "quorum") return answer(result);
        simulator.after(0, () =>
          simulator.running.includes(node) ? attempt(node, 1, undefined, answer) : answer(undefined),
        );
      });
  }

  #useTable(table: string): void {
    const operation = this.#cluster.operation();
    const item = { id: `<${Number(operation)}>` };
    this.#ask({ kind: "write", writes: [{ table, kind: "put", item }], operation }, () => {
      const disks = this.#cluster.disksWith(item.id).length;
      if (disks < 2)
        throw new InvariantViolation("durable-before-ack", `${table} ${item.id} is on ${disks} of the disks`);
      this.written.push({ table, key: item });
      const key = this.#prng.pick(this.written.slice(-8))!;
      this.#ask(getOf(key), (result) => checkFound(key, result));
    });
  }

  #ask(request: TableRequest, then: (result: TableResult) => void): void {
    const { simulator } = this.#cluster;
    this.#call(JSON.stringify(request), (node, answer) => simulator.table(node, request, undefined, answer), then);
  }

  #call<Result extends TableResult | ClientResult>(
    what: string,
    send: Send<Result>,
    then?: (result: Result) => void,
  ): void {
    const { simulator } = this.#cluster;
    // A reply arrives in the middle of a step, where no request can begin.
    simulator.after(0, () => {
      if (this.#up.length === 0) return;
      const call = { node: this.#prng.pick(this.#up)!, at: simulator.now };
      this.#open.add(call);
      send(call.node, (result) => {
        const [isAwaited, ms] = [this.#open.delete(call), simulator.now - call.at];
        if (isAwaited) this.servedMsMax = Math.max(this.servedMsMax, ms);
        if (result !== undefined && result.outcome !== "failed") return then?.(result);
        const where = `at ${simulator.nameOf(call.node)} after ${ms} ms`;
        if (isAwaited) throw new InvariantViolation("served", `${what} fails ${where}: ${JSON.stringify(result)}`);
      });
    });
  }
}

type Written = ServerCallers["written"][number];

const getOf = (key: Written): TableRequest => ({ kind: "get", keys: [key], isEventual: false });

function checkFound({ table, key }: Written, result: TableResult): void {
  if (result.outcome !== "read" || result.items[0]?.text !== JSON.stringify(key))
    throw new InvariantViolation("no-lost-write", `${table} ${key.id} is read as ${JSON.stringify(result)}`);
}
