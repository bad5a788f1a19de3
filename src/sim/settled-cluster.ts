/**
 * Checks a cluster that has settled after all faults, mostly by using it as clients do. It checks, in order, that:
 * - the idle cluster does almost no work
 * - a get of any key at any node returns the owners' record, including a put that was just acknowledged
 * - exports and point-in-time reads return the data of all nodes, and puts use the properties of their buckets
 * - read repair fixes a replica that no other repair mechanism would notice
 */

import type { Prng } from "../base/prng.ts";
import { isGuestId } from "../core/dynamo/protocol/person.ts";
import { LEASE_MS } from "../core/extensions/follow/followed.ts";
import { bucketNameOf } from "../core/dynamo/membership/buckets.ts";
import { stays } from "../core/dynamo/membership/membership.ts";
import { defaultConfig } from "../core/dynamo/protocol/config.ts";
import type { Key, Millis, NodeId } from "../core/dynamo/protocol/identifiers.ts";
import type { ClientResult } from "../core/dynamo/protocol/message.ts";
import { equal } from "../core/dynamo/replica/dvvset.ts";
import { positionOf, recordAddress } from "../core/dynamo/ring/address.ts";
import type { Ring } from "../core/dynamo/ring/ring.ts";
import { ringOf } from "../core/dynamo/ring/ring.ts";
import { InvariantViolation } from "./checkers/invariant.ts";
import type { Sometimes } from "./checkers/sometimes.ts";
import type { BucketChanges } from "./clients/bucket-changes.ts";
import { type Callers, isSessionKey } from "./clients/bucket-callers.ts";
import type { ClusterPlan } from "./faults/cluster-plan.ts";
import type { FaultInjector } from "./faults/fault-injector.ts";
import { type Phase, expectQuiet, waitFor } from "./phase.ts";
import type { SeedCheckers } from "./seed-checkers.ts";
import type { Simulator } from "./world/simulator.ts";
import type { WriteLedger } from "./write-ledger.ts";

/** All other nodes must see a restarted node as up within this time. */
const RETURN_MS: Millis = 20_000;
/** The time for a restarted member of a large ring to link to its neighbours and announce itself. */
const ANNOUNCE_MS: Millis = 10_000;
/** A read must repair a stale replica within this time. It is short so that other repairs rarely come first. */
const MEND_MS: Millis = 2_500;
/** How long the idle checker observes the settled cluster. */
const QUIET_MS: Millis = 10_000;
/** Every follower must be up to date within this time, even if members rate-limit each other heavily. */
const FOLLOWED_MS_MAX: Millis = 60_000;
/** The number of keys that are written and read back at the end. */
const READ_BACK_KEYS = 12;
/** The longest time that an export or point-in-time read may take for one partition of a settled cluster. */
const ARCHIVE_MS_MAX: Millis = 300_000;
/** The number of point-in-time reads of the settled cluster. */
const LOOKS_BACK = 3;

export interface SettledEnvironment {
  readonly simulator: Simulator;
  readonly ledger: WriteLedger;
  readonly checkers: SeedCheckers;
  readonly faultInjector: FaultInjector;
  readonly callers: Callers;
  /** Undefined if buckets are not changed. */
  readonly buckets: BucketChanges | undefined;
  readonly plan: ClusterPlan;
  readonly timerLatenessMs: Millis;
  readonly prng: Prng;
  readonly sometimes: Sometimes;
  /** Whether archives are exported. */
  readonly exports: boolean;
}

export class SettledCluster {
  readonly #env: SettledEnvironment;

  constructor(env: SettledEnvironment) {
    this.#env = env;
  }

  *check(): Phase {
    const { simulator, checkers, faultInjector, prng, exports } = this.#env;
    checkers.routing.checkFreshness();
    yield* this.#endArchives();
    yield* this.#checkFollowers();
    yield* this.#checkQuiet();
    checkers.links.checkAtRest();
    const stayed = faultInjector.stayed();
    if (stayed !== undefined)
      throw new InvariantViolation(
        "departure",
        `${simulator.nameOf(stayed)} is still a member, though its departure was accepted`,
      );
    const view = simulator.running[0] === undefined ? undefined : simulator.inspect(simulator.running[0])?.view;
    if (view === undefined) return;
    const ring = ringOf(view);
    yield* this.#checkReads(ring);
    if (exports) yield* this.#exportAtRest();
    yield* this.#checkBuckets();
    checkers.statistics.check();
    checkers.statistics.checkSurvey(prng.pick(simulator.running)!);
    yield* this.#checkReadRepair(ring);
  }

  /** An update that was lost in transit arrives with the follower's next request. */
  *#checkFollowers(): Phase {
    const { simulator, checkers } = this.#env;
    const until = simulator.now + FOLLOWED_MS_MAX;
    while (checkers.followers.missing() !== undefined && simulator.now < until) yield simulator.now + 500;
    checkers.followers.assertNothingMissing(checkers.followers.missing());
    // A member keeps following for a light client or a guest until the lease expires, and may have to catch up once
    // more.
    if (checkers.followers.end() || simulator.hosts.some(isGuestId)) yield simulator.now + LEASE_MS + QUIET_MS;
  }

  *#checkQuiet(): Phase {
    const { simulator, checkers, plan } = this.#env;
    // A preview's count reads every partition, and goes on after its caller has stopped waiting.
    const counter = () => simulator.running.find((node) => (simulator.inspect(node)?.sizes.sizes ?? 0) > 0);
    yield* waitFor(simulator, "quiet", 60_000, () => counter() && "a node still counts its records");
    yield* expectQuiet(checkers.costs, "idle-nodes", function* () {
      checkers.idle.start(simulator.now);
      yield simulator.now + QUIET_MS;
      const nodes = simulator.running.length + simulator.lights.length;
      return checkers.idle.excess(simulator.now, nodes, plan.config.scrubMs);
    });
  }

  /** Gets every key once, and puts and gets the first READ_BACK_KEYS of them. Then the cluster must settle again. */
  *#checkReads(ring: Ring): Phase {
    const { simulator, ledger, callers, prng } = this.#env;
    const { view } = ring;
    const takers = view.members.filter((member) => member.capacity > 0 && stays(member)).length;
    let readBack = 0;
    for (const key of ledger.history.keys.keys()) {
      const { owners, counted } = ring.listOf(key);
      if (owners.length !== Math.min(view.parameters.n, Math.max(1, takers)) || counted.length < owners.length)
        throw new InvariantViolation(
          "convergence",
          `${key} has ${owners.length} owners and ${counted.length} quorum members`,
        );
      const allLive = owners.every((owner) => simulator.stateOf(owner) !== "wiped");
      const node = prng.pick(this.#servingNodes())!;
      const readsBack = readBack++ < READ_BACK_KEYS && allLive;
      callers.get(node, key, (result) => {
        this.#checkRead(key, owners[0]!, allLive, result);
        if (readsBack) this.#readBack(key);
      });
    }
    const until = simulator.now + 60_000;
    let missing: string | undefined;
    do {
      yield simulator.now + 5_000;
      missing = callers.unfinished > 0 ? "requests are unfinished" : ledger.convergence.unsettled();
    } while (missing !== undefined && simulator.now < until);
    if (missing !== undefined) throw new InvariantViolation("convergence", `after the cluster had settled, ${missing}`);
  }

  /** With R + W > N and all owners up, a read at any node after an acknowledgement must return the put. */
  #readBack(key: Key): void {
    const { n, r, w } = this.#env.plan.parameters;
    if (r + w <= n || isSessionKey(key)) return;
    const nodes = this.#servingNodes();
    this.#env.callers.putThenGet(this.#env.prng.pick(nodes)!, this.#env.prng.pick(nodes)!, key);
  }

  /** The nodes at which requests must succeed. Light clients are excluded if members have low per-peer rate limits. */
  #servingNodes(): readonly NodeId[] {
    const { running, trustedLights: lights } = this.#env.simulator;
    return this.#env.plan.config.peerRequestsPerSecond < defaultConfig.peerRequestsPerSecond
      ? running
      : [...running, ...lights];
  }

  #checkRead(key: Key, owner: NodeId, allLive: boolean, result: ClientResult | undefined): void {
    const { simulator } = this.#env;
    if (result?.outcome !== "got") {
      if (!allLive) return;
      throw new InvariantViolation(
        "answered",
        `a get of ${key} after all faults had ended gave ${result === undefined ? "nothing" : JSON.stringify(result)}`,
      );
    }
    const record = simulator.diskOf(owner).get("records", recordAddress(key, positionOf(key)));
    if (allLive && !equal(result.set, record?.set ?? { clock: [], siblings: [] }))
      throw new InvariantViolation("convergence", `the result of a get of ${key} differs from what its owners hold`);
  }

  /** Any running node must be able to export the data of the whole cluster. */
  *#exportAtRest(): Phase {
    const { simulator } = this.#env;
    this.#env.checkers.backups.exportAtRest(this.#env.prng.pick(simulator.running)!);
    yield* this.#endArchives();
    for (let i = 0; i < LOOKS_BACK; i++) {
      this.#env.checkers.backups.lookBackAtRest(this.#env.prng.pick(simulator.running)!);
      yield* this.#endArchives();
    }
  }

  *#endArchives(): Phase {
    const { simulator } = this.#env;
    const { backups } = this.#env.checkers;
    const from = simulator.now;
    while (backups.unfinished > 0 && simulator.now < Math.max(from, backups.partEndedAt) + ARCHIVE_MS_MAX)
      yield simulator.now + 1_000;
    if (backups.unfinished > 0)
      throw new InvariantViolation("archive", "an export in a settled cluster did not finish");
  }

  /** All nodes must know the buckets, and puts at any node must use their properties. */
  *#checkBuckets(): Phase {
    const { simulator, ledger, buckets, callers, prng } = this.#env;
    if (buckets === undefined || simulator.nodes.some((node) => simulator.stateOf(node) === "wiped")) return;
    buckets.check();
    const tried = new Set<string>();
    for (const key of ledger.history.keys.keys()) {
      const name = bucketNameOf(key) ?? "";
      const entry = buckets.entryOf(name);
      if (entry === undefined || tried.has(name)) continue;
      tried.add(name);
      callers.putByBucket(prng.pick(simulator.running)!, key, entry);
    }
    yield simulator.now + 15_000;
  }

  /**
   * Removes a record from an owner's disk while the owner's Merkle tree still includes it. Comparing trees then finds
   * no difference, so only read repair can restore the record.
   */
  *#checkReadRepair(ring: Ring): Phase {
    const { simulator } = this.#env;
    const key = this.#env.prng.pick([...this.#env.ledger.history.keys.keys()]);
    if (key === undefined) return;
    const { owners } = ring.listOf(key);
    const [victim, other] = this.#env.prng.shuffled(owners);
    const address = recordAddress(key, positionOf(key));
    if (victim === undefined || other === undefined || owners.some((owner) => simulator.stateOf(owner) === "wiped"))
      return;
    const kept = simulator.diskOf(other).get("records", address);
    if (kept === undefined || !this.#env.ledger.budget.loseRecord(victim, address)) return;
    simulator.crash(victim);
    simulator.diskOf(victim).lose("records", address);
    simulator.restart(victim);
    if (!(yield* this.#isBack(victim)))
      throw new InvariantViolation("convergence", `${simulator.nameOf(victim)} did not return`);
    let result: ClientResult | undefined;
    // A partial read repairs only the replicas that it asks, so a node that makes them must be told to ask all.
    const r = simulator.configOf(other).fullReadsPerSecond < Infinity ? owners.length : undefined;
    this.#env.callers.get(other, key, (answer) => (result = answer), r);
    const until = simulator.now + RETURN_MS;
    while (result === undefined && simulator.now < until) yield simulator.now + 100;
    yield simulator.now + MEND_MS + this.#env.timerLatenessMs;
    const repaired = simulator.diskOf(victim).get("records", address);
    if (result?.outcome === "got" && repaired !== undefined && equal(repaired.set, kept.set))
      this.#env.sometimes.reached("read mended");
    else
      throw new InvariantViolation(
        "convergence",
        `a get of ${key} did not repair ${simulator.nameOf(victim)}, whose disk had lost it`,
      );
  }

  *#isBack(node: NodeId): Phase<boolean> {
    const { simulator } = this.#env;
    // Members without a link to the node do not notice a quick restart. They report it as up throughout, but address
    // its previous run until its announcement reaches them.
    if (simulator.running.some((each) => (simulator.inspect(each)?.sizes["liveness"] ?? 0) > 0))
      yield simulator.now + ANNOUNCE_MS;
    const until = simulator.now + RETURN_MS;
    const sees = (one: NodeId, other: NodeId): boolean =>
      simulator.inspect(one)?.peers.some((peer) => peer.node === other && peer.reachability === "up") === true;
    const isUp = (other: NodeId): boolean => sees(other, node) && sees(node, other);
    while (simulator.now < until) {
      yield simulator.now + 250;
      const others = simulator.running.filter((other) => other !== node);
      if (simulator.inspect(node)?.phase === "member" && others.every(isUp)) return true;
    }
    return false;
  }
}
