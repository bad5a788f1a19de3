import { expect, test } from "vitest";
import { StubEnvironment, nodeNamed, viewOf } from "../../dynamo/testing/stub-environment.ts";
import { Liveness } from "./liveness.ts";
import { Router } from "./router.ts";

test("a node that has just started routes through a linked member that has not announced itself yet", () => {
  const [self, neighbour, recipient, stranger] = [nodeNamed(1), nodeNamed(2), nodeNamed(3), nodeNamed(4)];
  const env = new StubEnvironment(self, viewOf({ nodes: 3, n: 3, r: 2, w: 2 }));
  const actions = { links: () => [stranger, neighbour], isServer: () => false, live: () => {}, absent: () => {} };
  const liveness = new Liveness(env, 1, actions);
  liveness.merge([{ node: recipient, version: 1, epoch: 7 }], undefined);
  const probe = { kind: "probe", sequence: 0, target: recipient } as const;

  expect(new Router(env, liveness, actions).send(recipient, probe, "foreground")).toBe(true);
  expect(env.takeSent()).toMatchObject([{ to: neighbour, message: { kind: "routed", to: recipient, epoch: 7 } }]);
});
