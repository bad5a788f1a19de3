import { expect, test } from "vitest";
import type { NodeId } from "../../dynamo/protocol/identifiers.ts";
import type { TableVotes } from "./public-terms.ts";
import { selectVoters } from "./voter-selection.ts";

/** Members are written `name@zone`. Those named s, t and u are servers. */
function selected(rule: TableVotes | undefined, members: string, incumbents = ""): string {
  const eligible = members.split(" ").map((word) => ({
    node: word[0] as NodeId,
    zone: word.split("@")[1] ?? word,
    isServer: "stu".includes(word[0]!),
    isKeeper: false,
    acquaintance: "acquainted" as const,
    isHidden: false,
    isLeaving: false,
  }));
  const { voters, learners } = selectVoters(eligible, incumbents.split(" ") as NodeId[], rule);
  return `${voters.map(({ node, votes }) => node.repeat(votes)).join(" ")} | ${learners.join(" ")}`;
}

test('with "servers", one or three servers vote, and a second server becomes a learner before any tab', () => {
  expect(selected("servers", "a b c s")).toBe("s | a b");
  expect(selected("servers", "a b s t", "s a b")).toBe("s | t a");
  expect(selected("servers", "a b c s t u")).toBe("s t u | a b");
});

test('with "servers", tabs vote while no server is available', () => {
  expect(selected("servers", "a b c")).toBe("a b c | ");
});

test("the tabs of one browser vote alongside a server only in tables that predate the setting", () => {
  expect(selected("shared", "a@home b@home c@home s")).toBe("s | a");
  expect(selected(undefined, "a@home b@home c@home s")).toBe("a b c ss | ");
});

test("a zone without a voter takes one from a zone that has several", () => {
  expect(selected("shared", "a@home b@home c@home d", "a b c")).toBe("a b d | c");
});
