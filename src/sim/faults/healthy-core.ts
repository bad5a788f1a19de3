/**
 * Checks liveness after the faults: a core of healthy nodes must serve requests and converge while all other nodes stay
 * down or partitioned. The stages are:
 * - choosing: pick at least N members that hold everything they own; the phase is skipped if there are too few
 * - grace: for GRACE_MS, requests may fail while the core detects the missing nodes
 * - recovering: with dormancy, the core must become a healthy ring without the others within RECOVER_MS_MAX
 * - serving: for SERVING_MS every request must succeed, except gets of keys without a quorum member in the core
 * - agreeing: requests stop, and within AGREE_MS_MAX the core must agree on one ring and on all records
 *
 * Lost writes are checked later, when all nodes are back.
 */

import { ringOf } from "../../core/dynamo/ring/ring.ts";
import type { Prng } from "../../base/prng.ts";
import { positionOf, recordAddress } from "../../core/dynamo/ring/address.ts";
import { EMPTY, equal } from "../../core/dynamo/replica/dvvset.ts";
import type { Key, Millis, NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import { isGone, memberOf } from "../../core/dynamo/membership/membership.ts";
import { InvariantViolation } from "../checkers/invariant.ts";
import type { ClusterPlan } from "./cluster-plan.ts";
import type { History } from "../clients/client-history.ts";
import type { Simulator } from "../world/simulator.ts";
import { type Span, calmNetwork } from "../world/virtual-network.ts";
import type { Callers } from "../clients/bucket-callers.ts";

const WAKE_MS: Millis = 15_000;
const GRACE_MS: Millis = 40_000;
const RECOVER_MS_MAX: Millis = 360_000;
/** The core must stay healthy this long, because nodes still transfer tokens some seconds after a view change. */
const HEALTHY_MS: Millis = 10_000;
const SERVING_MS: Millis = 10_000;
const AGREE_MS_MAX: Millis = 120_000;
const HINTS_ENOUGH = 1_000;

export interface CoreWorld {
  readonly simulator: Simulator;
  readonly history: History;
  readonly callers: Callers;
  readonly plan: ClusterPlan;
  readonly latencyMs: Span;
  readonly prng: Prng;
  checkPlacement(): void;
  /** Called when the grace period is over. */
  onServing(core: readonly NodeId[]): void;
  /** With dormancy: returns the reason why the core is not yet a healthy ring; undefined if it is. */
  readonly unhealthy?: ((core: readonly NodeId[]) => string | undefined) | undefined;
}

export class HealthyCore {
  readonly #in: CoreWorld;

  constructor(world: CoreWorld) {
    this.#in = world;
  }

  /** Yields the times to which the simulator should advance. Returns false if the phase was skipped. */
  *run(): Generator<Millis, boolean> {
    const { simulator, callers } = this.#in;
    const candidates = this.#candidates();
    if (candidates.length < this.#in.plan.parameters.n) return false;
    this.#isolate(candidates);
    yield* this.#wait(WAKE_MS);
    const able = candidates.filter(
      (node) => simulator.inspect(node)?.phase === "member" && !this.#isGoneFor(candidates, node),
    );
    const core = this.#largestCluster(able);
    if (core.length < this.#in.plan.parameters.n) return false;
    callers.reach(core);
    yield* this.#wait(GRACE_MS);
    yield* this.#recover(core);
    callers.mustSucceed((kind, key) => this.#owes(core, kind, key));
    this.#in.onServing(core);
    yield* this.#wait(SERVING_MS);
    callers.mustSucceed(undefined);
    callers.stop();
    yield* this.#agree(core);
    // The last requests may still be in progress when the other nodes return and change the core's ring.
    const agreed = simulator.inspect(core[0]!)?.ringDigest;
    callers.excuse(() => core.some((node) => simulator.inspect(node)?.ringDigest !== agreed));
    callers.reach(simulator.nodes);
    return true;
  }

  /**
   * Whether this request must succeed. A node with room for only a few hints must reject some writes, and owners that
   * are still copying the key cannot act as fallbacks. A get needs a quorum member in the core that can read the key's
   * record.
   */
  #owes(core: readonly NodeId[], kind: "get" | "put", key: Key): boolean {
    if (kind === "put") {
      const { config, parameters } = this.#in.plan;
      const views = core.flatMap((node) => this.#in.simulator.viewOf(node) ?? []);
      const joining = views.flatMap((view) => ringOf(view).listOf(key).joining);
      return config.hintsMax >= HINTS_ENOUGH && core.filter((node) => !joining.includes(node)).length >= parameters.n;
    }
    const view = this.#in.simulator.inspect(core[0]!)?.view;
    if (view === undefined) return false;
    const { counted } = ringOf(view).listOf(key);
    const address = recordAddress(key, positionOf(key));
    return counted.some(
      (node) => core.includes(node) && !this.#in.simulator.diskOf(node).isDamaged("records", address),
    );
  }

  /** A random subset of the nodes that have a disk and a nonzero capacity. */
  #candidates(): NodeId[] {
    const { simulator, prng, plan } = this.#in;
    const able = simulator.nodes.filter(
      (node) => simulator.stateOf(node) !== "wiped" && simulator.configOf(node).capacity > 0,
    );
    const shuffled = prng.shuffled(able);
    return shuffled.slice(0, prng.between(Math.min(plan.parameters.n, shuffled.length), shuffled.length));
  }

  /** Heals the core. Every other node is crashed or partitioned from the core for the rest of the phase. */
  #isolate(core: readonly NodeId[]): void {
    const { simulator, prng, latencyMs } = this.#in;
    simulator.network.profile = { ...calmNetwork, latencyMs };
    simulator.setStorageProfile((profile) => ({ ...profile, commitFailureProbability: 0, readFailureProbability: 0 }));
    // Light clients reach only the core, which must serve them too.
    const inCore = new Set([...core, ...simulator.lights]);
    simulator.cut((from, to) => inCore.has(from) !== inCore.has(to), "core");
    for (const node of simulator.nodes) {
      if (inCore.has(node)) simulator.recover(node);
      else if (prng.chance(0.5)) simulator.crash(node);
    }
  }

  /**
   * Whether one of `others` knows that this node was removed. A node removed while it was offline considers itself a
   * member until a peer informs it, and nodes that joined in the meantime do not dial it.
   */
  #isGoneFor(others: readonly NodeId[], node: NodeId): boolean {
    return others.some((other) => {
      const view = this.#in.simulator.inspect(other)?.view;
      const member = view === undefined ? undefined : memberOf(view, node);
      return member !== undefined && isGone(member);
    });
  }

  /**
   * Returns the largest cluster among these nodes. Separately bootstrapped clusters stay separate as long as no
   * reachable node knows both.
   */
  #largestCluster(nodes: readonly NodeId[]): readonly NodeId[] {
    const { simulator } = this.#in;
    const knows = (a: NodeId, b: NodeId): boolean => {
      const view = simulator.inspect(a)?.view;
      return view !== undefined && memberOf(view, b) !== undefined;
    };
    let largest: readonly NodeId[] = [];
    const left = new Set(nodes);
    for (const first of left) {
      // The set grows during this iteration.
      const cluster = new Set([first]);
      for (const node of cluster)
        for (const other of left) if (knows(node, other) || knows(other, node)) cluster.add(other);
      for (const node of cluster) left.delete(node);
      if (cluster.size > largest.length) largest = nodes.filter((node) => cluster.has(node));
    }
    return largest;
  }

  *#wait(ms: Millis): Generator<Millis, void> {
    const { simulator } = this.#in;
    const until = simulator.now + ms;
    while (simulator.now < until) {
      yield Math.min(until, simulator.now + 1_000);
      this.#in.checkPlacement();
    }
  }

  *#recover(core: readonly NodeId[]): Generator<Millis, void> {
    const { simulator, unhealthy } = this.#in;
    if (unhealthy === undefined) return;
    const until = simulator.now + RECOVER_MS_MAX;
    for (let since = simulator.now; simulator.now - since < HEALTHY_MS; yield* this.#wait(1_000)) {
      const fault = unhealthy(core);
      if (fault === undefined) continue;
      if (simulator.now >= until)
        throw new InvariantViolation("dormancy", `a healthy core makes no progress: ${fault}`);
      since = simulator.now;
    }
  }

  *#agree(core: readonly NodeId[]): Generator<Millis, void> {
    const { simulator } = this.#in;
    const until = simulator.now + AGREE_MS_MAX;
    for (;;) {
      const missing = this.#missing(core);
      if (missing === undefined) return;
      if (simulator.now >= until)
        throw new InvariantViolation("convergence", `a healthy core has not converged without the others: ${missing}`);
      yield* this.#wait(1_000);
    }
  }

  #missing(core: readonly NodeId[]): string | undefined {
    const { simulator, history } = this.#in;
    const names = (nodes: readonly NodeId[]): string => nodes.map((node) => simulator.nameOf(node)).join(" ");
    const views = core.map((node) => simulator.inspect(node));
    const view = views[0]?.view;
    if (view === undefined || views.some((other) => other?.ringDigest !== views[0]?.ringDigest))
      return `${names(core)} see different rings`;
    const ring = ringOf(view);
    for (const key of history.keys.keys()) {
      const { counted } = ring.listOf(key);
      const holders = counted.filter((node) => core.includes(node));
      const sets = holders.map(
        (node) => simulator.diskOf(node).get("records", recordAddress(key, positionOf(key)))?.set ?? EMPTY,
      );
      if (sets.some((set) => !equal(set, sets[0]!))) return `${names(holders)} hold different records of ${key}`;
    }
    return undefined;
  }
}
