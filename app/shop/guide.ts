/** The shop's guide: the next step towards making a removed book come back, derived from the page's state. */

import { MERGE_CHOICES } from "../components/merge-choices.ts";

export interface Situation {
  /** The number of books in the cart or, during a cut, the number when the cut began. */
  readonly books: number;
  /** True if this browser has another tab of the shop open, as far as this tab knows. */
  readonly hasOtherTab: boolean;
  readonly cut: "none" | "here" | "elsewhere";
  /** True if this tab has changed the cart since the cut began. */
  readonly hasChanged: boolean;
  readonly conflicted: boolean;
  /** True if the conflict has no version that this page can read, so that there is nothing to merge. */
  readonly isUnreadable?: boolean;
  readonly cameBack: boolean;
}

export interface Step {
  /** Undefined when the book has come back. */
  readonly number: number | undefined;
  readonly text: string;
  readonly control?: "add" | "open" | "cut" | "heal";
}

export const STEP_COUNT = 5;

export function nextStep({ books, hasOtherTab, cut, hasChanged, conflicted, isUnreadable, cameBack }: Situation): Step {
  if (conflicted && isUnreadable) return { number: 1, text: "Start over with an empty cart." };
  if (conflicted) return { number: 5, text: `Choose “${MERGE_CHOICES.union}” below.` };
  if (cut !== "none" && books === 0)
    return { number: 1, text: "Press “Heal” first: both sides need a book that one can remove.", control: "heal" };
  if (cut !== "none") {
    const [here, there] =
      cut === "here"
        ? ["Remove a book from the cart here", "add a different book in another tab"]
        : ["Add a different book here", "remove a book in the tab that is cut off"];
    return hasChanged
      ? { number: 4, text: `Also ${there}, then press “Heal”.`, control: "heal" }
      : { number: 4, text: `${here}, and ${there}.` };
  }
  if (cameBack) return { number: undefined, text: "The removed book came back. Next, try “The last copy” below." };
  if (books === 0) return { number: 1, text: "Add a book to your cart.", control: "add" };
  if (!hasOtherTab) return { number: 2, text: "Open a new tab. It shows the same cart.", control: "open" };
  return { number: 3, text: "Cut this tab off from the others.", control: "cut" };
}
