/** What the judge reports. The section "Edits" of `src/sim/README.md` explains each rule. */

export type Rule =
  | "missing"
  | "erased"
  | "twice"
  | "no-effect"
  | "displaced"
  | "unannounced"
  | "not-own"
  | "not-saved"
  | "wrong-result"
  | "never-written"
  | "order"
  | "steps-back"
  | "stale"
  | "unwritable";

export interface Finding {
  readonly rule: Rule;
  readonly key: string;
  readonly id: string;
  readonly message: string;
}

/** A hidden edit of which no page was told counts as missing. */
export type Fate = "shown" | "replaced" | "announced as conflicts" | "refused" | "discarded by the user" | "missing";

export interface Verdict {
  /** What became of the puts and updates whose calls succeeded. */
  readonly totals: Readonly<Record<Fate, number>>;
  readonly findings: readonly Finding[];
}
