/**
 * The workload of partitioned tables: bank transfers on tables that split. The phases are:
 * - faults: callers transfer, read and drop. In some seeds disks are restored, or an operator recovers without half of
 *   the members. Either may lose writes, so the bank is judged only up to that moment
 * - recovery: after such a loss every group must serve again, and a second bank is judged in full
 * - service: every account must be writable
 * - rest: no lock or unlisted group remains, and all groups are idle
 * - verdict: everything is read once more, and `bank-judge.ts` judges the history
 */

import type { Millis } from "../../core/dynamo/protocol/identifiers.ts";
import type { Step } from "../checkers/end-to-end.ts";
import { InvariantViolation } from "../checkers/invariant.ts";
import { type Phase, waitFor } from "../phase.ts";
import type { Testbed, Workload } from "../workload.ts";
import { judgeBank } from "./bank-judge.ts";
import { FeedReader, exportAll, get, query, scan } from "./bank-reads.ts";
import { BankLosses, loseHalf, recoverIfNeeded } from "./bank-recovery.ts";
import { dropAndCreate, payByCheque, touchAll, transfer } from "./bank-writes.ts";
import { BANK_TABLES, Bank, CASH, type Caller } from "./bank.ts";
import { catalogOf, leadersIn, unrestIn } from "./groups-at-rest.ts";
import { SplitAmbushes } from "./split-ambushes.ts";
import { type SplitPlan, featuresOf } from "./split-plan.ts";
import { Teller } from "./teller.ts";

const SERVED_MS: Millis = 45_000;
/** A leader keeps the snapshot of an abandoned export for 30 s. */
const REST_MS_MAX: Millis = 60_000;
const QUIET_MS: Millis = 3_000;
const SECOND_BANK_MS: Millis = 2_000;
const REQUESTS = [...Array.from({ length: 9 }, () => transfer), payByCheque, get, get, get, get, query, scan];

export class SplitWorkload implements Workload {
  readonly #testbed: Testbed;
  readonly #plan: SplitPlan;
  readonly #teller: Teller | undefined;
  readonly #first: Bank;
  readonly #ambushes: SplitAmbushes;
  readonly #losses: BankLosses;
  /** The bank that is judged in full. */
  #bank: Bank;
  #feeds: FeedReader[] = [];
  /** When a node last sent a message about tables. */
  #activeAt: Millis = 0;

  constructor(testbed: Testbed, plan: SplitPlan) {
    this.#testbed = testbed;
    this.#plan = plan;
    this.#teller = plan.hasTeller ? new Teller(testbed, BANK_TABLES) : undefined;
    this.#bank = this.#first = new Bank(testbed, plan, "a", this.#teller);
    this.#ambushes = new SplitAmbushes(testbed, this.#first);
    this.#losses = new BankLosses(this.#first);
  }

  get acknowledged(): number {
    return [...this.#first.history.transfers.values()].filter(({ applied }) => applied?.includes(true)).length;
  }

  get shape(): readonly string[] {
    const { tableVotes } = this.#testbed.plan.cluster.config;
    return [`splits servers=${this.#plan.servers} votes=${tableVotes}`];
  }

  get faultClasses(): readonly string[] {
    return featuresOf(this.#plan, this.#testbed.plan);
  }

  *runFaults(): Phase {
    const [bank, { recovery }] = [this.#first, this.#plan];
    const { cluster, faults } = this.#testbed.plan;
    yield cluster.workloadFrom - 500;
    bank.start(bank.insist(() => bank.define(CASH)));
    this.#teller?.hire();
    yield cluster.workloadFrom;
    this.#startCallers(bank, faults.endsAt);
    if (recovery === undefined) return;
    yield recovery.at;
    this.#losses.stopJudging();
    loseHalf(bank);
    this.#repeat(bank, faults.endsAt, 2_000, () => recoverIfNeeded(bank));
  }

  endFaults(): void {
    this.#first.hasFaults = false;
  }

  onHealed(): void {
    // A restored disk may have had the only copy of the role.
    this.#teller?.hire();
  }

  /** A voter cannot leave the cluster until its groups have leaders. */
  repair(): void {
    if (this.#mayNeedRecovery && this.#testbed.prng.chance(0.1)) this.#first.start(recoverIfNeeded(this.#first));
  }

  *recover(): Phase {
    const { simulator } = this.#testbed;
    const first = this.#first;
    // A recovered group can reveal another that the catalog had lost, and that needs a recovery too. Replicas compare
    // their histories only once a request has made them elect a leader.
    for (let round = 0; round < 3 && this.#mayNeedRecovery; round++) {
      yield simulator.now + 5_000;
      yield* this.#serve(
        first,
        first.insist(function* () {
          if (!(yield* recoverIfNeeded(first))) return false;
          // A definition is rejected if the table exists and differs, which is just as good.
          for (const table of first.tables) yield* first.define(table);
          return yield* touchAll(first);
        }),
      );
    }
    yield* this.#serve(first);
    if (first.isJudged) return;
    this.#bank = new Bank(this.#testbed, this.#plan, "b", this.#teller);
    this.#bank.hasFaults = false;
    this.#startCallers(this.#bank, simulator.now + SECOND_BANK_MS);
    yield* this.#serve(this.#bank);
  }

  *check(): Phase {
    const bank = this.#bank;
    yield* this.#serve(
      bank,
      bank.insist(() => touchAll(bank, this.#teller?.newOperation())),
    );
    yield* this.#rest();
    yield* this.#serve(
      bank,
      bank.insist(() => exportAll(bank)),
      ...bank.tables.map((table) => bank.insist(() => scan(bank, table))),
      ...this.#feeds.map((feed) => feed.finish()),
    );
    judgeBank(bank.history, true);
    if (bank !== this.#first) this.#losses.check();
  }

  onStep({ node, event, effects }: Step): void {
    this.#ambushes.onStep(node);
    if (event.kind === "client-table" && event.ask.kind === "recover") {
      if (this.#bank !== this.#first)
        throw new InvariantViolation("recovery", "a group needs a recovery again, although there was no further fault");
      this.#losses.onRecovery(event.ask.plan);
    }
    if (effects.some((effect) => effect.kind === "send" && effect.message.kind === "table-message"))
      this.#activeAt = this.#testbed.simulator.now;
  }

  onTablesBackedUp(): void {
    this.#losses.onBackup();
  }

  onTablesRestored(): void {
    this.#losses.onRestore();
  }

  get #mayNeedRecovery(): boolean {
    return !this.#first.isJudged || this.#plan.mayLoseVotes;
  }

  #startCallers(bank: Bank, until: Millis): void {
    const { plan, prng } = bank;
    for (const table of bank.tables) bank.start(bank.insist(() => bank.define(table)));
    for (let i = 0; i < plan.callers; i++) this.#repeat(bank, until, plan.thinkMsMax, () => prng.pick(REQUESTS)!(bank));
    if (prng.chance(0.5)) this.#repeat(bank, until, 3_000, () => exportAll(bank));
    if (plan.hasDrops) this.#repeat(bank, until, 6_000, () => dropAndCreate(bank));
    // The slow reader's cursor is often several splits old.
    this.#feeds = [400, 5_000].map((pauseMsMax) => {
      const feed = new FeedReader(bank);
      this.#repeat(bank, until, pauseMsMax, () => feed.read());
      return feed;
    });
  }

  #repeat(bank: Bank, until: Millis, pauseMsMax: Millis, act: () => Caller<unknown>): void {
    function* caller(): Caller {
      for (yield* bank.pause(pauseMsMax); bank.simulator.now < until; yield* bank.pause(pauseMsMax)) yield* act();
    }
    bank.start(caller());
  }

  /** Waits until these callers and all earlier ones have ended. */
  *#serve(bank: Bank, ...callers: Caller[]): Phase {
    for (const caller of callers) bank.start(caller);
    yield* waitFor(bank.simulator, "served", SERVED_MS, () =>
      bank.callers > 0 ? `callers still wait: ${bank.lastFailure}` : undefined,
    );
  }

  *#rest(): Phase {
    const { simulator, count } = this.#testbed;
    const unrest = () => unrestIn(simulator);
    yield* waitFor(simulator, "convergence", REST_MS_MAX, unrest);
    yield* waitFor(simulator, "quiet", REST_MS_MAX, () =>
      simulator.now - this.#activeAt >= QUIET_MS ? unrest() : "the groups still send messages",
    );
    if (!this.#plan.hasDrops && catalogOf(leadersIn(simulator).get(0)!).retired.length > 0) count("split abandoned");
  }
}
