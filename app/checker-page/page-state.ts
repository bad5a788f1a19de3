/** What `tabring check --open` sends to its page. */

import type { Verdict } from "../lab/exercises/check.ts";
import type { Plan } from "../lab/exercises/nodes/plan.ts";

export interface Shown extends Pick<Verdict, "outcome" | "summary" | "printed"> {
  readonly title?: string;
  readonly replay?: string | undefined;
  readonly plan?: Plan | undefined;
}

export interface PageState {
  readonly isChecking: boolean;
  /** Counts the results, so that a history is never steered with another version's code. */
  readonly version: number;
  readonly shown?: Shown;
}
