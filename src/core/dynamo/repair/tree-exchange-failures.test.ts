/**
 * What does and does not fail an exchange: unresponsive and disconnected peers, moved partitions, and disk failures.
 */

import { describe, expect, test } from "vitest";
import type { Key } from "../protocol/identifiers.ts";
import type { Message } from "../protocol/message.ts";
import {
  DIRECTIONS,
  EVERYTHING,
  type Had,
  REPAIR,
  contentsOf,
  first,
  keys,
  leftoversOf,
  pairWith,
  plain,
} from "../testing/exchange-contents.ts";
import { freshWrite, nodeNamed } from "../testing/stub-environment.ts";

describe("an exchange under faults", () => {
  const some = (): { here: Map<Key, Had>; there: Map<Key, Had> } => ({
    here: new Map(keys.map((key) => [key, freshWrite()])),
    there: new Map(keys.map((key) => [key, freshWrite()])),
  });
  const REPLIES = ["tree-reply", "leaf-reply", "fetch-reply", "replica-put-reply"] as const;

  /** Withholds all replies of one kind, runs as far as possible, and returns the withheld replies. */
  function withoutAnswer(kind: Message["kind"]) {
    const late: Message[] = [];
    const { here, there } = some();
    const world = pairWith(here, there, {
      passes: (_, message) => {
        if (message.kind !== kind) return true;
        late.push(message);
        return false;
      },
    });
    world.pair.exchange();
    return { ...world, late };
  }

  test.each(REPLIES)("times out when the peer sends no %s, and a late reply changes nothing", (kind) => {
    const { pair, here, there, late } = withoutAnswer(kind);
    expect(here.ended).toEqual([]);
    pair.pass(here.env.config.transferTimeoutMs / 2);
    pair.run();
    expect(here.ended).toEqual([]);
    pair.pass(here.env.config.transferTimeoutMs / 2);
    pair.run();
    expect(here.ended).toMatchObject([{ outcome: "failed" }]);
    const before = plain(contentsOf(here));
    for (const message of late) here.receive(there.id, message);
    pair.run();
    expect(plain(contentsOf(here))).toEqual(before);
    expect(here.ended).toHaveLength(1);
    expect(leftoversOf(here)).toEqual([]);
    expect(leftoversOf(there)).toEqual([]);
  });

  test("does not fail with a slow peer, because each reply resets the timeout", () => {
    for (const direction of DIRECTIONS) {
      const { here, there } = some();
      const { pair, here: side } = pairWith(here, there);
      side.exchange.start(nodeNamed(2), EVERYTHING, direction, REPAIR);
      while (pair.step()) pair.pass(50);
      expect(side.env.now).toBeGreaterThan(2 * side.env.config.transferTimeoutMs);
      expect(side.ended).toMatchObject([{ outcome: "settled" }]);
    }
  });

  test("does not time out while it waits for a slice of background work", () => {
    const { here, there } = some();
    const { pair, here: side } = pairWith(here, there);
    const { config } = side.env;
    side.env.slices = 0;
    side.exchange.start(nodeNamed(2), EVERYTHING, "both", REPAIR);
    for (let i = 0; i < 10; i++) pair.pass(config.transferTimeoutMs / 2);
    expect(side.ended).toEqual([]);
    side.env.slices = Number.POSITIVE_INFINITY;
    side.exchange.onSlice();
    pair.pass(config.transferTimeoutMs / 2);
    expect(side.ended).toEqual([]);
    pair.run();
    expect(side.ended).toMatchObject([{ outcome: "settled" }]);
  });

  test.each(REPLIES)("fails when the peer is lost before its %s", (kind) => {
    const { pair, here, there } = withoutAnswer(kind);
    here.exchange.onPeerDown(nodeNamed(3));
    expect(here.ended).toEqual([]);
    here.env.down.add(there.id);
    here.exchange.onPeerDown(there.id);
    pair.run();
    expect(here.ended).toMatchObject([{ outcome: "failed" }]);
    expect(leftoversOf(here)).toEqual([]);
  });

  test("fails when the peer is unreachable for the next request", () => {
    const { here, there } = some();
    const { pair, here: side, there: other } = pairWith(here, there);
    side.env.down.add(other.id);
    side.exchange.start(other.id, EVERYTHING, "both", REPAIR);
    expect(side.ended).toMatchObject([{ outcome: "failed" }]);
    side.env.down.clear();
    for (const steps of [1, 3, 6, 12, 20]) {
      side.exchange.start(other.id, EVERYTHING, "both", REPAIR);
      for (let i = 0; i < steps; i++) pair.step();
      side.env.down.add(other.id);
      pair.run();
      expect(side.ended.at(-1)).toMatchObject({ outcome: "failed" });
      side.env.down.clear();
      pair.run();
      expect(leftoversOf(side)).toEqual([]);
    }
  });

  test("ignores answers from other nodes", () => {
    const { here, there } = some();
    const world = pairWith(here, there);
    world.here.exchange.start(world.there.id, EVERYTHING, "both", REPAIR);
    for (const request of [1, 2, 3]) {
      world.here.receive(nodeNamed(3), { kind: "tree-reply", request, level: 0, refused: EVERYTHING, differing: [] });
      world.here.receive(nodeNamed(3), {
        kind: "leaf-reply",
        request,
        outcome: "refused",
        records: [],
        next: undefined,
      });
    }
    world.pair.run();
    expect(world.here.ended).toMatchObject([{ outcome: "settled" }]);
  });

  test("fails when the peer no longer holds one of the partitions", () => {
    for (const kind of ["tree-request", "leaf-request"] as const) {
      const { here, there } = some();
      const world = pairWith(here, there, {
        passes: (_, message) => {
          if (message.kind === kind) world.there.holdAll(false);
          return true;
        },
      });
      world.pair.exchange();
      expect(world.here.ended).toMatchObject([{ outcome: "failed" }]);
      expect(plain(contentsOf(world.there))).toEqual(plain(there));
      expect(leftoversOf(world.here)).toEqual([]);
      expect(leftoversOf(world.there)).toEqual([]);
    }
  });

  test("times out when the peer ignores a fetch because it no longer holds the partition", () => {
    const world = pairWith(new Map(), new Map([[first, freshWrite()]]), {
      passes: (_, message) => {
        if (message.kind === "fetch-request") world.there.holdAll(false);
        return true;
      },
    });
    world.pair.exchange();
    expect(world.here.ended).toEqual([]);
    for (let i = 0; i < 2; i++) world.pair.pass(world.here.env.config.transferTimeoutMs / 2);
    expect(world.here.ended).toMatchObject([{ outcome: "failed" }]);
  });

  test("fails when a listed record is gone or unreadable at the fetch", () => {
    for (const gone of ["lost", "damaged", "failed"] as const) {
      const { here, there } = some();
      const world = pairWith(here, there, {
        passes: (_, message) => {
          if (message.kind !== "fetch-request") return true;
          if (gone === "failed") world.there.failsRead = () => true;
          else for (const key of message.keys) world.there.disk.replace(key, gone === "lost" ? undefined : gone);
          return true;
        },
      });
      world.pair.exchange("pull");
      expect(world.here.ended, gone).toMatchObject([{ outcome: "failed" }]);
      expect(plain(contentsOf(world.here))).toEqual(plain(here));
      expect(leftoversOf(world.here)).toEqual([]);
    }
  });

  test("fails when a disk cannot list a leaf or one of its records, on either side", () => {
    for (const where of ["here", "there"] as const)
      for (const how of ["whole", "one record"] as const) {
        const { here, there } = some();
        const { pair, ...sides } = pairWith(here, there);
        const side = sides[where];
        if (how === "whole") side.failsRead = (read) => read.kind === "scan";
        else side.disk.isUnreadable = (address) => address.endsWith(first);
        pair.exchange();
        expect(sides.here.ended).toMatchObject([{ outcome: "failed" }]);
        expect(leftoversOf(sides.here)).toEqual([]);
        expect(leftoversOf(sides.there)).toEqual([]);
      }
  });

  test("fails when a write fails, on either side", () => {
    for (const [where, direction] of [
      ["here", "pull"],
      ["there", "push"],
    ] as const) {
      const { here, there } = some();
      const { pair, ...sides } = pairWith(here, there);
      sides[where].fateOf = ({ writes }) => (writes.some(({ store }) => store === "records") ? "lost" : "stored");
      pair.exchange(direction);
      // Refused records are sent again one at a time before the exchange fails.
      let passed = 0;
      for (; sides.here.ended.length === 0 && passed < 40; passed++) {
        pair.pass(300);
        pair.run();
      }
      expect(passed > 0).toBe(where === "there");
      expect(sides.here.ended).toMatchObject([{ outcome: "failed" }]);
      expect(sides.here.exchange.size).toBe(0);
    }
  });

  test.each([
    ["anti-entropy", "fast", 1],
    ["transfer", "fast", 17],
    ["transfer", "slow", 1],
  ] as const)(
    "for %s on a %s link, a large record that the peer keeps refusing is sent %i times",
    (kind, link, times) => {
      let sent = 0;
      const large = new Map([[first, freshWrite(undefined, 0, new Uint8Array(20_000))]]);
      const passes = (_: unknown, message: Message) => ((sent += message.kind === "replica-put" ? 1 : 0), true);
      const { pair, here, there } = pairWith(large, new Map(), { passes });
      there.fateOf = () => "lost";
      if (link === "slow") here.env.progress.set(there.id, here.env.now);
      here.exchange.start(there.id, EVERYTHING, "push", { kind });
      for (let passed = 0; here.ended.length === 0 && passed < 40; passed++) {
        pair.run();
        pair.pass(300);
      }
      expect(here.ended).toMatchObject([{ outcome: "failed" }]);
      expect(sent).toBe(times);
    },
  );
});

describe("a record whose write is still on its way to the peer", () => {
  const only = (bytes: number) => new Map([[first, freshWrite(undefined, 0, new Uint8Array(bytes))]]);

  test.each([
    [20_000, { kind: "pass", serial: 1 }, "failed"],
    [100, { kind: "pass", serial: 1 }, "settled"],
    [20_000, { kind: "hand-over", round: 1 }, "failed"],
    [20_000, { kind: "merge", serial: 1 }, "settled"],
  ] as const)("with %i bytes, a push for %o ends as %s", (bytes, purpose, outcome) => {
    const { pair, here, there } = pairWith(only(bytes), new Map());
    here.sending.add(first);
    here.exchange.start(there.id, EVERYTHING, "push", purpose);
    pair.run();
    expect(here.ended).toMatchObject([{ outcome }]);
    expect(there.disk.get(first) !== undefined).toBe(outcome === "settled");
  });

  test("if it is large, is withheld from the first fetch but not from the next", () => {
    const { pair, here, there } = pairWith(new Map(), only(20_000));
    there.sending.add(first);
    pair.exchange("pull");
    expect(here.disk.get(first)).toBeUndefined();
    pair.exchange("pull");
    expect(here.disk.get(first)).toBeDefined();
    expect(here.ended).toMatchObject([{ outcome: "failed" }, { outcome: "settled" }]);
  });
});
