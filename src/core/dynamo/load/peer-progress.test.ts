import { expect, test } from "vitest";
import { guestId } from "../protocol/person.ts";
import type { NodeId } from "../protocol/identifiers.ts";
import { StubEnvironment, nodeNamed } from "../testing/stub-environment.ts";
import { PeerProgress } from "./peer-progress.ts";
import { BACKLOG_MS_MAX } from "./silence.ts";

const [SELF, MEMBER, UNLINKED] = [nodeNamed(1), nodeNamed(2), nodeNamed(3)];
const GUEST = guestId("a".repeat(20), "0001");
const BULK = { sending: [], receiving: ["bulk"] } as const;

function setUp(isRouting = false) {
  const env = Object.assign(new StubEnvironment(SELF), { isRouting });
  const heard: NodeId[] = [];
  const detector = {
    heard: (node: NodeId) => void heard.push(node),
    isLight: () => false,
    isLinked: (node: NodeId) => node !== UNLINKED,
  };
  return { env, heard, progress: new PeerProgress(env, detector, () => undefined) };
}

test("progress is a sign of life, and counts only for its peer and lane", () => {
  const { env, heard, progress } = setUp();
  env.pass(1_000);
  progress.onLinkProgress(MEMBER, BULK);
  expect(heard).toEqual([MEMBER]);
  expect([progress.at(MEMBER, []), progress.at(MEMBER, ["bulk"])]).toEqual([1_000, 1_000]);
  expect([progress.at(MEMBER, ["background"]), progress.at(UNLINKED, [])]).toEqual([-Infinity, -Infinity]);
});

test("in a large ring, a member without a link gets the progress of any member's link", () => {
  const { progress } = setUp(true);
  progress.onLinkProgress(MEMBER, BULK);
  expect(progress.at(UNLINKED, ["bulk"])).toBe(0);
});

test("a guest's endless backlog stops counting, and never delays the member's own requests", () => {
  const { env, progress } = setUp();
  for (; env.now <= BACKLOG_MS_MAX + 60_000; env.pass(1_000)) progress.onLinkProgress(GUEST, BULK);
  expect(progress.at(GUEST, [])).toBe(BACKLOG_MS_MAX);
  expect(progress.requestsMovedAt).toBe(-Infinity);
});

test("a requester is told once per interval", () => {
  const { env, progress } = setUp();
  for (; env.now < 500; env.pass(50)) progress.keepWaiting(MEMBER);
  expect(env.takeSent().map(({ to }) => to)).toEqual([MEMBER, MEMBER]);
});
