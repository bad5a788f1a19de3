/**
 * Checks the invariants of the table worlds after each step of a node. It records the leader of each term and the
 * committed entries, and replays the committed operations on a counter of its own. It shares no logic with the code
 * that it checks.
 *
 *   one-leader          each term has one leader, and only a recovery begins a second era
 *   committed-stays     all nodes commit the same entries, and every later leader has them
 *   durable-before-ack  an entry is committed and acknowledged only after a majority of the votes has flushed it
 *   log-replica         a node without rows never serves as the leader
 *   linearizable        rows and replies match the counter; a read sees everything committed before it began; an
 *                       operation is applied once, and never after its caller was told that it failed
 */

import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import type { Configuration } from "../../core/tables/raft/quorum.ts";
import type { TableResult } from "../../core/tables/table-request.ts";
import { InvariantViolation } from "../checkers/invariant.ts";
import { Fingerprint } from "./fingerprint.ts";
import { type Counter, type GroupView, type LogView, counterOf, kindOf } from "./group-view.ts";

interface Commit {
  readonly index: number;
  /** The term in which the entry was committed, which may be later than the entry's own term. */
  readonly term: number;
  /** Undefined for the rows with which an era begins. */
  readonly name: string | undefined;
  readonly operation: string | undefined;
  readonly isRefused: boolean;
  /** The counter after this entry. */
  readonly counter: Counter;
}

interface Facts {
  /** Keyed by era and term. */
  readonly leaders: Readonly<Record<string, NodeId>>;
  /** Keyed by era. Each array has no gaps. */
  readonly commits: Readonly<Record<string, readonly Commit[]>>;
  /** Operations whose callers were told that nothing was written. */
  readonly failed: readonly string[];
}

/** The counter's version in each era when a read began. The read must not return an older one. */
export type Floor = Readonly<Record<string, number>>;

const print = new Fingerprint();
const same = (a: Counter, b: Counter): boolean => a.version === b.version && a.sold === b.sold;
const formatCounter = ({ sold, version }: Counter): string => `${sold} (version ${version})`;

function holds({ base, hasRows, isLogOnly, entries }: LogView, { index, name }: Commit): boolean {
  return (hasRows || isLogOnly) && (index <= base || entries[index - base - 1]?.name === name);
}

function isMajority({ now, old = now }: Configuration, agrees: (node: NodeId) => boolean): boolean {
  return [now, old].every(
    (seats) => seats.reduce((sum, { node, votes }) => sum + (agrees(node) ? votes : -votes), 0) > 0,
  );
}

/** Immutable: each method that records a fact returns a new checker. */
export class ExploredGroupChecker {
  /** The fingerprint of the recorded facts. */
  readonly marks: readonly [number, number];
  readonly #facts: Facts;
  readonly #erasMax: number;

  constructor(erasMax: number, facts: Facts = { leaders: {}, commits: {}, failed: [] }) {
    this.#erasMax = erasMax;
    this.#facts = facts;
    print.reset().value(facts);
    this.marks = [print.high, print.low];
  }

  /** The counter at the end of each era, the oldest era first. */
  get counters(): (readonly [era: string, counter: Counter])[] {
    const { commits } = this.#facts;
    return Object.keys(commits)
      .sort()
      .map((era) => [era, commits[era]!.at(-1)!.counter]);
  }

  /** The version of the counter with which this era began. */
  inheritedBy(era: string): number {
    return this.#facts.commits[era]![0]!.counter.version;
  }

  get floor(): Floor {
    return Object.fromEntries(this.counters.map(([era, { version }]) => [era, version]));
  }

  afterStep(
    node: NodeId,
    before: GroupView,
    after: GroupView,
    viewOf: (node: NodeId) => GroupView,
  ): ExploredGroupChecker {
    const { running } = after;
    if (running === undefined || running === before.running) return this;
    const { era, term, leads, committed, base, entries, hasRows, counter } = running;
    let facts = this.#facts;
    if (leads) {
      const office = `${era} ${term}`;
      if ((facts.leaders[office] ?? node) !== node)
        throw new InvariantViolation("one-leader", `term ${term} has two leaders`);
      if (facts.leaders[office] === undefined) facts = { ...facts, leaders: { ...facts.leaders, [office]: node } };
      const lacked = facts.commits[era]?.find((commit) => commit.term <= term && !holds(running, commit));
      if (lacked)
        throw new InvariantViolation("committed-stays", `the leader of term ${term} lacks entry ${lacked.index}`);
    }
    if (running.serves && !hasRows) throw new InvariantViolation("log-replica", "it serves as the leader");
    if (!hasRows && !running.isLogOnly) return this.#with(facts);
    const start = { index: base, term, name: undefined, operation: undefined, isRefused: false, counter };
    let commits = facts.commits[era] ?? [start];
    for (let index = base + 1; index <= committed; index++) {
      const { name, operation } = entries[index - base - 1]!;
      const known = commits[index - commits[0]!.index];
      if (known !== undefined) {
        if (known.name !== name)
          throw new InvariantViolation("committed-stays", `two different entries are committed at index ${index}`);
        continue;
      }
      const commit = { index, term, name, operation, ...this.#effectOf(operation, index, commits) };
      const hasFlushed = (seat: NodeId): boolean =>
        viewOf(seat).durable().era === era && holds(viewOf(seat).durable(), commit);
      // Use the configuration from before this step: the leader may have appended a new one after committing.
      if (!isMajority((before.running ?? running).seats, hasFlushed))
        throw new InvariantViolation("durable-before-ack", `entry ${index} is committed, but on too few disks`);
      commits = [...commits, commit];
    }
    const expected = commits[committed - commits[0]!.index]?.counter;
    if (expected === undefined)
      throw new InvariantViolation("committed-stays", `a snapshot ends at entry ${committed}, which is not committed`);
    if (hasRows && !same(counter, expected))
      throw new InvariantViolation(
        "linearizable",
        `the counter after entry ${committed} is ${formatCounter(counter)}, but should be ${formatCounter(expected)}`,
      );
    if (commits !== facts.commits[era]) facts = { ...facts, commits: { ...facts.commits, [era]: commits } };
    if (Object.keys(facts.commits).length > this.#erasMax)
      throw new InvariantViolation("one-leader", "more groups were created than this world allows");
    return this.#with(facts);
  }

  afterWrite(operation: string, result: TableResult): ExploredGroupChecker {
    const facts = this.#facts;
    if (result.outcome === "written") {
      const commit = facts.commits[result.report.era]?.find((each) => each.operation === operation);
      if (commit === undefined)
        throw new InvariantViolation("durable-before-ack", "an acknowledged write is not committed");
      const hasItem = kindOf(operation) === "define" || same(counterOf(result.items[0]!), commit.counter);
      if (hasItem && commit.isRefused === (result.failed !== undefined)) return this;
      throw new InvariantViolation("linearizable", `the result of a write does not match entry ${commit.index}`);
    }
    if (result.outcome !== "failed" || result.failure.code !== "no-majority")
      throw new InvariantViolation("served", `a write had an unexpected result: ${JSON.stringify(result)}`);
    if (result.failure.mayTakeEffect) return this;
    if (Object.values(facts.commits).some((commits) => commits.some((each) => each.operation === operation)))
      throw new InvariantViolation("linearizable", "a committed write was reported as having no effect");
    return this.#with({ ...facts, failed: [...facts.failed, operation].sort() });
  }

  checkRead(floor: Floor, result: TableResult): void {
    if (result.outcome === "failed" && result.failure.code === "no-majority") return;
    if (result.outcome !== "read")
      throw new InvariantViolation("served", `a read had an unexpected result: ${JSON.stringify(result)}`);
    const { era, proof } = result.report;
    const counter = counterOf(result.items[0]!);
    if (this.#facts.commits[era]?.some((commit) => same(commit.counter, counter)) !== true)
      throw new InvariantViolation("linearizable", `a read shows ${formatCounter(counter)}, which is not committed`);
    if (counter.version < (floor[era] ?? 0))
      throw new InvariantViolation(
        "linearizable",
        `a read by ${proof} returned ${formatCounter(counter)}, although version ${floor[era]} was already visible`,
      );
  }

  #effectOf(operation: string | undefined, index: number, commits: readonly Commit[]) {
    const { counter } = commits.at(-1)!;
    if (operation === undefined) return { counter, isRefused: false };
    if (commits.some((commit) => commit.operation === operation))
      throw new InvariantViolation("linearizable", `"${operation.trim()}" is committed twice`);
    if (this.#facts.failed.includes(operation))
      throw new InvariantViolation(
        "linearizable",
        `"${operation.trim()}" was committed after it was reported as definitely failed`,
      );
    const kind = kindOf(operation);
    const isRefused = kind === "take" && counter.version > 0;
    return {
      counter: isRefused || kind === "define" ? counter : { version: index, sold: counter.sold + 1 },
      isRefused,
    };
  }

  #with(facts: Facts): ExploredGroupChecker {
    return facts === this.#facts ? this : new ExploredGroupChecker(this.#erasMax, facts);
  }
}
