/**
 * A group's first member may correct or delete the expenses of former members. A role cannot express that, because it
 * lets pages write only their own user's keys, so the server writes these changes.
 */

import { Router } from "express";
import type { Store } from "tabring";
import { resolving } from "tabring/crdt";
import { files } from "tabring/files";
import { z } from "zod";
import { EXPENSES, Expense, keepReceipt } from "../shared/data.ts";
import type { Groups } from "./groups.ts";
import { Refusal } from "./refusal.ts";
import { userOf } from "./sessions.ts";

/** Null deletes the expense. */
const Fields = Expense.pick({ title: true, cents: true }).partial().nullable();
const Correction = z.object({
  id: z.string().regex(/^[0-9a-f]{32}\/[\w/~-]{1,200}$/),
  fields: Fields,
  /** The version to keep, of several receipts. */
  receipt: z.string().max(100).optional(),
});

export function correctionRoutes(store: Store, groups: Groups): Router {
  const expenses = store.bucket("expenses", EXPENSES);
  return Router().post("/expenses/correct", async (request, response) => {
    const [user, { id, fields, receipt }] = [await userOf(store, request), Correction.parse(request.body)];
    const group = id.split("/")[0]!;
    if (!(await groups.isOwner(user, group))) throw new Refusal(403, "Only the first member can correct this.");
    const { value: expense } = await expenses.get(id);
    if (expense === undefined) throw new Refusal(404, "This expense has been deleted.");
    if ((await groups.bucket.get(group)).value?.members.includes(expense.payer))
      throw new Refusal(403, "Members correct their own expenses.");
    if (receipt !== undefined) await keepReceipt(files(store, "receipts"), id, receipt);
    else if (fields !== null) await expenses.update(id, resolving(expense, fields as Partial<Expense>));
    else await expenses.delete(id);
    response.json({});
  });
}
