/** The tables and accounts of a simulated bank, and the means by which its callers wait for replies. */

import type { Prng } from "../../base/prng.ts";
import type { Millis, NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import { writesItems } from "../../core/tables/request-kinds.ts";
import { addressOf } from "../../core/tables/rows/address.ts";
import type { Item, TableRequest, TableResult, TableSettings } from "../../core/tables/table-request.ts";
import { InvariantViolation } from "../checkers/invariant.ts";
import { formatAsk, formatTableResult, outcomeOf } from "../tables/table-transcript.ts";
import type { Testbed } from "../workload.ts";
import type { Simulator } from "../world/simulator.ts";
import { type Account, BankHistory, TRIALS, tableOf } from "./bank-history.ts";
import type { SplitPlan } from "./split-plan.ts";
import type { Teller } from "./teller.ts";

/** The ordinary table. */
export const CASH = "cash";
export const BANK_TABLES = ["accounts", "vaults", CASH, TRIALS];
export const INDEX = "by-branch";
const PATIENT_MS = 5_000;
/** The share of transfers and reads that a guest sends, if there is one. */
const TELLER_SHARE = 0.3;
const GUEST_READS: readonly TableRequest["kind"][] = ["get", "query", "scan", "changes"];

/** A sequential caller. It yields a function that arranges for it to be resumed. */
export type Caller<Result = void> = Generator<(resume: () => void) => void, Result, void>;

export function keyOf(account: Account): { readonly owner: string; readonly number: number } {
  const [, owner = "", number] = account.split("/");
  return { owner, number: Number(number) };
}

export const accountOf = (table: string, { owner, number }: Item): Account =>
  `${table}/${owner as string}/${number as number}`;

export const addressOfAccount = (account: Account): string =>
  addressOf(tableOf(account), Object.values(keyOf(account)));

export class Bank {
  readonly history = new BankHistory();
  readonly simulator: Simulator;
  readonly plan: SplitPlan;
  readonly prng: Prng;
  readonly count: (what: string) => void;
  /** Begins the name of each owner. After a recovery, a second bank shares the tables with the first. */
  readonly prefix: string;
  readonly tables: readonly string[];
  readonly accounts: readonly Account[];
  /** The index in the latest reply of group 0. */
  since = 0;
  firstEra: string | undefined;
  /** The number of callers that have not ended. */
  callers = 0;
  /** The last request that failed, for failure messages. */
  lastFailure = "";
  /** False from the moment at which a recovery or a restored disk may lose writes. */
  isJudged = true;
  hasFaults = true;
  readonly #teller: Teller | undefined;

  constructor(
    { simulator, prng: shared, count }: Testbed,
    plan: SplitPlan,
    prefix: string,
    teller: Teller | undefined,
  ) {
    const prng = shared.fork();
    this.#teller = teller;
    this.simulator = simulator;
    this.plan = plan;
    this.prng = prng;
    this.count = count;
    this.prefix = prefix + prng.hex(1);
    this.tables = [...plan.tables, CASH, ...(plan.hasDrops ? [TRIALS] : [])];
    this.accounts = this.tables.flatMap((table) => {
      const length = table === CASH ? 3 : 2 * plan.owners;
      return Array.from({ length }, (_, i) => `${table}/${this.prefix}${i >> 1}/${i % 2}`);
    });
  }

  accountsOf(table: string): Account[] {
    return this.accounts.filter((account) => tableOf(account) === table);
  }

  someAccounts(count: number, among = this.accounts): Account[] {
    return [...new Set(Array.from({ length: count }, () => this.prng.pick(among)!))];
  }

  start(caller: Caller<unknown>): void {
    const resume = (): void => {
      const next = caller.next();
      if (next.done === true) this.callers--;
      else next.value(resume);
    };
    this.callers++;
    resume();
  }

  *pause(msMax: Millis): Caller {
    yield (resume) => this.simulator.after(this.prng.between(1, msMax), resume);
  }

  /** Returns an id for a transfer. The id decides whether the teller or a member sends the transfer. */
  newOperation(): string {
    return this.#teller && this.prng.chance(TELLER_SHARE) ? this.#teller.newOperation() : this.prng.hex(16);
  }

  /**
   * Asks a random node. The result is undefined if that node stops first. A throttled caller waits as long as it is
   * told to, and then repeats a read, because a long scan would otherwise never end.
   */
  *ask(request: TableRequest, at?: NodeId): Caller<TableResult | undefined> {
    for (;;) {
      const result = yield* this.#askOnce(request, at);
      if (result?.outcome !== "failed" || result.failure.code !== "throttled") return result;
      const { retryAfterMs } = result.failure;
      yield (resume) => this.simulator.after(retryAfterMs + this.prng.below(100), resume);
      if (writesItems(request)) return result;
    }
  }

  *#askOnce(request: TableRequest, at: NodeId | undefined): Caller<TableResult | undefined> {
    const { simulator, prng } = this;
    const timeoutMs =
      this.hasFaults && !request.kind.includes("recover") ? prng.pick([150, 1_000, 3_000, 5_000]) : PATIENT_MS;
    // Without this pause, callers would spend an outage on requests that no node receives.
    while (simulator.running.length === 0) yield* this.pause(500);
    const node = at ?? this.#nodeFor(request);
    let result = undefined as TableResult | undefined;
    yield (resume) =>
      simulator.table(node, request, timeoutMs, (given) => {
        result = given;
        resume();
      });
    const outcome = outcomeOf(result);
    this.count(`${request.kind} ${outcome}`);
    if (result !== undefined && result.outcome !== "failed" && this.#teller?.tabs.includes(node) === true)
      this.count(`teller ${request.kind} served`);
    if (result?.outcome === "failed") {
      const told = formatTableResult(result, (each) => simulator.nameOf(each));
      this.lastFailure = `${formatAsk(request)} at ${simulator.nameOf(node)}: ${told}`;
      if (outcome === "elsewhere") throw new InvariantViolation("answered", `a caller got ${this.lastFailure}`);
      if (result.failure.code === "forgotten") this.since = result.failure.index;
    } else if (result !== undefined && "report" in result) {
      if (result.report.group === undefined) this.since = result.report.index;
      this.firstEra ??= result.report.era;
      if (simulator.isLight(node)) this.count("light client served");
    }
    return result;
  }

  *define(table: string): Caller<boolean> {
    const indexes = { [INDEX]: { partition: "branch", sort: "owner" } };
    const partitions = table === TRIALS && this.prng.chance(0.3) ? undefined : this.plan.partitions;
    const own = table === CASH ? {} : { indexes, partitions };
    const settings: TableSettings = { partition: "owner", sort: "number", capacity: this.plan.capacity, ...own };
    return (yield* this.ask({ kind: "define", table, settings, operation: this.prng.hex(16) }))?.outcome === "written";
  }

  /** Repeats an attempt until it succeeds. */
  *insist(attempt: () => Caller<boolean>): Caller {
    while (!(yield* attempt())) yield* this.pause(400);
  }

  #nodeFor(request: TableRequest): NodeId {
    const [{ kind }, teller] = [request, this.#teller];
    if (teller && (teller.owns(request) || (GUEST_READS.includes(kind) && this.prng.chance(TELLER_SHARE))))
      return this.prng.pick(teller.tabs)!;
    const { running, trustedLights: lights, nodes } = this.simulator;
    return this.prng.pick([...running, ...lights]) ?? nodes[0]!;
  }
}
