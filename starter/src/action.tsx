/** Runs what a button or form does, and shows why it failed. */

import { type SubmitEvent, useState } from "react";

/** A refusal's `message` is for developers, and its `userMessage` for users. */
export const messageOf = (error: Error & { userMessage?: string }): string => error.userMessage ?? error.message;

export function useAction() {
  const [problem, setProblem] = useState<string>();
  const [isBusy, setBusy] = useState(false);
  const run = (action: () => Promise<unknown>) => {
    setProblem(undefined);
    setBusy(true);
    action()
      .catch((error: Error) => setProblem(messageOf(error)))
      .finally(() => setBusy(false));
  };
  // Call `clear` when the failure no longer applies, as when the user changes the form.
  return { run, isBusy, clear: () => setProblem(undefined), alert: problem && <p role="alert">{problem}</p> };
}

/** Pages on plain HTTP have no `crypto.randomUUID`. */
export const randomId = (): string => crypto.getRandomValues(new BigUint64Array(1)).join();

/** Keeps the browser from sending the form, and returns its fields together with the button that was pressed. */
export function fieldsOf<Fields>(event: SubmitEvent<HTMLFormElement>): Fields {
  event.preventDefault();
  return Object.fromEntries(new FormData(event.currentTarget, event.nativeEvent.submitter)) as Fields;
}
