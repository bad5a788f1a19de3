/**
 * The fields keep what was typed, and the form refuses what it cannot save. Avoid `type="number"` and `maxLength`: they
 * drop characters silently, so that "12,50" can become 1250.
 */

import type { ChangeEvent, SubmitEvent } from "react";
import type { z } from "zod";
import { Expense } from "../shared/data.ts";
import { fieldsOf, useAction } from "./action.tsx";
import { centsOf } from "./money.ts";
import { isReceipt, RECEIPT_TYPES } from "./Receipt.tsx";

export interface Draft extends Pick<Expense, "title" | "cents"> {
  readonly receipt: File | undefined;
}

interface Props {
  readonly action: string;
  readonly initial?: Expense;
  readonly hasReceipt?: boolean;
  readonly onSave: (draft: Draft) => void;
}

function checking(schema: z.ZodType, read: (typed: string) => unknown, advice: string) {
  return ({ target }: ChangeEvent<HTMLInputElement>) =>
    target.setCustomValidity(schema.safeParse(read(target.value)).success ? "" : advice);
}
const checkTitle = checking(Expense.shape.title, String, "Enter 1 to 100 characters.");
const checkAmount = checking(Expense.shape.cents, centsOf, "Enter 0.01 to 1000000, written as 1250.50 or 1250,50.");

export function ExpenseForm({ action, initial, hasReceipt = true, onSave }: Props) {
  const { run, isBusy } = useAction();

  function onSubmit(event: SubmitEvent<HTMLFormElement>) {
    const { title, amount, receipt } = fieldsOf<{ title: string; amount: string; receipt?: File }>(event);
    onSave({ title, cents: centsOf(amount), receipt: receipt?.name ? receipt : undefined });
    // The list shows the change at once, so the form does not wait for the server.
    event.currentTarget.reset();
  }

  function checkReceipt({ target }: ChangeEvent<HTMLInputElement>) {
    const file = target.files?.[0];
    target.setCustomValidity("Choose a photo or a PDF of at most 10 MB.");
    run(async () => {
      if ((!file || (await isReceipt(file))) && file === target.files?.[0]) target.setCustomValidity("");
    });
  }

  const amount = initial && (initial.cents / 100).toFixed(2);
  return (
    <form className="expense" onSubmit={onSubmit}>
      <label>
        What for <input name="title" defaultValue={initial?.title} onChange={checkTitle} required />
      </label>
      <label>
        Amount <input name="amount" defaultValue={amount} inputMode="decimal" onChange={checkAmount} required />
      </label>
      {hasReceipt && (
        <label>
          Receipt <input name="receipt" type="file" accept={RECEIPT_TYPES.join()} onChange={checkReceipt} />
        </label>
      )}
      <button className="primary" disabled={isBusy}>
        {action}
      </button>
    </form>
  );
}
