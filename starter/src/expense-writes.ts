/** The ways to change an expense. A payer writes to the store, also offline. A correction goes through the server. */

import { edited, resolving } from "tabring/crdt";
import { files } from "tabring/files";
import { useBucket, useStore } from "tabring/react";
import { EXPENSES, type Expense, RECEIPT_GONE, keepReceipt } from "../shared/data.ts";
import { post } from "./session.ts";

type Fields = Partial<Pick<Expense, "title" | "cents">>;

/** The payer may change all of an expense. The group's first member may correct that of a former member. */
export type Right = "own" | "correct" | "read";

export interface ExpenseWrites {
  /** Writes only the fields that differ from `shown`, so it does not undo what another device did meanwhile. */
  edit(shown: Expense, fields: Required<Fields>): Promise<unknown>;
  /** Ends the conflicts of these fields, and that with a deletion. */
  choose(fields: Fields): Promise<unknown>;
  chooseReceipt(version: string): Promise<unknown>;
  /** The receipt stays for a while, in case the expense returns; see `server/old-receipts.ts`. */
  remove(): Promise<unknown>;
}

export function useExpenseWrites(expense: Expense, right: Right): ExpenseWrites {
  const { id } = expense;
  const expenses = useBucket("expenses", EXPENSES);
  const receipts = files(useStore(), "receipts");
  if (right === "own")
    return {
      edit: (shown, fields) => expenses.update(id, edited(shown, { ...shown, ...fields })),
      choose: (fields) => expenses.update(id, resolving(expense, fields)),
      chooseReceipt: async (version) => {
        if (!(await keepReceipt(receipts, id, version))) throw new Error(RECEIPT_GONE);
      },
      remove: () => expenses.delete(id),
    };
  const correct = (fields: Fields | null) => post("expenses/correct", { id, fields });
  return {
    edit: (shown, { title, cents }) =>
      correct({ ...(title !== shown.title && { title }), ...(cents !== shown.cents && { cents }) }),
    choose: correct,
    chooseReceipt: (receipt) => post("expenses/correct", { id, receipt }),
    remove: () => correct(null),
  };
}
