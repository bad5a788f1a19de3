import { describe, expect, test } from "vitest";
import { Prng } from "../../base/prng.ts";
import { sample } from "../../base/testing/sample.ts";
import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import type { FoundItem, ItemWrite, TableRequest, TableReport, TableResult } from "../../core/tables/table-request.ts";
import { InvariantViolation } from "../checkers/invariant.ts";
import { type Call, HistoryChecker, type Moment } from "./history-judge.ts";
import { NO_TABLES, afterChanges } from "./table-model.ts";

const ERA = "era";
const KEYS = [0, 1];
const START: Moment = {
  ...afterChanges({ ...NO_TABLES, tables: new Map([["t", { partition: "id" }]]) }, []),
  index: 0,
  before: undefined,
};

const report = (index: number): TableReport => ({
  by: "" as NodeId,
  era: ERA,
  term: 1,
  index,
  proof: "lease",
  votes: [],
});

// The brute-force search has its own model: a counter and a version for each key.

type Counters = readonly { readonly n: number; readonly version: number }[];
const EMPTY: Counters = KEYS.map(() => ({ n: 0, version: 0 }));

interface Request {
  readonly kind: "get" | "add" | "claim" | "delete";
  readonly keys: readonly number[];
  readonly from: number;
  /** When the reply arrived; Infinity if there was none. */
  readonly until: number;
  /** For a write, its log index if it has one. For a read, the index that its reply reports. */
  readonly index: number | undefined;
  readonly seen: Counters;
  readonly isRefused: boolean;
}

/** "claim" increments only if all its items are absent. */
function perform(counters: Counters, { kind, keys }: Pick<Request, "kind" | "keys">, version: number) {
  const isRefused = kind === "claim" && keys.some((key) => counters[key]!.n > 0);
  const after = counters.map((counter, key) => {
    if (kind === "get" || isRefused || !keys.includes(key)) return counter;
    return kind === "delete" ? EMPTY[key]! : { n: counter.n + 1, version };
  });
  return { after, isRefused, seen: keys.map((key) => after[key]!) };
}

/** Tries every order consistent with real time. An unanswered write may take effect at any later time, or never. */
function search(open: readonly Request[], counters: Counters): boolean {
  if (open.every(({ until }) => until === Infinity)) return true;
  return open.some((request) => {
    if (open.some(({ until }) => until < request.from)) return false;
    const { after, isRefused, seen } = perform(counters, request, request.index ?? -1);
    const fits = isRefused === request.isRefused && JSON.stringify(seen) === JSON.stringify(request.seen);
    const rest = open.filter((other) => other !== request);
    return (fits || request.until === Infinity) && search(rest, after);
  });
}

/** Generates eight requests that take effect in sequence, each between its invocation and its reply. */
function sampleHistory(prng: Prng): { readonly requests: Request[]; readonly states: readonly Counters[] } {
  const states = [EMPTY];
  const requests = Array.from({ length: 8 }, (_, i): Request => {
    const kind = prng.pick(["get", "get", "get", "add", "add", "claim", "delete"] as const)!;
    const keys = prng.chance(0.3) ? KEYS : [prng.pick(KEYS)!];
    const isAnswered = kind === "get" || prng.chance(0.85);
    const happens = kind !== "get" && (isAnswered || prng.chance(0.5));
    const { after, isRefused, seen } = perform(states.at(-1)!, { kind, keys }, states.length);
    if (happens) states.push(after);
    // No two times are equal.
    const from = 100 * (i - prng.below(3)) - 1 - i;
    const until = isAnswered ? 100 * (i + prng.below(3)) + 1 + i : Infinity;
    return {
      kind,
      keys,
      from,
      until,
      index: happens || kind === "get" ? states.length - 1 : undefined,
      seen,
      isRefused,
    };
  });
  return { requests, states };
}

/** Falsifies one result, as a faulty group might. */
function falsify(prng: Prng, request: Request, states: readonly Counters[]): Request {
  const index = prng.below(states.length);
  const seen = request.keys.map((key) => states[index]![key]!);
  const shift = 100 * prng.between(-5, 5);
  return prng.pick([
    request.kind === "get" ? { ...request, index, seen } : { ...request, isRefused: !request.isRefused },
    { ...request, seen },
    { ...request, from: request.from + shift, until: request.until + shift },
  ])!;
}

function askOf({ kind, keys }: Request, operation: string): TableRequest {
  if (kind === "get") return { kind, keys: keys.map((id) => ({ table: "t", key: { id } })), isEventual: false };
  const writeOf = (id: number): ItemWrite => ({
    table: "t",
    kind: kind === "delete" ? kind : "update",
    item: { id },
    change: { add: { n: 1 } },
    condition: kind === "claim" ? "absent" : undefined,
  });
  return { kind: "write", writes: keys.map(writeOf), operation };
}

function resultOf({ kind, keys, seen, index = 0, isRefused }: Request): TableResult {
  const items = seen.map(({ n, version }, i): FoundItem => {
    return n === 0 ? { version } : { version, text: JSON.stringify({ id: keys[i], n }) };
  });
  if (kind === "get") return { outcome: "read", items, report: report(index) };
  const present = seen.findIndex(({ n }) => n > 0);
  return { outcome: "written", failed: isRefused ? Math.max(0, present) : undefined, items, report: report(index) };
}

/** Runs the checker on a history. Each entry commits as late as possible, when a reply needs it. */
function passes(requests: readonly Request[]): boolean {
  const checker = new HistoryChecker();
  const calls = new Map<Request, Call>();
  const events = requests.flatMap((request) => [request.from, request.until].map((at) => ({ at, request })));
  let last = START;
  checker.commit(ERA, last);
  try {
    for (const { at, request } of events.filter((event) => event.at < Infinity).sort((a, b) => a.at - b.at)) {
      if (at === request.from) {
        calls.set(request, checker.begin(askOf(request, String(requests.indexOf(request))), "it"));
        continue;
      }
      for (let index = last.index + 1; index <= request.index!; index++) {
        const writer = requests.findIndex((each) => each.kind !== "get" && each.index === index);
        checker.commit(ERA, (last = checker.apply(last, index, String(writer))));
      }
      checker.end(calls.get(request)!, resultOf(request));
    }
    return true;
  } catch (error) {
    if (error instanceof InvariantViolation) return false;
    throw error;
  }
}

describe("compared with a search of all orders, in random histories of 8 requests", () => {
  const prng = Prng.fromNumber(1);
  const histories = Array.from({ length: sample(10_000) }, () => sampleHistory(prng));

  test("the checker accepts every valid history", () => {
    expect(histories.filter(({ requests }) => !passes(requests) || !search(requests, EMPTY))).toEqual([]);
  });

  // The checker is stricter than the search, which may explain a false result by an order other than the log's.
  test("the checker rejects every falsified history that no order explains", () => {
    const verdicts = { explained: 0, unexplained: 0, missed: 0, onlyByAnotherOrder: 0 };
    for (const { requests, states } of histories) {
      const victim = prng.pick(requests);
      const told = requests.map((request) => (request === victim ? falsify(prng, request, states) : request));
      const [isAccepted, isExplained] = [passes(told), search(told, EMPTY)];
      if (isAccepted) verdicts[isExplained ? "explained" : "missed"]++;
      else verdicts[isExplained ? "onlyByAnotherOrder" : "unexplained"]++;
    }
    expect(verdicts.missed).toBe(0);
    expect(verdicts.unexplained).toBeGreaterThan(sample(2_000));
    expect(verdicts.explained).toBeGreaterThan(sample(2_000));
  });
});

describe("the checker finds", () => {
  const put: TableRequest = { kind: "write", writes: [{ table: "t", kind: "put", item: { id: 0 } }], operation: "x" };
  const noMajority = (mayTakeEffect: boolean): TableResult => ({
    outcome: "failed",
    failure: { code: "no-majority", mayTakeEffect, hasTables: true, needed: 1, reached: [], missing: [] },
  });

  test("an operation that is applied twice in one log, but not one that is in two rival logs", () => {
    const checker = new HistoryChecker();
    checker.begin(put, "it");
    checker.apply(START, 1, "x");
    const rival = checker.apply(START, 1, "x");
    expect(() => checker.apply(rival, 2, "x")).toThrow(/^once: it was applied twice, as entries 1 and 2/);
  });

  test("a write that takes effect after all its calls were told that it would not", () => {
    const checker = new HistoryChecker();
    checker.end(checker.begin(put, "it"), noMajority(false));
    expect(() => checker.apply(START, 1, "x")).toThrow(/^refused: /);
    const lenient = new HistoryChecker();
    lenient.end(lenient.begin(put, "it"), noMajority(true));
    lenient.end(lenient.begin(put, "it"), noMajority(false));
    expect(lenient.apply(START, 1, "x").changes).toHaveLength(1);
  });

  test("a cursor that silently skips a change", () => {
    const checker = new HistoryChecker();
    checker.begin(put, "put");
    checker.commit(ERA, checker.apply(START, 1, "x"));
    const call = checker.begin({ kind: "changes", table: "t", since: `${ERA}:1:0` }, "it");
    checker.end(call, { outcome: "changes", changes: [], cursor: `${ERA}:1:0` });
    expect(() => checker.end(call, { outcome: "changes", changes: [], cursor: `${ERA}:2:0` })).toThrow(/^changes: /);
  });
});
