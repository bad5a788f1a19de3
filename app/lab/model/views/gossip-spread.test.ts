import * as fc from "fast-check";
import { expect, test } from "vitest";
import { sample } from "../../../../src/base/testing/sample.ts";
import type { NodeId } from "../../../../src/core/dynamo/protocol/identifiers.ts";
import { newsSpread } from "./gossip-spread.ts";
import { defaultLabOptions } from "../worlds/options.ts";
import { SimulatedWorld } from "../worlds/simulated-world.ts";
import type { TraceRecord } from "../worlds/world.ts";

test("there is no news before the first change", () => {
  expect(newsSpread(new SimulatedWorld(defaultLabOptions).trace)).toBeUndefined();
});

test("news of a bucket spreads from the node that set it to the last one that learns of it", async () => {
  await fc.assert(
    fc.property(fc.nat(100), fc.constantFrom("a", "b", "c", "d", "e"), (seed, asked) => {
      const of = new SimulatedWorld({ ...defaultLabOptions, seed });
      of.act({ do: "bucket", node: asked, bucket: "carts", policy: "last-write-wins" });
      // A simple model: ask all nodes after each event.
      const heard = new Map<NodeId, number>();
      const until = of.now + 8_000;
      while (of.now < until && of.step())
        for (const { id } of of.nodes)
          if (!heard.has(id) && (of.viewOf(id)?.view?.buckets.length ?? 0) > 0) heard.set(id, of.now);
      expect(heard.size).toBe(5);
      const spread = newsSpread(of.trace)!;
      expect(spread.from).toBe(of.idOf(asked));
      expect(spread.heard.map(({ node }) => node)).toEqual([...heard.keys()]);
      expect(spread.endedAt).toBe(Math.max(...heard.values()));
      // The trace contains the change before it is durable, and nodes see it only after that.
      expect(spread.beganAt).toBeLessThanOrEqual(heard.get(of.idOf(asked))!);
      expect(spread.beganAt).toBeGreaterThan(heard.get(of.idOf(asked))! - 100);
      for (const { node, teller, round } of spread.heard.slice(1)) {
        const told = of.flights.find(
          ({ kind, to, endedAt }) =>
            kind === "gossip-news" && to === node && endedAt! <= heard.get(node)! && endedAt! > heard.get(node)! - 10,
        );
        expect(teller).toBe(told!.from);
        expect(round).toBe(spread.heard.find((each) => each.node === teller)!.round + 1);
      }
      const between = ({ at, event }: TraceRecord): boolean =>
        at > spread.beganAt && at < spread.endedAt && event.what === "sent" && event.kind.startsWith("gossip-");
      expect(spread.messages).toBeGreaterThanOrEqual(of.trace.filter(between).length);
      expect(spread.messages).toBeGreaterThanOrEqual(4);
    }),
    { numRuns: sample(15) },
  );
});

test("after a node joins, all nodes see it and agree on the ring", () => {
  const of = new SimulatedWorld(defaultLabOptions);
  of.act({ do: "join", name: "f", capacity: 1, zone: "f", via: "a", light: false });
  of.runUntil(of.now + 20_000);
  expect(new Set(newsSpread(of.trace)!.heard.map(({ node }) => node))).toEqual(new Set(of.nodes.map(({ id }) => id)));
  expect(new Set(of.nodes.map(({ id }) => of.viewOf(id)?.ringDigest)).size).toBe(1);
});

test("two changes with a quiet time between them are two waves", () => {
  const of = new SimulatedWorld(defaultLabOptions);
  of.act({ do: "bucket", node: "a", bucket: "carts", policy: "last-write-wins" });
  of.runUntil(of.now + 10_000);
  const first = newsSpread(of.trace)!;
  of.act({ do: "bucket", node: "e", bucket: "x", policy: "last-write-wins" });
  of.runUntil(of.now + 10_000);
  const second = newsSpread(of.trace)!;
  expect(second.beganAt).toBeGreaterThan(first.endedAt);
  expect(second.from).toBe(of.idOf("e"));
});
