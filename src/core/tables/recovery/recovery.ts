/**
 * Plans a recovery from the loss of a quorum. It surveys all reachable members, picks the newest log, and reports what
 * may be lost. The recovery itself is `Replica.beginEra` on the node with that log. An operator triggers it, without
 * consensus: both sides of a network partition can recover, and one side's writes are left behind when they meet.
 *
 * Limits: one survey per waiting request, each ending after SURVEY_MS.
 */

import type { Millis, NodeId, RequestId } from "../../dynamo/protocol/identifiers.ts";
import type { Bootstrap } from "./bootstrap.ts";
import { isNewer } from "../rows/entry.ts";
import type { MessageOf } from "../group-message.ts";
import { isEnough, isQuorum, votersOf, weakestCount } from "../raft/quorum.ts";
import type { Replica } from "../raft/replica.ts";
import type { RecoveryPlan } from "../table-request.ts";

const SURVEY_MS = 2_000;
const RETRY_MS = 500;

type Reply = MessageOf<"survey-reply">;

interface Survey {
  readonly replies: Map<NodeId, Reply | undefined>;
  readonly until: Millis;
  retryAt: Millis;
}

export class Recovery {
  readonly #replica: Replica;
  readonly #bootstrap: Bootstrap;
  readonly #surveys = new Map<RequestId, Survey>();

  constructor(replica: Replica, bootstrap: Bootstrap) {
    this.#replica = replica;
    this.#bootstrap = bootstrap;
  }

  get memory(): unknown {
    return this.#surveys;
  }

  get wakeAt(): Millis {
    return Math.min(...[...this.#surveys.values()].map(({ retryAt }) => retryAt));
  }

  survey(request: RequestId): void {
    const { host, knownSeats } = this.#replica;
    // Include the voters: one that was removed from the cluster may still have the newest log.
    const nodes = [host.self, ...host.members().map(({ node }) => node), ...votersOf(knownSeats)];
    const replies = new Map(nodes.map((node) => [node, undefined]));
    this.#surveys.set(request, { replies, until: host.now + SURVEY_MS, retryAt: host.now });
  }

  onSurvey(from: NodeId, request: RequestId): void {
    const { log, leads, isDoubtful, served, term, knownSeats: seats, isVoter, host } = this.#replica;
    // A founder that waits for a rival reports that rival, because the planning node may not have heard of it.
    const promised = this.#bootstrap.missingFounders[0] ?? this.#replica.promised;
    // Report the time of the last committed entry. A leader that wakes up late may have appended its last entry after
    // its successor's writes.
    const last = log.hasRows ? { ...log.last, wall: log.entry(log.commitIndex)?.wall ?? 0 } : undefined;
    const hasServed = served > 0 && served === term;
    const facts = { leads, isDoubtful, hasServed, last, seats, promised, ...(log.isLogOnly && { logBase: log.base }) };
    // A campaign counts the votes of the log's own configuration, even if peers have reported a later one.
    const lacksQuorum = log.config.index < seats.index && !isQuorum(log.config, (node) => this.#replica.canVote(node));
    const isOutsider = log.hasRows && (!isVoter || lacksQuorum) && votersOf(seats).includes(host.self);
    const isDismissed = !log.takesEntries && log.last.index > 0;
    const obstacles = { ...(isOutsider && { isOutsider }), ...(isDismissed && { dismissedAt: log.last }) };
    this.#replica.send(from, { type: "survey-reply", request, ...facts, ...obstacles });
  }

  onReply(from: NodeId, reply: Reply): void {
    const survey = this.#surveys.get(reply.request);
    if (survey?.replies.has(from) === true) survey.replies.set(from, reply);
  }

  /** Sends or repeats the surveys, and returns the plans that are ready. */
  advance(): (readonly [RequestId, RecoveryPlan])[] {
    const { host } = this.#replica;
    return [...this.#surveys].flatMap(([request, survey]) => {
      const silent = [...survey.replies.keys()].filter((node) => !survey.replies.get(node) && host.reachable(node));
      if (silent.length === 0 || host.now >= survey.until) {
        this.#surveys.delete(request);
        return [[request, this.#planOf(survey)] as const];
      }
      if (host.now < survey.retryAt) return [];
      survey.retryAt = host.now + RETRY_MS;
      for (const node of silent) this.#replica.send(node, { type: "survey", request });
      return [];
    });
  }

  #planOf(survey: Survey): RecoveryPlan {
    const { host, era, knownSeats } = this.#replica;
    const replies = [...survey.replies].flatMap(([node, reply]) => (reply?.era === era ? { ...reply, node } : []));
    const holders = replies.filter(({ last }) => last !== undefined);
    const sound = holders.filter(({ isDoubtful }) => !isDoubtful);
    const isBetter = (a: Reply, b: Reply): boolean =>
      isNewer(a.last!, b.last!) || (a.hasServed && !isNewer(b.last!, a.last!));
    const [first, ...others] = sound.length > 0 ? sound : holders;
    const source = first && others.reduce((best, reply) => (isBetter(reply, best) ? reply : best), first);
    // Use the source's configuration, because an older log may end with one that was never committed.
    const seats = source?.seats ?? knownSeats;
    const candidates = sound.filter(({ node, isOutsider }) => votersOf(seats).includes(node) && isOutsider !== true);
    // A node does not vote for a log that ends before its own. A log replica can pass its entries on, but cannot fill a
    // gap before them.
    const isAhead = (reply: Reply): boolean => {
      const own = reply.logBase ?? reply.last ?? reply.dismissedAt;
      return own !== undefined && candidates.length > 0 && candidates.every(({ last }) => isNewer(own, last!));
    };
    const logReplicas = replies.flatMap(({ node, logBase }) => (logBase && votersOf(seats).includes(node) ? node : []));
    const canVote = (node: NodeId): boolean =>
      replies.some((reply) => reply.node === node && !reply.isDoubtful && !isAhead(reply));
    const count = era === "" ? this.#bootstrap.count : weakestCount(seats, canVote);
    // A voter that was restored from before the group existed answers surveys, but has no log with which it could lead.
    // A voter whose log lacks a committed configuration campaigns under an older one, and newer logs refuse it.
    const isOutdated = ({ last, seats: committed }: Reply): boolean =>
      logReplicas.length === 0 && last!.index < committed.index && committed.index <= source!.last!.index;
    const hasCandidate = !candidates.every(isOutdated);
    const isStuck =
      era === ""
        ? replies.some(
            ({ promised, isDoubtful }) => isDoubtful || (promised !== undefined && !host.reachable(promised)),
          )
        : !hasCandidate;
    return {
      ...count,
      isNeeded: !replies.some(({ leads }) => leads) && (isStuck || !isEnough(count)),
      era,
      source: source?.node ?? host.self,
      lastIndex: source?.last?.index ?? 0,
      lastWallMs: source?.last?.wall ?? 0,
      isLastLeader:
        source?.hasServed === true && !source.isDoubtful && replies.every(({ term }) => term <= source.term),
      isDoubtful: source?.isDoubtful === true,
      ...(logReplicas.length > 0 && { logReplicas }),
    };
  }
}
