/**
 * Enforces a role's `limits.storedBytes` at the member that admits a put. A person's usage is its last measurement
 * (`usage-survey.ts`) plus what this member has admitted since. That sum can only be too high, so a put is refused only
 * on a measurement that began after the put arrived, and that none of the person's other puts overlapped.
 *
 * A member that holds all partitions, as each of up to N servers does, measures by reading its ledger's running total.
 * It needs a survey only before it refuses a put.
 *
 * One member therefore never admits too much. Members do not ask each other for permission, so a person that writes
 * through several at once can exceed the limit by what the others have admitted since the measurement.
 *
 * While a partition has no holder that can report, a measurement can only raise the usage that this member remembers.
 *
 * Limits: ACCOUNTS_MAX accounts, evicting the least recently used; one survey at a time for each.
 */

import { LatestMap } from "../../../base/bounded-map.ts";
import type { Environment } from "../../dynamo/protocol/environment.ts";
import type { Millis } from "../../dynamo/protocol/identifiers.ts";
import type { ClientResult } from "../../dynamo/protocol/message.ts";
import type { Person } from "../../dynamo/protocol/person.ts";
import type { Growth } from "./put-growth.ts";
import type { QuotaReviews } from "./quota-reviews.ts";
import type { UsageSurvey } from "./usage-survey.ts";

const ACCOUNTS_MAX = 32_768;
/** How long a measurement admits puts. An incomplete one lasts longer, because each may wait for a silent member. */
const VALID_MS = { complete: 1_000, incomplete: 5_000 };
/** How old the figure that an idle guest is shown may get. */
const SHOWN_MS: Millis = 30_000;

type Survey = Pick<UsageSurvey, "start" | "totalOf">;

interface Account {
  /** The last measurement; undefined before the first. */
  measured: { readonly bytes: number; readonly startedAt: Millis; readonly validUntil: Millis } | undefined;
  /** The figure that all of the person's guests have; undefined if they may differ. */
  shown?: number | undefined;
  isMeasuring: boolean;
  /** Whether no put has been in flight since the last survey began. */
  isUndisturbed: boolean;
  /** The growth of the puts in flight. */
  reserved: number;
  inFlight: number;
  /** The growth, and the shrinkage, of the puts that have ended since the last measurement began. */
  added: number;
  freed: number;
  histories: readonly string[];
}

export interface QuotaActions {
  /** A survey has ended, so puts that were told to wait can be decided. */
  measured(): void;
  /** The figure for a person's guests has changed. */
  changed(person: Person): void;
}

/** An admitted put. `end` must be called with its result. */
export interface Reservation {
  end(result: ClientResult): void;
}

export class Quotas {
  readonly #env: Environment;
  readonly #survey: Survey;
  readonly #node: QuotaActions;
  readonly #reviews: QuotaReviews;
  readonly #accounts = new LatestMap<Person, Account>(ACCOUNTS_MAX);
  /** The persons whose usage is measured, and sent to their guests, at the next tick. */
  readonly #written = new Set<Person>();
  #changed = new Set<Person>();

  constructor(env: Environment, survey: Survey, reviews: QuotaReviews, actions: QuotaActions) {
    this.#env = env;
    this.#survey = survey;
    this.#node = actions;
    this.#reviews = reviews;
  }

  /** Decides about a put that arrived at `since`. After "wait", ask again when a survey or another put has ended. */
  admit(
    person: Person,
    quota: number,
    since: Millis,
    growthUnder: (histories: readonly string[]) => Growth,
  ): Reservation | "full" | "wait" | "retry" {
    const account = this.#account(person);
    const isValid = (): boolean => this.#env.now < (account.measured?.validUntil ?? -Infinity);
    if (!isValid()) this.#measure(person, account);
    if (!isValid()) return "wait";
    const limit = quota + this.#reviews.excusedOf(person);
    let growth = growthUnder(account.histories);
    const fits = (): boolean => {
      const { needed, isTakeover = false } = growth;
      // Takeovers need a bound too, or one person could keep freeing another's quota by removing a byte of each value.
      if (isTakeover && account.measured!.bytes + account.added + account.reserved <= limit + quota) return true;
      return needed <= 0 || account.measured!.bytes + account.added + account.reserved + needed <= limit;
    };
    const isCertain = (): boolean => account.isUndisturbed && account.measured!.startedAt >= since;
    if (!fits() && !isCertain() && account.inFlight === 0) {
      this.#startSurvey(person, account);
      growth = growthUnder(account.histories);
    }
    if (fits()) return this.#reserve(person, account, growth.bytes);
    return !account.isMeasuring && isCertain() ? this.#reviews.verdictOn(person, since) : "wait";
  }

  onReviewed(person: Person, excusedBytes: number): void {
    this.#reviews.onReviewed(person, excusedBytes);
    // The review may have deleted values, so a refusal needs a new measurement.
    this.#account(person).isUndisturbed = false;
    this.#node.measured();
    this.#node.changed(person);
  }

  /** The figure to show to the person's guests, if it is known. If it is old, a newer one follows. */
  shownTo(person: Person): number | undefined {
    const account = this.#account(person);
    if (this.#env.now - (account.measured?.startedAt ?? -Infinity) >= SHOWN_MS) {
      this.#measure(person, account);
      // A figure that was measured at once needs no second message.
      if (!account.isMeasuring) this.#changed.delete(person);
    }
    const bytes = this.#survey.totalOf(person) ?? account.measured?.bytes;
    if (bytes !== account.shown) account.shown = undefined;
    return bytes && Math.max(0, bytes - this.#reviews.excusedOf(person));
  }

  onTick(): void {
    for (const person of [...this.#written]) {
      const account = this.#account(person);
      if (!account.isMeasuring) this.#written.delete(person);
      this.#measure(person, account);
    }
    const changed = this.#changed;
    if (changed.size === 0) return;
    this.#changed = new Set();
    for (const person of changed) {
      const account = this.#account(person);
      this.#show(person, account, account.measured?.bytes);
    }
  }

  #show(person: Person, account: Account, bytes: number | undefined): void {
    if (bytes === undefined || bytes === account.shown) return;
    this.#node.changed(person);
    account.shown = bytes;
  }

  #account(person: Person): Account {
    const blank = { measured: undefined, isMeasuring: false, isUndisturbed: false, histories: [] };
    const account = this.#accounts.get(person) ?? { ...blank, reserved: 0, inFlight: 0, added: 0, freed: 0 };
    this.#accounts.set(person, account);
    return account;
  }

  #reserve(person: Person, account: Account, bytes: number): Reservation {
    const grown = Math.max(0, bytes);
    account.isUndisturbed = false;
    account.inFlight++;
    account.reserved += grown;
    return {
      end: (result) => {
        this.#reviews.onWritten(person);
        account.inFlight--;
        account.reserved -= grown;
        // A put that missed its quorum may have been stored all the same.
        if (result.outcome !== "failed" || result.failure.code === "quorum") account.added += grown;
        if (result.outcome !== "failed") account.freed += grown - bytes;
        // The figure after a lone put shares a frame with the reply. Further puts are reported together at the tick.
        if (!this.#written.has(person)) this.#show(person, account, this.#survey.totalOf(person));
        this.#written.add(person);
      },
    };
  }

  #measure(person: Person, account: Account): void {
    if (!this.#readTotal(person, account)) this.#startSurvey(person, account);
  }

  /** Returns false if the person's usage takes a survey. */
  #readTotal(person: Person, account: Account): boolean {
    const bytes = account.isMeasuring ? undefined : this.#survey.totalOf(person);
    if (bytes === undefined) return false;
    const { now, config } = this.#env;
    if (bytes !== account.shown) this.#changed.add(person);
    account.measured = { bytes, startedAt: now, validUntil: now + VALID_MS.complete };
    account.added = account.freed = 0;
    account.histories = Object.keys(config.history);
    // A refusal is final, and only a survey checks that the ledger still matches the disk.
    account.isUndisturbed = false;
    return true;
  }

  #startSurvey(person: Person, account: Account): void {
    if (account.isMeasuring) return;
    const [startedAt, { added, freed }] = [this.#env.now, account];
    account.isMeasuring = true;
    account.isUndisturbed = account.inFlight === 0;
    this.#survey.start(person, ({ bytes: reported, isComplete, isCounting, histories }) => {
      const before = account.measured?.bytes;
      const isExact = isComplete && !isCounting;
      const bytes = isExact ? reported : Math.max(reported, (before ?? 0) + added - freed);
      const validUntil = this.#env.now + VALID_MS[isComplete ? "complete" : "incomplete"];
      account.measured = { bytes, startedAt, validUntil };
      account.added -= added;
      account.freed -= freed;
      account.isMeasuring = false;
      if (isComplete || histories.length > 0) account.histories = histories;
      if (bytes !== before) this.#changed.add(person);
      this.#node.measured();
    });
  }
}
