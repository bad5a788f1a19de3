/**
 * Connects a student's page to the class through a light client, which is shared with the shop on the same page. As an
 * exercise, a student may disconnect that client in the shop. A second client then keeps the class connected.
 */

import type { Store } from "../../src/client/api.ts";
import { NobodyThereError } from "../../src/base/errors.ts";
import type { Invite } from "../shared/invite.ts";
import { storeOptionsOf } from "../shared/server.ts";
import type { OpenStore } from "../state/cluster.svelte.ts";
import { tabCutOf } from "../state/tab-cut.ts";
import type { PupilState } from "./pupil-state.svelte.ts";

/** Returns the shared client. Rejects if it cannot be opened, or the cluster refuses it. */
export async function connectPupil(
  state: PupilState,
  openStore: OpenStore,
  invite: Invite,
  signal: AbortSignal,
): Promise<Store> {
  const open = async (shared: boolean, until: AbortSignal): Promise<Store> => {
    const cutKeeper = shared ? tabCutOf(invite.cluster) : undefined;
    await cutKeeper?.checked;
    const options = { ...storeOptionsOf(invite), cutKeeper };
    const store = await openStore({ ...options, light: true, shared, signal: until });
    state.attend(store, until);
    until.addEventListener("abort", () => void store.close());
    return store;
  };
  const store = await open(true, signal);
  let second: AbortController | undefined;
  const check = (): void => {
    const isNeeded = store.status.faults.length > 0 && !signal.aborted;
    if (isNeeded === (second !== undefined)) return;
    second?.abort();
    second = isNeeded ? new AbortController() : undefined;
    // If this fails, the class bar reports that the teacher is not responding.
    if (second !== undefined) open(false, second.signal).catch(() => undefined);
  };
  store.on("status", check, { signal });
  signal.addEventListener("abort", check);
  // The cut may be from before a reload.
  check();
  await store.ready({ signal }).catch((error: unknown) => {
    if (!(error instanceof NobodyThereError)) throw error;
  });
  return store;
}
