/** Says whether the user's changes have reached the server, and shows those that were not saved. */

import { createContext, type ReactNode, use, useEffect, useState } from "react";
import { QuorumError, type RefusedWrite, StorageError, type Store } from "tabring";
import { useLive, useStatus, useStore } from "tabring/react";
import { EXPENSES, Expense } from "../shared/data.ts";
import { messageOf, useAction } from "./action.tsx";
import { HiddenChanges } from "./HiddenChanges.tsx";
import { noteUnsent } from "./LeftData.tsx";
import { describe } from "./money.ts";
import { Outdated } from "./NewVersion.tsx";

type Watch = (what: string, write: Promise<unknown> | undefined) => void;

const WatchContext = createContext<Watch>(() => undefined);

/** Returns a function that reports a write if it fails, even after the component that made it has gone. */
export const useWatch = (): Watch => use(WatchContext);

/** Says what a write to this key was about. A receipt has the name of its expense. */
async function subjectOf(store: Store, key: string): Promise<string> {
  const id = key.replace(/^(expenses|receipts\/files)\//, "");
  const read = await store
    .bucket("expenses", EXPENSES)
    .get(id)
    .catch(() => undefined);
  return `${key.startsWith("receipts/") ? "The receipt of" : "A change to"} ${read?.value?.title ?? "an expense"}`;
}

export function Status({ user, children }: { user: string; children: ReactNode }) {
  const store = useStore();
  const { reason, outdated } = useStatus();
  // A write that is refused while its call waits makes the call reject. One that is refused later is listed here.
  const refused = useLive(store.refusedWrites);
  const [failures, setFailures] = useState<readonly string[]>([]);
  // Tabring goes on trying to send these, so they end when nothing is left to send.
  const [delays, setDelays] = useState<readonly string[]>([]);
  const unsent = useLive(store.unspread);
  if (unsent === 0 && delays.length > 0) setDelays([]);
  const unsaved = unsent + refused.length + failures.length;
  // A store that has closed counts nothing.
  const isOpen = store.unspread.state === "live";
  const isSaved = unsaved === 0 && isOpen;
  useEffect(() => void (isOpen && noteUnsent(user, unsent + refused.length)), [user, isOpen, unsent, refused]);

  const report = (text: string) => setFailures((earlier) => [...earlier, text]);
  const watch: Watch = (what, write) => {
    if (write === undefined) return;
    // A large receipt takes a moment to reach the disk, so the browser asks before it leaves the page.
    const ask = (event: Event) => event.preventDefault();
    addEventListener("beforeunload", ask);
    write
      .catch((error: Error) => report(`${what} was not saved. ${messageOf(error)}`))
      .finally(() => removeEventListener("beforeunload", ask));
  };
  useEffect(() => {
    function tell(what: string, error: Error) {
      if (error instanceof QuorumError) setDelays((earlier) => [...earlier, `${what} waits for the server.`]);
      else if (error instanceof StorageError) report(`${what} was not saved on this device. Add it again.`);
      else report(`${what} was not saved. ${messageOf(error)}`);
    }
    return store.on("undeliverable", ({ key, error }) => void subjectOf(store, key).then((what) => tell(what, error)));
  }, [store]);

  return (
    <main>
      {outdated && <Outdated />}
      <p role="status">
        {reason} {isSaved && "All changes are saved."}
      </p>
      {[...failures, ...delays].map((text, i) => (
        <p key={i} role="alert">
          {text}
        </p>
      ))}
      {failures.length > 0 && <button onClick={() => setFailures([])}>Dismiss</button>}
      {refused.map((write) => (
        <Refused key={`${write.key} ${write.at}`} write={write} />
      ))}
      <HiddenChanges />
      <WatchContext value={watch}>{children}</WatchContext>
    </main>
  );
}

function Refused({ write }: { write: RefusedWrite }) {
  const { run, alert } = useAction();
  const { data: expense } = Expense.safeParse(write.value);
  const store = useStore();
  const [subject, setSubject] = useState("A change");
  useEffect(() => void subjectOf(store, write.key).then(setSubject), [store, write.key]);
  const what = expense ? describe(expense) : write.deleted ? "A deletion" : subject;
  function discard() {
    if (confirm(`Discard ${expense ? what : "this change"}? This device has the only copy.`))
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
