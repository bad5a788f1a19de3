/**
 * Waits until a new store in Node can serve requests. A page keeps looking for its cluster, because it has a cache and
 * a user to inform. A script has neither, so it fails as soon as the cause is known. Only the first contact works this
 * way: an open store reconnects for as long as it is open.
 */

import type { Store, StoreStatus } from "../api.ts";
import { NobodyThereError, WrongSecretError } from "../../base/errors.ts";
import { worthGreeting } from "../../host/browser/light-ids.ts";
import type { StoreTransport } from "../store/parts.ts";
import type { SocketFailure } from "./server-sockets.ts";

/** How long to wait in a room without a member. A starting server opens its port before its node enters the room. */
const EMPTY_ROOM_MS = 4_000;

export class FirstContact {
  readonly #seeds: ReadonlySet<string>;
  /** At most one entry per seed. */
  readonly #failures = new Map<string, SocketFailure>();
  readonly #failed = new AbortController();
  #transport: StoreTransport | undefined;

  constructor(seeds: readonly string[]) {
    this.#seeds = new Set(seeds);
  }

  onSocketEnded(address: string, failure: SocketFailure): void {
    if (this.#seeds.has(address)) this.#failures.set(address, failure);
    if (this.#failures.size < this.#seeds.size || this.#transport?.seedState !== "connecting") return;
    const text = [...this.#failures.values()].map((each) => each.text).join(" ");
    this.#failed.abort(this.#transport.serverRefusal ?? nobodyThere(text, failure.cause));
  }

  /** Opens the store, and resolves when it is ready. The caller closes the store after a rejection. */
  async make(store: Store, transport: StoreTransport, open: () => Promise<void>): Promise<void> {
    this.#transport = transport;
    const over = new AbortController();
    const stop = store.on("refused", ({ error, peer }) => {
      // Any tab may have a mistyped link, but the cluster's only server knows the secret.
      if (error instanceof WrongSecretError && peer === transport.seedNode && this.#seeds.size === 1)
        this.#failed.abort(wrongSecret());
    });
    const hasNoTabs = () => worthGreeting(store.status.node, [...(transport.present ?? [])]).length === 0;
    const timer = setTimeout(() => {
      if (transport.seedState === "connected" && transport.seedNode === undefined && hasNoTabs())
        this.#failed.abort(nobodyThere(noMember(store.status.cluster)));
    }, EMPTY_ROOM_MS);
    try {
      await open();
      await new Promise<void>((resolve, reject) => {
        // `ready` would wait four seconds for a node with data, although the server is the only node there is.
        const onStatus = ({ state, members }: StoreStatus) => state === "alone" && !members && hasNoTabs() && resolve();
        store.on("status", onStatus, { signal: over.signal });
        store.ready({ signal: AbortSignal.any([this.#failed.signal, over.signal]) }).then(resolve, reject);
      });
    } catch (error) {
      if (!(error instanceof NobodyThereError) || this.#failed.signal.aborted) throw error;
      throw nobodyThere(error.message.replace(/ This node keeps looking.*/, ""));
    } finally {
      clearTimeout(timer);
      stop();
      over.abort();
    }
  }

  /** Makes `make` reject with the reason. */
  abort(reason: unknown): void {
    this.#failed.abort(reason);
  }
}

function noMember(cluster: string): string {
  return (
    `The server responds, but no member of the cluster ${cluster} is online, and a store in Node cannot create a ` +
    "cluster. Check that the link is current, or open a page that has the data."
  );
}

function wrongSecret(): WrongSecretError {
  return new WrongSecretError(
    "The server has a different secret for this cluster. Nothing was read or written. " +
      "The link is mistyped, or the secret has been replaced; ask for the current link.",
  );
}

/** The error's usual message says that the node keeps looking, but this store has given up. */
function nobodyThere(why: string, cause?: Error): NobodyThereError {
  const error = new NobodyThereError(why);
  const message = `${why} Nothing was read or written.`;
  error.stack = String(error.stack).replace(error.message, () => message);
  return Object.assign(error, { message }, cause && { cause });
}
