/** Collects the units of one request while it is evaluated. Nothing is spent unless all of its budgets admit it. */

import type { Budget, TableResult } from "../table-request.ts";
import { nameOf } from "./limits.ts";
import type { LocalTokens } from "./local-tokens.ts";

/** A request that is not admitted either waits for a draw, or is throttled. */
export type Refusal = "waiting" | Extract<TableResult, { outcome: "failed" }>;

interface Charge {
  readonly budget: Budget;
  /** Undefined if the budget has no limit. */
  readonly tokens: LocalTokens | undefined;
  units: number;
}

export class Meter {
  readonly #tokensOf: (budget: Budget) => LocalTokens | undefined;
  /** Whether another group has already admitted the request to this budget. */
  readonly #isAdmitted: (budget: Budget) => boolean;
  readonly #charges = new Map<string, Charge>();
  /** Why `hasRoom` last said no. */
  #shortage: Refusal | undefined;

  constructor(tokensOf: (budget: Budget) => LocalTokens | undefined, isAdmitted: (budget: Budget) => boolean) {
    this.#tokensOf = tokensOf;
    this.#isAdmitted = isAdmitted;
  }

  get isEmpty(): boolean {
    return [...this.#charges.values()].every(({ tokens }) => tokens === undefined);
  }

  add(budget: Budget, units: number): void {
    const charge = this.#chargeOf(budget);
    charge.units += units;
    this.#charges.set(nameOf(budget), charge);
  }

  /** For a batch that may be served in part: whether the budget admits an item after those that were added. */
  hasRoom(budget: Budget): boolean {
    const charge = this.#chargeOf(budget);
    const refusal = refusalOf(charge, charge.units);
    if (this.#shortage !== "waiting") this.#shortage = refusal ?? this.#shortage;
    return refusal === undefined;
  }

  refusal(): Refusal | undefined {
    if (this.#shortage === "waiting" || this.#charges.size === 0) return this.#shortage;
    const open = [...this.#charges.values()].filter(({ budget }) => !this.#isAdmitted(budget));
    const refusals = open.flatMap((charge) => refusalOf(charge, 0) ?? []);
    return refusals.find((refusal) => refusal !== "waiting") ?? refusals[0];
  }

  /** Returns the units that were taken from limited budgets. */
  spend(): number {
    const limited = [...this.#charges.values()].filter(({ tokens }) => tokens !== undefined);
    for (const { tokens, units } of limited) tokens!.spend(units);
    return limited.reduce((sum, { units }) => sum + units, 0);
  }

  #chargeOf(budget: Budget): Charge {
    return this.#charges.get(nameOf(budget)) ?? { budget, tokens: this.#tokensOf(budget), units: 0 };
  }
}

function refusalOf({ budget, tokens }: Charge, reserved: number): Refusal | undefined {
  const verdict = tokens?.check(reserved) ?? "admitted";
  if (verdict !== "throttled") return verdict === "waiting" ? verdict : undefined;
  const { rate, retryAfterMs } = tokens!;
  return { outcome: "failed", failure: { code: "throttled", budget, rate, retryAfterMs, mayTakeEffect: false } };
}
