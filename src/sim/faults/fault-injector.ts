/**
 * Applies a fault plan to a running cluster. It skips actions that the protocol does not claim to survive:
 * - losses that would destroy the last copy of an acknowledged put or the last holder of a partition
 * - a second wiped disk, or a wipe before all transfers are done, since quorums must be possible without the wiped node
 * - more than NEWCOMERS_MAX new nodes, or the absence of more than half of the nodes
 * - departures that leave fewer than N nodes with data, and that of the bootstrap node, through which new nodes join
 * - removals when W is 1, since the removed disk might hold the only copy
 *
 * Limit: one disk snapshot for each `old-disk` action in progress.
 */

import { unreachable } from "../../base/assert.ts";
import { Prng } from "../../base/prng.ts";
import type { Config } from "../../core/dynamo/protocol/config.ts";
import type { Millis, NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import type { MembershipChange } from "../../core/dynamo/membership/membership-change.ts";
import { hasDeparted, memberOf, stays } from "../../core/dynamo/membership/membership.ts";
import type { Budget } from "./durability-budget.ts";
import type { ClusterPlan } from "./cluster-plan.ts";
import type { Ambush, Distance } from "./focused-faults.ts";
import type { CutShape, FaultAction } from "./fault-plan.ts";
import type { Simulator } from "../world/simulator.ts";
import type { DiskPicture } from "../world/virtual-storage.ts";

export const NEWCOMERS_MAX = 3;
/** No node has this id. */
const NOBODY = "f".repeat(32) as NodeId;
/** After this delay, the other nodes have noticed that a node is absent. */
const REMOVE_AFTER_MS = 5_000;
/** How long the bootstrap node stays down if it crashes while it is partitioned. */
const SHORT_MS = 300;
const SLOW_FACTOR = 20;

export interface FaultInjectorWorld {
  readonly simulator: Simulator;
  readonly budget: Budget;
  readonly plan: ClusterPlan;
  /** Called when an action was carried out. */
  count(what: string): void;
  /** If this is set, restoring a disk also restores its old table data. */
  readonly tableBackups?: { onTaken(): void; onRestored(node: NodeId): void } | undefined;
}

export class FaultInjector {
  readonly #world: FaultInjectorWorld;
  readonly #absent = new Set<NodeId>();
  /** Nodes that are leaving or were removed. */
  readonly #departing = new Set<NodeId>();
  /** Nodes whose departure was accepted, and the node that accepted it. */
  readonly #accepted = new Map<NodeId, NodeId>();
  #newcomers = 0;
  /** No node starts or stops while the computer sleeps. */
  #asleepUntil = 0;
  #wiped = false;
  #ended = false;

  constructor(world: FaultInjectorWorld) {
    this.#world = world;
  }

  /** Whether a disk was lost permanently. */
  get wiped(): boolean {
    return this.#wiped;
  }

  /** When the computer wakes up; a time in the past if it is awake. */
  get asleepUntil(): Millis {
    return this.#asleepUntil;
  }

  /**
   * Whether a node that stops now may restart: the computer is awake, and the node is not scheduled to stay absent
   * until the faults end.
   */
  mayStart(node: NodeId): boolean {
    return !this.#absent.has(node) && this.#world.simulator.now >= this.#asleepUntil;
  }

  /** Calls `run` now, or when the computer wakes up. */
  whenAwake(run: () => void): void {
    const { simulator } = this.#world;
    if (simulator.now >= this.#asleepUntil) run();
    else simulator.after(this.#asleepUntil - simulator.now, () => this.whenAwake(run));
  }

  /** Schedules each action at its time. */
  schedule(actions: readonly FaultAction[]): void {
    const { simulator } = this.#world;
    for (const action of actions) {
      if (action.kind === "old-disk") this.#scheduleOldDisk(action);
      else simulator.after(action.at, () => this.#perform(action));
    }
  }

  /** Adds latency between the bootstrap node and all other nodes, from `from` to `until`. */
  moveFounderAway({ from, until, byMs }: Distance): void {
    const { simulator } = this.#world;
    const { founder } = simulator;
    this.#later(from, () => simulator.network.moveAway(founder, byMs));
    this.#later(until, () => simulator.network.moveAway(founder, 0));
  }

  /**
   * Injects a triggered fault after `afterMs`: this node crashes or is isolated, the bootstrap node is isolated or
   * slowed down, or the cluster splits into two halves.
   */
  ambush(node: NodeId, { how, afterMs, downMs }: Ambush, prng: Prng): void {
    const { simulator } = this.#world;
    const { founder } = simulator;
    this.#later(afterMs, () => {
      if (how === "founder-slow") {
        simulator.network.slow(founder, SLOW_FACTOR);
        this.#later(downMs, () => simulator.network.slow(founder, 1));
        this.#world.count("ambush");
        return;
      }
      if (how !== "crash") {
        const one = how === "cut-off" ? node : founder;
        const cut =
          how === "halves"
            ? this.#shapeOf("groups", 0.5, prng)
            : (from: NodeId, to: NodeId) => (from === one) !== (to === one);
        simulator.cut(cut, how);
        if (how === "founder-crash" && simulator.stateOf(founder) === "running") this.#down(founder, SHORT_MS);
        this.#later(downMs + SHORT_MS, () => simulator.heal());
        this.#world.count("ambush");
        return;
      }
      const is = simulator.stateOf(node);
      if (is === "running" && this.#down(node, downMs)) this.#world.count("ambush");
    });
  }

  /** Adds a node, whose zone `pick` chooses. Returns undefined if NEWCOMERS_MAX nodes were already added. */
  addNewcomer(pick: number, via: NodeId): NodeId | undefined {
    if (this.#newcomers >= NEWCOMERS_MAX) return undefined;
    const { simulator, plan } = this.#world;
    const zone = plan.joins[pick % Math.max(1, plan.joins.length)]?.zone ?? "zone-0";
    const config: Config = { ...plan.config, capacity: 1, zone };
    return simulator.add({ name: `m${++this.#newcomers}`, config, seeds: [...new Set([via, simulator.founder])] });
  }

  /** Returns a snapshot of the node's disk, for `restore`. */
  backUp(node: NodeId): DiskPicture {
    this.#world.tableBackups?.onTaken();
    return this.#world.simulator.diskOf(node).picture();
  }

  /** Crashes the node, restores its disk from this snapshot if the budget allows, and restarts it. */
  restore(node: NodeId, picture: DiskPicture, downMs: Millis): void {
    const { simulator, budget, tableBackups } = this.#world;
    if (this.#ended || simulator.stateOf(node) === "wiped" || picture.meta === undefined) return;
    simulator.crash(node);
    // An era with a restored disk is checked by weaker rules, so most seeds leave the table data unchanged.
    const disk = simulator.diskOf(node);
    const tables = tableBackups ? (picture.tables ?? []) : [...disk.tables];
    if (budget.turnBack(node, { ...picture, tables })) this.#turnedBack(node);
    // The budget applies only to buckets. If it forbids restoring the records, restore only the table data.
    else if (tableBackups) disk.goBackTo({ ...disk.picture(), tables });
    tableBackups?.onRestored(node);
    if (!this.#absent.has(node)) this.#later(downMs, () => simulator.restart(node));
  }

  /** Cancels all scheduled actions. */
  end(): void {
    this.#ended = true;
  }

  #perform(action: Exclude<FaultAction, { kind: "old-disk" }>): void {
    if (this.#ended) return;
    if (this.#did(action)) this.#world.count(`fault ${action.kind === "cut" ? `cut ${action.shape}` : action.kind}`);
  }

  /** Performs the action. Returns false if there was no suitable node or the budget forbade it. */
  #did(action: Exclude<FaultAction, { kind: "old-disk" }>): boolean {
    const { simulator, budget } = this.#world;
    const { running } = simulator;
    if (action.kind === "suspend") {
      this.#asleepUntil = simulator.now + action.durationMs;
      // Light clients are tabs of the same computer. If they stayed awake, they would reject a hundred requests a
      // second for hours.
      for (const each of [...running, ...simulator.lights]) simulator.freeze(each, action.durationMs);
      return true;
    }
    const node = nodeAt(running, action.pick);
    if (node === undefined) return false;
    switch (action.kind) {
      case "cut":
        simulator.cut(this.#shapeOf(action.shape, action.share, Prng.fromNumber(action.pick)), action.shape);
        this.#later(action.durationMs, () => simulator.heal());
        return true;
      case "mute":
        simulator.mute([node]);
        this.#later(action.durationMs, () => simulator.heal());
        return true;
      case "break-link": {
        const peer = running[(action.pick >>> 8) % running.length]!;
        if (node === peer) return false;
        simulator.network.breakLink(node, peer);
        return true;
      }
      case "crash":
        return this.#down(node, action.downMs);
      case "power-cut":
        for (const each of running) this.#down(each, action.downMs);
        if (action.keeps < 100)
          this.#world.budget.losePower(running, action.keeps / 100, (what) => this.#world.count(what));
        return true;
      case "close":
        simulator.close(node);
        this.#later(action.downMs, () => simulator.restart(node));
        return true;
      case "absence":
        if (this.#absent.size + 1 > simulator.nodes.length / 2) return false;
        this.#absent.add(node);
        simulator.crash(node);
        return true;
      case "freeze":
        simulator.freeze(node, action.durationMs);
        return true;
      case "slow": {
        const slow = (factor: number): void => {
          simulator.network.slow(node, factor);
          simulator.diskOf(node).slow(factor);
        };
        slow(action.factor);
        this.#later(action.durationMs, () => slow(1));
        return true;
      }
      case "hide":
        simulator.setVisibility(node, true, action.throttleMs);
        this.#later(action.durationMs, () => simulator.setVisibility(node, false));
        return true;
      case "gray":
        simulator.network.makeGray(node, action.delayMs === 0 ? Infinity : action.delayMs);
        this.#later(action.durationMs, () => simulator.network.makeGray(node, 0));
        return true;
      case "newcomer":
        return this.addNewcomer(action.pick, simulator.founder) !== undefined;
      case "leave": {
        const leaver = nodeAt(this.#dispensable(running), action.pick);
        if (leaver === undefined) return false;
        this.#departing.add(leaver);
        this.#change(leaver, { kind: "leave", planned: undefined });
        return true;
      }
      case "remove":
        return this.#remove(action);
      case "seed-down":
        return this.#down(simulator.founder, action.downMs);
      case "full-disk":
      case "closed-disk": {
        const disk = simulator.diskOf(node);
        const trouble = action.kind === "full-disk" ? "full" : "closed";
        disk[trouble] = true;
        this.#later(action.durationMs, () => (disk[trouble] = false));
        return true;
      }
      case "slow-disk": {
        const disk = simulator.diskOf(node);
        disk.slow(action.factor);
        this.#later(action.durationMs, () => disk.slow(1));
        return true;
      }
      case "wipe": {
        const others = running.filter((other) => other !== simulator.founder);
        const victim = nodeAt(others, action.pick);
        const forgiven = victim !== undefined && this.#mayWipe() ? budget.loseDisk(victim) : undefined;
        if (victim === undefined || forgiven === undefined) return false;
        this.#wiped = true;
        for (let i = 0; i < forgiven; i++) this.#world.count("forgiven");
        simulator.wipe(victim, `${simulator.nameOf(victim)}b`);
        return true;
      }
      case "lose-record":
      case "flip-bit": {
        const disk = simulator.diskOf(node);
        const addresses = [...disk.all("records")].map(([address]) => address);
        const address = addresses[(action.pick >>> 8) % Math.max(1, addresses.length)];
        if (address === undefined || !budget.loseRecord(node, address)) return false;
        this.#down(node, action.downMs);
        if (action.kind === "flip-bit") disk.damage("records", address);
        else disk.lose("records", address);
        return true;
      }
      case "wall-clock-jump":
        simulator.jumpWallClock(node, action.byMs);
        return true;
      default:
        return unreachable(action);
    }
  }

  #scheduleOldDisk(action: FaultAction & { readonly kind: "old-disk" }): void {
    const { simulator } = this.#world;
    simulator.after(Math.max(0, action.at - action.ageMs), () => {
      const node = nodeAt(simulator.running, action.pick);
      if (node === undefined || this.#ended) return;
      const picture = this.backUp(node);
      simulator.after(action.ageMs, () => this.restore(node, picture, action.downMs));
    });
  }

  /** The restored disk may have been the only record of a departure, so departures this node accepted may be undone. */
  #turnedBack(node: NodeId): void {
    this.#world.count("fault old-disk");
    for (const [who, by] of [...this.#accepted]) if (by === node) this.#accepted.delete(who);
  }

  /**
   * Has an operator remove the members whose disks are lost, if the cluster may be waiting for them. Returns false if
   * there is nothing to remove. Call this after all faults have healed.
   */
  removeLost(): boolean {
    const { simulator, plan } = this.#world;
    // The cluster needs no help with a disk that `#mayWipe` has allowed to be lost, unless r is 1: a new holder then
    // serves reads only after it has compared its copy with all n others.
    if (this.#wiped && this.#departing.size === 0 && plan.parameters.r > 1) return false;
    const wiped = simulator.nodes.filter((node) => simulator.stateOf(node) === "wiped");
    if (wiped.length === 0) return false;
    // After the loss of half of the disks, every remaining node may be waiting for a share from the lost ones.
    const inPhase = (phase: string) => simulator.running.find((node) => simulator.inspect(node)?.phase === phase);
    const operator = inPhase("member") ?? inPhase("joining");
    const members = operator === undefined ? [] : (simulator.viewOf(operator)?.members ?? []);
    const lost = members.filter((member) => !hasDeparted(member) && wiped.includes(member.node));
    for (const { node } of lost)
      simulator.changeMembership(operator!, { kind: "remove", node, force: true, planned: undefined }, () => undefined);
    return lost.length > 0;
  }

  /**
   * Returns a node that is still a member although its departure was accepted. Call this once the cluster has settled.
   */
  stayed(): NodeId | undefined {
    const { simulator } = this.#world;
    for (const [node, by] of this.#accepted) if (simulator.stateOf(by) !== "wiped" && !this.#isGone(node)) return node;
    return undefined;
  }

  #remove({ pick, downMs }: FaultAction & { readonly kind: "remove" }): boolean {
    const { simulator, budget, plan } = this.#world;
    if (plan.parameters.w < 2) return false;
    const wiped = simulator.nodes.filter((node) => simulator.stateOf(node) === "wiped" && !this.#departing.has(node));
    const [lost] = wiped.filter((node) => this.#isMember(node));
    const victim = lost ?? nodeAt(this.#dispensable(simulator.nodes), pick);
    const operators = simulator.running.filter((node) => node !== victim && this.#isMember(node, node));
    const operator = nodeAt(operators, pick >>> 8);
    if (victim === undefined || operator === undefined) return false;
    if (lost === undefined) {
      const forgiven = budget.loseDisk(victim);
      if (forgiven === undefined) return false;
      for (let i = 0; i < forgiven; i++) this.#world.count("forgiven");
      this.#down(victim, downMs);
    }
    this.#departing.add(victim);
    const ask = (node: NodeId): void =>
      simulator.changeMembership(operator, { kind: "remove", node, force: false, planned: undefined }, (refusal) => {
        this.#world.count(refusal === undefined ? "removed" : `removal refused: ${refusal.code}`);
        if (refusal === undefined) this.#accepted.set(node, operator);
      });
    // The removal is delayed because other nodes may consider the victim reachable for a while.
    const remove = (): void => {
      if (simulator.stateOf(operator) !== "running") return;
      // Operators make mistakes: the first two requests must always be rejected.
      ask(NOBODY);
      ask(operator);
      ask(victim);
    };
    this.#later(Math.min(downMs, REMOVE_AFTER_MS), remove);
    return true;
  }

  #change(node: NodeId, change: MembershipChange): void {
    this.#world.simulator.changeMembership(node, change, (refusal) => {
      this.#world.count(refusal === undefined ? "left" : `leave refused: ${refusal.code}`);
      if (refusal === undefined) this.#accepted.set(node, node);
    });
  }

  /** The members with data that may depart without leaving fewer than N. */
  #dispensable(nodes: readonly NodeId[]): NodeId[] {
    const { simulator, plan } = this.#world;
    const takers = simulator.nodes.filter(
      (node) =>
        simulator.stateOf(node) !== "wiped" &&
        simulator.configOf(node).capacity > 0 &&
        !this.#departing.has(node) &&
        this.#isMember(node),
    );
    if (takers.length <= plan.parameters.n) return [];
    return nodes.filter((node) => node !== simulator.founder && takers.includes(node));
  }

  /** Whether the node is a member in the view of `by` or, without `by`, of any running node. */
  #isMember(node: NodeId, by?: NodeId): boolean {
    const { simulator } = this.#world;
    return (by === undefined ? simulator.running : [by]).some((other) => {
      const view = simulator.viewOf(other);
      const member = view === undefined ? undefined : memberOf(view, node);
      return member !== undefined && stays(member);
    });
  }

  /** Whether the node has departed in the views of all running nodes. */
  #isGone(node: NodeId): boolean {
    const { simulator } = this.#world;
    return simulator.running.every((other) => {
      const view = simulator.viewOf(other);
      const member = view === undefined ? undefined : memberOf(view, node);
      return member === undefined || hasDeparted(member);
    });
  }

  #down(node: NodeId, downMs: Millis): boolean {
    const { simulator } = this.#world;
    if (this.#absent.has(node)) return false;
    simulator.crash(node);
    this.#later(downMs, () => simulator.restart(node));
    return true;
  }

  /**
   * Calls `run` after this delay, once the computer is awake. The call is skipped after the fault phase has ended,
   * since that undoes every fault anyway.
   */
  #later(delayMs: Millis, run: () => void): void {
    const { simulator } = this.#world;
    simulator.after(delayMs, () =>
      this.whenAwake(() => {
        if (!this.#ended) run();
      }),
    );
  }

  #shapeOf(shape: CutShape, share: number, prng: Prng): (from: NodeId, to: NodeId) => boolean {
    const { nodes } = this.#world.simulator;
    switch (shape) {
      case "groups":
      case "bridge": {
        const inside = new Set(nodes.filter(() => prng.chance(share)));
        // One node reaches both sides, like a tab that is connected to two otherwise separate networks.
        const bridge = shape === "bridge" ? prng.pick(nodes) : undefined;
        return (from, to) => from !== bridge && to !== bridge && inside.has(from) !== inside.has(to);
      }
      case "partial":
      case "one-way": {
        const cut = new Set<string>();
        for (const from of nodes)
          for (const to of nodes) {
            if (from >= to || !prng.chance(share)) continue;
            const forth = shape === "partial" || prng.chance(0.5);
            if (forth) cut.add(`${from} ${to}`);
            if (shape === "partial" || !forth) cut.add(`${to} ${from}`);
          }
        return (from, to) => cut.has(`${from} ${to}`);
      }
      default:
        return unreachable(shape);
    }
  }

  /**
   * A wipe needs 1 < w < n. With w = 1 a transfer would wait for the dead member as its source, and with w = n a hint
   * for a former owner would wait for that member.
   */
  #mayWipe(): boolean {
    const { simulator, plan } = this.#world;
    const { n, w } = plan.parameters;
    if (this.#wiped || w < 2 || w >= n || this.#departing.size > 0) return false;
    if (plan.joins.some((join) => join.at >= simulator.now)) return false;
    const digests = new Set<number | undefined>();
    for (const node of simulator.nodes) {
      const view = simulator.inspect(node);
      if (view?.phase !== "member" || view.transfers.length > 0) return false;
      digests.add(view.ringDigest);
    }
    return digests.size === 1 && simulator.nodes.length > n;
  }
}

function nodeAt(nodes: readonly NodeId[], pick: number): NodeId | undefined {
  return nodes[pick % Math.max(1, nodes.length)];
}
