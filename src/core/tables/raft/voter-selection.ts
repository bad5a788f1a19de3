/**
 * Chooses which members should be voters. The leader proposes the result as a configuration change.
 *
 * In a cluster with three servers or more, three of them have one vote each (`selectThreeServers`). One may be a
 * log-only node. A server that is down keeps its vote until another can replace it, or until it leaves or is removed.
 *
 * With fewer servers, no policy survives both the loss of all tabs and the loss of the server, so the cluster's
 * `tableVotes` selects one of two:
 *
 *   "servers"   1 or 2 servers                     one server
 *               no server is available             as "shared", until one is
 *
 *   "shared"    1 or 2 tabs                        one tab
 *               3 tabs or more                     three, with one vote each
 *               a server, up to 2 tabs or 1 zone   the server
 *               a server, more tabs and zones      two votes for the server, and one each for three tabs
 *
 * Tabs do not vote alongside a server if they are likely to vanish together and take the majority with them, such as
 * the last two tabs of a class or the tabs of one browser. A server comes back with its disk. Tables created before
 * the setting existed behave as "shared", except that the tabs of one browser still get votes.
 *
 * Where one of two servers would have the only vote, a log-only node makes them three voters with one vote each.
 *
 * Some other members are learners: they replicate the log without a vote, so that they can be promoted immediately.
 */

import type { NodeId } from "../../dynamo/protocol/identifiers.ts";
import type { GroupMember } from "../group-host.ts";
import type { Seat, TableVotes } from "./public-terms.ts";

/** The maximum number of voters and learners together. */
const CHOSEN_MAX = 5;

export interface Selection {
  readonly voters: readonly Seat[];
  readonly learners: readonly NodeId[];
}

/**
 * `eligible` must not be empty. `incumbents` are preferred, in this order, unless a vote can go to a zone that has
 * none.
 */
export function selectVoters(
  eligible: readonly GroupMember[],
  incumbents: readonly NodeId[],
  rule: TableVotes | undefined,
): Selection {
  const ranked = rankedOf(eligible, incumbents);
  const servers = ranked.filter(({ isServer }) => isServer);
  return rule === "servers" && servers.length > 0 ? amongServers(servers, ranked) : shared(ranked, rule !== undefined);
}

/** The servers that belong to the cluster, whether or not they are running. */
export const serversAmong = (members: readonly GroupMember[]): GroupMember[] =>
  members.filter(({ isServer, isLeaving }) => isServer && !isLeaving);

/** Gives the votes to the eligible servers, and those that are left over to the first of `others`. */
export function selectThreeServers(
  eligible: readonly GroupMember[],
  incumbents: readonly NodeId[],
  others: readonly NodeId[],
): Selection {
  const ranked = rankedOf(eligible, incumbents);
  const servers = serversAmong(ranked);
  const nodes = [...new Set([...servers.map(({ node }) => node), ...others])].slice(0, 3);
  const voters = nodes.map((node) => ({ node, votes: 1 }));
  const tabs = spreadOverZones(ranked.filter((member) => !servers.includes(member)));
  return selection(voters, [...servers.slice(3), ...tabs].slice(0, 2));
}

/** Adds a second server and a log-only node to a selection in which one server has the only vote. */
export function withLogOnly(
  chosen: Selection,
  eligible: readonly GroupMember[],
  logOnly: NodeId | undefined,
): Selection {
  const isServer = (node: NodeId): boolean => eligible.some((each) => each.node === node && each.isServer);
  const [first, ...others] = chosen.voters.map(({ node }) => node);
  const second = chosen.learners.find(isServer);
  if (logOnly === undefined || second === undefined || others.length > 0 || !isServer(first!)) return chosen;
  const voters = [first!, second, logOnly].sort().map((node) => ({ node, votes: 1 }));
  return { voters, learners: chosen.learners.filter((node) => node !== second) };
}

function amongServers(servers: readonly GroupMember[], ranked: readonly GroupMember[]): Selection {
  const chosen = servers.slice(0, servers.length >= 3 ? 3 : 1);
  const others = ranked.filter((member) => !servers.includes(member));
  const learners = [...servers.slice(chosen.length), ...spreadOverZones(others)].slice(0, 2);
  return selection(chosen.map(oneVote), learners);
}

function shared(ranked: readonly GroupMember[], needsTwoZones: boolean): Selection {
  const server = ranked.find(({ isServer }) => isServer);
  const others = ranked.filter((member) => member !== server);
  // Prefer a second server to the tabs, so that it can take over when the first server stops.
  const second = others.filter(({ isServer }) => isServer).slice(0, 1);
  const tabs = spreadOverZones([...second, ...others.filter((member) => member !== second[0])]);
  const hasThree = tabs.length >= 3 && (server === undefined || !needsTwoZones || tabs[0]!.zone !== tabs[1]!.zone);
  const voterCount = hasThree ? 3 : server === undefined ? 1 : 0;
  const voters = tabs.slice(0, voterCount).map(oneVote);
  if (server !== undefined) voters.push({ node: server.node, votes: hasThree ? 2 : 1 });
  return selection(voters, tabs.slice(voterCount, voterCount + 1));
}

const oneVote = ({ node }: GroupMember): Seat => ({ node, votes: 1 });

function selection(voters: Seat[], learners: readonly GroupMember[]): Selection {
  return { voters: voters.sort((a, b) => (a.node < b.node ? -1 : 1)), learners: learners.map(({ node }) => node) };
}

/** Orders the members so that the first of each zone comes before all others. */
function spreadOverZones(members: readonly GroupMember[]): GroupMember[] {
  const firsts = members.filter((member) => members.find(({ zone }) => zone === member.zone) === member);
  return [...firsts, ...members.filter((member) => !firsts.includes(member))];
}

/** The incumbents, then the best newcomers: servers first, then new zones, then visible tabs. */
function rankedOf(eligible: readonly GroupMember[], incumbents: readonly NodeId[]): GroupMember[] {
  const ranked = [...new Set(incumbents)].flatMap((node) => eligible.filter((member) => member.node === node));
  const others = eligible.filter((member) => !ranked.includes(member));
  const merit = ({ isServer, zone, isHidden }: GroupMember): number =>
    4 * Number(isServer) + 2 * Number(ranked.every((member) => member.zone !== zone)) + Number(!isHidden);
  for (let i = 0; i < CHOSEN_MAX && others.length > 0; i++)
    ranked.push(others.sort((a, b) => merit(b) - merit(a)).shift()!);
  return ranked;
}
