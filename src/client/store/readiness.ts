/** `store.ready`, and the wait for a store's status that `leave` also uses. */

import type { StoreEvents, StoreStatus } from "../api.ts";
import { NobodyThereError, NotReadyError, type ProtocolVersionError } from "../../base/errors.ts";
import { reworded } from "../../host/driver/guest-errors.ts";
import { isError } from "../../host/driver/request-errors.ts";
import type { Listeners } from "./listeners.ts";
import type { Refusals } from "./membership/refusals.ts";
import type { StoreHost } from "./parts.ts";

/** How long `ready` waits for a link to another member, or for a member that does not reject this node. */
const LINK_TIMEOUT_MS = 4_000;
/**
 * How long `ready` waits to find any member. A node that may create the cluster waits BOOTSTRAP_TIMEOUT_MS instead,
 * because it first has to make sure that no cluster exists.
 */
const GIVE_UP_TIMEOUT_MS = 15_000;
const BOOTSTRAP_TIMEOUT_MS = 60_000;

/** The functions are called again on each status change, because a page that is restored gets a new node. */
interface StartingStore {
  readonly host: StoreHost;
  readonly listeners: Listeners<StoreEvents>;
  /** Whether the node may create the cluster. */
  readonly mayFound: boolean;
  readonly status: () => StoreStatus;
  readonly refusals: () => Refusals;
  /** The refusal by a node or server of a newer release, if there was one. */
  readonly newerProtocol: () => ProtocolVersionError | undefined;
  readonly whyClosed: () => string;
}

/** Resolves when the store can serve calls, and rejects when further waiting is pointless. */
export async function untilReady(store: StartingStore, signal: AbortSignal | undefined): Promise<void> {
  const linkTimeout = new AbortController();
  const giveUpTimeout = new AbortController();
  const isReady = (): boolean => {
    const { state, role, members, reachable } = store.status();
    const { guest } = store.host.parts();
    if (guest?.erasure) throw guest.erasure;
    if (state === "closed")
      throw new NotReadyError(`This ${guest ? "store" : "node"} is closed: ${store.whyClosed()}.`);
    if (signal?.aborted === true) throw abortError(signal, "The wait was cancelled.");
    if (guest?.ended) throw guest.ended;
    const isAwaitingLink = !linkTimeout.signal.aborted;
    if (state === "starting" || state === "waiting") {
      if (giveUpTimeout.signal.aborted) throw guest?.verdict ?? store.refusals().lastVerdict ?? nobodyThere(store);
      // Until the link timeout, ignore rejections: a member that accepts this node may still join the room.
      const refusal = isAwaitingLink ? undefined : ((guest ?? store.refusals()).verdict ?? store.newerProtocol());
      if (refusal !== undefined) throw refusal;
      return false;
    }
    const others = role === "light" ? reachable : reachable - 1;
    const handIn = store.host.handIn();
    if (isAwaitingLink && (handIn?.isPending === true || store.host.mailbox().isReading)) return false;
    return !isAwaitingLink || others > 0 || handIn?.hasAll === true || (members <= 1 && role !== "light");
  };
  const { clock } = store.host.parts();
  const timers = [
    clock.after(LINK_TIMEOUT_MS, () => linkTimeout.abort()),
    clock.after(store.mayFound ? BOOTSTRAP_TIMEOUT_MS : GIVE_UP_TIMEOUT_MS, () => giveUpTimeout.abort()),
  ];
  await until(store.listeners, isReady, [signal, linkTimeout.signal, giveUpTimeout.signal]).finally(() => {
    for (const cancel of timers) cancel();
  });
}

function nobodyThere(store: StartingStore): NobodyThereError {
  const why = store.refusals().whyNobody;
  const error = new NobodyThereError(why);
  return store.host.guest() ? reworded(error, `${why} This device is offline, and keeps trying to connect.`) : error;
}

/** Waits until `isOver` returns true or throws. Calls it again on each status change and when a signal aborts. */
export async function until(
  listeners: Listeners<StoreEvents>,
  isOver: () => boolean,
  signals: readonly (AbortSignal | undefined)[],
): Promise<void> {
  while (!isOver())
    await new Promise<void>((resolve) => {
      const woken = new AbortController();
      const wake = (): void => {
        woken.abort();
        resolve();
      };
      listeners.add("status", wake, woken.signal);
      for (const signal of signals) signal?.addEventListener("abort", wake, { signal: woken.signal });
    });
}

/** Returns the signal's abort reason if it is an Error, or else a NotReadyError with this message. */
export function abortError({ reason }: AbortSignal, text: string): Error {
  return isError(reason) ? reason : new NotReadyError(text);
}
