/** A node departs once it has no data that other members lack, and another member knows that it has left. */

import { describe, expect, test } from "vitest";
import { Departure } from "./departure.ts";
import type { RequestId } from "../protocol/identifiers.ts";
import { type Departure as Word, type View, memberOf, mergeView } from "./membership.ts";
import { goneEntry } from "./member-entries.ts";
import { Ring } from "../ring/ring.ts";
import { StubEnvironment, nodeNamed, viewOf } from "../testing/stub-environment.ts";

const self = nodeNamed(1);
const TICK_MS = 500;

class Fixture {
  readonly env: StubEnvironment;
  readonly departure: Departure;
  readonly departed: string[] = [];
  readonly membership = { durable: true };
  /** Partitions that may still have records here. */
  readonly release = { remaining: 2 };
  readonly hints = { size: 1 };
  said = 0;

  constructor(word?: Word) {
    const view = viewOf({ nodes: 3, n: 2, r: 1, w: 1 });
    this.env = new StubEnvironment(self, word === undefined ? view : withWord(view, word));
    this.departure = new Departure(this.env, this.membership, this.release, this.hints, {
      left: () => {
        this.said++;
        const { view: now } = this.env.ring!;
        const gone = goneEntry(memberOf(now, self)!, "left", self, 7);
        this.env.ring = new Ring(mergeView(now, [gone], undefined));
      },
      departed: (standing) => this.departed.push(standing),
    });
    this.departure.onRing();
  }

  /** Sets how many partitions and hints are left here. */
  remain(partitions: number, hints: number): void {
    this.release.remaining = partitions;
    this.hints.size = hints;
  }

  tick(times = 1): this {
    for (let i = 0; i < times; i++)
      for (const name of this.env.pass(TICK_MS)) if (name === "departure") this.departure.onTimer();
    return this;
  }

  /** The members that were asked since the last call, with the requests. */
  asked(): Map<number, RequestId> {
    return new Map(
      this.env.takeSent().flatMap(({ to, message }) => {
        if (message.kind !== "known-request") return [];
        return [[Number.parseInt(to, 16), message.request]];
      }),
    );
  }

  answer(node: number, request: RequestId, known: boolean): this {
    this.departure.onReply(nodeNamed(node), { kind: "known-reply", request, known, unopened: [] });
    return this;
  }
}

function withWord(view: View, word: Word): View {
  const own = memberOf(view, self)!;
  const entry =
    word.standing === "leaving" || word.standing === "dormant"
      ? { ...own, version: own.version + 1, departure: word }
      : goneEntry(own, word.standing, word.by, word.at);
  return mergeView(view, [entry], undefined);
}

const leaving: Word = { standing: "leaving", by: self, at: 7 };
const removed: Word = { standing: "removed", by: nodeNamed(2), at: 7 };

test("a node that is not leaving reports no progress and sets no timer", () => {
  const fixture = new Fixture();
  expect(fixture.departure.progress).toBeUndefined();
  expect(fixture.env.timers.size).toBe(0);
});

describe("a leaving node", () => {
  // Paper: D36.
  test("stays until no partition or hint is left here and its view is durable", () => {
    const fixture = new Fixture(leaving).tick(3);
    fixture.remain(0, 1);
    fixture.tick();
    fixture.remain(1, 0);
    fixture.tick();
    fixture.remain(0, 0);
    fixture.membership.durable = false;
    expect(fixture.tick(3).said).toBe(0);
    expect(fixture.departure.progress).toEqual({
      standing: "leaving",
      by: self,
      partitions: 0,
      hints: 0,
      departed: false,
    });
    fixture.membership.durable = true;
    expect(fixture.tick().said).toBe(1);
  });

  test("asks all members until one has stored that it has left, and then departs", () => {
    const fixture = new Fixture(leaving);
    fixture.remain(0, 0);
    fixture.tick();
    expect([...fixture.asked().keys()]).toEqual([]);
    fixture.tick();
    const first = fixture.asked();
    expect([...first.keys()]).toEqual([2, 3]);
    fixture.answer(2, first.get(2)!, false);
    expect(fixture.departed).toEqual([]);
    const second = fixture.tick().asked();
    // A reply from a different member does not count, but a late one does.
    fixture.answer(2, second.get(3)!, true);
    expect(fixture.departed).toEqual([]);
    fixture.answer(3, first.get(3)!, true);
    expect(fixture.departed).toEqual(["left"]);
    fixture.answer(2, second.get(2)!, true);
    expect(fixture.departed).toEqual(["left"]);
    expect(fixture.tick(3).asked().size).toBe(0);
    expect(fixture.departed).toEqual(["left"]);
  });
});

describe("a removed node that returns", () => {
  test("hands over its data and departs without a confirmation, because the cluster already knows", () => {
    const fixture = new Fixture(removed).tick(2);
    expect(fixture.departed).toEqual([]);
    fixture.remain(0, 0);
    expect(fixture.tick().departed).toEqual(["removed"]);
    expect(fixture.said).toBe(0);
    expect(fixture.asked().size).toBe(0);
  });
});
