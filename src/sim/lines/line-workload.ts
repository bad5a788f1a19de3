/**
 * The workload "lines" gives nodes lines from 100 kbit upwards, changes them during the run, and moves values of up to
 * 1 MB through them (`line-callers.ts`, `traffic-checker.ts`).
 *
 * If it runs alone, all calls must end and the cluster must converge while the lines are still slow. Beside other
 * workloads it only adds large values, and the lines become fast when the faults end, because the others' final checks
 * have fixed time limits.
 */

import { Prng } from "../../base/prng.ts";
import type { Millis, NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import { ORDER_OF_MAGNITUDE } from "../checkers/cost-models.ts";
import type { Step } from "../checkers/end-to-end.ts";
import { LARGE_BYTES_MIN, TrafficChecker } from "../checkers/traffic-checker.ts";
import { type Phase, waitFor } from "../phase.ts";
import type { Testbed, Workload } from "../workload.ts";
import { UNLIMITED, rateOf } from "../world/lines.ts";
import { LineCallers } from "./line-callers.ts";
import { SLOWEST_KBITS, sampleRate } from "./line-rates.ts";

const LINES = 0x11_4e5;
/** The large values of a seed fill its slowest line for at most this long, which is 1 MB at 100 kbit. */
const FILLED_MS: Millis = 80_000;
const BYTES_MAX = 3_000_000;
const SETTLE_MS: Millis = 120_000;
/** A page makes its first call this long after it has learned the ring. */
const OPEN_MS: Millis = 2_000;
/** Without progress for this long, nothing large is on its way any more. */
const QUIET_MS: Millis = 5_000;

export class LineWorkload implements Workload {
  readonly #testbed: Testbed;
  readonly #isAlone: boolean;
  readonly #prng: Prng;
  readonly #slowestKbit: number;
  readonly #slowShare: number;
  readonly #hasTables: boolean;
  readonly #traffic: TrafficChecker;
  readonly #callers: LineCallers;
  /** When each node was first seen with a view. */
  readonly #readyAt = new Map<NodeId, Millis>();
  readonly #known = new Set<NodeId>();
  #isOver = false;

  constructor(testbed: Testbed, isAlone: boolean) {
    const prng = (this.#prng = Prng.fromNumber(testbed.seed ^ LINES).fork());
    this.#testbed = testbed;
    this.#isAlone = isAlone;
    this.#slowestKbit = prng.pick(SLOWEST_KBITS)!;
    this.#slowShare = prng.pick([0.4, 0.7, 1])!;
    this.#hasTables = prng.chance(0.4) && isAlone && !testbed.leavesOut("large-items");
    this.#traffic = new TrafficChecker(testbed.simulator, testbed.costs, testbed.plan, isAlone);
    const bytesMax = Math.min(BYTES_MAX, rateOf(this.#slowestKbit).up * FILLED_MS);
    this.#callers = new LineCallers(testbed, prng.fork(), this.#traffic, bytesMax);
  }

  get shape(): readonly string[] {
    return [`lines from ${this.#slowestKbit} kbit`];
  }

  get faultClasses(): readonly string[] {
    const parts = ["rate-changes", "followers", "exports", "gets", ...(this.#hasTables ? ["large-items"] : [])];
    return parts.filter((part) => !this.#testbed.leavesOut(part));
  }

  *runFaults(): Phase {
    const { simulator, plan, injector, leavesOut, count } = this.#testbed;
    const [prng, callers] = [this.#prng, this.#callers];
    const { config, workloadFrom } = plan.cluster;
    yield workloadFrom / 2;
    for (let i = this.#isAlone ? prng.between(0, 2) : 0; i > 0; i--)
      simulator.add({ name: `light${i}`, config: { ...config, capacity: 0 }, seeds: [simulator.founder], light: true });
    if (this.#hasTables) callers.defineTable(simulator.founder);
    const unless = (part: string, act: (node: NodeId) => void) => (leavesOut(part) ? () => undefined : act);
    const changeRate = (node: NodeId): void => {
      count("line changed its rate");
      this.#setRate(node);
    };
    const actions = [
      ...[0, 1, 2].map(() => (node: NodeId) => callers.putLarge(node)),
      ...[0, 1].map(() => unless("gets", (node) => callers.get(node))),
      unless("rate-changes", changeRate),
    ];
    if (this.#isAlone)
      actions.push(
        ...[0, 1, 2, 3].map(() => (node: NodeId) => callers.putSmall(node)),
        unless("followers", (node) => callers.follow(node)),
        unless("exports", (node) => callers.export(node)),
      );
    if (this.#hasTables) actions.push(...[0, 1].flatMap(() => this.#tableActions));
    for (let at = workloadFrom; at < plan.faults.endsAt; at = Math.max(at, injector.asleepUntil) + prng.below(2_500)) {
      yield at;
      const nodes = [...simulator.running, ...simulator.trustedLights];
      const node = prng.pick(nodes.filter((each) => (this.#readyAt.get(each) ?? Infinity) + OPEN_MS <= at));
      const act = prng.pick(actions)!;
      if (node !== undefined && at >= injector.asleepUntil) act(node);
    }
  }

  get #tableActions(): ((node: NodeId) => void)[] {
    return [(node) => this.#callers.writeItem(node), (node) => this.#callers.readItem(node)];
  }

  endFaults(): void {
    if (!this.#isAlone) this.#endSlowness();
  }

  *beforeHealing(): Phase {
    if (!this.#isAlone) return;
    const { simulator, ledger } = this.#testbed;
    simulator.heal();
    for (const node of simulator.hosts) if (simulator.stateOf(node) !== "wiped") simulator.recover(node);
    this.#traffic.onHealed();
    const bytesMax = ORDER_OF_MAGNITUDE * this.#traffic.estimatedBytes;
    const msMax = SETTLE_MS + Math.ceil(bytesMax / rateOf(this.#slowestKbit).up);
    const isBusy = () => simulator.now - simulator.network.progressedAt < QUIET_MS;
    yield* waitFor(
      simulator,
      "convergence",
      msMax,
      () => this.#callers.outstanding ?? (isBusy() ? "the lines are still busy" : ledger.convergence.unsettled()),
    );
  }

  *check(): Phase {
    yield* waitFor(this.#testbed.simulator, "answered", SETTLE_MS, () => this.#callers.outstanding);
  }

  onStep(step: Step): void {
    const { simulator, count } = this.#testbed;
    const { node, event } = step;
    this.#traffic.onStep(step);
    if (!this.#known.has(node) && !this.#isOver) {
      this.#known.add(node);
      this.#setRate(node);
    }
    if (!this.#readyAt.has(node) && simulator.viewOf(node) !== undefined) this.#readyAt.set(node, simulator.now);
    if (event.kind === "message-received" && event.message.kind === "transfer-page") {
      const values = event.message.records.flatMap(({ set }) => set.siblings);
      if (values.some(({ value }) => (value?.length ?? 0) >= LARGE_BYTES_MIN))
        count("line carried a large value to a joining member");
    }
  }

  #setRate(node: NodeId): void {
    const rate = sampleRate(this.#prng, this.#slowestKbit);
    this.#testbed.simulator.setRate(node, this.#prng.chance(this.#slowShare) ? rate : UNLIMITED);
  }

  #endSlowness(): void {
    const { simulator } = this.#testbed;
    this.#isOver = true;
    this.#traffic.end();
    for (const node of simulator.hosts) simulator.setRate(node, UNLIMITED);
  }
}
