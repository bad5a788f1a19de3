/** Checks the side claims of the table lessons against their nodes. `lessons.test.ts` checks their answers. */

import { expect, test } from "vitest";
import { Calls } from "../../../src/lab/tables/calls.ts";
import { Timeline } from "../../../src/lab/time/timeline.ts";
import { callsIn } from "../../../src/lab/views/call-verdicts.ts";
import { versionsIn } from "../../../src/lab/views/version-graph.ts";
import type { Key } from "../../../src/core/protocol/identifiers.ts";
import { Playback } from "../playback.ts";
import { lessonNamed } from "./index.ts";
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

test("the last ticket: Bob's side has one vote and is refused while the ticket is free; the bucket keeps both", () => {
  const { lesson, time, play, seatsAt, votesAt, leaders, last, rounds } = begin("last-ticket");
  play(rounds[0]!, () => expect(last().answer?.outcome).toBe("written"));
  const bobAt = last().act.node;
  expect(last()).toMatchObject({ verdict: "old", answer: { outcome: "written", values: [] } });
  const [leader] = leaders();
  // Bob's node still has the voter set from when the partition began.
  expect([seatsAt(bobAt), seatsAt(leader!)]).toEqual(["a b c", "a b d"]);
  play(rounds[1]!, () => {
    expect(last().answer).toMatchObject({ why: "no-majority", mayTakeEffect: false });
    expect(votesAt(bobAt)).toBe(1);
  });
  expect(leaders()).toEqual([leader]);
  play(rounds[2]!, () => {
    expect(versionsIn(time.world, lesson.key as Key).versions.filter(({ isSibling }) => isSibling)).toHaveLength(2);
  });
  expect(last().answer?.values).toEqual(["Ada"]);
});

test("the leader fell asleep: it had the lease, two nodes believe that they lead, and it wakes without a lease", () => {
  const { play, viewAt, leaders, last, rounds } = begin("sleeping-leader");
  const sleeper = last().act.node;
  expect(leaders()).toEqual([sleeper]);
  expect(viewAt(sleeper)?.hasLease).toBe(true);
  play(rounds[0]!, (stop) => expect(leaders()).toHaveLength(stop + 1));
  expect(viewAt(sleeper)?.role).toBe("leading");
  play(rounds[1]!, () => expect(viewAt(sleeper)?.hasLease).toBe(false));
  expect(last().answer?.why).toBe("no-majority");
  play(rounds[2]!);
  expect(last().answer).toMatchObject({ values: ["€10"], report: { proof: "copy" } });
});

test("the lease lasts two seconds: a leader that nobody hears answers alone before its end, and not after it", () => {
  const { play, last } = begin("sleeping-leader");
  const read = last().act;
  // A partition would close the leader's links and make it step down before its lease expires.
  play([{ do: "latency", nodes: [read.node], byMs: 60_000 }]);
  // The lease was renewed by the last read's round, which began half a second ago.
  play([{ do: "wait", forMs: 1_400 }, read, { do: "wait", forMs: 200 }]);
  expect(last().answer?.report?.proof).toBe("lease");
  play([read, { do: "wait", forMs: 9_000 }]);
  expect(last().verdict).toBe("refuses");
});
