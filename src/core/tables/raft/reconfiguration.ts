/**
 * Membership changes and leadership transfer, both run by the leader. `voter-selection.ts` chooses the voters.
 *
 *   a voter     selected -> catches up as a learner -> joint consensus -> votes -> removed -> dismissed
 *               (without rows, it catches up as a log replica, and gets its snapshot while it votes)
 *               (one of three servers that is down gets a reserved vote, and catches up when it returns)
 *   a transfer  target chosen -> it catches up while new writes wait -> the leader steps down and sends `stand`
 *
 * Changes use joint consensus (Raft thesis, 4.3). Adding voters one at a time would lead from one voter to three by way
 * of two, and then closing either tab would stop the group. Leadership transfer follows section 3.10.
 *
 * Limits: one change at a time.
 */

import { assert } from "../../../base/assert.ts";
import type { Millis, NodeId } from "../../dynamo/protocol/identifiers.ts";
import type { GroupMember } from "../group-host.ts";
import { checkpointOf } from "./checkpoint.ts";
import type { Leader } from "./leader.ts";
import { type Configuration, isQuorum, sameVoters, votersOf } from "./quorum.ts";
import type { Replica } from "./replica.ts";
import type { Seat, TableVotes } from "./public-terms.ts";
import { ruleIn } from "./vote-rule.ts";
import { type Selection, selectThreeServers, selectVoters, serversAmong, withLogOnly } from "./voter-selection.ts";

const TRANSFER_TIMEOUT_MS = 1_000;
/** After a transfer has timed out, the next one waits at least this long. */
const TRANSFER_RETRY_MS = 10_000;
/** Writes do not wait for a new voter's snapshot if the rows are larger than this. */
const QUICK_COPY_BYTES = 1_048_576;

export class Reconfiguration {
  readonly #replica: Replica;
  readonly #leader: Leader;
  /** Members that are reachable but have failed to acknowledge. They are excluded until they are heard from. */
  readonly #unresponsive = new Set<NodeId>();
  /** Nodes that have reported holding a replica, and may need to be dismissed. */
  readonly #holders = new Set<NodeId>();
  #transfer: { readonly node: NodeId; readonly until: Millis } | undefined;
  #transferRetryAt: Millis = 0;
  /** Whether the configuration needs no change, as of this leader's last check. */
  #isSettled = false;
  /** The `tableVotes` setting that the last check used. */
  #rule: TableVotes | undefined;
  #isForServersOnly = false;

  /** `ledUntil` is when this node last stopped leading the group. */
  constructor(replica: Replica, leader: Leader, ledUntil: Millis = -Infinity) {
    // If this node has won against the target of its own transfer, repeating that transfer could go on forever.
    if (replica.group !== 0) this.#transferRetryAt = ledUntil + TRANSFER_RETRY_MS;
    this.#replica = replica;
    this.#leader = leader;
  }

  get memory(): unknown {
    return [this.#unresponsive, this.#holders, this.#transfer, this.#transferRetryAt, this.#isSettled, this.#rule];
  }

  get wakeAt(): Millis {
    return this.#transfer?.until ?? Infinity;
  }

  /** Whether this node's vote is being handed over, or is essential and could go to another server. */
  get hasSuccessor(): boolean {
    const { host, log } = this.#replica;
    if (this.isTransferring || log.config.old !== undefined || !votersOf(log.config).includes(host.self)) return true;
    if (this.hasThreeServers) return this.awaitsVoters || this.#transferTargets().length > 0;
    const isNeeded = !isQuorum(log.config, (node) => node !== host.self && host.reachable(node));
    return isNeeded && this.#eligible().some(({ node, isServer }) => isServer && node !== host.self);
  }

  /** Whether the votes belong to three servers, which keep them while they are down. */
  get hasThreeServers(): boolean {
    return this.#threeServers([]) !== undefined;
  }

  /** Whether new writes must wait, because they would be on one disk only and other servers are about to vote. */
  get awaitsVoters(): boolean {
    const { host, log, disk } = this.#replica;
    if (log.config.now.length > 1 || log.config.old !== undefined || disk.isFailing) return false;
    const isCopying = ({ node }: Seat): boolean => this.#leader.isCopyingTo(node);
    const voters = this.#threeServers([host.self, ...this.#leader.followers])?.voters;
    return voters !== undefined && !(log.rows.bytes > QUICK_COPY_BYTES && voters.some(isCopying));
  }

  get isSettled(): boolean {
    return this.#isSettled;
  }

  get isTransferring(): boolean {
    return this.#transfer !== undefined;
  }

  /** Triggers a new check, because the members have changed or `node` has been heard from or lost. */
  onChange(node?: NodeId, isHolding = false): void {
    this.#isSettled = false;
    if (node !== undefined) this.#unresponsive.delete(node);
    if (node !== undefined && isHolding) this.#holders.add(node);
  }

  /** A late reply shows that an unresponsive member is working again. */
  onHeard(node: NodeId): void {
    if (this.#unresponsive.has(node) && !this.#leader.isUnresponsive(node)) this.onChange(node);
  }

  advance(): void {
    const leader = this.#leader;
    const { log, role } = this.#replica;
    if (role !== "leading") return;
    for (const node of leader.followers)
      if (leader.isUnresponsive(node) && !this.#unresponsive.has(node)) {
        this.#unresponsive.add(node);
        this.#isSettled = false;
      }
    if (this.#transfer !== undefined) return this.#advanceTransfer();
    if (this.#rule !== ruleIn(log.rows)) [this.#rule, this.#isSettled] = [ruleIn(log.rows), false];
    const { isForServersOnly } = this.#replica;
    if (this.#isForServersOnly !== isForServersOnly)
      [this.#isForServersOnly, this.#isSettled] = [isForServersOnly, false];
    if (this.#isSettled || log.config.index > log.commitIndex) return;
    if (log.config.old !== undefined) leader.append({ rows: [], seats: this.#configOf(log.config.now) });
    else if (this.#replica.isVoter) this.#reconfigure();
    else this.#beginTransfer(() => true);
  }

  /** The node is closing, so transfer leadership without waiting for the target to catch up. */
  onClosing(): void {
    const { log, role } = this.#replica;
    const targets = this.#transferTargets();
    const target = targets.find(({ node }) => this.#leader.has(node, log.last.index)) ?? targets[0];
    if (target !== undefined && role === "leading") this.#sendTimeoutNow(target.node);
  }

  #eligible(): GroupMember[] {
    const { host, spares, isForServersOnly } = this.#replica;
    const able = host.members().filter(({ isServer }) => !isForServersOnly || isServer);
    const staying = able.filter(({ node, isLeaving }) => !isLeaving && !spares.has(node));
    return staying.filter(({ node }) => host.reachable(node) && !this.#unresponsive.has(node));
  }

  #reconfigure(): void {
    const leader = this.#leader;
    const { host, log, firstVoters } = this.#replica;
    const members = host.members();
    const eligible = this.#eligible();
    const preferred = this.#replica.application.preferred(log.rows, eligible);
    const incumbents = [...preferred.map(({ node }) => node), host.self, ...votersOf(log.config), ...leader.followers];
    // Writes wait until a split's new group has voters, so it begins with those that need no copy.
    if (firstVoters?.at === log.config.index) incumbents.unshift(...firstVoters.nodes);
    const rule = this.#isForServersOnly ? "servers" : this.#rule;
    const chosen = eligible.length > 0 ? selectVoters(eligible, incumbents, rule) : undefined;
    const three = this.#threeServers(incumbents);
    const { voters, learners } =
      three ?? (chosen ? withLogOnly(chosen, eligible, this.#logOnlyNode()) : { voters: log.config.now, learners: [] });
    const awaited = voters.filter(({ node }) => three === undefined || !this.#isLost(node));
    const wanted = [...voters.map(({ node }) => node), ...learners];
    for (const node of wanted) leader.add(node);
    if (!sameVoters(voters, log.config.now)) {
      assert(voters.length > 0, "a configuration must have a voter");
      const nodes = voters.map(({ node }) => node);
      this.#hurry(nodes);
      if (awaited.every(({ node }) => leader.hasCaughtUp(node)) && this.#hasEnoughCopies(nodes))
        this.#beginChange(voters);
      return;
    }
    if (log.config.reserved?.some((node) => leader.hasCaughtUp(node)))
      return void leader.append({ rows: [], seats: this.#configOf(voters) });
    for (const node of new Set([...leader.followers, ...this.#holders]))
      if (!wanted.includes(node)) this.#dismiss(node);
    this.#holders.clear();
    const own = members.find(({ node }) => node === host.self);
    // Prefer another leader: a phone may suspend a hidden tab, and a server outlives all tabs.
    const isBetter = ({ isServer, isHidden }: GroupMember): boolean =>
      isServer || (own?.isHidden === true && !isHidden);
    const hasBetter =
      own?.isServer !== true && host.now >= this.#transferRetryAt && this.#transferTargets().some(isBetter);
    const best = preferred.find(({ node, isHidden }) => !isHidden && votersOf(log.config).includes(node))?.node;
    // A server that has kept its vote can be far behind when it returns.
    const isReady = (node: NodeId): boolean => three === undefined || leader.hasCaughtUp(node);
    if (three !== undefined && this.#replica.isStopping) {
      const isCurrent = ({ node }: GroupMember): boolean => leader.has(node, log.commitIndex);
      if (this.#transferTargets().some(isCurrent)) this.#beginTransfer(isCurrent);
      return;
    }
    if (best !== undefined && host.now >= this.#transferRetryAt && leader.canTakeOver(best) && isReady(best))
      this.#beginTransfer(({ node }) => node === best);
    else if (hasBetter) this.#beginTransfer(isBetter);
    // Whether a voter can take over is known only once it has the configuration entry that made it a voter.
    this.#isSettled = awaited.every(({ node }) => leader.has(node, log.config.index) && isReady(node));
  }

  #beginChange(voters: readonly Seat[]): void {
    const { log, logOnlyNodes } = this.#replica;
    const seats = { ...this.#configOf(voters), old: log.config.now };
    const hasLogOnly = voters.some(({ node }) => logOnlyNodes.has(node) && !seats.reserved?.includes(node));
    const checkpoint = hasLogOnly && seats.reserved !== undefined ? checkpointOf(log) : undefined;
    this.#leader.append({ rows: [], seats, ...(checkpoint && { checkpoint }) });
  }

  /** The selection for a cluster with three servers or more. Undefined if too few of them work to form a group. */
  #threeServers(incumbents: readonly NodeId[]): Selection | undefined {
    const { host, log, spares, logOnlyNodes, suspended } = this.#replica;
    const servers = serversAmong(host.members());
    if (servers.length < 3) return undefined;
    const isFull = (node: NodeId): boolean => !logOnlyNodes.has(node);
    if (servers.filter(({ node }) => isFull(node)).length < 2) return undefined;
    // A node can drop its rows only after it has lost its vote. The other two servers vote meanwhile.
    const mustDropRows = (node: NodeId): boolean =>
      host.reachable(node) && (suspended.has(node) || (spares.has(node) && !logOnlyNodes.has(node)));
    const able = servers.map(({ node }) => node).filter((node) => !mustDropRows(node));
    const logOnly = this.#logOnlyNode();
    const kept = able.filter((node) => votersOf(log.config).includes(node));
    const reserved = able.filter((node) => this.#isLost(node));
    const others = logOnly === undefined ? [...kept, ...reserved] : [logOnly, ...[...kept, ...reserved].filter(isFull)];
    const selection = selectThreeServers(this.#eligible(), incumbents, others);
    const nodes = selection.voters.map(({ node }) => node);
    const working = nodes.filter((node) => !this.#isLost(node));
    return working.length >= 2 && working.some(isFull) ? selection : undefined;
  }

  #configOf(now: readonly Seat[]): Configuration {
    const { config } = this.#replica.log;
    const isNew = (node: NodeId): boolean =>
      !votersOf(config).includes(node) || config.reserved?.includes(node) === true;
    const reserved = now.map(({ node }) => node).filter((node) => isNew(node) && !this.#leader.hasCaughtUp(node));
    return { now, ...(reserved.length > 0 && { reserved }) };
  }

  /** The log-only node that should vote if one is needed. */
  #logOnlyNode(): NodeId | undefined {
    const { host, log, logOnlyNodes } = this.#replica;
    if (logOnlyNodes.size === 0) return undefined;
    const offered = host.members().flatMap(({ node, isLeaving }) => (logOnlyNodes.has(node) && !isLeaving ? node : []));
    const able = offered.filter((node) => !this.#isLost(node));
    return able.find((node) => votersOf(log.config).includes(node)) ?? able[0];
  }

  #isLost(node: NodeId): boolean {
    return !this.#replica.host.reachable(node) || this.#unresponsive.has(node);
  }

  /** Makes a log replica of the one new voter whose snapshot holds up the change, unless it replaces a working copy. */
  #hurry(voters: readonly NodeId[]): void {
    const { host, log } = this.#replica;
    const leader = this.#leader;
    if (log.rows.bytes <= host.logReplicaAboveBytes || voters.length < 3) return;
    if (votersOf(log.config).some((node) => !voters.includes(node) && !this.#isLost(node))) return;
    const [late, ...others] = voters.filter((node) => !leader.hasCaughtUp(node) || leader.isLogReplica(node));
    if (late !== undefined && others.length === 0) leader.makeLogReplica(late);
  }

  /**
   * At most one voter may be a log replica, beside at least two full ones whose logs reach its own. A log-only node may
   * also vote beside a single working copy, because writes would otherwise be on one disk.
   */
  #hasEnoughCopies(voters: readonly NodeId[]): boolean {
    const leader = this.#leader;
    const logReplica = voters.find((node) => leader.isLogReplica(node));
    if (logReplica === undefined) return true;
    const full = voters.filter((node) => node !== logReplica);
    const isReached = (node: NodeId): boolean => !leader.isLogReplica(node) && leader.canRelay(logReplica, node);
    const { log, logOnlyNodes } = this.#replica;
    if (!logOnlyNodes.has(logReplica)) return full.length >= 2 && full.every(isReached);
    return full.every((node) => isReached(node) || (this.#isLost(node) && !votersOf(log.config).includes(node)));
  }

  #dismiss(node: NodeId): void {
    const { log } = this.#replica;
    assert(!votersOf(log.config).includes(node), "a voter must not be dismissed");
    const at = { index: log.commitIndex, term: log.termAt(log.commitIndex)! };
    this.#leader.remove(node);
    const { config: seats, history } = log;
    this.#replica.sendNow(node, { type: "dismiss", at, lastIndex: log.last.index, seats, history });
  }

  /** The voters that could take over as the leader, best first. */
  #transferTargets(): GroupMember[] {
    const { host, log } = this.#replica;
    const merit = ({ isServer, isHidden }: GroupMember): number => 2 * Number(isServer) + Number(!isHidden);
    return host
      .members()
      .filter(({ node }) => votersOf(log.config).includes(node) && this.#leader.canTakeOver(node))
      .sort((a, b) => merit(b) - merit(a));
  }

  #beginTransfer(suits: (member: GroupMember) => boolean): void {
    const node = this.#transferTargets().find(suits)?.node;
    if (node === undefined) return this.#replica.follow();
    this.#transfer = { node, until: this.#replica.host.now + TRANSFER_TIMEOUT_MS };
    this.#advanceTransfer();
  }

  #advanceTransfer(): void {
    const replica = this.#replica;
    const { host, log } = replica;
    const { node, until } = this.#transfer!;
    if (log.commitIndex === log.last.index && this.#leader.has(node, log.commitIndex))
      return this.#sendTimeoutNow(node);
    if (host.now < until) return;
    this.#transfer = undefined;
    this.#transferRetryAt = host.now + TRANSFER_RETRY_MS;
    if (!replica.isVoter) replica.follow();
  }

  #sendTimeoutNow(target: NodeId): void {
    // The target will not wait for old leases, so this leader must have waited them out.
    assert(this.#replica.role === "leading", "only a serving leader may transfer leadership");
    this.#replica.follow();
    this.#replica.sendNow(target, { type: "stand" });
  }
}
