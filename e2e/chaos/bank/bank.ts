/**
 * A chaos run for partitioned tables: tellers transfer money between accounts while their table splits. Only tabs vote.
 * The table's `max` rises steadily, which spreads the splits over the run. After each round of faults, every group must
 * regain all its voters without a recovery, and the whole table is audited.
 */

import { setTimeout as pause } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";
import type { FaultRunner } from "../../../playwright/fault-runner.ts";
import { Prng } from "../../../src/base/prng.ts";
import type { Tab } from "../../support/tabs.ts";
import { answerOf } from "../caller.ts";
import { BROWSERS, type ChaosOptions, type ChaosResult, TABS_EACH, playAndClose } from "../chaos.ts";
import { chaosRunner, lanesOf } from "../faults.ts";
import { LogFile } from "../history.ts";
import { Stage, until } from "../stage.ts";
import { type BankViolation, Ledger, type TransferOutcome } from "./ledger.ts";
import { BRANCHES, type TellerHost, runTeller } from "./teller.ts";

const TELLERS = 8;
const VOTERS = 3;
const PARTITIONS_MAX = 16;
const SPLITS_PER_MINUTE_MAX = 4;
const TRANSFERS_BETWEEN_FAULTS = 20;
const CALM_MS_MAX = 20_000;
const POLL_MS = 500;

/** "untested" means that the run did not reach what it is meant to check. */
type Violation = BankViolation | { readonly kind: "untested"; readonly detail: string };

export type BankResult = Pick<ChaosResult, "seed" | "minutes" | "faults" | "log"> &
  Record<TransferOutcome | keyof TellerHost["counts"] | "splits", number> & { violations: readonly Violation[] };

export const runBank = (options: ChaosOptions): Promise<BankResult> => playAndClose(new Run(options), options.signal);

class Run implements TellerHost {
  readonly stage = new Stage({ browsers: BROWSERS, tabsEach: TABS_EACH });
  readonly log: LogFile;
  readonly ledger = new Ledger(BRANCHES.flat(), (violation) => this.#onViolation(violation));
  readonly counts = { acrossGroups: 0, retried: 0, reads: 0, sums: 0 };
  readonly #options: ChaosOptions;
  /** Keyed by their description, because later audits find the same violations again. */
  readonly #violations = new Map<string, Violation>();
  #partitionsAllowed = 1;
  #splits = 0;
  #hasPassed = false;

  constructor(options: ChaosOptions) {
    this.#options = options;
    this.log = new LogFile(options.logPath);
  }

  async close(): Promise<void> {
    this.log.close(!this.#hasPassed);
    await this.stage.close();
  }

  async play(): Promise<BankResult> {
    const [{ minutes, seed, say }, { stage, ledger }] = [this.#options, this];
    const prng = Prng.fromNumber(seed);
    await stage.open();
    await stage.tabs[0]!.page.evaluate((names) => window.bank.openAccounts(names), BRANCHES.flat());
    await this.#settle();
    say(`${stage.tabs.length} tabs in ${stage.browsers.length} browsers hold ${BRANCHES.flat().length} accounts.`);
    const faults = chaosRunner(seed, minutes, this.log, () => this.#awaitTransfers());
    for (let round = 1; !faults.isOver; round++) {
      const work = (stop: AbortSignal) => [
        this.#allowSplits(faults, prng.fork(), stop),
        ...Array.from({ length: TELLERS }, () => runTeller(this, prng.fork(), stop)),
      ];
      await faults.run(lanesOf(stage, round > 1 ? ["wiped disk"] : []), work, 1);
      await this.#settle();
      await this.#audit(prng.pick(stage.tabs)!);
      const transfers = `${ledger.count("acknowledged")} transfers acknowledged`;
      say(`Round ${round}: ${transfers}, ${this.#splits} splits, ${this.#violations.size} violations.`);
    }
    for (const tab of stage.tabs) await this.#audit(tab);
    return this.#conclude(faults);
  }

  /** Continuous faults would keep the table unavailable, so that they would interrupt no commit. */
  async #awaitTransfers(): Promise<void> {
    const wanted = this.ledger.count("acknowledged") + TRANSFERS_BETWEEN_FAULTS;
    const endsAt = performance.now() + CALM_MS_MAX;
    while (this.ledger.count("acknowledged") < wanted && performance.now() < endsAt) await pause(POLL_MS);
  }

  async #allowSplits(faults: FaultRunner, prng: Prng, stop: AbortSignal): Promise<void> {
    const splits = Math.min(PARTITIONS_MAX - 1, SPLITS_PER_MINUTE_MAX * this.#options.minutes);
    while (!stop.aborted) {
      await pause(POLL_MS);
      const max = this.#partitionsAllowed + 1;
      if (max > 1 + Math.ceil(splits * faults.progress)) continue;
      const { page } = prng.pick(this.stage.tabs)!;
      const isSet = await answerOf(page.evaluate((most) => window.bank.allowPartitions(most).then(() => true), max));
      this.log.note("max", { max, isSet });
      if (isSet === true) this.#partitionsAllowed = max;
    }
  }

  /**
   * Waits until every group can afford to lose a disk, and counts the splits. The ring may keep an absent member,
   * because a tab joins as a new one if it opens while another tab runs its node.
   */
  #settle(): Promise<void> {
    return until("every group has a leader and all its voters", async () => {
      const views = (await Promise.all(this.stage.tabs.map((tab) => tab.status()))).flatMap((status) => {
        const { partitions = [], ...shared } = status?.tables ?? { leader: undefined, reached: [], missing: [] };
        return [{ ...shared, group: 0 }, ...partitions].map((view) => ({ ...view, seenBy: status?.node }));
      });
      const groups = new Set(views.map(({ group }) => group));
      this.#splits = groups.size - 2;
      for (const { group, leader, seenBy, reached, missing } of views)
        if (leader === seenBy && reached.length === VOTERS && missing.length === 0) groups.delete(group);
      if (groups.size === 0) return true;
      const unsettled = views.filter(({ group }) => groups.has(group));
      this.log.note("unsettled", { unsettled });
      // Only a request makes a browser run the voters of its closed tabs.
      const scan = async () => void (await window.tabring!.store.table("bank").scan());
      await Promise.all(this.stage.browsers.map(({ tabs }) => answerOf(tabs[0]!.page.evaluate(scan))));
      return JSON.stringify(unsettled);
    });
  }

  /** A scan is no snapshot, and a transfer of unknown outcome may still commit, so two scans must agree. */
  #audit({ page }: Tab): Promise<void> {
    const scan = () => page.evaluate(() => window.bank.books());
    return until("two scans agree", async () => {
      const books = await scan();
      if (!isDeepStrictEqual(books, await scan())) return "the table still changes";
      this.log.note("audit", { accounts: books.accounts, receipts: books.receipts.length });
      this.ledger.audit(books);
      return true;
    });
  }

  #onViolation(violation: Violation): void {
    if (!this.#violations.has(violation.detail)) this.log.note("violation", violation);
    this.#violations.set(violation.detail, violation);
  }

  #conclude(faults: FaultRunner): BankResult {
    const [{ seed, minutes, logPath }, { ledger, counts }] = [this.#options, this];
    const needed = { split: this.#splits, "commit across groups": counts.acrossGroups, sum: counts.sums };
    for (const [what, count] of Object.entries(needed))
      if (count <= 0) this.#onViolation({ kind: "untested", detail: `the run had no ${what}` });
    this.#hasPassed = this.#violations.size === 0;
    return {
      seed,
      minutes,
      acknowledged: ledger.count("acknowledged"),
      refused: ledger.count("refused"),
      unknown: ledger.count("unknown"),
      ...counts,
      splits: this.#splits,
      faults: faults.counts,
      violations: [...this.#violations.values()],
      log: this.#hasPassed ? undefined : logPath,
    };
  }
}
