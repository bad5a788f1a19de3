/**
 * Judges a student's node: searches random histories, small ones first, and shrinks the first that fails. All limits
 * count work, which is calls into and out of the student's code, so the verdict is the same on every computer.
 */

import { count } from "../../../shared/words.ts";
import type { Finding, Judging } from "../exercise.ts";
import { SolutionError } from "../sandbox/source.ts";
import { randomAdversary, scriptedAdversary } from "./adversary.ts";
import { Machine } from "./api.ts";
import { tooBusy } from "./cluster.ts";
import type { Costs, NodeHistory } from "./history.ts";
import { type Plan, nodeNames, requestId } from "./plan.ts";
import type { Body, Operation, PlannedRequest, Problem, Violation, Workload } from "./problem.ts";
import { Recorder } from "./recorder.ts";
import { shrink } from "./shrink.ts";
import { type Outcome, type Playing, simulate } from "./simulation.ts";

const SEARCH_WORK = 80_000;
const SHRINK_WORK = 15_000;
/** The search goes on beyond its work for a solution that is so busy that it has seen fewer histories. */
const HISTORIES_MIN = 100;
const WORK_MAX = 300_000;
/** The classics and the benchmark run early, because a solution that is over its budget makes the search slow. */
const BENCHMARK_AFTER = 20;
const LONGEST_CUT_MS = 30_000;
/** A counterexample with more steps is worth a search for a smaller one. */
const SHORT_STEPS = 16;

export function judgeNodes<Request extends Body>(judging: Judging, problem: Problem<Request>): Finding {
  return new Judge(judging, problem).search();
}

class Judge<Request extends Body> {
  readonly #judging: Judging;
  readonly #problem: Problem<Request>;
  readonly #machines = new Map<number, Machine[]>();
  #work = 0;
  /** The work of the histories that could end early, and of those that could not. */
  readonly #spent = { probed: 0, whole: 0 };
  #simulatedMs = 1;

  constructor(judging: Judging, problem: Problem<Request>) {
    [this.#judging, this.#problem] = [judging, problem];
  }

  search(): Finding {
    const { random } = this.#judging;
    const { nodeCounts, classics = [] } = this.#problem;
    let costs: Costs | undefined;
    let histories = 0;
    for (; this.#work < SEARCH_WORK || histories < HISTORIES_MIN; histories++) {
      if (this.#work > WORK_MAX && histories < HISTORIES_MIN / 2) throw tooBusy();
      if (this.#work > WORK_MAX) break;
      if (histories % 10 === 0) this.#judging.onProgress(`Playing history ${histories + 1}…`);
      if (histories === BENCHMARK_AFTER) {
        for (const { nodeCount, workload } of classics) {
          const failure = this.#try(nodeCount, { ...workload, faults: [] }, false);
          if (failure !== undefined) return failed(this.#smallest(failure));
        }
        const measured = this.#benchmark();
        if ("outcome" in measured) return measured;
        costs = measured;
      }
      const size = random.between(1, Math.min(8, 1 + Math.floor(histories / 8)));
      const sizes = nodeCounts.slice(0, random.between(1, 1 + Math.floor(histories / 10)));
      const nodeCount = random.pick(sizes)!;
      const failure = this.#tryRandom(nodeCount, size);
      if (failure !== undefined) return failed(this.#smallest(failure));
    }
    const summary = `No counterexample in ${count(histories + classics.length, "history", "histories")}.`;
    return { outcome: "passed", summary, printed: [], costs: costs! };
  }

  #tryRandom(nodeCount: number, size: number): Outcome<Request> | undefined {
    const workload = this.#problem.workload(this.#judging.random, nodeNames(nodeCount), size);
    // Ending early hides what goes wrong late, so a part of the work goes to whole histories.
    const mode = this.#spent.whole * 3 < this.#spent.probed ? "whole" : "probed";
    const before = this.#work;
    const failure = this.#try(nodeCount, workload, mode === "probed");
    this.#spent[mode] += this.#work - before;
    return failure;
  }

  /** Returns the history if it fails. */
  #try(nodeCount: number, workload: Workload<Request>, mayProbe: boolean): Outcome<Request> | undefined {
    const { random } = this.#judging;
    // Only a long cut refutes a node that gives up, but the retries during it must not use up the search.
    const affordableMs = Math.round((1_500 * this.#simulatedMs) / (this.#work + 1));
    const isLong = workload.requests.length <= 2 && random.chance(0.5);
    const longestMs = isLong ? Math.max(1_500, Math.min(LONGEST_CUT_MS, affordableMs)) : 1_500;
    const kinds = workload.faults ?? this.#problem.faults;
    const { adversary, outages } = randomAdversary(random, nodeNames(nodeCount), workload, kinds, longestMs);
    const skewMsMax = random.pick([0, 100, 5_000])!;
    const plan = { seed: random.uint32(), nodeCount, skewMsMax, requests: named(workload.requests), faults: outages };
    const outcome = this.#play(plan, { adversary, mayProbe });
    const replayed = outcome.violation && this.#replay(outcome.plan);
    return replayed?.violation && replayed;
  }

  #benchmark(): Costs | Finding {
    const { benchmark, budget, reference } = this.#problem;
    const { nodeCount, latency = { of: "until the reply", measure: untilReply } } = benchmark;
    const plan = { seed: 1, nodeCount, skewMsMax: 0, requests: named(benchmark.requests), faults: [] };
    const probed = this.#play(plan, { adversary: scriptedAdversary([]), mayProbe: true });
    const outcome = probed.violation === undefined ? probed : this.#replay(plan);
    if (outcome.violation !== undefined) return failed(this.#smallest(outcome));
    const latencies = latency.measure(outcome.operations);
    const messagesPerRequest = Math.round((10 * outcome.messages) / latencies.length) / 10;
    const latencyMs = Math.round(latencies.reduce((sum, each) => sum + each, 0) / latencies.length);
    if (budget === undefined || messagesPerRequest <= budget.perRequest)
      return { latencyOf: latency.of, yours: { messagesPerRequest, latencyMs }, reference };
    const says =
      `Without any fault, ${nodeCount} nodes sent ${messagesPerRequest} messages for each request, ` +
      `but the budget is ${budget.perRequest}.`;
    const sample = { ...outcome.plan, requests: outcome.plan.requests.slice(0, 1), finals: [] };
    return failed(this.#record(sample, { promise: "budget", says, about: [] }));
  }

  /** Shrinks the failure. Removing steps can get stuck, so a long result is compared with other small failures. */
  #smallest(failure: Outcome<Request>): NodeHistory {
    this.#judging.onProgress("Found a failure. Making it shorter…");
    const { random } = this.#judging;
    const workMax = this.#work + SHRINK_WORK;
    let plan = this.#shrink(failure, workMax + Math.min(SHRINK_WORK, 5 * failure.work));
    let best = this.#record(plan);
    // Too many messages fill the picture in any history.
    const isChatter = failure.violation!.promise === "rest" || failure.violation!.promise === "no flood";
    while (!isChatter && best.steps.length > SHORT_STEPS && this.#work < workMax) {
      const nodeCount = random.pick(this.#problem.nodeCounts.filter((each) => each <= plan.nodeCount))!;
      const other = this.#tryRandom(nodeCount, random.between(1, Math.max(1, Math.min(4, plan.requests.length))));
      if (other === undefined) continue;
      const shrunk = this.#shrink(other, workMax);
      const history = this.#record(shrunk);
      if (weightOf(shrunk, history) < weightOf(plan, best)) [plan, best] = [shrunk, history];
    }
    return best;
  }

  #shrink({ plan, violation }: Outcome<Request>, workMax: number): Plan<Request> {
    return shrink(this.#problem, plan, (candidate) => {
      // The few final requests come last, and are worth trying even if the rest has used up the work.
      if (this.#work > workMax + (candidate.finals === undefined ? 0 : SHRINK_WORK / 3)) return undefined;
      this.#judging.onProgress("Found a failure. Making it shorter…");
      const outcome = this.#replay(candidate);
      return outcome.violation?.promise === violation!.promise ? outcome.plan : undefined;
    });
  }

  #record(plan: Plan<Request>, otherwise?: Violation<Request>): NodeHistory {
    const recorder = new Recorder(nodeNames(plan.nodeCount));
    const played = this.#play(plan, { adversary: scriptedAdversary(plan.faults), recorder });
    const violation = otherwise ?? played.violation;
    if (violation !== undefined) return recorder.finish(violation);
    throw new SolutionError("The code failed, but not again in the same history. Keep no state in built-in objects.");
  }

  #replay(plan: Plan<Request>): Outcome<Request> {
    return this.#play(plan, { adversary: scriptedAdversary(plan.faults) });
  }

  #play(plan: Plan<Request>, playing: Playing): Outcome<Request> {
    const nodes = nodeNames(plan.nodeCount);
    const machines =
      this.#machines.get(nodes.length) ??
      nodes.map((name) => new Machine(this.#judging, name, nodes, this.#problem.globals?.(nodes)));
    this.#machines.set(nodes.length, machines);
    const outcome = simulate(this.#problem, machines, plan, playing);
    this.#work += outcome.work;
    this.#simulatedMs += outcome.endMs;
    return outcome;
  }
}

function named<Request extends Body>(requests: readonly PlannedRequest<Request>[]): Plan<Request>["requests"] {
  return requests.map((request, index) => ({ ...request, id: requestId(index) }));
}

function untilReply(operations: readonly Operation<Body>[]): number[] {
  return operations.flatMap(({ isFinal, sent, reply }) => (isFinal || !reply ? [] : [reply.atMs - sent.atMs]));
}

function weightOf({ requests, faults, nodeCount }: Plan<Body>, { steps }: NodeHistory): number {
  return steps.length + 3 * (requests.length + faults.length + nodeCount);
}

function failed(history: NodeHistory): Finding {
  const printed = history.steps.flatMap(({ node, printed }) => printed.map((line) => `${node!}: ${line}`));
  return { outcome: "failed", summary: history.failure, history, printed: printed.slice(-40) };
}
