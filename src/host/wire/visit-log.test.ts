import { expect, test } from "vitest";
import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import { formatMessage } from "./signaling.ts";
import { VISITORS_MAX, VisitLog } from "./visit-log.ts";

const idOf = (n: number) => n.toString(16).padStart(32, "0") as NodeId;

test("a full cluster forgets its oldest departure, and says since when its memory is complete", () => {
  let time = 1_800_000_000_000;
  const log = new VisitLog(() => time);
  log.arrive("a", idOf(0));
  for (let n = 1; n <= VISITORS_MAX; n++, time++) log.leave("a", idOf(n), -1);
  const report = log.report("a");
  expect(report.visitors.slice(0, 2).map(({ node }) => node)).toEqual([idOf(0), idOf(2)]);
  expect(report.since).toBe(1_800_000_000_001);
  expect(() => formatMessage({ type: "visits", ...report })).not.toThrow();
});

test("a full log forgets the cluster that has changed least recently, and no other loses its start", () => {
  let time = 10;
  const log = new VisitLog(() => time, 2);
  for (const name of ["a", "b", "a", "c"]) {
    time += 10;
    log.leave(name, idOf(1), 0);
  }
  expect(log.report("b")).toEqual({ time, since: 30, visitors: [] });
  expect(log.report("a")).toMatchObject({ since: 10, visitors: [{ leftAt: 40 }] });
});
