/**
 * Which members should have the seats of a group. The leader proposes it; the log decides. No rule survives both the
 * loss of all tabs and the loss of the server, so the cluster's `tableVotes` chooses between two.
 *
 *   "servers"   1 or 2 servers                     one server
 *               3 servers or more                  three, with a vote each
 *               no server is there                 as "shared", until one is
 *
 *   "shared"    1 or 2 tabs                        one tab
 *               3 tabs or more                     three, with a vote each
 *               a server, up to 2 tabs or 1 zone   the server
 *               a server, more tabs and zones      two votes for the server, and one each for three tabs
 *
 * Tabs get no votes beside a server if they would probably vanish together and take the majority with them: the last
 * two of a class, or the tabs of one browser. A server comes back with its disk. `npm run tables:bell` measures that.
 * Tables from before the setting have no rule. They are shared, and as before the tabs of one browser do get votes.
 *
 * Other members keep a copy without a vote (learners), so that they can take a seat at once.
 */

import type { NodeId } from "../protocol/identifiers.ts";
import type { GroupMember } from "./group-host.ts";
import type { Seat, TableVotes } from "./table-request.ts";

/** The most members that get a seat or a copy. */
const CHOSEN_MAX = 5;

export interface Seating {
  readonly seats: readonly Seat[];
  readonly copies: readonly NodeId[];
}

/** `fit` is not empty. `incumbents` keep their places, in this order, unless a seat can go to a zone that has none. */
export function seatingOf(
  fit: readonly GroupMember[],
  incumbents: readonly NodeId[],
  rule: TableVotes | undefined,
): Seating {
  const ranked = rankedOf(fit, incumbents);
  // An older build would deal the seats by the shared rule again.
  const servers = ranked.filter(({ isServer, isOlder }) => isServer && !isOlder);
  return rule === "servers" && servers.length > 0 ? amongServers(servers, ranked) : shared(ranked, rule !== undefined);
}

function amongServers(servers: readonly GroupMember[], ranked: readonly GroupMember[]): Seating {
  const voters = servers.slice(0, servers.length >= 3 ? 3 : 1);
  const others = ranked.filter((member) => !servers.includes(member));
  const copies = [...servers.slice(voters.length), ...spreadOverZones(others)].slice(0, 2);
  return seating(voters.map(oneVote), copies);
}

function shared(ranked: readonly GroupMember[], needsTwoZones: boolean): Seating {
  const server = ranked.find(({ isServer }) => isServer);
  const others = ranked.filter((member) => member !== server);
  // A second server comes before the tabs, so that it can take over when the first one stops.
  const second = others.filter(({ isServer }) => isServer).slice(0, 1);
  const tabs = spreadOverZones([...second, ...others.filter((member) => member !== second[0])]);
  const hasThree = tabs.length >= 3 && (server === undefined || !needsTwoZones || tabs[0]!.zone !== tabs[1]!.zone);
  const seated = hasThree ? 3 : server === undefined ? 1 : 0;
  const seats = tabs.slice(0, seated).map(oneVote);
  if (server !== undefined) seats.push({ node: server.node, votes: hasThree ? 2 : 1 });
  return seating(seats, tabs.slice(seated, seated + 1));
}

const oneVote = ({ node }: GroupMember): Seat => ({ node, votes: 1 });

function seating(seats: Seat[], copies: readonly GroupMember[]): Seating {
  return { seats: seats.sort((a, b) => (a.node < b.node ? -1 : 1)), copies: copies.map(({ node }) => node) };
}

/** The first member of each zone, then the others. */
function spreadOverZones(members: readonly GroupMember[]): GroupMember[] {
  const firsts = members.filter((member) => members.find(({ zone }) => zone === member.zone) === member);
  return [...firsts, ...members.filter((member) => !firsts.includes(member))];
}

/** The incumbents, then the best newcomers: servers first, then new zones, then current builds, then visible tabs. */
function rankedOf(fit: readonly GroupMember[], incumbents: readonly NodeId[]): GroupMember[] {
  const ranked = [...new Set(incumbents)].flatMap((node) => fit.filter((member) => member.node === node));
  const others = fit.filter((member) => !ranked.includes(member));
  const merit = ({ isServer, zone, isOlder, isHidden }: GroupMember): number =>
    8 * Number(isServer) +
    4 * Number(ranked.every((member) => member.zone !== zone)) +
    2 * Number(!isOlder) +
    Number(!isHidden);
  for (let i = 0; i < CHOSEN_MAX && others.length > 0; i++)
    ranked.push(others.sort((a, b) => merit(b) - merit(a)).shift()!);
  return ranked;
}
