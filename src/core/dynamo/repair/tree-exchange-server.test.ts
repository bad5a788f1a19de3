import { describe, expect, test } from "vitest";
import { EVERYTHING, REPAIR, first, leftoversOf, pairWith } from "../testing/exchange-contents.ts";
import type { Side } from "../testing/exchange-pair.ts";
import { freshWrite, nodeNamed } from "../testing/stub-environment.ts";
import { LEAVES_PER_PARTITION } from "./merkle-forest.ts";

describe("the exchange server", () => {
  test("answers only members, and only about partitions that it holds", () => {
    const { here, there } = pairWith(new Map([[first, freshWrite()]]), new Map([[first, freshWrite()]]));
    const stranger = nodeNamed(9);
    const leaf = there.leafOfKey(first);
    const answers = (from: Side["id"]): unknown[] => {
      there.source.onTreeRequest(from, {
        kind: "tree-request",
        request: 1,
        level: 0,
        nodes: [{ index: 9, digest: 0 }],
      });
      there.source.onTreeRequest(from, {
        kind: "tree-request",
        request: 2,
        level: 0,
        nodes: [{ index: 0, digest: 0 }],
      });
      there.source.onLeafRequest(from, { kind: "leaf-request", request: 3, leaf: 9 * LEAVES_PER_PARTITION, after: "" });
      there.source.onLeafRequest(from, { kind: "leaf-request", request: 4, leaf, after: "" });
      there.source.onFetchRequest(from, { kind: "fetch-request", request: 5, keys: [first] });
      return there.env.effects.splice(0).map((effect) => (effect.kind === "send" ? effect.message : effect.kind));
    };
    expect(answers(stranger)).toMatchObject([
      { request: 1, refused: [9], differing: [] },
      { request: 2, refused: [0], differing: [] },
      { request: 3, outcome: "refused" },
      { request: 4, outcome: "refused" },
    ]);
    expect(answers(here.id)).toMatchObject([
      { request: 1, refused: [9], differing: [] },
      { request: 2, refused: [], differing: [{ index: 0 }] },
      { request: 3, outcome: "refused" },
      "scan",
      "load",
    ]);
  });

  test("refuses requests beyond its limits, and resumes when it has room", () => {
    const { pair, here, there } = pairWith(new Map(), new Map([[first, freshWrite()]]));
    const leaf = there.leafOfKey(first);
    for (let request = 1; request <= 70; request++) {
      there.source.onLeafRequest(here.id, { kind: "leaf-request", request, leaf, after: "" });
      there.source.onFetchRequest(here.id, { kind: "fetch-request", request: 100 + request, keys: [first] });
    }
    expect(there.source.size).toBe(128);
    const refused = there.env.takeSent().map(({ message }) => message);
    expect(refused.map((message) => message.kind === "leaf-reply" && message.outcome)).toEqual(
      new Array(6).fill("refused"),
    );
    pair.run();
    expect(there.source.size).toBe(0);
    pair.exchange();
    expect(here.ended).toMatchObject([{ outcome: "settled" }]);
  });

  test("keeps no state for a disconnected peer", () => {
    const { pair, here, there } = pairWith(new Map([[first, freshWrite()]]), new Map([[first, freshWrite()]]));
    here.exchange.start(there.id, EVERYTHING, "both", REPAIR);
    while (there.source.size === 0) pair.step();
    there.env.down.add(here.id);
    here.exchange.onPeerDown(there.id);
    pair.run();
    expect(leftoversOf(there)).toEqual([]);
    expect(leftoversOf(here)).toEqual([]);
  });
});
