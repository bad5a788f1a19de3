/** Compares `Tally` with a simple model, and checks every quorum of every set of holders for overlap. */

import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import type { NodeId } from "../protocol/identifiers.ts";
import { type Outcome, Tally, bothOf, quorumOf } from "./quorum.ts";

const nodes = Array.from({ length: 5 }, (_, n) => n.toString(16).padStart(32, "0") as NodeId);

describe("Tally", () => {
  type State = "waiting" | "answered" | "refused";
  interface Step {
    readonly what: "ask" | "answer" | "refuse" | "withdraw" | "lower" | "raise";
    readonly node: NodeId;
    readonly needed: number;
  }
  const steps = fc.array(
    fc.record<Step>({
      what: fc.constantFrom("ask", "ask", "answer", "refuse", "withdraw", "lower", "raise"),
      node: fc.constantFrom(...nodes),
      needed: fc.nat(6),
    }),
    { maxLength: 40 },
  );

  /** The state after all of these steps. An answer is never taken back. */
  function stateOf(story: readonly Step[], node: NodeId): State | undefined {
    let state: State | undefined;
    for (const { what } of story.filter((step) => step.node === node)) {
      if (state === "answered") return state;
      if (what === "ask") state = "waiting";
      else if (what === "withdraw") state = undefined;
      else if (state !== undefined && what === "answer") state = "answered";
      else if (state === "waiting" && what === "refuse") state = "refused";
    }
    return state;
  }

  // Paper: D20.
  test("agrees with a count over the whole history", async () => {
    await fc.assert(
      fc.property(fc.integer({ min: 1, max: 5 }), steps, (first, story) => {
        const tally = new Tally(first);
        let needed = first;
        story.forEach((step, i) => {
          if (step.what === "lower") {
            tally.lower(step.needed);
            needed = Math.min(needed, step.needed);
          } else if (step.what === "raise") {
            tally.raise(step.needed);
            needed = Math.max(needed, step.needed);
          } else tally[step.what](step.node);

          const states = nodes.map((node) => stateOf(story.slice(0, i + 1), node));
          const count = (state: State) => states.filter((own) => own === state).length;
          expect(tally.needed).toBe(needed);
          expect(nodes.map((node) => tally.was(node))).toEqual(states);
          expect(tally.complete()).toBe(count("waiting") === 0);
          for (const state of ["waiting", "answered", "refused"] as const)
            expect(tally.in(state).sort()).toEqual(nodes.filter((_, n) => states[n] === state));
          expect(tally.outcome()).toBe(
            count("answered") >= needed
              ? "met"
              : count("answered") + count("waiting") >= needed
                ? "pending"
                : "unreachable",
          );
        });
      }),
      { numRuns: 500 },
    );
  });

  test("can change its outcome when the number of needed replies is raised or lowered", () => {
    const tally = new Tally(1);
    tally.ask(nodes[0]!);
    tally.ask(nodes[1]!);
    tally.answer(nodes[0]!);
    expect(tally.outcome()).toBe("met");
    tally.raise(2);
    expect(tally.outcome()).toBe("pending");
    tally.refuse(nodes[1]!);
    expect(tally.outcome()).toBe("unreachable");
    tally.lower(1);
    expect(tally.outcome()).toBe("met");
  });
});

test("two tallies are both met when each is, and unreachable when one is", () => {
  const outcomes: readonly Outcome[] = ["pending", "met", "unreachable"];
  for (const a of outcomes)
    for (const b of outcomes) {
      const both = a === "met" && b === "met" ? "met" : [a, b].includes("unreachable") ? "unreachable" : "pending";
      expect(bothOf(a, b)).toBe(both);
    }
});

describe("quorumOf", () => {
  interface Case {
    readonly n: number;
    readonly r: number;
    readonly w: number;
  }
  /** All combinations with R + W > N. */
  const cases: readonly Case[] = [1, 2, 3, 4, 5].flatMap((n) =>
    Array.from({ length: n }, (_, i) => i + 1).flatMap((r) =>
      Array.from({ length: n }, (_, i) => i + 1).flatMap((w) => (r + w > n ? [{ n, r, w }] : [])),
    ),
  );

  /** All sets of `size` of the first `holders` nodes, as bits. */
  const quorums = (size: number, holders: number): number[] =>
    Array.from({ length: 2 ** holders }, (_, set) => set).filter((set) => bits(set) === size);
  function bits(set: number): number {
    let count = 0;
    for (let rest = set; rest > 0; rest >>= 1) count += rest & 1;
    return count;
  }
  const met = new Map<string, boolean>();
  /**
   * Whether each set of `a` of the first `holdersA` nodes shares a node with each set of `b` of the first `holdersB`.
   */
  function allMeet(a: number, holdersA: number, b: number, holdersB: number): boolean {
    const name = [a, holdersA, b, holdersB].join();
    let answer = met.get(name);
    if (answer === undefined) {
      const others = quorums(b, holdersB);
      answer = quorums(a, holdersA).every((one) => others.every((other) => (one & other) !== 0));
      met.set(name, answer);
    }
    return answer;
  }

  test("is R with N holders, at most all with fewer, and grows with each holder above N", () => {
    expect([1, 2, 3, 4, 5, 6].map((holders) => quorumOf(2, 3, holders))).toEqual([1, 2, 2, 3, 4, 5]);
    for (const { n, r } of cases)
      for (let holders = 1; holders <= 2 * n; holders++) {
        expect(quorumOf(r, n, holders)).toBeGreaterThanOrEqual(1);
        expect(quorumOf(r, n, holders)).toBeLessThanOrEqual(holders);
        // One more holder adds at most one to the quorum and never lowers it.
        expect([0, 1]).toContain(quorumOf(r, n, holders + 1) - quorumOf(r, n, holders));
      }
  });

  // Paper: D20.
  test("a write quorum and a read quorum of the same holders always overlap", () => {
    for (const { n, r, w } of cases)
      for (let holders = 1; holders <= n + 2; holders++)
        expect(
          allMeet(quorumOf(w, n, holders), holders, quorumOf(r, n, holders), holders),
          JSON.stringify({ n, r, w, holders }),
        ).toBe(true);
  });

  test("with N holders or more, quorums overlap even if one side knows one more holder than the other", () => {
    for (const { n, r, w } of cases)
      for (let holders = n; holders <= n + 2; holders++) {
        const more = holders + 1;
        const what = JSON.stringify({ n, r, w, holders });
        expect(allMeet(quorumOf(w, n, holders), holders, quorumOf(r, n, more), more), what).toBe(true);
        expect(allMeet(quorumOf(w, n, more), more, quorumOf(r, n, holders), holders), what).toBe(true);
      }
  });

  test("below N holders, quorums can be disjoint if one side needs one node and the other all old nodes", () => {
    for (const { n, r, w } of cases)
      for (let holders = 1; holders < n; holders++) {
        const more = holders + 1;
        const what = JSON.stringify({ n, r, w, holders });
        // All old holders have the write, and only the new holder is read. `read-activation.ts` prevents it from
        // serving that read.
        expect(allMeet(quorumOf(w, n, holders), holders, quorumOf(r, n, more), more), what).toBe(
          !(r === 1 && w >= holders),
        );
        // Only the new holder has the write, and all others are read. `read-activation.ts` prevents its acknowledgement
        // from being enough.
        expect(allMeet(quorumOf(w, n, more), more, quorumOf(r, n, holders), holders), what).toBe(
          !(w === 1 && r >= holders),
        );
      }
  });

  test("if quorums did not grow, quorums of successive sets of holders could be disjoint", () => {
    // N = 3, R = W = 2: the new holder and an old one are written to, the two others are read.
    expect(allMeet(2, 4, 2, 4)).toBe(false);
    expect(allMeet(quorumOf(2, 3, 4), 4, quorumOf(2, 3, 4), 4)).toBe(true);
  });

  // Paper: D36.
  test("the members that read activation makes a new holder compare with overlap every quorum of the others", () => {
    for (const { n, r, w } of cases)
      for (let others = 1; others <= n + 2; others++) {
        const through = others - quorumOf(Math.min(r, w), n, others) + 1;
        for (const quorum of [quorumOf(r, n, others), quorumOf(w, n, others)])
          expect(allMeet(through, others, quorum, others), JSON.stringify({ n, r, w, others })).toBe(true);
        // One fewer would not be enough for the smaller of the two.
        if (through > 1) expect(allMeet(through - 1, others, quorumOf(Math.min(r, w), n, others), others)).toBe(false);
      }
  });
});
