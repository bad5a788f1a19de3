/**
 * Faults aimed at the tables' leader and voters. `table-plan.ts` samples which classes a seed uses.
 *
 * Any number of disks may be lost or corrupted, because the node is then either gone or aware of it. The class
 * "restored-table-disks" also rolls disks back, including their table rows.
 */

import type { Prng } from "../../base/prng.ts";
import type { Millis, NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import { votersOf } from "../../core/tables/raft/quorum.ts";
import type { GroupChange } from "../../core/tables/table-request.ts";
import type { FaultInjector } from "../faults/fault-injector.ts";
import type { Simulator } from "../world/simulator.ts";
import type { Loading } from "./engine-loader.ts";
import type { TableCallers } from "./table-callers.ts";
import type { TableFaultClass, TablePlan } from "./table-plan.ts";

const AMBUSHED: readonly GroupChange[] = ["founded", "elected", "leading", "seats", "recovered"];
/** A partitioned leader is read at this interval while other nodes write, because that provokes stale reads. */
const PRODDING_MS: Millis = 200;
const PRODS = 20;
const INTERRUPTIONS_APART_MS: Millis = 5_000;
const CRAWLING_MS: Millis = 6_000;

export interface TableFaultWorld {
  readonly simulator: Simulator;
  readonly injector: FaultInjector;
  readonly callers: TableCallers;
  readonly plan: TablePlan;
  readonly prng: Prng;
  count(what: string): void;
}

/** The running leader with the latest era and term. */
export function leaderIn(simulator: Simulator): NodeId | undefined {
  const leaders = simulator.running.flatMap((node) => {
    const replica = simulator.tablesOf(node)?.group?.replica;
    return replica?.leads === true ? [{ node, era: replica.era, term: replica.term }] : [];
  });
  return leaders.sort((a, b) => (a.era === b.era ? b.term - a.term : a.era < b.era ? 1 : -1))[0]?.node;
}

export class TableFaults {
  readonly #world: TableFaultWorld;
  /** The directions in which messages are held back. */
  readonly #held: (readonly [from: NodeId, to: NodeId])[] = [];
  #hasEnded = false;
  #logOnly: NodeId | undefined;
  #interruptsFrom: Millis = 0;

  constructor(world: TableFaultWorld) {
    this.#world = world;
  }

  start(): void {
    const { simulator, plan, prng } = this.#world;
    const ofLeader = (hit: (node: NodeId) => void) => () => this.#hit(leaderIn(simulator), hit);
    const faults: Partial<Record<TableFaultClass, () => boolean>> = {
      "sleeping-leaders": ofLeader((node) => this.#sleep(node)),
      "cut-off-leaders": ofLeader((node) => this.#cutOff(node)),
      "ended-leaders": ofLeader((node) => this.#end(node)),
      "ended-seats": () => this.#hit(this.#someVoter(), (node) => this.#end(node)),
      "damaged-table-rows": () => prng.chance(0.5) && this.#hit(this.#someVoter(), (node) => this.#corrupt(node)),
      "restored-table-disks": () =>
        this.#hit(prng.chance(0.7) ? leaderIn(simulator) : this.#someVoter(), (node) => this.#backUp(node)),
    };
    if (plan.classes.has("late-founders")) this.#hit(prng.pick(simulator.running), (node) => this.#missBootstrap(node));
    const repeat = (name: string, fault: () => boolean): void =>
      this.#later(prng.below(2 * plan.faultMs), () => {
        if (fault()) this.#world.count(`fault ${name}`);
        repeat(name, fault);
      });
    if (plan.logReplicas === "permanent") {
      repeat("starved-voters", () => this.#starveVoter());
      repeat("log-only-switches", () => this.#switchLogOnly());
    }
    // Take a backup early, so that there is time to restore it before the faults end.
    if (plan.classes.has("restored-table-disks")) this.#later(2_000, faults["restored-table-disks"]!);
    for (const name of plan.classes) if (faults[name] !== undefined) repeat(name, faults[name]);
  }

  end(): void {
    this.#hasEnded = true;
    this.#release();
  }

  /** Sometimes injects a fault into a node in the middle of an election or a configuration change. */
  onChange(node: NodeId, change: GroupChange): void {
    const { plan, prng } = this.#world;
    if (!plan.classes.has("table-ambushes") || !AMBUSHED.includes(change) || !prng.chance(0.2)) return;
    this.#later(prng.pick([0, 5, 30, 200])!, () => {
      const isHit = this.#hit(node, () => (prng.chance(0.5) ? this.#end(node) : this.#cutOff(node)));
      if (isHit) this.#world.count("fault table-ambushes");
    });
  }

  /** Stops or isolates the leader when a follower has received only a part of a drop. */
  onPartOfDrop(): void {
    const { simulator, plan, prng } = this.#world;
    if (!plan.classes.has("interrupted-drops") || simulator.now < this.#interruptsFrom) return;
    this.#interruptsFrom = simulator.now + INTERRUPTIONS_APART_MS;
    this.#later(0, () => {
      const isHit = this.#hit(leaderIn(simulator), (node) => (prng.chance(0.5) ? this.#end(node) : this.#cutOff(node)));
      if (isHit) this.#world.count("fault interrupted-drops");
    });
  }

  /** Loading the DynamoDB engine may outlast a request or an election, and may fail. */
  readonly loading: Loading = () => {
    const { plan, prng } = this.#world;
    if (!plan.classes.has("slow-engines") || this.#hasEnded) return { delayMs: prng.below(50) };
    this.#world.count("fault slow-engines");
    return { delayMs: prng.pick([300, 1_500, 4_000])!, fails: prng.chance(0.3) };
  };

  #hit(node: NodeId | undefined, hit: (node: NodeId) => void): boolean {
    const { simulator, injector } = this.#world;
    if (node === undefined || simulator.stateOf(node) !== "running" || !injector.mayStart(node)) return false;
    hit(node);
    return true;
  }

  #someVoter(): NodeId | undefined {
    const { simulator, prng } = this.#world;
    const leader = leaderIn(simulator);
    return leader && prng.pick(votersOf(simulator.tablesOf(leader)!.group!.replica.log.config));
  }

  #durationMs(): Millis {
    return this.#world.prng.pick([200, 2_000, 6_000, 12_000])! + this.#world.prng.below(1_000);
  }

  #sleep(node: NodeId): void {
    const { simulator, callers } = this.#world;
    const durationMs = this.#durationMs();
    simulator.sleep(node, durationMs);
    // This read is the first event that the node sees when it wakes up.
    callers.ask(node, callers.get(), durationMs, () => undefined);
  }

  /**
   * Isolates the node: by a network partition, alone or with one other node, or by holding back its messages so that no
   * link reports a failure.
   */
  #cutOff(node: NodeId): void {
    const { simulator, plan, prng, callers } = this.#world;
    const rate = simulator.clockRateOf(node);
    if (plan.cutOffRate !== undefined && rate > plan.cutOffRate) {
      simulator.setClockRate(node, plan.cutOffRate);
      simulator.after(CRAWLING_MS, () => simulator.setClockRate(node, rate));
    }
    if (prng.chance(0.5)) {
      simulator.partition([[node, ...(prng.chance(0.3) ? [prng.pick(simulator.nodes)!] : [])]]);
      this.#later(this.#durationMs(), () => simulator.heal());
    } else {
      for (const peer of simulator.nodes) this.#held.push([node, peer], [peer, node]);
      for (const [from, to] of this.#held) simulator.network.hold(from, to);
      this.#later(this.#durationMs(), () => this.#release());
    }
    for (let i = 1; i <= PRODS; i++)
      this.#later(i * PRODDING_MS, () => {
        const other = prng.pick(callers.members.filter((each) => each !== node));
        if (callers.members.includes(node)) callers.ask(node, callers.get(), 1_000, () => undefined);
        callers.ask(other, callers.add(), 1_000, () => undefined);
      });
  }

  /** Lets only the log replica get the leader's entries for a while, and then stops the leader. */
  #starveVoter(): boolean {
    const { simulator, prng, callers } = this.#world;
    const leader = leaderIn(simulator);
    const replica = leader && simulator.tablesOf(leader)!.group!.replica;
    if (replica === undefined || replica.logReplicas.length === 0) return false;
    for (const voter of votersOf(replica.log.config)) {
      if (voter === leader || replica.logReplicas.includes(voter)) continue;
      this.#held.push([leader!, voter]);
      simulator.network.hold(leader!, voter);
    }
    if (callers.members.includes(leader!)) callers.ask(leader, callers.add(), 1_000, () => undefined);
    this.#later(prng.pick([300, 1_000])!, () => this.#hit(leader, (node) => this.#end(node)));
    this.#later(2_000, () => this.#release());
    return true;
  }

  /** Restarts the log-only node as an ordinary server, which gets a copy while it votes, or the reverse. */
  #switchLogOnly(): boolean {
    const { simulator } = this.#world;
    this.#logOnly ??= simulator.running.find((node) => simulator.configOf(node).tableLogOnly);
    return this.#hit(this.#logOnly, (node) => {
      const config = simulator.configOf(node);
      simulator.crash(node);
      simulator.reconfigure(node, { ...config, tableLogOnly: !config.tableLogOnly });
      simulator.restart(node);
    });
  }

  #release(): void {
    for (const [from, to] of this.#held.splice(0)) this.#world.simulator.network.release(from, to);
  }

  #end(node: NodeId): void {
    const { simulator, prng } = this.#world;
    if (prng.chance(0.5)) simulator.crash(node);
    else simulator.closeInOrder(node);
    this.#restartLater(node);
  }

  #corrupt(node: NodeId): void {
    const { simulator, prng } = this.#world;
    simulator.crash(node);
    const disk = simulator.diskOf(node);
    const keys = [...disk.tables.keys()];
    // Pick the kind of key first. A uniform choice would nearly always corrupt a log entry.
    const kind = prng.pick(["/state", "/page/", "/log/"])!;
    const key = prng.pick(keys.filter((each) => each.includes(kind))) ?? prng.pick(keys);
    if (key !== undefined) disk.damageTable(key);
    this.#restartLater(node);
  }

  /** Backs up the disk of a stopped or running node, lets the node continue, and restores the backup later. */
  #backUp(node: NodeId): void {
    const { simulator, injector, prng } = this.#world;
    const isCold = prng.chance(0.6);
    if (isCold) simulator.crash(node);
    const picture = injector.backUp(node);
    if (isCold) simulator.restart(node);
    this.#later(prng.between(2_000, 8_000), () => {
      injector.restore(node, picture, prng.pick([50, 1_000])!);
      // While isolated, the restored node accepts writes before it meets a newer replica.
      if (prng.chance(0.5)) this.#isolate([node], this.#durationMs());
    });
  }

  /** Isolates the node while the others create the tables. New nodes then join it, and that side uses tables too. */
  #missBootstrap(node: NodeId): void {
    const { injector, prng, callers } = this.#world;
    this.#isolate([node], 12_000);
    this.#later(4_000, () => {
      const newcomers = [0, 1, 2].flatMap((pick) => injector.addNewcomer(pick, node) ?? []);
      this.#isolate([node, ...newcomers], 8_000);
      for (const afterMs of [2_000, 4_000, 6_000])
        this.#later(afterMs, () =>
          callers.ask(
            prng.pick([node, ...newcomers].filter((each) => callers.members.includes(each))),
            callers.define("stock"),
            2_000,
            () => {},
          ),
        );
      this.#world.count("fault late-founders");
    });
  }

  #isolate(nodes: readonly NodeId[], durationMs: Millis): void {
    const { simulator } = this.#world;
    simulator.partition([nodes]);
    this.#later(durationMs, () => simulator.heal());
  }

  #restartLater(node: NodeId): void {
    const { simulator, injector } = this.#world;
    this.#later(this.#durationMs(), () => injector.mayStart(node) && simulator.restart(node));
  }

  #later(delayMs: Millis, run: () => void): void {
    const { simulator, injector } = this.#world;
    simulator.after(delayMs, () => injector.whenAwake(() => this.#hasEnded || run()));
  }
}
