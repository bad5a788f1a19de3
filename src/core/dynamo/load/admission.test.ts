/**
 * Admission control on a test clock: its signals, how the share changes, and that no work starves or exceeds its share.
 */

import * as fc from "fast-check";
import { beforeEach, describe, expect, test } from "vitest";
import { Admission, IDLE_MS } from "./admission.ts";
import type { Config } from "../protocol/config.ts";
import { StubEnvironment, nodeNamed } from "../testing/stub-environment.ts";
import type { BackgroundWork } from "../protocol/environment.ts";

const JUDGE_MS = 2_000;

class Fixture {
  readonly env: StubEnvironment;
  readonly resumed: BackgroundWork[] = [];
  /** What each kind of work does when its turn comes. */
  onTurn: (work: BackgroundWork) => void = () => undefined;
  readonly admission: Admission;

  constructor(config: Partial<Config> = {}) {
    this.env = new StubEnvironment(nodeNamed(1), undefined, {
      foregroundTargetMs: 50,
      backgroundPerSecond: 100,
      backgroundPerSecondMin: 10,
      ...config,
    });
    this.env.now = 1_000_000;
    this.admission = new Admission(this.env, {
      resume: (work) => {
        this.resumed.push(work);
        this.onTurn(work);
      },
    });
  }

  /** Advances time in small steps. If `busy`, each step has a client request that takes `tookMs`. */
  pass(ms: number, busy: boolean, tookMs = 1): void {
    for (let left = ms; left > 0; left -= 10) {
      if (busy) {
        this.admission.onForeground();
        this.admission.onTook("requests", tookMs);
      }
      for (const name of this.env.pass(Math.min(10, left))) if (name === "admission") this.admission.onTimer();
    }
  }

  get shares(): [number, string][] {
    return this.env.notes.flatMap((note) =>
      note.what === "admission" ? [[note.share, note.why] as [number, string]] : [],
    );
  }
}

let f: Fixture;
beforeEach(() => {
  f = new Fixture();
});

describe("the share", () => {
  test("is ignored while there are no clients, so all work runs immediately", () => {
    for (let i = 0; i < 10_000; i++) expect(f.admission.mayWork("transfer")).toBe(true);
    expect(f.admission.status).toMatchObject({ why: "idle", perSecond: Infinity, granted: 0, grantedIdle: 10_000 });
  });

  // Paper: D43, E5.
  test("is halved while requests are slow, down to the minimum, and grows in steps when they are fast", () => {
    for (let i = 0; i < 6; i++) {
      f.pass(JUDGE_MS, true, 80);
      f.admission.mayWork("scrub");
    }
    expect(f.shares).toEqual([
      [0.5, "requests"],
      [0.25, "requests"],
      [0.125, "requests"],
      [0.1, "requests"],
    ]);
    expect(f.admission.status).toMatchObject({ share: 0.1, perSecond: 10, why: "requests" });
    f.env.notes.length = 0;
    for (let i = 0; i < 12; i++) {
      f.pass(JUDGE_MS, true, 1);
      f.admission.mayWork("scrub");
    }
    expect(f.shares.map(([share]) => Math.round(share * 10))).toEqual([2, 3, 4, 5, 6, 7, 8, 9, 10]);
    expect(f.admission.status).toMatchObject({ why: "steady", perSecond: 100 });
  });

  // Paper: D43.
  test("depends on the 99th percentile: one slow request in two hundred changes nothing", () => {
    for (let i = 0; i < 200; i++) f.pass(10, true, i === 77 ? 5_000 : 1);
    f.admission.mayWork("scrub");
    expect(f.shares).toEqual([]);
  });

  // Paper: D43.
  test("depends on the last minute only", () => {
    f.pass(1_000, true, 80);
    f.pass(70_000, true, 1);
    f.admission.mayWork("scrub");
    expect(f.shares).toEqual([]);
  });

  // Paper: D43.
  test.each(["disk", "queue"] as const)("is halved when the %s is slow", (signal) => {
    f.pass(500, true);
    for (let i = 0; i < 30; i++) f.admission.onTook(signal, 60);
    f.admission.mayWork("hints");
    expect(f.shares).toEqual([[0.5, signal]]);
  });

  test("is halved once for each failure of the disk", () => {
    f.pass(500, true);
    f.admission.onDiskAsked(7);
    f.admission.onDiskAnswered(7, true);
    f.admission.mayWork("hints");
    f.pass(JUDGE_MS, true);
    f.admission.mayWork("hints");
    expect(f.shares).toEqual([
      [0.5, "failures"],
      [0.6, "steady"],
    ]);
  });

  test("is halved when disk operations take too long from request to completion", () => {
    f.pass(500, true);
    for (let ticket = 0; ticket < 30; ticket++) f.admission.onDiskAsked(ticket);
    f.pass(100, true);
    for (let ticket = 0; ticket < 30; ticket++) f.admission.onDiskAnswered(ticket, false);
    f.admission.mayWork("hints");
    expect(f.shares).toEqual([[0.5, "disk"]]);
  });

  test("without a target nothing is measured and no work waits", () => {
    f = new Fixture({ foregroundTargetMs: Infinity });
    const before = JSON.stringify(f.admission.memory);
    f.pass(5_000, true, 10_000);
    f.admission.onDiskAsked(1);
    expect(JSON.stringify(f.admission.memory)).toBe(before);
    for (let i = 0; i < 1_000; i++) expect(f.admission.mayWork("exchange")).toBe(true);
  });
});

describe("slices", () => {
  test("work that was refused is resumed when a slice is free, and gets it", () => {
    f.pass(500, true);
    while (f.admission.mayWork("transfer"));
    let got = 0;
    f.onTurn = (work) => {
      if (f.admission.mayWork(work)) got++;
    };
    f.pass(100, true);
    expect(f.resumed).toEqual(["transfer"]);
    expect(got).toBe(1);
  });

  test("work that asks later does not overtake waiting work", () => {
    f.pass(500, true);
    while (f.admission.mayWork("transfer"));
    f.env.now += 200;
    expect(f.admission.mayWork("hints")).toBe(false);
    expect(f.admission.status.waiting).toEqual(["transfer", "hints"]);
  });

  test("an unused turn goes to the next kind of work", () => {
    f.pass(500, true);
    while (f.admission.mayWork("transfer"));
    f.admission.mayWork("scrub");
    f.admission.mayWork("hints");
    const got: BackgroundWork[] = [];
    f.onTurn = (work) => {
      if (work === "hints" && f.admission.mayWork(work)) got.push(work);
    };
    f.pass(30, true);
    expect(f.resumed).toEqual(["transfer", "scrub", "hints"]);
    expect(got).toEqual(["hints"]);
  });

  test("kinds of work that always want more get equal numbers of turns, however slow requests are", () => {
    const kinds: BackgroundWork[] = ["hints", "transfer", "exchange", "hand-over", "scrub", "pages", "listings"];
    const got = new Map(kinds.map((kind) => [kind, 0]));
    f.onTurn = (work) => {
      while (f.admission.mayWork(work)) got.set(work, got.get(work)! + 1);
    };
    f.pass(500, true, 500);
    for (const kind of kinds) f.onTurn(kind);
    f.pass(60_000, true, 500);
    const counts = [...got.values()];
    expect(Math.min(...counts)).toBeGreaterThanOrEqual(60);
    expect(Math.max(...counts) - Math.min(...counts)).toBeLessThanOrEqual(10);
  });

  // Paper: D43.
  test("for any load, work never exceeds its share or waits forever, and the share stays in bounds", async () => {
    const step = fc.oneof(
      { weight: 4, arbitrary: fc.record({ do: fc.constant("pass" as const), ms: fc.integer({ min: 1, max: 3_000 }) }) },
      { weight: 3, arbitrary: fc.record({ do: fc.constant("serve" as const), ms: fc.integer({ min: 0, max: 200 }) }) },
      {
        weight: 6,
        arbitrary: fc.record({
          do: fc.constant("ask" as const),
          work: fc.constantFrom<BackgroundWork>("hints", "transfer", "scrub", "pages"),
          times: fc.integer({ min: 1, max: 30 }),
          slices: fc.constantFrom(0.25, 1),
        }),
      },
    );
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 80 }), (steps) => {
        f = new Fixture();
        // A simple upper bound: the slices at the highest possible rate over this time, plus the allowed burst.
        let allowed = 1 + 100 * 0.05;
        let servedAt = -Infinity;
        const waiting = new Set<BackgroundWork>();
        f.onTurn = (work) => {
          waiting.delete(work);
          if (!f.admission.mayWork(work)) waiting.add(work);
        };
        for (const each of steps) {
          const before = f.admission.status.granted;
          if (each.do === "pass") {
            const from = f.env.now;
            // Advance in small steps, because a host fires timers on time and each evaluation may change the rate.
            for (let left = each.ms; left > 0; left -= 50) {
              const share = f.admission.status.share;
              for (const name of f.env.pass(Math.min(50, left))) if (name === "admission") f.admission.onTimer();
              allowed +=
                (Math.max(10, Math.min(1, Math.max(share, f.admission.status.share) + 0.1) * 100) *
                  Math.min(50, left)) /
                1_000;
            }
            if (waiting.size > 0 && f.env.now - from > 1_000) throw new Error(`waits since ${f.env.now - from} ms`);
          } else if (each.do === "serve") {
            servedAt = f.env.now;
            f.admission.onForeground();
            for (let i = 0; i < 25; i++) f.admission.onTook("requests", each.ms);
          } else
            for (let i = 0; i < each.times; i++) {
              const idle = f.env.now - servedAt >= IDLE_MS;
              const granted = f.admission.mayWork(each.work, each.slices);
              if (idle && !granted) throw new Error("refused although no client was active");
              if (!granted) waiting.add(each.work);
            }
          allowed -= f.admission.status.granted - before;
          const { share, waiting: told } = f.admission.status;
          expect(share).toBeGreaterThanOrEqual(0.1);
          expect(share).toBeLessThanOrEqual(1);
          for (const work of waiting) expect(told).toContain(work);
        }
        expect(allowed).toBeGreaterThanOrEqual(0);
      }),
      { numRuns: 300 },
    );
  });
});
