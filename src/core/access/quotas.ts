/**
 * Enforces a role's `limits.storedBytes` at the member that admits a put. A person's usage is its last measurement
 * (`usage-survey.ts`) plus what this member has admitted since. That sum can only be too high, so a put is refused only
 * on a measurement that began after the put arrived, and that none of the person's other puts overlapped.
 *
 * One member therefore never admits too much. Members do not ask each other for permission, so a person that writes
 * through several at once can exceed the limit by what the others have admitted since the measurement.
 *
 * While a partition has no holder that can report, a measurement can only raise the usage that this member remembers.
 *
 * Limits: ACCOUNTS_MAX accounts, evicting the least recently used; one survey at a time for each.
 */

import { LatestMap } from "../../base/bounded-map.ts";
import type { Environment } from "../protocol/environment.ts";
import type { Millis } from "../protocol/identifiers.ts";
import type { ClientResult } from "../protocol/message.ts";
import type { Person } from "./person.ts";
import type { Growth } from "./put-growth.ts";
import type { UsageSurvey } from "./usage-survey.ts";

const ACCOUNTS_MAX = 32_768;
/** How long a measurement admits puts. An incomplete one lasts longer, because each may wait for a silent member. */
const VALID_MS = { complete: 1_000, incomplete: 5_000 };
/** How old the figure that an idle guest is shown may get. */
const SHOWN_MS: Millis = 30_000;

interface Account {
  /** The last measurement; undefined before the first. */
  measured: { readonly bytes: number; readonly startedAt: Millis; readonly validUntil: Millis } | undefined;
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
  changed(persons: ReadonlySet<Person>): void;
}

/** An admitted put. `end` must be called with its result. */
export interface Reservation {
  end(result: ClientResult): void;
}

export class Quotas {
  readonly #env: Environment;
  readonly #survey: Pick<UsageSurvey, "start">;
  readonly #node: QuotaActions;
  readonly #accounts = new LatestMap<Person, Account>(ACCOUNTS_MAX);
  /** The persons whose usage is measured, and sent to their guests, at the next tick. */
  readonly #written = new Set<Person>();
  #changed = new Set<Person>();

  constructor(env: Environment, survey: Pick<UsageSurvey, "start">, actions: QuotaActions) {
    this.#env = env;
    this.#survey = survey;
    this.#node = actions;
  }

  /** Decides about a put that arrived at `since`. After "wait", ask again when a survey or another put has ended. */
  admit(
    person: Person,
    limit: number,
    since: Millis,
    growthUnder: (histories: readonly string[]) => Growth,
  ): Reservation | "full" | "wait" {
    const account = this.#account(person);
    const isValid = (): boolean => this.#env.now < (account.measured?.validUntil ?? -Infinity);
    const fits = (): boolean => {
      const { needed, isTakeover = false } = growthUnder(account.histories);
      // Takeovers need a bound too, or one person could keep freeing another's quota by removing a byte of each value.
      if (isTakeover && account.measured!.bytes + account.added + account.reserved <= 2 * limit) return true;
      return needed <= 0 || account.measured!.bytes + account.added + account.reserved + needed <= limit;
    };
    const isCertain = (): boolean => account.isUndisturbed && account.measured!.startedAt >= since;
    if (!isValid() || (!fits() && !isCertain() && account.inFlight === 0)) this.#measure(person, account);
    if (!isValid()) return "wait";
    if (fits()) return this.#reserve(person, account, growthUnder(account.histories).bytes);
    return !account.isMeasuring && isCertain() ? "full" : "wait";
  }

  /** The figure to show to the person's guests, if it is known. If it is old, a newer one follows. */
  shownTo(person: Person): number | undefined {
    const account = this.#account(person);
    if (this.#env.now - (account.measured?.startedAt ?? -Infinity) >= SHOWN_MS) {
      this.#measure(person, account);
      // A figure that was measured at once needs no second message.
      if (!account.isMeasuring) this.#changed.delete(person);
    }
    return account.measured?.bytes;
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
    this.#node.changed(changed);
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
        account.inFlight--;
        account.reserved -= grown;
        // A put that missed its quorum may have been stored all the same.
        if (result.outcome !== "failed" || result.failure.code === "quorum") account.added += grown;
        if (result.outcome !== "failed") account.freed += grown - bytes;
        this.#written.add(person);
      },
    };
  }

  #measure(person: Person, account: Account): void {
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
