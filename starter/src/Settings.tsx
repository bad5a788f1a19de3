/** Changes the password, or deletes the account. Both end all of the user's sessions. */

import { type SubmitEvent, useState } from "react";
import { useStore } from "tabring/react";
import { type DeletionPreview, nameOf } from "../shared/data.ts";
import { fieldsOf, messageOf, useAction } from "./action.tsx";
import { post } from "./session.ts";

const DELETION_TIMEOUT_MS = 120_000;

interface Props {
  readonly user: string;
  /** Gets a sentence for the sign-in page. */
  readonly onEnded: (notice: string) => void;
}

export function Settings(props: Props) {
  return (
    <details>
      <summary>Your account</summary>
      <section>
        <ChangePassword {...props} />
        <DeleteAccount {...props} />
      </section>
    </details>
  );
}

function ChangePassword({ user, onEnded }: Props) {
  const { run, isBusy, clear, alert } = useAction();

  function onSubmit(event: SubmitEvent<HTMLFormElement>) {
    const { repeated, ...passwords } = fieldsOf<Record<"password" | "newPassword" | "repeated", string>>(event);
    run(async () => {
      if (repeated !== passwords.newPassword) throw new Error("The new passwords differ.");
      await post("account/password", { user, ...passwords });
      onEnded("Your password has been changed. Sign in again on each device.");
    });
  }

  return (
    <form className="card" onSubmit={onSubmit} onInput={clear}>
      <label>
        Current password <input name="password" type="password" autoComplete="current-password" required />
      </label>
      <label>
        New password <input name="newPassword" type="password" autoComplete="new-password" required />
      </label>
      <label>
        New password again <input name="repeated" type="password" autoComplete="new-password" required />
      </label>
      {alert}
      <button disabled={isBusy}>Change password</button>
    </form>
  );
}

function DeleteAccount({ user, onEnded }: Props) {
  const store = useStore();
  const { run, isBusy, clear, alert } = useAction();
  const [preview, setPreview] = useState<DeletionPreview & { password: string }>();

  function onSubmit(event: SubmitEvent<HTMLFormElement>) {
    const { password } = fieldsOf<{ password: string }>(event);
    const asking = post<DeletionPreview>("account/preview", { user, password }, DELETION_TIMEOUT_MS);
    run(async () => setPreview({ ...(await asking), password }));
  }

  async function remove(password: string) {
    onEnded("Deleting your account …");
    try {
      // This comes first, so that this browser's copy is gone even if the page closes during the deletion.
      await store.signOut({ discardUnsent: true });
      const body = { user, name: nameOf(user), password };
      const { isDone } = await post<{ isDone: boolean }>("account/delete", body, DELETION_TIMEOUT_MS);
      onEnded(isDone ? "Your account has been deleted." : "Your account is closed. Its data will be deleted later.");
    } catch (error) {
      onEnded(`Your account may still exist. ${messageOf(error as Error)} Sign in to try again.`);
    }
  }

  if (preview === undefined)
    return (
      <form className="card" onSubmit={onSubmit} onInput={clear}>
        <label>
          Your password <input name="password" type="password" autoComplete="current-password" required />
        </label>
        {alert}
        <button disabled={isBusy}>Delete account …</button>
      </form>
    );
  return (
    <section className="card">
      <strong>Delete your account? This cannot be undone.</strong>
      <ul aria-label="Consequences">
        <li>
          Your expenses ({preview.expenses}) and receipts ({preview.receipts}) are deleted.
        </li>
        {preview.groups.map(({ name, isLast }, i) => (
          <li key={i}>{isLast ? `${name} is deleted, because you are its last member.` : `You leave ${name}.`}</li>
        ))}
      </ul>
      <small>
        Remaining groups keep your amounts, without titles or your name. Unsent changes are lost. Your other devices
        erase their copies when they next connect.
      </small>
      <div className="row">
        <button className="danger" disabled={isBusy} onClick={() => run(() => remove(preview.password))}>
          Delete my account
        </button>
        <button onClick={() => setPreview(undefined)}>Cancel</button>
      </div>
    </section>
  );
}
