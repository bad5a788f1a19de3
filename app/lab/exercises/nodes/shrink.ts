/** Makes a failing plan smaller: fewer nodes, requests and faults, milder faults and less waiting. */

import { replacedAt } from "../../../shared/lists.ts";
import { type Fault, type Plan, isOutage, nodeNames } from "./plan.ts";
import { type Body, DELAY_MS, type Problem } from "./problem.ts";

/** `fails` returns the plan as it was played if it still violates the promise. It also enforces a limit on work. */
export function shrink<Request extends Body>(
  problem: Problem<Request>,
  failing: Plan<Request>,
  fails: (plan: Plan<Request>) => Plan<Request> | undefined,
): Plan<Request> {
  let plan = failing;
  const tried = new Set([JSON.stringify(plan)]);

  function attempt(change: Partial<Plan<Request>>): boolean {
    const candidate = { ...plan, ...change };
    const key = JSON.stringify(candidate);
    if (tried.has(key)) return false;
    tried.add(key);
    const played = fails(candidate);
    plan = played ?? plan;
    return played !== undefined;
  }

  /** Removes ever smaller runs of items (Zeller and Hildebrandt's delta debugging). */
  function thin<Item>(items: () => readonly Item[], change: (left: Item[]) => Partial<Plan<Request>>): void {
    for (let run = items().length; run >= 1; run = run === 1 ? 0 : Math.ceil(run / 2))
      for (let end = items().length; end > 0; end = Math.min(end - run, items().length))
        attempt(change(items().filter((_, i) => i < end - run || i >= end)));
  }

  for (let before; before !== plan;) {
    before = plan;
    attempt({ skewMsMax: 0 });
    attempt({ faults: [] });
    for (const count of problem.nodeCounts)
      if (count < plan.nodeCount) for (const heir of nodeNames(count)) attempt(withNodes(plan, count, heir));
    thin(
      () => plan.requests,
      (requests) => ({ requests }),
    );
    thin(
      () => plan.faults,
      (faults) => ({ faults }),
    );
    for (let i = 0; i < plan.faults.length; i++)
      while (
        i < plan.faults.length &&
        milder(plan.faults[i]!).some((fault) => attempt({ faults: replacedAt(plan.faults, i, fault) }))
      );
    for (let i = 0; i < timesOf(plan).length; i++) attempt(withoutPause(plan, i));
  }
  thin(
    () => plan.finals ?? [...problem.finalRequests(nodeNames(plan.nodeCount), plan.requests).keys()],
    (finals) => ({ finals }),
  );
  return plan;
}

/** Keeps the first `count` nodes. The `heir` takes over the requests of the others. */
function withNodes<Request extends Body>(plan: Plan<Request>, count: number, heir: string): Partial<Plan<Request>> {
  if (count >= plan.nodeCount) return {};
  const nodes = nodeNames(count);
  const faults = plan.faults.flatMap((fault): Fault[] => {
    if (fault.kind !== "cut") return fault.kind === "crash" && !nodes.includes(fault.node) ? [] : [fault];
    const links = fault.links.filter((link) => link.every((node) => nodes.includes(node)));
    return links.length === 0 ? [] : [{ ...fault, links }];
  });
  const requests = plan.requests.map((each) => (nodes.includes(each.node) ? each : { ...each, node: heir }));
  return { nodeCount: count, requests, faults };
}

function milder(fault: Fault): Fault[] {
  const shorter = (ms: number, least: number): number[] =>
    ms === Infinity ? [] : [least, Math.round(ms / 20) * 10].filter((each) => each >= least && each < ms);
  switch (fault.kind) {
    case "lost reply":
      return [];
    case "message": {
      const { delaysMs } = fault;
      const single = delaysMs.length > 1 ? delaysMs.map((ms) => [ms]) : [];
      const sooner = delaysMs.flatMap((ms, i) =>
        shorter(ms, DELAY_MS + 5).map((less) => replacedAt(delaysMs, i, less)),
      );
      return [...single, ...sooner].map((each) => ({ ...fault, delaysMs: each }));
    }
    case "torn":
    case "crash":
      return shorter(fault.forMs, 5).map((forMs) => ({ ...fault, forMs }));
    case "cut": {
      const fewer = fault.links.length > 1 ? fault.links.map((_, i) => replacedAt(fault.links, i)) : [];
      const briefer = shorter(fault.forMs, 15).map((forMs) => ({ ...fault, forMs }));
      return [...fewer.map((links) => ({ ...fault, links })), ...briefer];
    }
  }
}

function timesOf({ requests, faults }: Plan<Body>): number[] {
  const times = [...requests, ...faults.filter(isOutage)].map(({ atMs }) => atMs);
  return [...new Set(times)].sort((a, b) => a - b);
}

/** Shortens the pause before the plan's `index`th time, and moves everything after it forward. */
function withoutPause<Request extends Body>(plan: Plan<Request>, index: number): Partial<Plan<Request>> {
  const times = timesOf(plan);
  const byMs = times[index]! - (times[index - 1] ?? 0) - 5 * DELAY_MS;
  if (byMs <= 0) return {};
  const moved = <Item extends { atMs: number }>(item: Item): Item =>
    item.atMs < times[index]! ? item : { ...item, atMs: item.atMs - byMs };
  return {
    requests: plan.requests.map(moved),
    faults: plan.faults.map((each) => (isOutage(each) ? moved(each) : each)),
  };
}
