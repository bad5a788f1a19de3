/**
 * The table calls. Each validates its arguments, sends a request to the node, and copies the reply into a result for
 * the caller. Their guarantees are documented in `client/api/tables.ts`. `store-tables.ts` loads this lazy chunk at the
 * first call.
 */

import type { Got, LeftItem, Page, RecoveryPlan, RequestOptions, TableChange, TableInfo, Written } from "../../api.ts";
import type { HistorySpan, RestoreTableOptions, TableRestored } from "../../api/table-history.ts";
import { toHex } from "../../../base/bytes.ts";
import { NoMajorityError, NotReadyError, OutcomeUnknownError, OverloadedError } from "../../../base/errors.ts";
import { plainCopy } from "../../../base/plain-copy.ts";
import type { Millis } from "../../../core/dynamo/protocol/identifiers.ts";
import { batchesOf } from "../../../core/tables/rows/entry.ts";
import {
  type FoundItem,
  type Item,
  type ItemWrite,
  PAGE_ITEMS_MAX,
  TRANSACTION_ITEMS_MAX,
  type TableRequest,
  type TableReport,
  cursorAt,
} from "../../../core/tables/table-request.ts";
import { FLAG, oneOf, parseArgument } from "../../../host/driver/arguments.ts";
import { type Deadline, within } from "../../../host/driver/time-limit.ts";
import { untilAborted } from "../../../host/driver/until-aborted.ts";
import { isEqual } from "../../values/copies.ts";
import type { StoreHost } from "../parts.ts";
import { ArchiveCalls } from "../point-in-time/archive-calls.ts";
import { MOMENT } from "../point-in-time/history-arguments.ts";
import { CheckedWrites, type Step, type WriteRequests, isChecked } from "./checked-writes.ts";
import { factsOf, recoveryPlan, stillNeeded } from "./recovery-plan.ts";
import {
  CHANGES,
  INDEX_NAME,
  NOTHING,
  QUERY,
  READ,
  REQUEST,
  SCAN,
  TRANSACT,
  WRITE,
  assertSendable,
  keyOf,
  optionsOf,
  partitionOf,
  readsOf,
  settingsOf,
  writeOf,
  writesOf,
} from "./table-arguments.ts";
import { knownRefusal } from "./table-denials.ts";
import { type TableHandle, readItem, showItem } from "./table-schema.ts";
import { type Outcome, TableSender, type WriteOptions } from "./table-sender.ts";

/** How long one request waits for changes. */
const CHANGES_WAIT_MS: Millis = 10_000;
/** How long a stopping server waits for another node to take over its vote. Process managers often allow 10 s. */
const RESIGN_MS: Millis = 5_000;
const LOSS = oneOf("loss");

type WriteKind = "write" | "batch";
type Owner = Required<TableHandle>["owner"] & { table(name: string): unknown };

export class TableCalls {
  readonly sender: TableSender;
  readonly #host: StoreHost;
  readonly #over: AbortSignal;
  readonly #owner: Owner;
  readonly #checked = new CheckedWrites();
  /** Set while a drop, or an update under a schema, may still be sent. Later writes wait, and so keep their order. */
  #turn: Promise<unknown> | undefined;

  /** `over` aborts when the store is closed permanently. */
  constructor(host: StoreHost, over: AbortSignal, owner: Owner) {
    this.#host = host;
    this.#over = over;
    this.#owner = owner;
    this.sender = new TableSender(host);
  }

  async setTable(table: string, given: unknown, options: unknown): Promise<void> {
    // Called only to validate the name.
    this.#owner.table(table);
    const settings = settingsOf(given);
    const asked = optionsOf("setTable", options, REQUEST);
    // A table that is defined again after its drop must exist before the writes that waited for that drop are sent.
    const end = this.#turn && this.sender.endOf(asked);
    await this.#inTurn(this.#turn !== undefined, asked, end, () => this.sender.define(table, settings, asked));
    this.#owner.keyNames.set(table, [settings.partition, settings.sort ?? []].flat().sort());
  }

  dropTable(table: string, options: unknown): Promise<void> {
    return this.#drop(table, undefined, optionsOf("dropTable", options, TRANSACT));
  }

  dropIndex(table: string, index: unknown, options: unknown): Promise<void> {
    const name = parseArgument<string>("The name of an index", index, INDEX_NAME, NOTHING);
    return this.#drop(table, name, optionsOf("dropIndex", options, TRANSACT));
  }

  async restoreTable(from: string, to: string, given: unknown): Promise<TableRestored> {
    const options = optionsOf<RestoreTableOptions>("restoreTable", given, {
      ...REQUEST,
      at: MOMENT,
      keepExpired: FLAG,
    });
    const at = Math.floor(Number(parseArgument("The option `at` of restoreTable", options.at, MOMENT, NOTHING)));
    const job = { type: "restore", from, to, at, keepExpired: options.keepExpired === true } as const;
    return this.#archives([from, to], options).onAny(job);
  }

  async tableHistory(table: string, given: unknown): Promise<HistorySpan[]> {
    const spans = await this.#archives([table], optionsOf("tableHistory", given, REQUEST)).spansOf(table);
    return spans.map(([from, end]) => ({ from, to: end - 1 }));
  }

  #archives(tables: readonly string[], options: RequestOptions): ArchiveCalls {
    for (const name of tables) parseArgument("The name of a table", name, INDEX_NAME, NOTHING);
    return new ArchiveCalls(this.sender, toHex(this.#host.parts().random(16)), options);
  }

  async tables(given: unknown): Promise<readonly TableInfo[]> {
    const options = optionsOf("tables", given, READ);
    const request = { kind: "tables", isEventual: options.reads === "eventual" } as const;
    return JSON.parse(JSON.stringify((await this.sender.ask<"tables">(request, options)).tables)) as TableInfo[];
  }

  async get(table: TableHandle, key: unknown, given: unknown): Promise<Got<unknown>> {
    const keys = [{ table: table.name, key: keyOf(table, "The key", key) }];
    const options = optionsOf("get", given, READ);
    const isEventual = options.reads === "eventual";
    const { items, report } = await this.sender.ask<"read">({ kind: "get", keys, isEventual }, options);
    await this.#learnKeys(items, () => table, options);
    return validOf(gotOf(table, items[0], report));
  }

  async together(reads: unknown, given: unknown): Promise<Got<unknown>[]> {
    const steps = readsOf(reads, this.#owner);
    const keys = steps.map(({ table, key }) => ({ table: table.name, key }));
    const request = { kind: "get", keys, isEventual: false } as const;
    assertSendable(request);
    const options = optionsOf("together", given, REQUEST);
    const { items, report } = await this.sender.ask<"read">(request, options);
    await this.#learnKeys(items, (at) => steps[at]!.table, options);
    return items.map((found, at) => validOf(gotOf(steps[at]!.table, found, report)));
  }

  async query(handle: TableHandle, partition: unknown, given: unknown): Promise<Page<unknown>> {
    const table = handle.name;
    const options = optionsOf("query", given, QUERY);
    const { index, from, to, after, reverse: isReverse = false, limit = PAGE_ITEMS_MAX } = options;
    const isEventual = options.reads === "eventual";
    const range = { partition: partitionOf(partition), from, to, isReverse };
    const request = { kind: "query", table, index, ...range, limit, after, isEventual } as const;
    return this.#page(handle, request, options);
  }

  async scan(handle: TableHandle, given: unknown): Promise<Page<unknown>> {
    const options = optionsOf("scan", given, SCAN);
    const { index, after, limit = PAGE_ITEMS_MAX, reads } = options;
    const request = {
      kind: "scan",
      table: handle.name,
      index,
      limit,
      after,
      isEventual: reads === "eventual",
    } as const;
    return this.#page(handle, request, options);
  }

  put(table: TableHandle, item: unknown, options: unknown): Promise<Written<unknown>> {
    return this.#writeOne(table, "put", item, undefined, options);
  }

  update(table: TableHandle, key: unknown, change: unknown, options: unknown): Promise<Written<unknown>> {
    return this.#writeOne(table, "update", key, change, options);
  }

  delete(table: TableHandle, key: unknown, options: unknown): Promise<Written<unknown>> {
    return this.#writeOne(table, "delete", key, undefined, options);
  }

  transact(writes: unknown, options: unknown): Promise<Written<unknown>[]> {
    return this.#write(writesOf("transact", writes, this.#owner), optionsOf("transact", options, TRANSACT));
  }

  async batch(writes: unknown, given: unknown): Promise<Written<unknown>[]> {
    const [steps, options] = [writesOf("batch", writes, this.#owner), optionsOf("batch", given, TRANSACT)];
    return steps.length === 0 ? [] : this.#write(steps, options, "batch");
  }

  changes(handle: TableHandle, given: unknown): AsyncIterable<TableChange<unknown>> {
    const table = handle.name;
    const { since, signal } = optionsOf("changes", given, CHANGES);
    // Send the first request now, not in the loop, so that the feed includes the writes that follow this call.
    const first =
      since === undefined ? this.sender.ask<"changes">({ kind: "changes", table, since }, { signal }) : undefined;
    first?.catch(() => undefined);
    return this.#follow(handle, since, first, signal);
  }

  async leftBehind(given: unknown): Promise<LeftItem[]> {
    const options = optionsOf("leftBehind", given, REQUEST);
    const all: LeftItem[] = [];
    // An explicit timeout covers all pages together. The default timeout applies to each page.
    const end = options.timeoutMs === undefined ? undefined : this.sender.endOf(options);
    let after: string | undefined;
    do {
      const page = await this.sender.ask<"read">({ kind: "left-behind", after }, options, end);
      all.push(...(page.items.map(itemIn) as LeftItem[]));
      after = page.next;
    } while (after !== undefined);
    return all;
  }

  async planRecovery(given: unknown): Promise<RecoveryPlan> {
    const options = optionsOf("plan", given, REQUEST);
    const end = this.sender.endOf(options);
    for (;;) {
      const { plan } = await this.sender.ask<"plan">({ kind: "plan-recovery" }, options, end);
      // Open this browser's closed tabs first, so that a recovery does not discard data that they still have.
      const spares = plan.isNeeded ? await this.sender.openSpares(plan, end) : [];
      if (!plan.missing.some(({ node }) => spares.includes(node))) return recoveryPlan(plainCopy(plan));
    }
  }

  async recover(plan: Readonly<Record<string, unknown>>, given: unknown): Promise<void> {
    const options = optionsOf<RequestOptions & { accept?: string }>("commit", given, { ...REQUEST, accept: LOSS });
    parseArgument("The option `accept` of a recovery", options.accept, LOSS, `${NOTHING} Read the plan's \`summary\`.`);
    const accepted = factsOf(plan);
    if (this.#host.meetsOtherProtocol())
      throw new NotReadyError(
        "Other nodes run another release of Tabring, and may still be serving the tables. " +
          `${NOTHING} Reload or upgrade the older ones first.`,
      );
    const end = this.sender.endOf(options);
    // Missing nodes may have returned while a person was reading the plan.
    const { plan: current } = await this.sender.ask<"plan">({ kind: "plan-recovery" }, options, end);
    await this.sender.ask({ kind: "recover", plan: stillNeeded(accepted, current) }, options, end);
  }

  /** Internal: a server calls this before it stops, to hand over its vote. */
  async resign(): Promise<void> {
    await this.#host.driver().table({ kind: "resign" }, RESIGN_MS);
  }

  /** Internal: the store calls this on every status change. */
  async watchVotes(): Promise<void> {
    const spares = await this.#host.spareSeats();
    const votes = this.#host.driver().tables?.status;
    if (votes !== undefined) spares?.watch(votes);
  }

  async #page(handle: TableHandle, request: TableRequest, options: RequestOptions): Promise<Page<unknown>> {
    const page = await this.sender.ask<"read">(request, options);
    await this.#learnKeys(page.items, () => handle, options);
    return pageOf(handle, page);
  }

  /** Asks for a table's key attributes before the first item that its schema converts is shown. */
  async #learnKeys(items: readonly FoundItem[], tableAt: (at: number) => TableHandle, options: RequestOptions) {
    for (const [at, found] of items.entries()) {
      const table = tableAt(at);
      if (!table.validator || found.text === undefined || table.owner?.keyNames.has(table.name) !== false) continue;
      const [{ item }, key] = [readItem(table, found), itemIn(found) as Item];
      if (item === undefined || isEqual(item, key)) continue;
      const request = { kind: "get", keys: [{ table: table.name, key }], isEventual: true } as const;
      // The call itself has succeeded, and may have written. The next call asks again.
      const reply = await this.sender.ask<"read">(request, options).catch(() => undefined);
      if (reply === undefined) return;
      table.owner.keyNames.set(table.name, [...(reply.items[0]!.keyNames ?? Object.keys(key))].sort());
    }
  }

  async #drop(table: string, index: string | undefined, options: WriteOptions): Promise<void> {
    // Called only to validate the name.
    this.#owner.table(table);
    const end = this.sender.endOf(options);
    await this.#inTurn(true, options, end, () =>
      this.sender.write(options, end, (id) => ({ kind: "drop", table, index, ...id })),
    );
  }

  async #writeOne(table: TableHandle, kind: ItemWrite["kind"], item: unknown, change: unknown, given: unknown) {
    const options = optionsOf(kind, given, WRITE);
    return (await this.#write([{ table, write: writeOf(table, kind, item, change, options) }], options))[0]!;
  }

  async #write(steps: readonly Step[], options: WriteOptions, kind: WriteKind = "write"): Promise<Written<unknown>[]> {
    const hasChecks = steps.some(isChecked);
    // The default timeout starts anew for each request, so that a long queue of updates causes no errors.
    const end = options.timeoutMs === undefined ? undefined : this.sender.endOf(options);
    const { failed, refused, items, report } = await this.#inTurn(hasChecks, options, end, () => {
      const writes = steps.map(({ write }) => write);
      return hasChecks
        ? this.#checked.write(steps, options.operation, this.#requestsOf(kind, options, end))
        : this.#writeOnce(kind, writes, options, end ?? this.sender.endOf(options));
    });
    await this.#learnKeys(items, (at) => steps[at]!.table, options);
    return steps.map(({ table }, at) => ({
      written: refused ? !refused.includes(at) : failed === undefined,
      refused: refused ? refused.includes(at) : failed === at,
      ...gotOf(table, items[at], report),
    }));
  }

  /** With `holdsTurn`, later writes wait until this call has ended. Otherwise they wait only until it is sent. */
  #inTurn<Result>(
    holdsTurn: boolean,
    { signal }: RequestOptions,
    end: Deadline | undefined,
    send: () => Promise<Result>,
  ): Promise<Result> {
    const before = this.#turn;
    if (holdsTurn || before) signal?.throwIfAborted();
    const waiting = before && within(this.#host.parts().clock, end, untilAborted(before, signal), "an earlier update");
    const sending = waiting ? waiting.then(send) : send();
    if (holdsTurn || before) {
      const turn = Promise.allSettled([before, holdsTurn ? sending : waiting]).then(() => {
        if (this.#turn === turn) this.#turn = undefined;
      });
      this.#turn = turn;
    }
    return sending;
  }

  #requestsOf(kind: WriteKind, options: RequestOptions, end: Deadline | undefined): WriteRequests {
    return {
      isBatch: kind === "batch",
      read: async (writes) => {
        const all = writes.map(({ table, item }) => ({ table, key: item }));
        const reads = batchesOf(all, () => 1, TRANSACTION_ITEMS_MAX).map(async (keys) => {
          const request = { kind: "get", keys, isEventual: false } as const;
          assertSendable(request);
          return (await this.sender.ask<"read">(request, options, end)).items;
        });
        return (await Promise.all(reads)).flat();
      },
      write: (writes, operation) =>
        this.#writeOnce(kind, writes, { ...options, operation }, end ?? this.sender.endOf(options)),
      newOperation: () => this.sender.operations.begin(undefined).operation,
      backOff: async (msMax) => {
        const ms = this.#host.random().below(msMax);
        if (ms >= (end?.leftMs ?? Infinity)) return false;
        await this.sender.pause(ms);
        return true;
      },
    };
  }

  async #writeOnce(kind: WriteKind, writes: readonly ItemWrite[], options: WriteOptions, end: Deadline) {
    let operation = "";
    const outcome = await this.sender.write<"written">(options, end, (id) => {
      const request = { kind, writes, ...id };
      assertSendable(request);
      ({ operation } = id);
      return request;
    });
    if (kind === "write" || outcome.refused !== undefined) return outcome;
    throw new OutcomeUnknownError(
      "This retry is too old: a condition of the batch failed, but the tables no longer remember which of its " +
        "writes were applied. Nothing was applied again. Read the items to find out.",
      operation,
    );
  }

  async *#follow(
    handle: TableHandle,
    since: string | undefined,
    first: Promise<Outcome<"changes">> | undefined,
    signal: AbortSignal | undefined,
  ): AsyncGenerator<TableChange<unknown>> {
    const isOver = (): boolean => this.#over.aborted || signal?.aborted === true;
    for (let asked = first; !isOver(); asked = undefined) {
      let answer: Outcome<"changes">;
      try {
        asked ??= this.#poll({ kind: "changes", table: handle.name, since }, signal);
        answer = await asked;
      } catch (error) {
        if (isOver()) return;
        // NotReadyError is retried too, because a store is not ready while the user has navigated away from its page.
        if (![NoMajorityError, NotReadyError, OverloadedError].some((each) => error instanceof each)) throw error;
        await this.sender.pause();
        continue;
      }
      for (const change of answer.changes) {
        if (isOver()) return;
        const { key, version, cursor } = change;
        if (handle.validator) handle.owner?.keyNames.set(handle.name, Object.keys(key).sort());
        yield { key: plainCopy(key), ...showItem(handle, change), version, cursor };
      }
      since = answer.cursor;
    }
  }

  /** A member withholds the reply once a guest has lost its right, so the guest must end the long poll itself. */
  #poll(request: TableRequest, signal: AbortSignal | undefined): Promise<Outcome<"changes">> {
    const reply = this.sender.ask<"changes">(request, { signal }, this.sender.endOf({}, CHANGES_WAIT_MS));
    const guest = this.#host.guest();
    if (guest === undefined) return reply;
    return new Promise((resolve, reject) => {
      const stop = guest.onChange(() => {
        const refusal = knownRefusal(guest, request);
        if (refusal !== undefined) reject(refusal);
      });
      reply.finally(stop).then(resolve, reject);
    });
  }
}

function itemIn({ text }: FoundItem): unknown {
  return text === undefined ? undefined : JSON.parse(text);
}

function pageOf(table: TableHandle, { items, next, cursor, report }: Outcome<"read">): Page<unknown> {
  const read = items.map((found) => showItem(table, found));
  return {
    items: read.filter(({ error }) => !error).map(({ item }) => item),
    ...(table.validator && { unreadable: read.flatMap(({ error }) => error ?? []) }),
    next,
    cursor: cursor ?? cursorAt(report.era, report.index + 1),
    report: plainCopy(report),
  };
}

function gotOf(table: TableHandle, found: FoundItem = { version: 0 }, report: TableReport) {
  return { ...showItem(table, found), version: found.version, report: plainCopy(report) };
}

/** An invalid item must not look like a missing one. */
function validOf(got: ReturnType<typeof gotOf>): Got<unknown> {
  if (got.error) throw got.error;
  return got;
}
