/** The part of `forgetCluster` that concerns the server's mailbox. */

import type { Store } from "../api.ts";
import { NotReadyError } from "../../base/errors.ts";
import { pageClock } from "../../host/browser/page-clock.ts";
import { pause } from "../offline/kept-requests.ts";
import { INTERNALS, type StoreInternals } from "../store/internals.ts";

const POLL_MS = 50;

const hostOf = (store: Store) => (store as unknown as { [INTERNALS]: StoreInternals })[INTERNALS][0];
const mailboxOf = (store: Store) => hostOf(store).mailbox();

/** Whether the member is about to learn if there is a mailbox, and what it has. */
export function isAskingServer(store: Store): boolean {
  const { seedState, isDialing } = hostOf(store).parts().transport;
  return mailboxOf(store).isReading || (seedState === "connecting" && isDialing === true);
}

/** Whether the mailbox has all that this member has, and no other device is open to take it over instead. */
export function isLeftInMailbox(store: Store): boolean {
  const { otherDevices } = store.status;
  const isAlone = otherDevices === "closed" || otherDevices === "none";
  return isAlone && mailboxOf(store).isDeposited && store.unspread.current === 0;
}

/** Tells the devices that open later that this member is gone, so that they do not count on its copy. */
export async function leaveInMailbox(store: Store, signal: AbortSignal): Promise<void> {
  await until(() => isLeftInMailbox(store), signal);
  await mailboxOf(store).end("leave");
}

/** Resolves with false if the server has no mailbox for the cluster. Rejects if that cannot be told. */
export async function deleteInMailbox(store: Store | undefined, signal: AbortSignal): Promise<boolean> {
  const refusal = (fault: string, advice: string) =>
    new NotReadyError(`The cluster cannot be deleted everywhere, because ${fault}. Nothing was deleted. ${advice}.`);
  if (store === undefined)
    throw refusal("this page cannot run a member of it", "Open it here as a member, or close its other tabs");
  const isKnown = ({ state, seed, mailbox }: Store["status"]) =>
    state !== "starting" && seed !== "connecting" && mailbox !== "reading" && mailbox !== "unreachable";
  await until(() => isKnown(store.status), signal);
  if (isKnown(store.status) && store.status.mailbox === undefined) return false;
  if (await mailboxOf(store).end("delete")) return true;
  throw refusal("the server's mailbox does not answer", "Try again when this device is online");
}

export async function until(isDone: () => boolean, signal: AbortSignal): Promise<void> {
  while (!isDone() && !signal.aborted) await pause(pageClock, POLL_MS, signal);
}
