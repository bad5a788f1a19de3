/**
 * Voting tabs give the rare book's table a real majority on a single computer.
 *
 * Next to a server, tabs get votes only if there are three of them in at least two zones (`voter-selection.ts`). All
 * tabs of a browser normally share one zone, because they can be lost together. A voting tab declares a zone of its
 * own, as if it ran on another device. The zone is a field of the tab's link, which earlier releases ignore.
 */

import type { NodeInfo, TableVotes } from "../../src/api.ts";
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

/** Adds the zone to the fragment of a shop link. It goes first, because a link must end with its credential. */
export function withVotingZone(fragment: string, zone: string | undefined): string {
  return zone === undefined ? fragment : fragment.replace("?", `?zone=${zone}&`);
}

/** Accepts only the zones of voting tabs, so that a link cannot make a tab claim the zone of a server. */
export function votingZoneIn(fragment: string): string | undefined {
  return /^#\/shop\?zone=(voter-\d{1,4})&/.exec(fragment)?.[1];
}
