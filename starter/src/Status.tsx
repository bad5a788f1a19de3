/** Says whether the user's changes have reached the server, and shows those that were not saved. */

import { createContext, type ReactNode, use, useEffect, useState } from "react";
import type { RefusedWrite } from "tabring";
import { useLive, useStatus, useStore } from "tabring/react";
import { Expense } from "../shared/data.ts";
import { messageOf, useAction } from "./action.tsx";
import { describe } from "./money.ts";
import { Outdated } from "./NewVersion.tsx";

type Watch = (what: string, write: Promise<unknown> | undefined) => void;

const WatchContext = createContext<Watch>(() => undefined);

/** Returns a function that reports a write if it fails, even after the component that made it has gone. */
export const useWatch = (): Watch => use(WatchContext);

export function Status({ children }: { children: ReactNode }) {
  const store = useStore();
  const { reason, outdated } = useStatus();
  // A write that is refused while its call waits makes the call reject. One that is refused later is listed here.
  const refused = useLive(store.refusedWrites);
  const [failures, setFailures] = useState<readonly string[]>([]);
  const unsaved = useLive(store.unspread) + refused.length + failures.length;
  // A store that has closed counts nothing.
  const isSaved = unsaved === 0 && store.unspread.state === "live";

  const report = (text: string) => setFailures((earlier) => [...earlier, text]);
  const watch: Watch = (what, write) =>
    void write?.catch((error: Error) => report(`${what} was not saved. ${messageOf(error)}`));
  useEffect(() => store.on("undeliverable", ({ error }) => report(messageOf(error))), [store]);

  return (
    <main>
      {outdated && <Outdated />}
      <p role="status">
        {reason} {isSaved && "All changes are saved."}
      </p>
      {failures.map((text, i) => (
        <p key={i} role="alert">
          {text}
        </p>
      ))}
      {failures.length > 0 && <button onClick={() => setFailures([])}>Dismiss</button>}
      {refused.map((write) => (
        <Refused key={`${write.key} ${write.at}`} write={write} />
      ))}
      <HiddenChange />
      <WatchContext value={watch}>{children}</WatchContext>
    </main>
  );
}

/** The expense's row offers the choice, but the user may be looking at another page. */
function HiddenChange() {
  const store = useStore();
  const [expense, setExpense] = useState<Expense>();
  useEffect(
    () =>
      store.on("conflict", ({ bucket, value, own }) => own && bucket === "expenses" && setExpense(value as Expense)),
    [store],
  );
  if (!expense) return null;
  return (
    <section className="card" aria-label="Hidden change">
      <p role="alert">
        Another device has also changed <bdi>{expense.title}</bdi>. Choose the right value in the list.
      </p>
      <button onClick={() => setExpense(undefined)}>Dismiss</button>
    </section>
  );
}

function Refused({ write }: { write: RefusedWrite }) {
  const { run, alert } = useAction();
  const { data: expense } = Expense.safeParse(write.value);
  const other = write.deleted ? "A deletion" : write.key.startsWith("receipts/") ? "A receipt" : "A change";
  const what = expense ? describe(expense) : other;
  function discard() {
    if (confirm(`Discard ${expense ? what : what.toLowerCase()}? This device has the only copy.`))
      run(() => write.discard());
  }
  return (
    <section className="card" aria-label="Refused change">
      <strong>{what} was not saved.</strong>
      <small>{messageOf(write.error)}</small>
      {alert}
      <div className="row">
        <button onClick={() => run(() => write.retry())}>Try again</button>
        <button onClick={discard}>Discard</button>
      </div>
    </section>
  );
}
