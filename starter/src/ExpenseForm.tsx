import type { ChangeEvent, SubmitEvent } from "react";
import type { Expense } from "../shared/data.ts";
import { fieldsOf } from "./action.tsx";
import { RECEIPT_TYPES } from "./Receipt.tsx";

const RECEIPT_BYTES_MAX = 10_000_000;

export interface Draft extends Pick<Expense, "title" | "cents"> {
  readonly receipt: File | undefined;
}

interface Props {
  readonly action: string;
  readonly initial?: Expense;
  readonly onSave: (draft: Draft) => void;
}

export function ExpenseForm({ action, initial, onSave }: Props) {
  function onSubmit(event: SubmitEvent<HTMLFormElement>) {
    const { title, amount, receipt } = fieldsOf<{ title: string; amount: string; receipt: File }>(event);
    onSave({ title, cents: Math.round(Number(amount) * 100), receipt: receipt.size > 0 ? receipt : undefined });
    // The list shows the change at once, so the form does not wait for the server.
    event.currentTarget.reset();
  }

  function checkReceipt({ target }: ChangeEvent<HTMLInputElement>) {
    const file = target.files?.[0];
    const isValid = file === undefined || (RECEIPT_TYPES.includes(file.type) && file.size <= RECEIPT_BYTES_MAX);
    target.setCustomValidity(isValid ? "" : "Choose a photo or a PDF of at most 10 MB.");
  }

  const amount = initial && (initial.cents / 100).toFixed(2);
  return (
    <form className="expense" onSubmit={onSubmit}>
      <label>
        What for <input name="title" defaultValue={initial?.title} pattern=".*\S.*" maxLength={100} required />
      </label>
      <label>
        Amount <input name="amount" defaultValue={amount} type="number" min={0.01} max={1e6} step={0.01} required />
      </label>
      <label>
        Receipt <input name="receipt" type="file" accept={RECEIPT_TYPES.join()} onChange={checkReceipt} />
      </label>
      <button className="primary">{action}</button>
    </form>
  );
}
