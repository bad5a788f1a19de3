/**
 * The history of all puts of a seed, with the checkers that any put needs, whichever workload has made it. The fault
 * injector consults the ledger's budget before it destroys anything.
 */

import type { Key } from "../core/dynamo/protocol/identifiers.ts";
import { ConvergenceChecker } from "./checkers/convergence-checker.ts";
import { DurabilityChecker } from "./checkers/durability-checker.ts";
import type { Step } from "./checkers/end-to-end.ts";
import { RecordChecker } from "./checkers/record-checker.ts";
import { isSessionKey } from "./clients/bucket-callers.ts";
import { History } from "./clients/client-history.ts";
import { Budget } from "./faults/durability-budget.ts";
import type { Simulator } from "./world/simulator.ts";

export class WriteLedger {
  /**
   * Whether a rogue guest may write this key. The rogue may replace versions that it has not seen, so the history
   * treats such a key like a last-write-wins key. Set this before the first put.
   */
  isContested: (key: Key) => boolean = () => false;
  readonly history = new History((key) => isSessionKey(key) || this.isContested(key));
  readonly records: RecordChecker;
  readonly durability: DurabilityChecker;
  readonly convergence: ConvergenceChecker;
  readonly budget: Budget;

  constructor(simulator: Simulator) {
    this.records = new RecordChecker(simulator, this.history, (key) => this.isContested(key));
    this.durability = new DurabilityChecker(simulator, this.history);
    this.convergence = new ConvergenceChecker(simulator, this.history);
    this.budget = new Budget(simulator, this.history, this.durability);
  }

  onStep({ node, event, effects }: Step): void {
    for (const effect of effects)
      if (effect.kind === "note" && effect.note.what === "buffer-lost" && effect.note.key !== undefined)
        this.durability.onBufferLost(node, effect.note.key);
    this.records.onStep(node, effects);
    this.durability.onStep(node, event, effects);
  }
}
