import type { SubmitEvent } from "react";
import { fieldsOf, useAction } from "./action.tsx";
import { LeftData } from "./LeftData.tsx";
import { post } from "./session.ts";

export function SignIn({ notice, onSignedIn }: { notice: string | undefined; onSignedIn: () => void }) {
  const { run, isBusy, clear, alert } = useAction();

  function onSubmit(event: SubmitEvent<HTMLFormElement>) {
    const { route, ...credentials } = fieldsOf<{ route: string; name: string; password: string }>(event);
    run(() => post(route, credentials).then(onSignedIn));
  }

  return (
    <main>
      <h1>Expenses</h1>
      <p role="status">{notice ?? "Keep track of what your group spends, also without a connection."}</p>
      <form className="card" onSubmit={onSubmit} onInput={clear}>
        <label>
          Name <input name="name" autoComplete="username" autoCapitalize="none" required />
        </label>
        <label>
          Password <input name="password" type="password" autoComplete="current-password" minLength={8} required />
        </label>
        {alert}
        <div className="row">
          <button className="primary" name="route" value="sign-in" disabled={isBusy}>
            Sign in
          </button>
          <button name="route" value="sign-up" disabled={isBusy}>
            Create account
          </button>
        </div>
      </form>
      <LeftData />
    </main>
  );
}
