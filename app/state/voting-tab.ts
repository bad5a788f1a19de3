/**
 * Voting tabs give the rare book's table a real majority on a single computer.
 *
 * Next to a server, tabs get votes only if there are three of them in at least two zones (`voter-selection.ts`). All
 * tabs of a browser normally share one zone, because they can be lost together. A voting tab declares a zone of its
 * own, as if it ran on another device. The zone is a field of the tab's link.
 */

import type { NodeInfo, TableVotes } from "../../src/client/api.ts";
import type { Seat } from "../../src/core/tables/table-request.ts";
import { isServer } from "../shared/words.ts";

const VOTING_TABS = 3;

export interface VoterShortage {
  /** How many more tabs must be opened before tabs share the votes. */
  readonly tabs: number;
  /** The zone that the next tab must declare, if the open tabs are all in one. */
  readonly zone: string | undefined;
}

/** Undefined if the rule gives tabs no votes, however many are open. */
export function voterShortage(nodes: readonly NodeInfo[], rule: TableVotes | undefined): VoterShortage | undefined {
  const hasServer = nodes.some(isServer);
  if (hasServer && rule === "servers") return undefined;
  const tabs = nodes.filter((node) => !isServer(node) && node.reachability !== "down");
  const lacksZone = hasServer && new Set(tabs.map(({ zone }) => zone)).size < 2;
  return {
    tabs: Math.max(VOTING_TABS - tabs.length, Number(lacksZone)),
    zone: lacksZone ? `voter-${tabs.length + 1}` : undefined,
  };
}

/**
 * The leader replaces a voter that it cannot reach. If no tab can take the seat, it gives all votes to one node. This
 * returns the tab that prevents that, or undefined if any one tab can already be spared.
 */
export function spareShortage(nodes: readonly NodeInfo[], rule: TableVotes | undefined): VoterShortage | undefined {
  const tabs = nodes.filter((node) => !isServer(node) && node.reachability !== "down");
  const isNeeded = (tab: NodeInfo): boolean =>
    (voterShortage(
      nodes.filter((node) => node !== tab),
      rule,
    )?.tabs ?? 0) > 0;
  if (!tabs.some(isNeeded)) return undefined;
  return { tabs: 1, zone: nodes.some(isServer) ? `voter-${tabs.length + 1}` : undefined };
}

export const votesOf = (seats: readonly Seat[]): number => seats.reduce((sum, { votes }) => sum + votes, 0);

/**
 * The unreachable voters that lost their seats between two configurations, and the votes of the majority that decided
 * so. Undefined if there are none, or if the rest was no majority, as after a recovery.
 */
export function replacement(before: readonly Seat[], now: readonly Seat[], isAway: (node: string) => boolean) {
  const lost = before.filter(({ node }) => isAway(node) && !now.some((seat) => seat.node === node));
  const total = votesOf(before);
  const majority = total - votesOf(lost);
  return lost.length > 0 && 2 * majority > total ? { lost: lost.map(({ node }) => node), majority, total } : undefined;
}

/** Adds the zone to the fragment of a shop link. It goes first, because a link must end with its credential. */
export function withVotingZone(fragment: string, zone: string | undefined): string {
  return zone === undefined ? fragment : fragment.replace("?", `?zone=${zone}&`);
}

/** Accepts only the zones of voting tabs, so that a link cannot make a tab claim the zone of a server. */
export function votingZoneIn(fragment: string): string | undefined {
  return /^#\/shop\?zone=(voter-\d{1,4})&/.exec(fragment)?.[1];
}
