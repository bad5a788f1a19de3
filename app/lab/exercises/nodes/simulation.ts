/** Plays one history: the clients, the three phases and the checks. */

import type { Adversary } from "./adversary.ts";
import type { Machine } from "./api.ts";
import { Cluster } from "./cluster.ts";
import { type Plan, derive, requestId } from "./plan.ts";
import type { Body, Operation, Problem, Violation } from "./problem.ts";
import type { Recorder } from "./recorder.ts";

/** How long the nodes are watched after the final requests, if the problem has a budget. */
const REST_MS = 3_000;
const RECONNECT_MS = 50;

export interface Playing {
  readonly adversary: Adversary;
  /** Tries the final requests early if the nodes are busy. These disturb the history, so a failure needs a replay. */
  readonly mayProbe?: boolean;
  readonly recorder?: Recorder;
}

export interface Outcome<Request extends Body> {
  readonly violation: Violation<Request> | undefined;
  /** Repeats this history, with the faults that happened and the requests that were due. */
  readonly plan: Plan<Request>;
  readonly operations: readonly Operation<Request>[];
  readonly work: number;
  readonly endMs: number;
  /** The messages between different nodes, until the end of the workload. */
  readonly messages: number;
}

/** An operation that its client is waiting for. */
interface Call<Request extends Body> {
  readonly operation: { -readonly [Key in keyof Operation<Request>]: Operation<Request>[Key] };
  readonly then: () => void;
  attempts: number;
  isWaiting: boolean;
}

export function simulate<Request extends Body>(
  problem: Problem<Request>,
  machines: readonly Machine[],
  plan: Plan<Request>,
  playing: Playing,
): Outcome<Request> {
  return new Simulation(problem, machines, plan, playing).play();
}

class Simulation<Request extends Body> {
  readonly #problem: Problem<Request>;
  readonly #plan: Plan<Request>;
  readonly #playing: Playing;
  readonly #nodes: readonly string[];
  readonly #cluster: Cluster;
  readonly #operations: Operation<Request>[] = [];
  readonly #calls = new Map<string, Call<Request>>();
  readonly #due = new Set<string>();
  /** The recent times of the messages on each link, once the nodes should be at rest. */
  #atRest: Map<string, number[]> | undefined;
  #violation: Violation<Request> | undefined;
  #order = 0;
  #messages = 0;
  #finalsSent = 0;

  constructor(problem: Problem<Request>, machines: readonly Machine[], plan: Plan<Request>, playing: Playing) {
    [this.#problem, this.#plan, this.#playing] = [problem, plan, playing];
    this.#nodes = machines.map(({ name }) => name);
    const around = {
      onReply: this.#onReply.bind(this),
      onCrash: this.#onCrash.bind(this),
      onSend: this.#onSend.bind(this),
      fail: (promise: string, says: string) => void (this.#violation ??= { promise, says, about: [] }),
    };
    this.#cluster = new Cluster(machines, plan, playing.adversary, around, playing.recorder);
  }

  play(): Outcome<Request> {
    const cluster = this.#cluster;
    this.#playWorkload();
    const messages = this.#messages;
    const isAccepted = this.#settle();
    if (!isAccepted) this.#sendFinals();
    if (!isAccepted && this.#problem.budget !== undefined) {
      this.#atRest = new Map();
      this.#runUntil(cluster.agenda.nowMs + REST_MS);
    }
    const requests = this.#plan.requests.filter(({ id }) => this.#due.has(id));
    const plan = { ...this.#plan, requests, faults: cluster.faults };
    const { work, agenda } = cluster;
    return { violation: this.#violation, plan, operations: this.#operations, work, endMs: agenda.nowMs, messages };
  }

  #runUntil(untilMs: number, isDone = () => false): void {
    this.#cluster.agenda.run(untilMs, () => this.#violation !== undefined || isDone());
  }

  #playWorkload(): void {
    const { agenda } = this.#cluster;
    const queues = new Map<number, Plan<Request>["requests"][number][]>();
    for (const each of this.#plan.requests) queues.set(each.client, [...(queues.get(each.client) ?? []), each]);
    let busy = queues.size;
    const next = (queue: Plan<Request>["requests"][number][]): void => {
      const planned = queue.shift();
      if (planned === undefined) return void busy--;
      agenda.at(Math.max(planned.atMs, agenda.nowMs + 1), () => {
        this.#due.add(planned.id);
        const body = this.#problem.prepare?.(planned, this.#operations) ?? planned.body;
        this.#call({ ...planned, body }, false, () => next(queue));
      });
    };
    for (const queue of queues.values()) next(queue);
    this.#runUntil(Infinity, () => busy === 0);
  }

  /** Waits for the calm to last `settleMs`. Returns true if the final requests were accepted before that. */
  #settle(): boolean {
    const cluster = this.#cluster;
    const { agenda } = cluster;
    const workloadEndMs = agenda.nowMs;
    const calmAtMs = (): number => Math.max(workloadEndMs, cluster.plannedCalmAtMs);
    const endMs = (): number => calmAtMs() + this.#problem.settleMs;
    let probe = { afterMs: 100, steps: cluster.steps };
    while (this.#violation === undefined && agenda.nowMs < endMs()) {
      const probeAtMs = Math.max(calmAtMs(), cluster.adversary.untilMs) + probe.afterMs;
      if (this.#playing.mayProbe !== true || probeAtMs >= endMs()) this.#runUntil(endMs());
      else if (agenda.nowMs < probeAtMs) this.#runUntil(probeAtMs);
      else {
        // Waiting costs nothing while the nodes are idle.
        const isBusy = cluster.steps - probe.steps > 4 * this.#nodes.length;
        if (isBusy && this.#probe()) return true;
        probe = { afterMs: probe.afterMs * 2, steps: isBusy ? cluster.steps : probe.steps };
      }
    }
    return false;
  }

  #probe(): boolean {
    const { length } = this.#operations;
    this.#sendFinals();
    if (this.#violation === undefined) return true;
    // An error or a flood is about no operation, and counts whenever it happens.
    if (this.#violation.about.length > 0) this.#violation = undefined;
    for (const { id } of this.#operations.splice(length)) this.#calls.delete(id);
    return false;
  }

  #sendFinals(): void {
    const cluster = this.#cluster;
    const { adversary } = cluster;
    cluster.adversary = { untilMs: 0, delaysOf: () => undefined, losesReply: () => false, strike: () => undefined };
    const finals = this.#problem.finalRequests(this.#nodes, this.#operations);
    for (const [index, { node, body, isAlone }] of finals.entries()) {
      if (this.#plan.finals?.includes(index) === false || !cluster.isUp(node)) continue;
      this.#runUntil(cluster.agenda.nowMs + 1);
      if (this.#violation !== undefined) break;
      let hasEnded = false;
      cluster.alone = isAlone === true ? node : undefined;
      const id = requestId(10_000 + this.#finalsSent++);
      this.#call({ id, client: -1, node, body }, true, () => (hasEnded = true));
      this.#runUntil(Infinity, () => hasEnded);
      cluster.alone = undefined;
    }
    cluster.adversary = adversary;
  }

  #call(
    request: Pick<Operation<Request>, "id" | "client" | "node" | "body">,
    isFinal: boolean,
    then: () => void,
  ): void {
    const { id, client, node, body } = request;
    const sent = { atMs: this.#cluster.agenda.nowMs, order: this.#order++ };
    const call = { operation: { id, client, node, body, isFinal, sent }, then, attempts: 0, isWaiting: false };
    if (!this.#cluster.isUp(node)) return then();
    this.#operations.push(call.operation);
    this.#calls.set(id, call);
    this.#attempt(call);
  }

  #attempt(call: Call<Request>): void {
    const cluster = this.#cluster;
    const { agenda } = cluster;
    const { id, node, body } = call.operation;
    const attempt = ++call.attempts;
    if (!cluster.isUp(node)) return this.#retry(call, RECONNECT_MS);
    const sentAtMs = agenda.nowMs;
    const label = this.#problem.label(body);
    call.isWaiting = true;
    const { requests } = cluster.machineOf(node);
    requests.set(id, { expected: this.#problem.expected(body), repliesLeft: (requests.get(id)?.repliesLeft ?? 0) + 1 });
    const cause = { kind: "request", id, label, isRetry: attempt > 1, isAlone: cluster.alone === node } as const;
    cluster.request(node, derive(attempt, id), { id, ...body }, cause);
    // The extra millisecond lets a reply at exactly the time limit count.
    agenda.at(sentAtMs + this.#problem.timeoutMs + 1, () => {
      if (!call.isWaiting || call.attempts !== attempt || !this.#calls.has(id)) return;
      this.#playing.recorder?.timeout(agenda.nowMs, cluster.machineOf(node), id);
      const wasCalm = cluster.calmAtMs <= sentAtMs && cluster.outages.every(({ forMs }) => forMs !== Infinity);
      if (!wasCalm) return this.#giveUp(call, "timeout");
      const when = cause.isAlone ? "from its own state, while it was cut off" : "although nothing failed in that time";
      const says = `${node} did not reply to “${label}” within ${this.#problem.timeoutMs} ms ${when}.`;
      this.#violation ??= { promise: `a reply to ${body.type}`, says, about: [call.operation] };
    });
  }

  #giveUp(call: Call<Request>, reason: "timeout" | "crash"): void {
    call.isWaiting = false;
    if (this.#problem.retries !== undefined) return this.#retry(call, 1);
    call.operation.gaveUp = reason;
    this.#end(call);
  }

  #retry(call: Call<Request>, afterMs: number): void {
    const { agenda } = this.#cluster;
    const choice = derive(this.#plan.seed, `${call.attempts} ${call.operation.id}`);
    // Half of the retries stay at their node, whatever the size of the cluster.
    if (this.#problem.retries === "any node" && choice % 2 === 0)
      call.operation.node = this.#nodes[(choice >>> 1) % this.#nodes.length]!;
    agenda.at(agenda.nowMs + afterMs, () => this.#attempt(call));
  }

  #onReply(node: string, id: string, result: unknown, stepId: number): void {
    const cluster = this.#cluster;
    const call = this.#calls.get(id);
    if (call === undefined || !call.isWaiting || call.operation.node !== node) return;
    const faultId = derive(stepId, id);
    const isLost = cluster.adversary.losesReply(faultId, cluster.agenda.nowMs);
    this.#playing.recorder?.reply(id, result, isLost);
    if (isLost) {
      cluster.disturb({ kind: "lost reply", id: faultId }, 1);
      return this.#giveUp(call, "timeout");
    }
    call.isWaiting = false;
    call.operation.reply = { atMs: cluster.agenda.nowMs, order: this.#order++, result };
    this.#end(call);
  }

  #onCrash(node: string): void {
    for (const call of this.#calls.values())
      if (call.isWaiting && call.operation.node === node) this.#giveUp(call, "crash");
  }

  #onSend(from: string, to: string): void {
    this.#messages++;
    if (this.#atRest === undefined) return;
    const { nowMs } = this.#cluster.agenda;
    const times = [...(this.#atRest.get(from + to) ?? []).filter((atMs) => atMs > nowMs - 1_000), nowMs];
    this.#atRest.set(from + to, times);
    const limit = this.#problem.budget!.perSecondAtRest;
    if (times.length <= limit) return;
    const says = `Long after the work is done, ${from} still sends ${to} more than ${limit} messages in a second.`;
    this.#violation ??= { promise: "rest", says, about: [] };
  }

  #end({ operation, then }: Call<Request>): void {
    const cluster = this.#cluster;
    this.#calls.delete(operation.id);
    this.#violation ??= this.#problem.check({
      nodes: this.#nodes,
      operations: this.#operations,
      ended: operation,
      outages: cluster.outages,
      disturbedAtMs: cluster.disturbedAtMs,
      nowMs: cluster.agenda.nowMs,
      diskOf: (node) => cluster.machineOf(node).disk,
    });
    then();
  }
}
