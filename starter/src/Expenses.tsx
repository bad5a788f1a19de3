/** A group's expenses. TanStack DB filters, sorts and sums them on the device, and keeps the results current. */

import { createCollection, eq, type InitialQueryBuilder, sum, useLiveQuery } from "@tanstack/react-db";
import { useMemo, useState } from "react";
import { files } from "tabring/files";
import { useBucket, useLive, useStore } from "tabring/react";
import { tabringCollectionOptions } from "tabring/tanstack-db";
import { EXPENSES, nameOf } from "../shared/data.ts";
import { randomId } from "./action.tsx";
import type { Right } from "./expense-writes.ts";
import { type Draft, ExpenseForm } from "./ExpenseForm.tsx";
import { ExpenseRow } from "./ExpenseRow.tsx";
import { describe, money } from "./money.ts";
import { useWatch } from "./Status.tsx";

export default function Expenses({
  group,
  members,
  user,
}: {
  group: string;
  members: readonly string[];
  user: string;
}) {
  const store = useStore();
  const prefix = `${group}/`;
  const collection = useMemo(
    () =>
      createCollection(
        tabringCollectionOptions({
          store,
          bucket: "expenses",
          prefix,
          options: EXPENSES,
          schema: EXPENSES.schema,
          getKey: ({ id }) => id,
          // The collection stops following the group soon after the user has left its page.
          gcTime: 1_000,
        }),
      ),
    [store, prefix],
  );

  const [payer, setPayer] = useState("");
  const filtered = (q: InitialQueryBuilder) => {
    const all = q.from({ expense: collection });
    return payer === "" ? all : all.where(({ expense }) => eq(expense.payer, payer));
  };
  const { data: rows } = useLiveQuery({ query: (q) => filtered(q).orderBy(({ expense }) => expense.at, "desc") });
  const { data: totals } = useLiveQuery({
    query: (q) => filtered(q).select(({ expense }) => ({ cents: sum(expense.cents) })),
  });
  const { state, unreadable } = useLive(collection.utils.status);

  const expenses = useBucket("expenses", EXPENSES);
  // Unlike a query's rows, the bucket's entries have the history that edits and conflicts need.
  const entries = useLive(expenses.live({ prefix }));
  const entryOf = new Map(entries.map((entry) => [entry.key, entry]));
  // The expenses of former members stay in the total.
  const payers = new Set([...members, ...entries.map(({ value }) => value.payer), payer]);
  const rightTo = (whose: string): Right =>
    whose === user ? "own" : user === members[0] && !members.includes(whose) ? "correct" : "read";
  const receipts = useLive(files(store, "receipts").live({ prefix }));
  const watch = useWatch();

  function add({ receipt, ...fields }: Draft) {
    const id = `${prefix}${store.status.person}/${randomId()}`;
    watch(describe(fields), expenses.put(id, { id, ...fields, payer: user, at: Date.now() }));
    watch(`The receipt of ${fields.title}`, receipt && files(store, "receipts").put(id, receipt));
  }

  return (
    <>
      <section className="card" aria-label="New expense">
        <ExpenseForm action="Add" onSave={add} />
      </section>
      <div className="row">
        <select aria-label="Paid by" value={payer} onChange={(event) => setPayer(event.target.value)}>
          <option value="">All payers</option>
          {[...payers].filter(Boolean).map((member) => (
            <option key={member} value={member}>
              {nameOf(member)}
            </option>
          ))}
        </select>
        <strong data-testid="total">Total {money(totals[0]?.cents ?? 0)}</strong>
      </div>
      {state !== "live" && <small>This is what the device has. Expenses may be missing.</small>}
      {unreadable.length > 0 && <p role="alert">This version cannot read {unreadable.length} of the expenses.</p>}
      <ul aria-label="Expenses">
        {rows.map(({ id }) => {
          const entry = entryOf.get(id);
          const receipt = receipts.find(({ name }) => name === id);
          return entry && <ExpenseRow key={id} entry={entry} receipt={receipt} right={rightTo(entry.value.payer)} />;
        })}
      </ul>
    </>
  );
}
