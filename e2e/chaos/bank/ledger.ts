/**
 * The checker of a bank run. A transfer changes two accounts of one branch and adds 1 to its own receipt, all in one
 * transaction. Each account counts its changes in `moves`, which orders the states that callers see.
 */

export const OPENING_CENTS = 1_000;

export interface Account {
  readonly name: string;
  readonly cents: number;
  readonly moves: number;
}

export interface Transfer {
  /** The operation id, and the key of the receipt. */
  readonly id: string;
  readonly from: string;
  readonly to: string;
  readonly cents: number;
}

/** "refused" means that the store has promised that no attempt took effect. */
export type TransferOutcome = "acknowledged" | "refused" | "unknown";

/** The whole table. `receipts` has the number of times that each transfer was applied. */
export interface Books {
  readonly accounts: readonly Account[];
  readonly receipts: readonly (readonly [id: string, applied: number])[];
}

export interface BankViolation {
  readonly kind: "lost" | "repeated" | "fabricated" | "half-applied" | "unbalanced" | "overdrawn" | "stale" | "forked";
  readonly detail: string;
}

export class Ledger {
  readonly #names: readonly string[];
  readonly #report: (violation: BankViolation) => void;
  readonly #transfers = new Map<string, { readonly transfer: Transfer; outcome: TransferOutcome }>();
  /** The highest `moves` of each account that a finished call has returned. */
  readonly #latest = new Map<string, number>();
  /** The balance in each state that was seen, keyed by account and `moves`. */
  readonly #balances = new Map<string, number>();

  constructor(names: readonly string[], report: (violation: BankViolation) => void) {
    this.#names = names;
    this.#report = report;
  }

  count(outcome: TransferOutcome): number {
    return [...this.#transfers.values()].filter((each) => each.outcome === outcome).length;
  }

  /** Call this before the first attempt, and the returned function after the last one. */
  beginTransfer(transfer: Transfer): (outcome: TransferOutcome) => void {
    this.#transfers.set(transfer.id, { transfer, outcome: "unknown" });
    const before = new Map(this.#latest);
    return (outcome) => {
      this.#transfers.set(transfer.id, { transfer, outcome });
      if (outcome !== "acknowledged") return;
      for (const name of [transfer.from, transfer.to]) this.#raise(name, (before.get(name) ?? 0) + 1);
    };
  }

  /** Call this before a request that returns these accounts, and the returned function with what it found. */
  beginRead(names: readonly string[]): (found: readonly Account[]) => void {
    const before = new Map(this.#latest);
    return (found) => {
      for (const name of names) {
        const account = found.find((each) => each.name === name);
        if (account === undefined) this.#report({ kind: "lost", detail: `the account ${name} is missing` });
        else this.#checkState(account, before.get(name) ?? 0);
      }
    };
  }

  /** Checks one snapshot of all accounts of a branch. */
  checkSum(branch: readonly Account[]): void {
    const sum = branch.reduce((total, { cents }) => total + cents, 0);
    if (sum !== branch.length * OPENING_CENTS)
      this.#report({ kind: "unbalanced", detail: `${sum} cents in ${JSON.stringify(branch)}` });
  }

  /** Checks the whole table, read while nothing changed. */
  audit({ accounts, receipts }: Books): void {
    this.beginRead(this.#names)(accounts);
    const applied = new Map<string, number>();
    for (const [id, times] of receipts) applied.set(id, (applied.get(id) ?? 0) + times);
    for (const [id, { outcome }] of this.#transfers)
      if (outcome === "acknowledged" && !applied.has(id)) this.#report({ kind: "lost", detail: `transfer ${id}` });

    const changes = new Map(this.#names.map((name): [string, number[]] => [name, []]));
    for (const [id, times] of applied) {
      const { transfer, outcome = "never sent" } = this.#transfers.get(id) ?? {};
      if (times > 1) this.#report({ kind: "repeated", detail: `transfer ${id}, ${times} times` });
      if (outcome === "refused" || outcome === "never sent")
        this.#report({ kind: "fabricated", detail: `transfer ${id} was ${outcome}` });
      if (transfer === undefined) continue;
      changes.get(transfer.from)!.push(...Array<number>(times).fill(-transfer.cents));
      changes.get(transfer.to)!.push(...Array<number>(times).fill(transfer.cents));
    }
    for (const { name, cents, moves } of accounts) {
      const amounts = changes.get(name)!;
      const [extraCents, extraMoves] = [cents - amounts.reduce((a, b) => a + b, OPENING_CENTS), moves - amounts.length];
      const detail = `${name} differs from the receipts by ${extraCents} cents and ${extraMoves} moves`;
      if (extraCents !== 0 || extraMoves !== 0) this.#report({ kind: "half-applied", detail });
    }
  }

  #checkState({ name, cents, moves }: Account, movesMin: number): void {
    const state = `${name} after ${moves} moves`;
    const known = this.#balances.get(state) ?? cents;
    if (moves < movesMin) this.#report({ kind: "stale", detail: `${state}, although it already had ${movesMin}` });
    if (known !== cents) this.#report({ kind: "forked", detail: `${state} has both ${known} and ${cents} cents` });
    if (cents < 0) this.#report({ kind: "overdrawn", detail: `${state} has ${cents} cents` });
    this.#balances.set(state, known);
    this.#raise(name, moves);
  }

  #raise(name: string, moves: number): void {
    this.#latest.set(name, Math.max(this.#latest.get(name) ?? 0, moves));
  }
}
