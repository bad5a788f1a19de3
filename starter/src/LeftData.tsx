/** Removes the data of users whose sessions have ended without a sign-out on this device, or offers to. */

import { useSyncExternalStore } from "react";
import { forgetCluster, type ForgetOptions } from "tabring";
import { nameOf } from "../shared/data.ts";
import { useAction } from "./action.tsx";

/** An item in localStorage for each user with data in this browser. Its value is the cluster. */
const PREFIX = "data-of/";
/** Another item has the number of the user's unsent changes, which a store that has closed can no longer tell. */
const UNSENT = "unsent-of/";
// oxlint-disable-next-line no-restricted-globals -- An item that outlives its data only makes the page offer a removal.
const storage = (): Storage => localStorage;
const listeners = new Set<() => void>();
/** A browser that blocks cookies throws at any use of localStorage. */
const items = () => Object.keys(navigator.cookieEnabled ? storage() : {}).filter((item) => item.startsWith(PREFIX));

export function noteData(user: string, cluster: string | undefined): void {
  if (cluster === undefined) for (const prefix of [PREFIX, UNSENT]) storage().removeItem(prefix + user);
  else storage().setItem(PREFIX + user, cluster);
  for (const listener of listeners) listener();
}

export function noteUnsent(user: string, count: number): void {
  if (count === 0) storage().removeItem(UNSENT + user);
  else storage().setItem(UNSENT + user, String(count));
}

/** Deletes the data of all users. Rejects, unless the options say otherwise, while there are unsent changes. */
export async function removeData(options?: ForgetOptions): Promise<void> {
  for (const item of items()) {
    const cluster = storage().getItem(item);
    if (cluster !== null && (await forgetCluster(cluster, options)).declined) return;
    noteData(item.slice(PREFIX.length), undefined);
  }
}

function subscribe(listener: () => void) {
  listeners.add(listener);
  addEventListener("storage", listener);
  return () => {
    listeners.delete(listener);
    removeEventListener("storage", listener);
  };
}

export function LeftData() {
  const names = useSyncExternalStore(subscribe, () =>
    items()
      .map((item) => nameOf(item.slice(PREFIX.length)))
      .join(", "),
  );
  const hasUnsent = items().some((item) => storage().getItem(item.replace(PREFIX, UNSENT)) !== null);
  const { run, isBusy, alert } = useAction();
  const remove = () => removeData({ confirm: () => confirm("Some changes are only on this device. Lose them?") });
  if (names === "") return null;
  return (
    <section className="card" aria-label="Data in this browser">
      {hasUnsent && (
        <p role="note" className="danger">
          The session has ended, and some changes have not been sent.
        </p>
      )}
      <p>
        This browser still has the data of {names}. Sign in to {hasUnsent ? "send them" : "go on"}, or remove the data.
      </p>
      {alert}
      <button disabled={isBusy} onClick={() => run(remove)}>
        Remove the data
      </button>
    </section>
  );
}
