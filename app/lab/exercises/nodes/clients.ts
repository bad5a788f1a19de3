/** The clients of one history. They send requests, wait for replies, and show the exercise's checks what they see. */

import type { Effect } from "./api.ts";
import type { Cluster } from "./cluster.ts";
import { type Move, derive } from "./plan.ts";
import type { Moment, Observed, Operation, Problem, Report } from "./problem.ts";
import type { Recorder } from "./recorder.ts";

type Mutable = { -readonly [Key in keyof Operation]: Operation[Key] };

/** An attempt that a running node has not answered. */
interface Call {
  readonly operation: Mutable;
  readonly sentAtMs: number;
  /** The offset of the node's clock at that time. */
  readonly offsetMs: number;
}

export class Clients {
  readonly operations: Mutable[] = [];
  readonly reports: Report[] = [];
  calls: Call[] = [];
  /** A hash of the order of all requests, replies and reports. */
  digest = 0;
  readonly #problem: Problem;
  readonly #cluster: Cluster;
  readonly #recorder: Recorder | undefined;
  readonly #attempts = new Map<string, number>();
  #order = 0;

  constructor(problem: Problem, cluster: Cluster, recorder: Recorder | undefined) {
    [this.#problem, this.#cluster, this.#recorder] = [problem, cluster, recorder];
  }

  observed(answered?: Operation, reported?: Report): Observed {
    const { names: nodes, dead, groupOf } = this.#cluster;
    const diskOf = (node: string) => this.#cluster.node(node).process.disk;
    return { nodes, operations: this.operations, reports: this.reports, answered, reported, dead, groupOf, diskOf };
  }

  waitingAt(node: string): number {
    return this.calls.filter(({ operation }) => operation.node === node).length;
  }

  mayAsk(node: string): boolean {
    const { entries, isSequential } = this.#problem;
    if (this.#cluster.node(node).state !== "up" || entries?.includes(node) === false) return false;
    return isSequential !== true || this.waitingAt(node) === 0;
  }

  mayRetry(id: string, node: string): boolean {
    const { retries, entries } = this.#problem;
    const operation = this.operations.find((each) => each.id === id);
    if (operation === undefined || retries === undefined || this.#cluster.node(node).state !== "up") return false;
    return node === operation.node || (retries === "any node" && entries?.includes(node) !== false);
  }

  ask({ id, node, body, isAlone }: Extract<Move, { kind: "request" }>, isFinal: boolean): void {
    const prepared = this.#problem.prepare?.(body, node, this.operations) ?? body;
    if (isAlone === true) this.#cluster.network.alone = node;
    this.operations.push({ id, node, body: prepared, isFinal, sent: this.#moment(id), reply: undefined });
    this.attempt(id, node);
  }

  /** An earlier reply to the request counts as lost. */
  attempt(id: string, name: string): void {
    const cluster = this.#cluster;
    const [node, operation] = [cluster.node(name), this.operations.findLast((each) => each.id === id)!];
    const attempt = (this.#attempts.get(id) ?? 0) + 1;
    this.#attempts.set(id, attempt);
    Object.assign(operation, { node: name, reply: undefined });
    this.calls = this.calls.filter((call) => call.operation !== operation);
    this.calls.push({ operation, sentAtMs: cluster.nowMs, offsetMs: node.offsetMs });
    const label = this.#recorder === undefined ? "" : this.#problem.label(operation.body);
    const cause = {
      kind: "request",
      id,
      label,
      isRetry: attempt > 1,
      isAlone: cluster.network.alone === name,
    } as const;
    cluster.request(node, derive(attempt, id), { id, ...operation.body }, cause);
  }

  onReply(node: string, { id, result }: Extract<Effect, { kind: "reply" }>): void {
    const operation = this.calls.find((call) => call.operation.id === id)?.operation;
    if (operation?.node !== node) return;
    operation.reply = { ...this.#moment(id), result };
    this.#recorder?.reply(id, result);
    this.#cluster.violation ??= this.#problem.check(this.observed(operation));
    this.hangUp(node, id);
  }

  onReport(node: string, { name, args }: Extract<Effect, { kind: "report" }>): void {
    const report = { node, name, args, ...this.#moment(node) };
    this.reports.push(report);
    this.#recorder?.report(report);
    this.#cluster.violation ??= this.#problem.check(this.observed(undefined, report));
  }

  /** Ends one of the node's calls, or all. */
  hangUp(node: string, id?: string): void {
    const cluster = this.#cluster;
    this.calls = this.calls.filter(({ operation }) => operation.node !== node || operation.id !== (id ?? operation.id));
    if (cluster.network.alone !== node) return;
    cluster.network.alone = undefined;
    cluster.disturbedAtMs = cluster.nowMs;
  }

  /** The calls that must be answered if the network stays as it is, the most urgent first. */
  owed(): { readonly call: Call; readonly dueMs: number }[] {
    const [cluster, { timeoutMs }] = [this.#cluster, this.#problem];
    if (cluster.network.muted.length > 0) return [];
    return this.calls.flatMap((call) => {
      const { operation, sentAtMs, offsetMs } = call;
      const fromMs = Math.max(sentAtMs, cluster.disturbedAtMs);
      // A node may drop a request when, by its own clock, the client has stopped waiting.
      if (fromMs - sentAtMs + cluster.node(operation.node).offsetMs - offsetMs > timeoutMs) return [];
      const isOwed =
        operation.isFinal || this.#problem.mustReply(operation, cluster.groupOf(operation.node), cluster.names);
      // The extra millisecond lets a reply at exactly the time limit count.
      return isOwed ? { call, dueMs: fromMs + timeoutMs + 1 } : [];
    });
  }

  timeOut({ operation }: Call): void {
    const cluster = this.#cluster;
    const { id, node, body } = operation;
    const [reached, all] = [cluster.groupOf(node).length, cluster.names.length];
    const when =
      reached === all
        ? "although nothing failed in that time"
        : reached > 1
          ? `although it was connected to ${reached} of the ${all} nodes, itself included`
          : "which it must even while it is cut off";
    const label = this.#problem.label(body);
    const says = `${node} did not reply to “${label}” within ${this.#problem.timeoutMs} ms, ${when}.`;
    this.#recorder?.timeout(cluster.nowMs, cluster.node(node).process, id);
    cluster.violation ??= { promise: `a reply to ${body.type}`, says, about: [operation] };
    this.hangUp(node, id);
  }

  #moment(subject: string): Moment {
    this.digest = derive(this.digest, subject);
    return { atMs: this.#cluster.nowMs, order: this.#order++, steadyMs: this.#cluster.steadyMs };
  }
}
