/** Opens the store for the signed-in user. */

import { useState } from "react";
import { TabringProvider, useStore } from "tabring/react";
import { nameOf } from "../shared/data.ts";
import { useAction } from "./action.tsx";
import { Groups } from "./Groups.tsx";
import { NewVersion } from "./NewVersion.tsx";
import { endSession, fetchGrant, readAccount } from "./session.ts";
import { Settings } from "./Settings.tsx";
import { SignIn } from "./SignIn.tsx";
import { Status } from "./Status.tsx";

export function App() {
  const [account, setAccount] = useState(readAccount);
  const [notice, setNotice] = useState<string>();
  function onSignedIn() {
    setNotice(undefined);
    setAccount(readAccount());
  }
  const signIn = <SignIn notice={notice} onSignedIn={onSignedIn} />;
  return (
    <>
      <NewVersion />
      {account === undefined ? (
        signIn
      ) : (
        <TabringProvider
          key={account.cookie}
          user={account.user}
          options={{ grant: () => fetchGrant(account.user), endSession }}
          fallback={<p>Opening …</p>}
          signedOut={signIn}
        >
          <header className="row">
            <h1>Expenses</h1>
            <SignOut user={account.user} />
          </header>
          <Status user={account.user}>
            <Groups user={account.user}>
              <Settings user={account.user} onEnded={setNotice} />
            </Groups>
          </Status>
        </TabringProvider>
      )}
    </>
  );
}

function SignOut({ user }: { user: string }) {
  const store = useStore();
  const { run, isBusy, alert } = useAction();

  /** Deletes the user's data from this browser, and signs out in all its tabs. */
  const signOut = () => store.signOut({ confirm: () => confirm("Some changes are only on this device. Lose them?") });

  return (
    <>
      <small>{nameOf(user)}</small>
      <button disabled={isBusy} onClick={() => run(signOut)}>
        Sign out
      </button>
      {alert}
    </>
  );
}
