/**
 * Waiting for the cluster. Visitors close their tabs without notice, and for a few seconds afterwards the others still
 * count on them. A command that runs unattended must sit that out.
 */

import { setTimeout as sleep } from "node:timers/promises";
import type { Store } from "../src/client/api.ts";
import type { Call } from "./command.ts";
import { CommandFailure, exitOf } from "./exit-codes.ts";

export const RETRY_MS = 250;
/** Links through the server take a few round trips. A member that needs longer is probably gone. */
const LINKS_MS = 2_000;
const POLL_MS = 20;

/** Repeats an idempotent step while nodes are missing, until the timeout. The step gets the time that is left. */
export async function retrying<Result>(
  { timeoutMs, signal, terminal }: Call,
  step: (limits: { readonly timeoutMs: number; readonly signal: AbortSignal }) => Promise<Result>,
): Promise<Result> {
  const endsAt = performance.now() + timeoutMs;
  for (;;) {
    try {
      return await step({ timeoutMs: Math.max(1, Math.ceil(endsAt - performance.now())), signal });
    } catch (error) {
      if (!isPassing(error) || performance.now() + 2 * RETRY_MS > endsAt) throw error;
      terminal.progress("Waiting for members that do not answer");
      await sleep(RETRY_MS, undefined, { signal });
    }
  }
}

export function isPassing(error: unknown): boolean {
  return !(error instanceof CommandFailure) && ["unreachable", "incomplete"].includes(exitOf(error));
}

/** A store is ready once it has one link. Waits briefly for the links to the other members. */
export async function linksSettled(store: Store, { timeoutMs, signal }: Call): Promise<void> {
  const endsAt = performance.now() + Math.min(LINKS_MS, timeoutMs);
  while (store.status.reachable < store.status.members && performance.now() < endsAt)
    await sleep(POLL_MS, undefined, { signal });
}

/** Whether all members with data are dormant. The server then answers for the ring, and finds nothing. */
export function isDataAway({ status }: Store): boolean {
  return status.members === 0 && status.dormant > 0;
}

export const DATA_AWAY =
  "No node that holds data is online. Open a tab that has the data; a server with --keep would not depend on one.";

/** Why a read may lack data although enough nodes have replied. Waiting does not help, so commands end with 7. */
export function awaitedNote({ status }: Store): string | undefined {
  const names = status.awaited?.map((node) => node.slice(0, 6)).join(", ");
  return names && `These members were online after their last contact with the others, and may have more: ${names}.`;
}

/** Call this after a read, which has brought the store's view up to date. A missing key would be a false answer. */
export function assertDataOnline(store: Store): void {
  if (isDataAway(store)) throw new CommandFailure("unreachable", `${DATA_AWAY} Nothing was changed.`);
}
