/**
 * A group's first member may correct or delete the expenses of former members. A role cannot express that, because it
 * lets pages write only their own user's keys, so the server writes these changes.
 */

import { Router } from "express";
import type { Store } from "tabring";
import { resolving } from "tabring/crdt";
import { files } from "tabring/files";
import { z } from "zod";
import { EXPENSES, Expense, RECEIPT_GONE, keepReceipt } from "../shared/data.ts";
import type { Groups } from "./groups.ts";
import { Refusal } from "./refusal.ts";
import { userOf } from "./sessions.ts";

/** Null deletes the expense. */
const Fields = Expense.pick({ title: true, cents: true }).partial().nullable();
const Id = z.string().regex(/^[0-9a-f]{32}\/[\w/~-]{1,200}$/);
/** `receipt` is the version to keep, of several. */
const Correction = z.union([
  z.strictObject({ id: Id, fields: Fields }),
  z.strictObject({ id: Id, receipt: z.string().max(100) }),
]);

export function correctionRoutes(store: Store, groups: Groups): Router {
  const expenses = store.bucket("expenses", EXPENSES);
  return Router().post("/expenses/correct", async (request, response) => {
    const [user, correction] = [await userOf(store, request), Correction.parse(request.body)];
    const { id } = correction;
    const group = id.split("/")[0]!;
    if (!(await groups.isOwner(user, group))) throw new Refusal(403, "Only the first member can correct this.");
    const { value: expense } = await expenses.get(id);
    if (expense === undefined) throw new Refusal(404, "This expense has been deleted.");
    if ((await groups.bucket.get(group)).value?.members.includes(expense.payer))
      throw new Refusal(403, "Members correct their own expenses.");
    if ("receipt" in correction) {
      if (!(await keepReceipt(files(store, "receipts"), id, correction.receipt))) throw new Refusal(409, RECEIPT_GONE);
    } else if (correction.fields === null) await expenses.delete(id);
    else await expenses.update(id, resolving(expense, correction.fields as Partial<Expense>));
    response.json({});
  });
}
