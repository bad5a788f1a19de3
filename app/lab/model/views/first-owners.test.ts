import { expect, test } from "vitest";
import { nodeNamed } from "../../../../src/core/dynamo/testing/stub-environment.ts";
import { firstOwners } from "./first-owners.ts";

test("beside a server that owns everything, the ring shows the shares of the tabs", () => {
  const [server, a, b] = [nodeNamed(1), nodeNamed(2), nodeNamed(3)];
  const lists = [[server, a, b], [server, b, a], [server]].map((owners) => ({ owners }));
  expect(firstOwners(lists, [{ id: server, isServer: true }])).toEqual([a, b, server]);
});
