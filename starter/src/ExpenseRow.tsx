/** One expense, with what two devices did to it without seeing each other. */

import { useState } from "react";
import type { Entry } from "tabring";
import { conflictsOf } from "tabring/crdt";
import { type FileInfo, files } from "tabring/files";
import { useStore } from "tabring/react";
import { type Expense, nameOf } from "../shared/data.ts";
import { type Right, useExpenseWrites } from "./expense-writes.ts";
import { type Draft, ExpenseForm } from "./ExpenseForm.tsx";
import { describe, money } from "./money.ts";
import { Receipt } from "./Receipt.tsx";
import { ReceiptChoice } from "./ReceiptChoice.tsx";
import { useWatch } from "./Status.tsx";

interface Props {
  readonly entry: Entry<Expense>;
  readonly receipt: FileInfo | undefined;
  readonly right: Right;
}

export function ExpenseRow({ entry: { value: expense, revived }, receipt, right }: Props) {
  const { id } = expense;
  const payer = nameOf(expense.payer);
  const writes = useExpenseWrites(expense, right);
  const receipts = files(useStore(), "receipts");
  const watch = useWatch();
  // The expense as it was when the row was opened, or undefined while the row is closed.
  const [shown, setShown] = useState<Expense>();

  function save({ receipt: file, ...fields }: Draft) {
    // The expense is written even if only its receipt is new, so that it survives a concurrent deletion.
    watch(describe(fields), writes.edit(shown!, fields));
    watch(`The receipt of ${fields.title}`, file && receipts.put(id, file));
    setShown(undefined);
  }

  function remove() {
    if (confirm(`Delete ${expense.title}?`)) watch(`The deletion of ${expense.title}`, writes.remove());
  }

  const chooseReceipt = (version: string) => watch(`The receipt of ${expense.title}`, writes.chooseReceipt(version));

  const { title: titles = [], cents: amounts = [] } = conflictsOf(expense);
  const choices = [
    ...titles.map((title) => ({ label: title, fields: { title } })),
    ...amounts.map((cents) => ({ label: money(cents), fields: { cents } })),
  ];
  const ask = (question: string) => (right === "read" ? "You cannot choose for somebody else." : question);

  return (
    <li className="card">
      <button className="row plain" aria-expanded={!!shown} onClick={() => setShown(shown ? undefined : expense)}>
        <span>
          <bdi>{expense.title}</bdi> <small>{receipt ? `${payer}, with receipt` : payer}</small>
        </span>{" "}
        <strong>{money(expense.cents)}</strong>
      </button>
      {revived && (
        <fieldset className="row" disabled={right === "read"}>
          <legend>Deleted on one device and changed on another, so it still counts. {ask("Keep it?")}</legend>
          <button onClick={() => watch(describe(expense), writes.choose({}))}>Keep</button>
          <button onClick={remove}>Delete again</button>
        </fieldset>
      )}
      {choices.length > 0 && (
        <fieldset className="row" disabled={right === "read"}>
          <legend>Changed on two devices. {ask("Which is right?")}</legend>
          {choices.map(({ label, fields }, i) => (
            <button key={i} onClick={() => watch(label, writes.choose(fields))}>
              {label}
            </button>
          ))}
        </fieldset>
      )}
      {receipt?.conflict ? (
        <ReceiptChoice receipt={receipt} onKeep={right === "read" ? undefined : chooseReceipt} />
      ) : (
        shown && (receipt ? <Receipt key={receipt.version} name={id} /> : <small>There is no receipt.</small>)
      )}
      {shown && right !== "read" && (
        <>
          <ExpenseForm action="Save" initial={shown} hasReceipt={right === "own"} onSave={save} />
          <button onClick={remove}>Delete</button>
        </>
      )}
    </li>
  );
}
