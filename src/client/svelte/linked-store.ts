/** Keeps open the store that the page's address links to, for applications with a cluster behind each link. */

import { createSubscriber } from "svelte/reactivity";
import type { Invite, OpenStoreOptions, Store } from "../api.ts";
import { OBJECT, parseArgument } from "../../host/driver/arguments.ts";
import { asError } from "../../host/driver/request-errors.ts";
import { inviteLink, parseInvite } from "../open/invite.ts";
import { openStore } from "../open/open-store.ts";
import { reportAside } from "../values/live.ts";

/** The store of the page's address. Returned by {@link linkedStore}. Its three properties are reactive. */
export interface LinkedStore {
  /** "none" if the address has no invite, and during server-side rendering. */
  readonly state: "none" | "opening" | "open" | "failed";
  /** The store, while the state is "open". Wrap the components that use it in `{#key}`. */
  readonly current: Store | undefined;
  /** Why the state is "failed", such as a `DamagedInviteError`. */
  readonly error: Error | undefined;
  /**
   * Navigates to the link of an invite, and opens the store with all of the invite's options. The link itself has no
   * `found`, so nobody who copies it from the address bar creates the cluster again. Throws like `inviteLink`.
   *
   * ```ts
   * import { linkedStore } from "tabring/svelte";
   *
   * linkedStore().open(newCluster({ name: "Launch" }));
   * ```
   */
  open(invite: Invite): void;
}

type Shown = Pick<LinkedStore, "state"> & Partial<Omit<LinkedStore, "open">>;

/** Other parts of the fragment belong to the page, and may change without a new store. */
const nameOf = ({ cluster, secret, grant, seal }: Invite): string => JSON.stringify([cluster, secret, grant, seal]);

/** A write that a closed store has not sent stays on this device until the user opens the same link again. */
async function closeWhenSaved(store: Store): Promise<void> {
  for await (const { state } of store.safety) if (state !== "saving") break;
  await store.close();
}

/**
 * Opens the store of the invite in the page's address, for as long as a template or an effect reads the result. When
 * a link or the Back button leads to another invite, or to none, it opens the next store, and closes the previous one
 * once its `safety` is no longer "saving". `options` are added to every invite. Throws an `InvalidArgumentError`
 * unless they are an object.
 *
 * ```ts
 * import { linkedStore } from "tabring/svelte";
 *
 * const board = linkedStore({ remember: true });
 * console.log(board.error?.message ?? board.current?.status.cluster ?? "No board is open.");
 * ```
 */
export function linkedStore(options: Partial<OpenStoreOptions> = {}): LinkedStore {
  parseArgument("The options of linkedStore", options, OBJECT, "Nothing was opened.");
  let shown: Shown = { state: "none" };
  /** The invite that was last passed to `open`, until the navigation has opened it. */
  let asked: Invite | undefined;
  let opened: { readonly name: string; readonly opening: Promise<Store> } | undefined;

  function close(next: Shown): void {
    // A failure to open has been shown already, or concerns a link that the user has left.
    opened?.opening.then((store) => closeWhenSaved(store).catch(reportAside)).catch(() => undefined);
    [opened, shown] = [undefined, next];
  }

  function follow(update: () => void): void {
    let invite: Invite | undefined;
    try {
      invite = parseInvite(location.href);
    } catch (error) {
      return close({ state: "failed", error: asError(error) });
    }
    if (invite === undefined) return close({ state: "none" });
    const name = nameOf(invite);
    if (name === opened?.name) return;
    close({ state: "opening" });
    const given = asked !== undefined && nameOf(asked) === name ? asked : invite;
    const opening = openStore({ ...options, ...given, shared: true });
    [opened, asked] = [{ name, opening }, undefined];
    const settle = (next: Shown): void => {
      if (opened?.opening !== opening) return;
      shown = next;
      update();
    };
    opening.then(
      (current) => settle({ state: "open", current }),
      (error: unknown) => settle({ state: "failed", error: asError(error) }),
    );
  }

  const track = createSubscriber((update) => {
    const onNavigation = () => (follow(update), update());
    follow(update);
    addEventListener("hashchange", onNavigation);
    return () => {
      removeEventListener("hashchange", onNavigation);
      close({ state: "none" });
    };
  });
  const read = (): Shown => (track(), shown);

  return {
    get state() {
      return read().state;
    },
    get current() {
      return read().current;
    },
    get error() {
      return read().error;
    },
    open(invite) {
      const link = inviteLink({ ...invite, found: false }, location.href);
      asked = invite;
      location.assign(link);
    },
  };
}
