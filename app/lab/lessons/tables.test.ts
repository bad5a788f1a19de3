/** Checks the side claims of the table lessons against their nodes. `lessons.test.ts` checks their answers. */

import { expect, test } from "vitest";
import { Calls } from "../model/tables/calls.ts";
import { Timeline } from "../model/time/timeline.ts";
import { callsIn } from "../model/views/call-verdicts.ts";
import { versionsIn } from "../model/views/version-graph.ts";
import type { Key } from "../../../src/core/dynamo/protocol/identifiers.ts";
import { Playback } from "../playback.ts";
import { cutOf } from "../tables/moves.ts";
import { lessonNamed } from "./index.ts";
import { leaseLeftMs, leasesOf } from "../model/views/lease.ts";
import type { Move } from "./lesson.ts";

function begin(id: string) {
  const lesson = lessonNamed(id)!;
  const time = new Timeline({ options: lesson.options, acts: [] }, Calls);
  const playback = new Playback({ time, key: lesson.key, request: undefined }, (act) => time.act(act));
  /** Plays as a page with reduced motion does, calls `atStop` at each stop, and expects every stop to be reached. */
  const play = (moves: readonly Move[], atStop: (index: number) => void = () => undefined): void => {
    const said: string[] = [];
    for (playback.begin(moves); playback.performing;) {
      playback.pass(Infinity, 0);
      if (playback.stoppedAt !== undefined) atStop(said.push(playback.stoppedAt) - 1);
    }
    const stops = moves.flatMap((move) => (move.do === "wait" ? (move.stops ?? []) : []));
    expect(said).toEqual(stops.map(({ says }) => says));
  };
  play(lesson.before);
  const viewAt = (name: string) => time.world.viewOf(time.world.idOf(name))?.tables;
  const votesAt = (name: string) => viewAt(name)?.reached.reduce((sum, { votes }) => sum + votes, 0);
  const seatsAt = (name: string) => {
    const seats = [...viewAt(name)!.reached, ...viewAt(name)!.missing];
    return time.world.nodes.flatMap((each) => (seats.some(({ node }) => node === each.id) ? each.name : [])).join(" ");
  };
  const leaders = () => time.world.nodes.map(({ name }) => name).filter((name) => viewAt(name)?.role === "leading");
  const last = () => callsIn(time.world.trace, lesson.key).at(-1)!;
  return {
    lesson,
    time,
    play,
    viewAt,
    votesAt,
    seatsAt,
    leaders,
    last,
    rounds: lesson.rounds.map(({ moves }) => moves),
  };
}

test("the last ticket: the voters never change, and Bob is refused although he reaches one of them", () => {
  const { lesson, time, play, seatsAt, votesAt, leaders, last, rounds } = begin("last-ticket");
  const assertVoters = () => expect([leaders(), seatsAt("a")]).toEqual([["a"], "a b c"]);
  assertVoters();
  play(rounds[0]!, assertVoters);
  play(rounds[1]!, () => {
    expect(last().answer).toMatchObject({ outcome: "refused", why: "no-majority", mayTakeEffect: false });
    expect(votesAt(last().act.node)).toBe(1);
    assertVoters();
  });
  play(rounds[2]!, assertVoters);
  expect(last().answer?.values).toEqual(["Ada"]);
  const inBucket = versionsIn(time.world, lesson.rounds[0]!.key as Key).versions.filter(({ isSibling }) => isSibling);
  expect(inBucket.map(({ value }) => value)).toEqual(["Ada", "Bob"]);
  // After "Explore", the panel can make the same cut again.
  expect(cutOf(time.world)?.side).toEqual(["c", "e"]);
});

test("the lease countdown runs only while the leader itself reports a lease", () => {
  const { time, rounds, play } = begin("sleeping-leader");
  const states = new Set<string>();
  const compare = (forMs: number): void => {
    for (const end = time.now + forMs; time.now < end; time.playTo(time.now + 50))
      for (const node of time.world.nodes) {
        const view = time.world.viewOf(node.id)?.tables;
        if (node.state !== "running" || view?.role !== "leading") continue;
        const hasLease = leaseLeftMs(node, time.world)! > 0;
        // An idle node's report can outlast its lease, so the test below checks the expiry with real reads.
        if (hasLease) expect(view.hasLease, `${node.name} at ${time.now}`).toBe(true);
        states.add(`${node.name} ${hasLease}`);
      }
  };
  compare(2_000);
  play(rounds[0]!.filter((move) => move.do !== "wait"));
  compare(9_000);
  expect([...states].sort()).toEqual(["a false", "a true", "b false", "b true"]);
});

test("the leader fell asleep: it had the lease, two nodes believe that they lead, and it wakes without a lease", () => {
  const { play, viewAt, leaders, last, rounds } = begin("sleeping-leader");
  const sleeper = last().act.node;
  expect(leaders()).toEqual([sleeper]);
  expect(viewAt(sleeper)?.hasLease).toBe(true);
  play(rounds[0]!, (stop) => expect(leaders()).toHaveLength(stop < 2 ? 1 : 2));
  expect(viewAt(sleeper)?.role).toBe("leading");
  play(rounds[1]!, () => expect(viewAt(sleeper)?.hasLease).toBe(false));
  expect(last().answer?.why).toBe("no-majority");
  play(rounds[2]!);
  expect(last().answer).toMatchObject({ values: ["€10"], report: { proof: "copy" } });
});

test("the lease lasts two seconds: a leader that nobody hears answers alone before its end, and not after it", () => {
  const { time, play, last } = begin("sleeping-leader");
  const leftMs = () => leaseLeftMs(time.world.nodes[0]!, time.world);
  const read = last().act;
  // A partition would close the leader's links and make it step down before its lease expires.
  play([{ do: "latency", nodes: [read.node], byMs: 60_000 }]);
  // The lease was renewed by the last read's round, which began half a second ago.
  expect(leftMs()).toBeCloseTo(1_500, -2);
  play([{ do: "wait", forMs: 1_400 }, read, { do: "wait", forMs: 200 }]);
  expect(leftMs()).toBe(0);
  expect(last().answer?.report?.proof).toBe("lease");
  play([read, { do: "wait", forMs: 9_000 }]);
  expect(last().verdict).toBe("refuses");
});

test("the drawn leases never overlap, and each ends when its countdown does", () => {
  const { time, play, rounds } = begin("sleeping-leader");
  const [a, b] = time.world.nodes;
  const endOf = (leader = a!) => leasesOf(leader, time.world).at(-1)!.until;
  const endsAt = time.now + leaseLeftMs(a!, time.world)!;
  expect(endOf()).toBeCloseTo(endsAt);
  play(rounds[0]!);
  expect(endOf()).toBeCloseTo(endsAt);
  expect(leasesOf(b!, time.world)[0]!.from).toBeGreaterThan(endsAt);
  expect(endOf(b)).toBeCloseTo(time.now + leaseLeftMs(b!, time.world)!);
});
