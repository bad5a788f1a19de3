import { expect, test, vi } from "vitest";
import type { NodeId } from "../protocol/identifiers.ts";
import { StubEnvironment, nodeNamed } from "../testing/stub-environment.ts";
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
