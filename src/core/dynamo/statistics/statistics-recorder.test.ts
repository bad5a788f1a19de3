/** A node's counters, on a test clock. In the simulator, a checker also compares them with what clients observed. */

import { describe, expect, test } from "vitest";
import { Histogram } from "../../../base/histogram.ts";
import { StatisticsRecorder } from "./statistics-recorder.ts";
import { EMPTY, type Sibling } from "../replica/dvvset.ts";
import type { Actor, Key, OperationId } from "../protocol/identifiers.ts";
import type { ClientResult, RequestFailure, RequestReport } from "../protocol/message.ts";
import { STATISTICS_MINUTES } from "./statistics.ts";
import { StubEnvironment, nodeNamed } from "../testing/stub-environment.ts";

const report = {} as RequestReport;
const got = (versions: number): ClientResult => {
  const sibling = (n: number): Sibling => ({
    dots: [{ actor: "a".repeat(48) as Actor, counter: n + 1 }],
    operation: String(n).padStart(32, "0") as OperationId,
    at: 0,
    value: null,
    checksum: 0,
  });
  const siblings = Array.from({ length: versions }, (_, n) => sibling(n));
  return { outcome: "got", set: { ...EMPTY, siblings }, first: nodeNamed(1), report };
};
const put: ClientResult = { outcome: "put", clock: [], siblings: 1, report };
const failed = (failure: RequestFailure): ClientResult => ({ outcome: "failed", failure, report: undefined });

function kept() {
  const env = new StubEnvironment(nodeNamed(1));
  env.now = 1_000;
  const recorder = new StatisticsRecorder(env);
  recorder.start();
  const ended = (kind: "get" | "put", elapsedMs: number, result: ClientResult, timeoutMs = 5_000): void =>
    recorder.onEnded({ kind, startedAt: env.now - elapsedMs, deadline: env.now - elapsedMs + timeoutMs }, result);
  return { env, recorder, ended };
}

// Paper: D44.
test("successes, failures by code, and timeouts are counted separately", () => {
  const { recorder, ended } = kept();
  ended("get", 3, got(1));
  ended("get", 20, failed({ code: "quorum" }));
  ended("get", 5_000, failed({ code: "quorum" }));
  ended("put", 7, put);
  ended("put", 1, failed({ code: "too-many-siblings", siblings: 100 }));
  recorder.onTurnedAway("put", failed({ code: "overloaded" }));
  const { gets, puts, minutes } = recorder.snapshot();
  expect(gets).toMatchObject({ answered: 1, timedOut: 1, failed: { quorum: 2, overloaded: 0 } });
  expect(puts).toMatchObject({ answered: 1, timedOut: 0, failed: { "too-many-siblings": 1, overloaded: 1 } });
  expect(minutes).toEqual([{ requests: 6, answered: 3, served: 0 }]);
});

test("latencies include failures, but not requests that were rejected immediately", () => {
  const { recorder, ended } = kept();
  ended("put", 2.5, put);
  ended("put", 5_000, failed({ code: "quorum" }));
  recorder.onTurnedAway("put", failed({ code: "not-ready" }));
  expect(recorder.snapshot().puts.latencyMicros).toMatchObject({ sum: 5_002_500, max: 5_000_000 });
  expect(new Histogram().include(recorder.snapshot().puts.latencyMicros).count).toBe(2);
  expect(recorder.snapshot().gets.latencyMicros.buckets).toEqual([]);
});

// Paper: D42.
test("gets are counted by versions seen: none, one, two, three, four or more", () => {
  const { recorder, ended } = kept();
  for (const versions of [0, 1, 1, 2, 3, 4, 5, 100]) ended("get", 1, got(versions));
  ended("put", 1, put);
  expect(recorder.snapshot().versionsSeen).toEqual([1, 2, 1, 1, 3]);
});

describe("over time", () => {
  const recent = (recorder: StatisticsRecorder) => new Histogram().include(recorder.snapshot().gets.recentMicros).count;

  test("requests stay in the last-minute histogram for at least a minute, then expire", () => {
    const { env, recorder, ended } = kept();
    env.now = 120_001;
    ended("get", 1, got(1));
    env.now += 30_000;
    ended("get", 1, got(1));
    expect(recent(recorder)).toBe(2);
    env.now = 120_001 + 60_000;
    expect(recent(recorder)).toBe(2);
    env.now = 120_001 + 70_000;
    expect(recent(recorder)).toBe(1);
    env.now += 40_000;
    expect(recent(recorder)).toBe(0);
    expect(new Histogram().include(recorder.snapshot().gets.latencyMicros).count).toBe(2);
  });

  // Paper: D10.
  test("the last 30 minutes and the current one are listed newest first, including idle ones", () => {
    const { env, recorder, ended } = kept();
    recorder.onServed();
    env.now += 3 * 60_000;
    ended("put", 1, put);
    const busy = { requests: 1, answered: 1, served: 0 };
    const quiet = { requests: 0, answered: 0, served: 0 };
    const served = { ...quiet, served: 1 };
    expect(recorder.snapshot()).toMatchObject({ minutes: [busy, quiet, quiet, served], minutesMs: 180_000 });
    for (let minute = 0; minute < 100; minute++) {
      env.now += 60_000;
      recorder.onServed();
      expect(recorder.snapshot().minutes.length).toBeLessThanOrEqual(STATISTICS_MINUTES);
    }
    expect(recorder.snapshot().minutes).toEqual(Array.from({ length: STATISTICS_MINUTES }, () => served));
    expect(recorder.snapshot()).toMatchObject({ upMs: 103 * 60_000, minutesMs: 30 * 60_000 + 1_000 });
    expect(recorder.snapshot().counts.served).toBe(101);
  });
});

test("only the listed trace events are counted", () => {
  const { recorder } = kept();
  const key = "a" as Key;
  const target = nodeNamed(1);
  for (const what of ["hint-kept", "hint-delivered", "hint-refused"] as const) recorder.onNote({ what, key, target });
  recorder.onNote({ what: "read-repair", key, to: target });
  recorder.onNote({ what: "damaged", key });
  recorder.onNote({ what: "late-dropped", from: target, message: "gossip-digest" });
  recorder.onNote({ what: "peer-limited", peer: target, message: "coordinate-get" });
  recorder.onNote({ what: "stand-in", key });
  expect(recorder.snapshot().counts).toMatchObject({
    "hints-kept": 1,
    "hints-delivered": 1,
    "hints-refused": 1,
    "read-repairs": 1,
    "damaged-records": 1,
    "late-messages": 1,
    limited: 1,
    "stood-in": 0,
  });
});
