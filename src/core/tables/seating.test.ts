import { expect, test } from "vitest";
import type { NodeId } from "../protocol/identifiers.ts";
import { seatingOf } from "./seating.ts";
import type { TableVotes } from "./table-request.ts";

/** Members are written `name@zone`. Those named s, t and u are servers, and a `!` marks an older build. */
function seated(rule: TableVotes | undefined, members: string, incumbents = ""): string {
  const fit = members.split(" ").map((word) => ({
    node: word[0] as NodeId,
    zone: word.split("@")[1] ?? word,
    isServer: "stu".includes(word[0]!),
    isOlder: word.includes("!"),
    isKeeper: false,
    acquaintance: "acquainted" as const,
    isHidden: false,
    isLeaving: false,
  }));
  const { seats, copies } = seatingOf(fit, incumbents.split(" ") as NodeId[], rule);
  return `${seats.map(({ node, votes }) => node.repeat(votes)).join(" ")} | ${copies.join(" ")}`;
}

test('with "servers", one or three servers vote, and a second server gets a copy before any tab', () => {
  expect(seated("servers", "a b c s")).toBe("s | a b");
  expect(seated("servers", "a b s t", "s a b")).toBe("s | t a");
  expect(seated("servers", "a b c s t u")).toBe("s t u | a b");
});

test('with "servers", an older server gets no vote, and tabs vote while no server is there', () => {
  expect(seated("servers", "s! t", "s")).toBe("t | s");
  expect(seated("servers", "a b c")).toBe("a b c | ");
});

test("the tabs of one browser get votes beside a server only in tables from before the setting", () => {
  expect(seated("shared", "a@home b@home c@home s")).toBe("s | a");
  expect(seated(undefined, "a@home b@home c@home s")).toBe("a b c ss | ");
});

test("a zone without a seat takes one from a zone that has several", () => {
  expect(seated("shared", "a@home b@home c@home d", "a b c")).toBe("a b d | c");
});
