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

import { untagged } from "../../core/tables/recovery/cursor-tags.ts";
import { TYPED } from "../../core/tables/rows/address.ts";
import type { Entry } from "../../core/tables/rows/entry.ts";
import type { FoundItem, TableRequest, TableFailure, TableReport } from "../../core/tables/table-request.ts";
import { InvariantViolation } from "../checkers/invariant.ts";
import { type PageEnd, describeTable, keysOf, listIn, readIn, rejectionOf } from "./model-reads.ts";
import { asOrdinaryWrite } from "./restore-model.ts";
import {
  type ModelItem,
  type ModelState,
  type ModelStep,
  NO_TABLES,
  afterChanges,
  afterWrite,
  describeItem,
  find,
  keyIn,
  nameOfItem,
} from "./table-model.ts";
import {
  type PageRequest,
  type ReadRequest,
  type Reply,
  type Request,
  type WriteRequest,
  isRead,
  isWrite,
  tablesOf,
} from "./table-requests.ts";
import { isTyped } from "./typed-values.ts";

/** The tables after one entry. Moments form a tree, because entries that were never committed form side branches. */
export interface Moment extends ModelStep {
  readonly index: number;
  readonly before: Moment | undefined;
  readonly operation?: string | undefined;
}

/** Keyed by era. */
type Moments = ReadonlyMap<string, Moment>;

export interface Call {
  /** Which items a read may omit, because they have expired and its leader could not delete them. */
  readonly mayBeHidden?: (state: ModelState, found: ModelItem) => boolean;
  readonly ask: Request;
  /** Identifies the call in a failure message. */
  readonly name: string;
  /** The latest state that any caller had observed when this call began. */
  readonly shown: Moments;
}

/** All calls that share one operation id. */
interface Operation {
  readonly first: Call & { readonly ask: WriteRequest };
  /** The number of calls that were not told that nothing was written. */
  open: number;
  /** The indexes at which the operation was applied, in any log. */
  readonly indexes: number[];
  /** Whether some log has recorded the operation as invalid. Undefined until it appears in a log. */
  wasRefused?: boolean;
}

type Answer<Outcome> = Extract<Reply, { outcome: Outcome }>;
/** A reply that states its position in the log. */
type Reported = Extract<Reply, { report: TableReport }>;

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
  /** Keyed by `cursorOf`. */
  readonly #pageEnds = new Map<string, PageEnd>();
  /** For each cursor, how many changes of its entry precede it. */
  readonly #passed = new Map<string, number>();

  begin(given: Request, name: string): Call {
    const call = { ask: given, name, shown: this.#shown };
    const ask = asOrdinaryWrite(given);
    if (!isWrite(ask)) return call;
    const known = this.#operations.get(ask.operation);
    if (known === undefined) this.#operations.set(ask.operation, { first: { ...call, ask }, open: 1, indexes: [] });
    else known.open++;
    return call;
  }

  knows(operation: string): boolean {
    return this.#operations.has(operation);
  }

  /** Records that some log has this operation at this index, as an entry with this outcome. */
  apply(before: Moment, index: number, id: string, { failure }: Pick<Entry, "failure"> = {}): Moment {
    const operation = this.#operations.get(id);
    if (operation === undefined)
      throw new InvariantViolation("linearizable", `entry ${index} matches no client request`);
    const { first, indexes } = operation;
    const earlier = indexes.find((each) => momentAt(before, each)?.operation === id);
    // A `since` from a lost history can lie beyond the first entry, and then hides that this entry is forgotten. The
    // manual states that limit.
    const since = "since" in first.ask ? first.ask.since : undefined;
    const isSinceLost = (entry: number): boolean => this.#committed.size > 1 && since !== undefined && since >= entry;
    if (earlier !== undefined && !isSinceLost(earlier))
      throw new InvariantViolation("once", `${first.name} was applied twice, as entries ${earlier} and ${index}`);
    indexes.push(index);
    operation.wasRefused = operation.wasRefused === true || failure !== undefined;
    this.#checkRefusal(operation);
    const expected = afterWrite(before.state, first.ask, index);
    // DynamoDB's errors are in the reply, not in `failure`.
    const isUnforeseen = expected.rejection === undefined && failure !== undefined && !isAboutSchema(failure);
    if (failure?.code !== expected.rejection && !isUnforeseen && !tablesOf(first.ask).some(isTyped))
      fail(first, `${fateOf(failure?.code)} as entry ${index}, but in the model it ${fateOf(expected.rejection)}`);
    const step = failure === undefined ? expected : afterChanges(before.state, []);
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

  end(call: Call, reply: Reply): void {
    const { ask } = call;
    if (asOrdinaryWrite(ask) !== ask) return;
    if ("report" in reply) {
      if (isRead(ask)) this.#checkRead(call, ask, reply);
      else if (ask.kind === "define" && reply.report.proof === "lease") this.#checkUnloggedDefine(call, ask, reply);
      else if (isWrite(ask)) this.#checkWrite(call, ask, reply);
    } else if (reply.outcome === "failed") this.#onFailure(call, reply.failure);
    else if (reply.outcome === "changes" && ask.kind === "changes") this.#checkChanges(call, ask, reply);
  }

  /** Compares a read with this state. Returns false if it cannot, because the page before it was not checked. */
  checkReadIn(state: ModelState, call: Call, reply: Reported): boolean {
    const { ask } = call;
    if (!isRead(ask) || ("after" in ask && ask.after !== undefined && this.#pageEndOf(ask) === undefined)) return false;
    this.#checkContent(call, ask, reply, state, `after entry ${reply.report.index}`);
    return true;
  }

  #onFailure(call: Call, failure: TableFailure): void {
    const { ask, shown } = call;
    const operation = isWrite(ask) ? this.#operations.get(ask.operation) : undefined;
    const isReuse = operation !== undefined && differ(ask, operation.first.ask);
    if (failure.code === "invalid" && failure.isReused === true) {
      if (isReuse) return;
      throw new InvariantViolation("once", `${call.name} was wrongly rejected for reusing an operation id`);
    }
    // All other failures are log entries, which keep the operation from being committed again.
    const unlogged = ["no-majority", "overloaded", "not-ready", "forgotten", "throttled"];
    const isUnlogged = unlogged.includes(failure.code);
    if (operation !== undefined && isUnlogged && !("mayTakeEffect" in failure && failure.mayTakeEffect)) {
      operation.open--;
      this.#checkRefusal(operation);
    }
    if ((failure.code === "invalid" || failure.code === "no-table") && operation?.wasRefused === false)
      throw new InvariantViolation("refused", `${call.name} was rejected with "${failure.code}", but is in a log`);
    // The failure reports neither its era nor its index, so look for a moment during the call that explains it.
    if (operation !== undefined || !isAboutSchema(failure) || this.#committed.size > 1) return;
    for (const [era, first] of shown) {
      let at = this.#committed.get(era);
      while (at !== undefined && at.index >= first.index && this.#rejectionIn(at.state, ask) !== failure.code)
        at = at.before;
      if (at === undefined || at.index < first.index) fail(call, `was wrongly rejected: ${JSON.stringify(failure)}`);
    }
  }

  #rejectionIn(state: ModelState, ask: Request): string | undefined {
    if (!isRead(ask)) return tablesOf(ask).every((table) => state.tables.has(table)) ? undefined : "no-table";
    return rejectionOf(state, ask, this.#pageEndOf(ask));
  }

  #pageEndOf(ask: ReadRequest): PageEnd | undefined {
    return "after" in ask && ask.after !== undefined ? this.#pageEnds.get(cursorOf(ask, ask.after)) : undefined;
  }

  #checkRefusal({ first, open, indexes }: Operation): void {
    if (open === 0 && indexes.length > 0)
      throw new InvariantViolation("refused", `${first.name} reported that nothing was written, but is in a log`);
  }

  #checkWrite(call: Call, ask: WriteRequest, reply: Reported): void {
    const { report } = reply;
    if (differ(ask, this.#operations.get(ask.operation)!.first.ask))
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
    this.#show(report.era, moment);
    if (reply.outcome === "bare") {
      if (reply.isError === ((moment.failed ?? moment.rejection) !== undefined)) return;
      fail(call, `reported ${reply.isError ? "an error" : "success"}, but the model expects the opposite`);
    }
    assertFate(call, reply, moment.rejection, `as entry ${moment.index}`);
    if (reply.outcome !== "written") return;
    const { failed, refused, items } = reply;
    if (failed !== moment.failed)
      fail(call, `reported failed condition ${failed ?? "none"}, but the model expects ${moment.failed ?? "none"}`);
    // Only a retry whose entry has been compacted may lack the items, and then also `refused`.
    if (
      ask.kind === "batch" &&
      (refused !== undefined || items.length > 0) &&
      refused?.join() !== moment.refused!.join()
    )
      fail(call, `reported the refused writes [${refused?.join()}], but the model expects [${moment.refused!.join()}]`);
    if ("writes" in ask && items.length > 0) {
      const expected = ask.writes.map(({ table, item }) => find(moment.state, table, item));
      assertSame(call, items.map(describeItem), expected.map(describeItem), `after entry ${moment.index}`);
    }
  }

  /** Such a reply is a strong read, which claims that the table already has these settings. */
  #checkUnloggedDefine(call: Call, ask: WriteRequest, { report: { era, index } }: Reported): void {
    const moment = this.#committedAt(call, era, index);
    if (index < (call.shown.get(era)?.index ?? 0)) fail(call, `was answered from entry ${index}, which was stale`);
    const { state, rejection } = afterWrite(moment.state, ask, index + 1);
    const [before, after] = [moment.state, state].map((each) => listIn(each, { kind: "tables", isEventual: false }));
    if (rejection !== undefined || before!.join() !== after!.join())
      fail(call, `succeeded without an entry, but the model has other settings after entry ${index}`);
    this.#show(era, moment);
  }

  #checkRead(call: Call, ask: ReadRequest, reply: Reported): void {
    const { era, index, proof } = reply.report;
    // A node that knows of no group answers an eventual listing itself, with the state before the first era.
    if (era === "" && ask.kind === "tables" && ask.isEventual) return void this.checkReadIn(NO_TABLES, call, reply);
    const moment = this.#committedAt(call, era, index);
    if (!this.checkReadIn(moment.state, call, reply)) return;
    if (ask.isEventual) return;
    const shown = call.shown.get(era);
    if (shown !== undefined && shown.index > index)
      this.#checkContent(call, ask, reply, shown.state, `before it began (a stale read, by ${proof})`);
    this.#show(era, moment);
  }

  #checkContent(call: Call, ask: ReadRequest, reply: Reported, state: ModelState, when: string): void {
    assertFate(call, reply, this.#rejectionIn(state, ask), when);
    if (ask.kind === "tables" && reply.outcome === "tables") {
      const told = reply.tables.map(({ name, typed, settings }) =>
        describeTable(typed ? TYPED + name : name, settings?.indexes),
      );
      return assertSame(call, told.sort(), listIn(state, ask), when);
    }
    if (ask.kind === "tables" || reply.outcome !== "read") return;
    const { items, next } = reply;
    const all = readIn(withoutHidden(state, call, items), ask, this.#pageEndOf(ask));
    const page = ask.kind === "get" ? all : all.slice(0, ask.limit);
    // An eventual read of a plain table hides items that have expired by the replica's clock.
    const isHidden = ({ table }: ModelItem, i: number): boolean =>
      ask.isEventual && items[i]?.version === 0 && !isTyped(table) && state.tables.get(table)?.expires !== undefined;
    const expected = page.map((found, i) => describeItem(found && isHidden(found, i) ? undefined : found));
    assertSame(call, items.map(describeItem), expected, when);
    if (ask.kind === "get") return;
    // DynamoDB may return a cursor with a full page even if that page is the last.
    const mayHaveCursor = isTyped(ask.table) && all.length === ask.limit;
    if ((next !== undefined) !== all.length > ask.limit && !mayHaveCursor)
      fail(
        call,
        `returned ${items.length} of ${all.length} items ${next === undefined ? "without" : "with"} a cursor ${when}`,
      );
    if (next !== undefined) this.#pageEnds.set(cursorOf(ask, next), { found: page.at(-1)!, keys: keysOf(state, ask)! });
  }

  /** The reported changes must be exactly those between the two cursors. */
  #checkChanges(call: Call, { table, since }: TableRequest & { kind: "changes" }, answer: Answer<"changes">): void {
    const [from, to] = [placeOf(since ?? answer.cursor), placeOf(answer.cursor)];
    if (from.era !== to.era || to.index < from.index)
      throw new InvariantViolation(
        "changes",
        `${call.name} moved its cursor backwards or to another era, from ${since} to ${answer.cursor}`,
      );
    const last = this.#committedAt(call, to.era, to.index - 1);
    const changes: ModelItem[] = [];
    for (let at: Moment | undefined = last; at !== undefined && at.index >= from.index; at = at.before) {
      if (at.dropped === table)
        throw new InvariantViolation("changes", `${call.name} continued past the drop of its table, entry ${at.index}`);
      changes.unshift(...at.changes.filter((change) => change.table === table));
    }
    const passed = this.#passed.get(untagged(since ?? "")) ?? 0;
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
      this.#passed.set(untagged(cursor), passed + i + 1 - changes.findIndex((change) => change.version === version)),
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

function withoutHidden(state: ModelState, { mayBeHidden }: Call, told: readonly FoundItem[]): ModelState {
  if (mayBeHidden === undefined) return state;
  const shown = new Set(told.map(describeItem));
  const kept = [...state.items].filter(([, found]) => shown.has(describeItem(found)) || !mayBeHidden(state, found));
  return { ...state, items: new Map(kept) };
}

const differ = (a: Request, b: Request): boolean => a !== b && JSON.stringify(a) !== JSON.stringify(b);

const cursorOf = ({ kind, table, index }: PageRequest, next: string): string => `${kind} ${table} ${index} ${next}`;

/** Whether the failure is one that the model foresees: that of a missing table, or of a missing or different index. */
export const isAboutSchema = (failure: TableFailure): boolean =>
  failure.code === "no-table" || (failure.code === "invalid" && /\bindex(?! \d)/.test(failure.fault));

const fateOf = (rejection: string | undefined): string =>
  rejection === undefined ? "is accepted" : `is rejected with "${rejection}"`;

function assertFate(call: Call, reply: Reported, expected: string | undefined, when: string): void {
  const failure = reply.outcome === "failed" ? reply.failure : undefined;
  const detail = failure?.code === "invalid" ? ` (${failure.fault})` : "";
  // No request of the model is the server's fault.
  if (failure?.code !== expected || detail.includes("InternalServerError"))
    fail(call, `${fateOf(failure?.code)}${detail}, but in the model it ${fateOf(expected)} ${when}`);
}

/** Parses a cursor, which points to the next entry to read. */
export function placeOf(cursor: string): { readonly era: string; readonly index: number } {
  const [era = "", index] = untagged(cursor).split(":");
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
  if (ask.kind === "scan" || ask.kind === "query") throw new InvariantViolation("pages", `${name} ${what}`);
  const items = ask.kind === "get" ? ask.keys.length : ask.kind === "write" ? ask.writes.length : Infinity;
  throw new InvariantViolation(items === 1 ? "linearizable" : "serializable", `${name} ${what}`);
}
