import { expect, test } from "vitest";
import { mergeView } from "../../dynamo/membership/membership.ts";
import { goneEntry } from "../../dynamo/membership/member-entries.ts";
import { StubEnvironment, nodeNamed, viewOf } from "../../dynamo/testing/stub-environment.ts";
import { Liveness } from "./liveness.ts";
import { Overlay } from "./overlay.ts";
import { Router } from "./router.ts";
import { SpareLinks } from "./spare-links.ts";

test.each([
  { members: 57, isRouting: false },
  { members: 58, isRouting: true },
])("a removed node and $members members agree on whether to route", ({ members, isRouting }) => {
  const before = viewOf({ nodes: members + 1, n: 3, r: 2, w: 2 });
  const removed = before.members.at(-1)!;
  const view = mergeView(before, [goneEntry(removed, "removed", nodeNamed(1), 1)], undefined);
  const detector = { reachable: () => false, up: () => [], isLight: () => false, epochOf: () => 0, turnAway: () => {} };

  for (const node of [nodeNamed(1), removed.node]) {
    const env = new StubEnvironment(node, view);
    const overlay = new Overlay(env, detector, new SpareLinks(env, detector), {
      routed: () => {},
      down: () => {},
      makeRoutes: (actions) => {
        const liveness = new Liveness(env, 1, actions);
        return { liveness, router: new Router(env, liveness, actions) };
      },
    });
    overlay.onRing();
    expect(overlay.isRouting).toBe(isRouting);
  }
});
