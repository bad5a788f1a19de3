/** Raft configurations and quorums. Votes are weighted: a voter (`Seat`) has one vote or two. */

import type { NodeId } from "../../dynamo/protocol/identifiers.ts";
import type { Seat, VoteCount } from "./public-terms.ts";

/**
 * The voters, each set sorted by node id. `old` is present during joint consensus (Raft thesis, 4.3), when a decision
 * needs more than half of the votes in both sets.
 */
export interface Configuration {
  readonly now: readonly Seat[];
  readonly old?: readonly Seat[] | undefined;
  /** Servers that got their vote while they were down. That they have no log yet is no sign of a damaged disk. */
  readonly reserved?: readonly NodeId[] | undefined;
}

const votesOf = (voters: readonly Seat[]): number => voters.reduce((sum, { votes }) => sum + votes, 0);

export function countOf(voters: readonly Seat[], agrees: (node: NodeId) => boolean): VoteCount {
  return {
    needed: Math.floor(votesOf(voters) / 2) + 1,
    reached: voters.filter(({ node }) => agrees(node)),
    missing: voters.filter(({ node }) => !agrees(node)),
  };
}

export const isEnough = ({ needed, reached }: VoteCount): boolean => votesOf(reached) >= needed;

/** How many more votes may be lost. Negative without a majority. */
export const marginOf = ({ needed, reached }: VoteCount): number => votesOf(reached) - needed;

/** The vote count of the old voters if they lack a majority, otherwise that of the new voters. */
export function weakestCount({ now, old }: Configuration, agrees: (node: NodeId) => boolean): VoteCount {
  const ofOld = old && countOf(old, agrees);
  return ofOld === undefined || isEnough(ofOld) ? countOf(now, agrees) : ofOld;
}

export const isQuorum = (config: Configuration, agrees: (node: NodeId) => boolean): boolean =>
  isEnough(weakestCount(config, agrees));

export function votersOf({ now, old = [] }: Configuration): NodeId[] {
  return [...new Set([...now, ...old].map(({ node }) => node))];
}

export function sameVoters(a: readonly Seat[], b: readonly Seat[]): boolean {
  return a.length === b.length && a.every(({ node, votes }, i) => node === b[i]!.node && votes === b[i]!.votes);
}
