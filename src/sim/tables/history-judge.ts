/**
 * Checks the results that callers of tables received. They must look as if the requests ran one at a time, each at some
 * point between its invocation and its reply. That is linearizability for one item, and strict serializability for
 * several.
 *
 * No search is needed. The log proposes an order of the writes, and each reply reports its position in that order. The
 * checker applies the requests in that order to its own model and compares the results, so a wrong log cannot make it
 * accept a wrong history. Each era is checked separately, because the old majority may continue after a recovery until
 * it learns of it.
 */

import type { KeyPart, TableAsk, TableFailure, TableResult } from "../../core/tables/table-request.ts";
import { InvariantViolation } from "../checkers/invariant.ts";
import {
  type ModelItem,
  type ModelStep,
  type ReadAsk,
  type WriteAsk,
  afterChanges,
  afterWrite,
  describeItem,
  find,
  keyIn,
  nameOfItem,
  readIn,
} from "./table-model.ts";

/** The tables after one entry. Moments form a tree, because entries that were never committed form side branches. */
export interface Moment extends ModelStep {
  readonly index: number;
  readonly before: Moment | undefined;
  readonly operation?: string | undefined;
}

/** Keyed by era. */
type Moments = ReadonlyMap<string, Moment>;

export interface Call {
  readonly ask: TableAsk;
  /** Identifies the call in a failure message. */
  readonly name: string;
  /** The latest state that any caller had observed when this call began. */
  readonly shown: Moments;
}

/** All calls that share one operation id. */
interface Operation {
  readonly first: Call & { readonly ask: WriteAsk };
  /** The number of calls that were not told that nothing was written. */
  open: number;
  /** The indexes at which the operation was applied, in any log. */
  readonly indexes: number[];
  /** Whether some log has recorded the operation as invalid. Undefined until it appears in a log. */
  wasRefused?: boolean;
}

type Answer<Outcome> = Extract<TableResult, { outcome: Outcome }>;

/** The last ancestor of `moment`, or `moment` itself, whose index is at most `index`. */
export function momentAt<M extends { readonly index: number; readonly before: M | undefined }>(
  moment: M | undefined,
  index: number,
): M | undefined {
  while (moment !== undefined && moment.index > index) moment = moment.before;
  return moment;
}

export class HistoryChecker {
  readonly #committed = new Map<string, Moment>();
  /** Replaced instead of mutated, because calls keep a reference to it. */
  #shown: Moments = new Map();
  readonly #operations = new Map<string, Operation>();
  /** The last sort key of each page, keyed by the page's `next`. */
  readonly #pageEnds = new Map<string, KeyPart>();
  /** For each cursor, how many changes of its entry precede it. */
  readonly #passed = new Map<string, number>();

  begin(ask: TableAsk, name: string): Call {
    const call = { ask, name, shown: this.#shown };
    if (ask.kind !== "write" && ask.kind !== "define") return call;
    const known = this.#operations.get(ask.operation);
    if (known === undefined) this.#operations.set(ask.operation, { first: { ...call, ask }, open: 1, indexes: [] });
    else known.open++;
    return call;
  }

  /**
   * Records that some log has this operation at this index. `isRefused` means that it was invalid, for example because
   * its table did not exist.
   */
  apply(before: Moment, index: number, id: string, isRefused = false): Moment {
    const operation = this.#operations.get(id);
    if (operation === undefined)
      throw new InvariantViolation("linearizable", `entry ${index} matches no client request`);
    const { first, indexes } = operation;
    const earlier = indexes.find((each) => momentAt(before, each)?.operation === id);
    if (earlier !== undefined)
      throw new InvariantViolation("once", `${first.name} was applied twice, as entries ${earlier} and ${index}`);
    indexes.push(index);
    operation.wasRefused = operation.wasRefused === true || isRefused;
    this.#checkRefusal(operation);
    const step = isRefused ? afterChanges(before.state, []) : afterWrite(before.state, first.ask, index);
    return { ...step, index, before, operation: id };
  }

  /** Call this for each committed moment, in log order. */
  commit(era: string, moment: Moment): void {
    this.#committed.set(era, moment);
    const first = this.#operations.get(moment.operation ?? "")?.first;
    const shown = first?.shown.get(era)?.index ?? -1;
    if (first !== undefined && moment.index <= shown)
      fail(first, `was committed as entry ${moment.index}, but entry ${shown} was visible before the request began`);
  }

  end(call: Call, result: TableResult): void {
    const { ask } = call;
    if (result.outcome === "failed") this.#onFailure(call, result.failure);
    else if (result.outcome === "changes" && ask.kind === "changes") this.#checkChanges(call, ask, result);
    else if (result.outcome === "read" && (ask.kind === "get" || ask.kind === "query"))
      this.#checkRead(call, ask, result);
    else if (result.outcome === "written" && (ask.kind === "write" || ask.kind === "define"))
      this.#checkWrite(call, ask, result);
  }

  #onFailure(call: Call, failure: TableFailure): void {
    const { ask, shown } = call;
    const operation = "operation" in ask ? this.#operations.get(ask.operation) : undefined;
    const isReuse = ask.kind === "write" && operation?.first.ask.kind === "write" && differ(ask, operation.first.ask);
    if (failure.code === "invalid" && failure.isReused === true) {
      if (isReuse) return;
      throw new InvariantViolation("once", `${call.name} was wrongly rejected for reusing an operation id`);
    }
    // All other failures are log entries, which keep the operation from being committed again.
    const isUnlogged = ["no-majority", "overloaded", "not-ready", "forgotten", "older-node"].includes(failure.code);
    if (operation !== undefined && isUnlogged && !("mayTakeEffect" in failure && failure.mayTakeEffect)) {
      operation.open--;
      this.#checkRefusal(operation);
    }
    if (failure.code === "invalid" && operation?.wasRefused === false)
      throw new InvariantViolation("refused", `${call.name} was rejected as invalid, but is in a log`);
    // The failure does not report its era, and a retried operation gets its first result.
    if (failure.code !== "no-table" || this.#committed.size > 1) return;
    for (const { state } of (operation?.first.shown ?? shown).values())
      if (state.tables.has(failure.table)) fail(call, `wrongly reported that table ${failure.table} does not exist`);
  }

  #checkRefusal({ first, open, indexes }: Operation): void {
    if (open === 0 && indexes.length > 0)
      throw new InvariantViolation("refused", `${first.name} reported that nothing was written, but is in a log`);
  }

  #checkWrite(call: Call, ask: WriteAsk, { report, failed, items }: Answer<"written">): void {
    const first = this.#operations.get(ask.operation)!.first.ask;
    if (ask.kind === "write" && first.kind === "write" && differ(ask, first))
      throw new InvariantViolation(
        "once",
        `${call.name} returned the result of a different write with the same operation id`,
      );
    // An era that began from untrusted rows has no known past here, but may remember operations from that past.
    const isBeforeAll = momentAt(this.#committed.get(report.era), report.index) === undefined;
    if (isBeforeAll && this.#operations.get(ask.operation)?.indexes.includes(report.index) === true) return;
    const moment = this.#committedAt(call, report.era, report.index);
    if (moment.operation !== ask.operation)
      fail(call, `returned the result of entry ${report.index}, which belongs to another request`);
    if (failed !== moment.failed)
      fail(call, `reported failed condition ${failed ?? "none"}, but the model expects ${moment.failed ?? "none"}`);
    if (ask.kind === "write" && items.length > 0) {
      const expected = ask.writes.map(({ table, item }) => find(moment.state, table, item));
      assertSame(call, items.map(describeItem), expected.map(describeItem), `after entry ${moment.index}`);
    }
    this.#show(report.era, moment);
  }

  #checkRead(call: Call, ask: ReadAsk, result: Answer<"read">): void {
    const { era, index, proof } = result.report;
    const moment = this.#committedAt(call, era, index);
    this.#checkItems(call, ask, result, moment, `after entry ${index}`);
    if (ask.isEventual) return;
    const shown = call.shown.get(era);
    if (shown !== undefined && shown.index > index)
      this.#checkItems(call, ask, result, shown, `before it began (a stale read, by ${proof})`);
    this.#show(era, moment);
  }

  #checkItems(call: Call, ask: ReadAsk, { items, next }: Answer<"read">, { state }: Moment, when: string): void {
    const all = readIn(state, ask, ask.kind === "query" ? this.#pageEnds.get(ask.after ?? "") : undefined);
    // A page may end early if it has a `next`. An eventual read hides items that have expired by the replica's clock.
    const page = next === undefined ? all : all.slice(0, Math.max(1, items.length));
    const isHidden = (found: ModelItem | undefined, i: number): boolean =>
      ask.isEventual && items[i]?.version === 0 && state.tables.get(found?.table ?? "")?.expires !== undefined;
    const expected = page.map((found, i) => describeItem(isHidden(found, i) ? undefined : found));
    assertSame(call, items.map(describeItem), expected, when);
    if (ask.kind === "query" && items.length > ask.limit) fail(call, `got more than ${ask.limit} items`);
    if (next !== undefined) this.#pageEnds.set(next, page.at(-1)?.key[1] ?? 0);
  }

  /** The reported changes must be exactly those between the two cursors. */
  #checkChanges(call: Call, { table, since }: TableAsk & { kind: "changes" }, answer: Answer<"changes">): void {
    const [from, to] = [placeOf(since ?? answer.cursor), placeOf(answer.cursor)];
    if (from.era !== to.era || to.index < from.index)
      throw new InvariantViolation(
        "changes",
        `${call.name} moved its cursor backwards or to another era, from ${since} to ${answer.cursor}`,
      );
    const last = this.#committedAt(call, to.era, to.index - 1);
    const changes: ModelItem[] = [];
    for (let at: Moment | undefined = last; at !== undefined && at.index >= from.index; at = at.before)
      changes.unshift(...at.changes.filter((change) => change.table === table));
    const passed = this.#passed.get(since ?? "") ?? 0;
    const expected = changes
      .slice(passed)
      .map((change) => `${nameOfItem(table, change.key)}@${change.version} ${describeItem(change)}`);
    const told = answer.changes.map(
      (change) =>
        `${nameOfItem(table, keyIn(last.state, table, change.key))}@${change.version} ${describeItem(change)}`,
    );
    if (told.join() !== expected.join())
      throw new InvariantViolation(
        "changes",
        `${call.name} returned ${listed(told)}, but the model expects ${listed(expected)}`,
      );
    answer.changes.forEach(({ cursor, version }, i) =>
      this.#passed.set(cursor, passed + i + 1 - changes.findIndex((change) => change.version === version)),
    );
  }

  #committedAt(call: Call, era: string, index: number): Moment {
    const moment = momentAt(this.#committed.get(era), index);
    if (moment?.index !== index) fail(call, `returned a result from entry ${index}, which is not committed`);
    return moment;
  }

  #show(era: string, moment: Moment): void {
    if (moment.index > (this.#shown.get(era)?.index ?? -1)) this.#shown = new Map(this.#shown).set(era, moment);
  }
}

const differ = (a: { writes: unknown }, b: { writes: unknown }): boolean =>
  JSON.stringify(a.writes) !== JSON.stringify(b.writes);

/** Parses a cursor, which points to the next entry to read. */
export function placeOf(cursor: string): { readonly era: string; readonly index: number } {
  const [era = "", index] = cursor.split(":");
  return { era, index: Number(index) };
}

function assertSame(call: Call, told: readonly string[], expected: readonly string[], when: string): void {
  if (told.join() !== expected.join())
    fail(call, `returned ${listed(told)}, but the state was ${listed(expected)} ${when}`);
}

function listed(texts: readonly string[]): string {
  return `[${texts.map((text) => text.replace(/x{20,}/g, "x…")).join(", ")}]`;
}

function fail({ ask, name }: Call, what: string): never {
  const items = ask.kind === "get" ? ask.keys.length : ask.kind === "write" ? ask.writes.length : Infinity;
  throw new InvariantViolation(items === 1 ? "linearizable" : "serializable", `${name} ${what}`);
}
