import { expect, test, vi } from "vitest";
import { mergeView } from "../../dynamo/membership/membership.ts";
import { goneEntry } from "../../dynamo/membership/member-entries.ts";
import type { NodeId } from "../../dynamo/protocol/identifiers.ts";
import { StubEnvironment, nodeNamed, viewOf } from "../../dynamo/testing/stub-environment.ts";
import { SpareLinks } from "./spare-links.ts";

const LINKS = 8;
const SPARE = nodeNamed(LINKS);

/** A node whose neighbours use up its budget, and to which a live member has just connected. */
function fullNode() {
  const env = new StubEnvironment(nodeNamed(99), undefined, { linksMax: LINKS });
  const turnAway = vi.fn();
  const detector = { isLight: () => false, reachable: (peer: NodeId) => env.reachable(peer), turnAway };
  const links = new SpareLinks(env, detector);
  for (let n = 1; n <= LINKS; n++) links.onConnected(nodeNamed(n));
  env.down.add(SPARE);
  const tend = () =>
    links.tend(
      (peer) => peer === SPARE,
      () => true,
    );
  return { env, turnAway, tend };
}

test("a full node keeps a new link until it can ask the peer to unlink", () => {
  const { env, turnAway, tend } = fullNode();
  tend();
  env.down.clear();
  tend();
  expect(env.takeSent()).toMatchObject([{ to: SPARE, message: { kind: "unlink" } }]);
  expect(turnAway).not.toHaveBeenCalled();
});

test("a full node closes a new link whose peer never responds", () => {
  const { env, turnAway, tend } = fullNode();
  env.pass(5_000);
  tend();
  expect(turnAway).toHaveBeenCalledExactlyOnceWith(SPARE);
});

/** A node in a ring of the members 1 to 7, from which 8 and 9 were removed. */
function afterRemovals(self: number, peers: readonly number[]) {
  const before = viewOf({ nodes: 9, n: 3, r: 2, w: 2 });
  const removed = before.members.slice(7).map((member) => goneEntry(member, "removed", nodeNamed(1), 1));
  const env = new StubEnvironment(nodeNamed(self), mergeView(before, removed, undefined), { linksMax: LINKS });
  const turnAway = vi.fn();
  const links = new SpareLinks(env, { isLight: () => false, reachable: () => true, turnAway });
  for (const peer of peers) links.onConnected(nodeNamed(peer));
  return { env, turnAway, links };
}

test.each([
  [8, 9],
  [9, 8],
])("a full node keeps the removed node with the lower id, when %i connects before %i", (first, second) => {
  const { env, links } = afterRemovals(1, [2, 3, 4, 5, 6, 7, first, second]);
  links.shedDeparted([]);
  expect(env.takeSent()).toEqual([]);
  env.pass(10_000);
  links.shedDeparted([]);
  links.shedDeparted([]);
  expect(env.takeSent()).toMatchObject([{ to: nodeNamed(9), message: { kind: "unlink" } }]);
});

test("a removed node that is asked to unlink stays away for a minute", () => {
  const { turnAway, links } = afterRemovals(9, [1]);
  links.onUnlink(nodeNamed(1), true);
  expect(turnAway).toHaveBeenNthCalledWith(1, nodeNamed(1), 60_000);
});
