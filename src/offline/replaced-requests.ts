/**
 * Gives up the request of a write that a later write of this browser has replaced. Members drop a dot that they have
 * not seen from a guest's context, so if another tab sent the later write first, the old value would come back.
 *
 * A request that a link has taken cannot be recalled. It is left to end, so that the next one does not queue behind it.
 */

import type { RequestHost } from "../store/buckets/request-host.ts";
import type { ClusterContact } from "./cluster-contact.ts";

type Send = RequestHost["send"];

/** Never reaches the application, because the write that has replaced this one stands for it. */
export class Replaced extends Error {}

export class ReplacedRequests {
  readonly #send: Send;
  readonly #contact: Pick<ClusterContact, "isCutOff">;
  readonly #inFlight = new Map<AbortController, () => boolean>();

  constructor(send: Send, contact: Pick<ClusterContact, "isCutOff">) {
    this.#send = send;
    this.#contact = contact;
  }

  /** Returns a `send` that rejects with `Replaced` instead of starting, or of waiting for the next link. */
  sendUnless(isReplaced: () => boolean): Send {
    return async (key, write, options) => {
      const { signal } = options;
      signal?.throwIfAborted();
      if (isReplaced()) throw new Replaced();
      const request = new AbortController();
      const onAbort = (): void => request.abort(signal!.reason);
      signal?.addEventListener("abort", onAbort);
      this.#inFlight.set(request, isReplaced);
      try {
        return await this.#send(key, write, { ...options, signal: request.signal });
      } finally {
        this.#inFlight.delete(request);
        signal?.removeEventListener("abort", onAbort);
      }
    };
  }

  /** Call this when the outbox or the links have changed. */
  review(): void {
    if (this.#inFlight.size === 0 || !this.#contact.isCutOff) return;
    for (const [request, isReplaced] of this.#inFlight) if (isReplaced()) request.abort(new Replaced());
  }
}
