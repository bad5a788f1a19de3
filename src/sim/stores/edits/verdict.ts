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
  | "unwritable"
  | "text-missing"
  | "text-twice"
  | "text-stale"
  | "unlisted"
  | "flicker"
  | "old-cursor"
  | "lingers";

export interface Finding {
  readonly rule: Rule;
  /** A key of the bucket, or "text", "presence" or "awareness". */
  readonly key: string;
  /** An edit, a typed word, or the page that is listed wrongly. */
  readonly id: string;
  /** The page whose list of the others is wrong. */
  readonly page?: string;
  readonly message: string;
}

/** A hidden edit of which no page was told counts as missing. */
export type Fate = "shown" | "replaced" | "announced as conflicts" | "refused" | "discarded by the user" | "missing";

export type TextFate = "characters shown" | "characters reported unsaved" | "characters missing";

export interface Verdict {
  /** What became of the puts and updates whose calls succeeded. */
  readonly totals: Readonly<Record<Fate, number>>;
  /** What became of the typed text, and how often one page's list was checked for another page. */
  readonly typing?: Readonly<Record<TextFate | "pairs of pages", number>>;
  readonly findings: readonly Finding[];
}
