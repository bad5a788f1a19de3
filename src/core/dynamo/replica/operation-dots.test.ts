import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { Prng } from "../../../base/prng.ts";
import { type Clock, type Dot, counterOf, covers, joinClocks } from "./dvvset.ts";
import type { Key, OperationId } from "../protocol/identifiers.ts";
import type { ClientWrite } from "../protocol/message.ts";
import { OperationDots } from "./operation-dots.ts";
import { nodeNamed } from "../testing/stub-environment.ts";

const key = "carts/ada" as Key;
const write = (context: Clock): ClientWrite => ({
  value: null,
  context,
  operation: "0".repeat(32) as OperationId,
  at: 0,
  w: undefined,
});

function dotOf({ actor, context }: ClientWrite): Dot {
  return { actor: actor!, counter: counterOf(context, actor!) + 1 };
}

function make(): OperationDots {
  return new OperationDots(nodeNamed(1), Prng.fromNumber(5));
}

describe("the dots of a node's puts", () => {
  test("are all different, and each covers only what its put has seen", async () => {
    const draws = fc.array(fc.array(fc.nat(30), { maxLength: 3 }), { maxLength: 30 });
    await fc.assert(
      fc.property(draws, (readings) => {
        const dots = make();
        const puts: { readonly dot: Dot; readonly context: Clock }[] = [];
        for (const reading of readings) {
          // What a client has read: some earlier puts, and what those had seen.
          const read = reading.flatMap((i) => puts[i] ?? []);
          const context = read.reduce<Clock>((all, put) => joinClocks(joinClocks(all, put.context), [put.dot]), []);
          const assigned = dots.assign(key, write(context), "siblings");
          expect(assigned.context).toEqual(context);
          const dot = dotOf(assigned);
          for (const put of puts)
            expect(covers([dot], put.dot)).toBe(covers(context, put.dot) && put.dot.actor === dot.actor);
          puts.push({ dot, context });
        }
      }),
      { seed: 11 },
    );
  });

  test("share one actor if each put has seen the previous one", () => {
    const dots = make();
    let context: Clock = [];
    for (let i = 0; i < 50; i++) context = joinClocks(context, [dotOf(dots.assign(key, write(context), "siblings"))]);
    expect(context).toHaveLength(1);
    expect(context[0]?.counter).toBe(50);
  });

  test("share one actor for blind puts under last-write-wins, and each covers the earlier ones", () => {
    const dots = make();
    const puts = Array.from({ length: 5 }, () => dots.assign(key, write([]), "last-write-wins"));
    expect(puts.map((put) => dotOf(put).counter)).toEqual([1, 2, 3, 4, 5]);
    expect(new Set(puts.map((put) => put.actor)).size).toBe(1);
    expect(puts.every((put) => put.policy === "last-write-wins")).toBe(true);
  });

  test("have new actors after a restart", () => {
    const first = dotOf(make().assign(key, write([]), "siblings"));
    const again = new OperationDots(nodeNamed(1), Prng.fromNumber(6));
    expect(dotOf(again.assign(key, write([first]), "siblings")).actor).not.toBe(first.actor);
  });
});
