import { expect, test } from "vitest";
import type { NodeInfo } from "../../src/client/api.ts";
import type { NodeId } from "../../src/core/dynamo/protocol/identifiers.ts";
import { fragmentOf, newInvite, parseInvite } from "../shared/invite.ts";
import { replacement, spareShortage, voterShortage, votingZoneIn, withVotingZone } from "./voting-tab.ts";

const node = (zone: string, reachability = "up"): NodeInfo => ({ zone, capacity: 1, reachability }) as NodeInfo;
const [SERVER, TAB] = [{ ...node("keeper:a"), isServer: true }, node("browser")];

test("without a server, a majority needs three open tabs in any zone", () => {
  expect(voterShortage([TAB, node("browser", "down")], "shared")).toEqual({ tabs: 2, zone: undefined });
  expect(voterShortage([TAB, TAB, TAB], "shared")).toEqual({ tabs: 0, zone: undefined });
});

test("next to a server, the tabs of one browser need one tab in another zone, however many they are", () => {
  expect(voterShortage([SERVER, TAB, TAB, TAB, TAB], "shared")).toEqual({ tabs: 1, zone: "voter-5" });
  expect(voterShortage([SERVER, TAB, node("voter-2")], "shared")).toEqual({ tabs: 1, zone: undefined });
});

test("a spare tab is asked for until the loss of any one tab leaves three that can vote", () => {
  const tabs = (...zones: string[]) => zones.map((zone) => node(zone));
  expect(spareShortage(tabs("a", "a", "a"), "shared")).toEqual({ tabs: 1, zone: undefined });
  expect(spareShortage(tabs("a", "a", "a", "a"), "shared")).toBeUndefined();
  expect(spareShortage([SERVER, ...tabs("a", "a", "a", "b")], "shared")).toEqual({ tabs: 1, zone: "voter-5" });
  expect(spareShortage([SERVER, ...tabs("a", "b", "a", "c")], "shared")).toBeUndefined();
});

test("a change of voters is credited to a majority only if those that stayed were one", () => {
  const seats = (names: string) => names.split("").map((id) => ({ node: id as NodeId, votes: id === "s" ? 2 : 1 }));
  expect(replacement(seats("sabc"), seats("s"), (id) => id === "c")).toEqual({ lost: ["c"], majority: 4, total: 5 });
  expect(replacement(seats("sabc"), seats("sabd"), () => false)).toBeUndefined();
  expect(replacement(seats("abc"), seats("a"), (id) => id !== "a")).toBeUndefined();
});

test("no tabs are asked for if only servers vote", () => {
  expect(voterShortage([SERVER, TAB], "servers")).toBeUndefined();
});

test("a voting tab's link is still the same invite, and cannot name the zone of a server", () => {
  const invite = newInvite();
  const link = withVotingZone(fragmentOf(invite), "voter-3");
  expect(parseInvite(link)).toEqual(invite);
  expect(votingZoneIn(link)).toBe("voter-3");
  expect(votingZoneIn(withVotingZone(fragmentOf(invite), "keeper:a"))).toBeUndefined();
});
