/** The two ways into a group. Both open the group once the server has admitted the user. */

import { type SubmitEvent, useState } from "react";
import { fieldsOf, randomId, useAction } from "./action.tsx";
import { post } from "./session.ts";

const enter = (path: string, body: object) => post<{ id: string }>(path, body).then(({ id }) => (location.hash = id));

export function Invitation({ id, invitation }: { id: string; invitation: string }) {
  const { run, isBusy, alert } = useAction();
  return (
    <>
      <section className="card row">
        <span>You are invited to a group.</span>
        <button
          className="primary"
          disabled={isBusy}
          onClick={() => run(() => enter("groups/join", { id, invitation }))}
        >
          Join
        </button>
      </section>
      {alert}
    </>
  );
}

export function NewGroup() {
  const { run, isBusy, clear, alert } = useAction();
  // If a reply is lost and the user presses "Create" again, the server recognizes the request by this.
  const [attempt] = useState(randomId);

  function create(event: SubmitEvent<HTMLFormElement>) {
    const { name } = fieldsOf<{ name: string }>(event);
    run(() => enter("groups/create", { name, attempt }));
  }

  return (
    <>
      <form className="row" onSubmit={create} onInput={clear}>
        <input name="name" aria-label="New group" placeholder="New group" required />
        <button disabled={isBusy}>Create</button>
      </form>
      {alert}
    </>
  );
}
