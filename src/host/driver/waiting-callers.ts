/**
 * The callers that have requests in flight, by request id. Each caller's promise settles once: with the node's answer,
 * with the reason of the caller's `AbortSignal`, or with an error when the node closes.
 */

import type { Answer } from "../../core/protocol/answer.ts";
import { NotReadyError } from "../../base/errors.ts";
import { InFlightMap } from "../../base/in-flight-map.ts";
import type { RequestId } from "../../core/dynamo/protocol/identifiers.ts";
import { asError } from "./request-errors.ts";

interface Caller {
  readonly answer: (what: Answer) => void;
  readonly reject: (error: Error) => void;
  /** The error message to use if the node closes first. */
  readonly closedMessage: string;
}

export class WaitingCallers {
  readonly #callers = new InFlightMap<RequestId, Caller>();
  #lastRequest = 0;

  nextRequest(): RequestId {
    return ++this.#lastRequest;
  }

  /**
   * Resolves with what `read` returns for the node's answer, or rejects with the error that `read` returns or throws.
   * `read` runs synchronously, while the node's view is still the view that produced the answer. `abandoned` is called
   * if the signal aborts.
   */
  wait<Result>(
    request: RequestId,
    read: (what: Answer) => Result | Error,
    closedMessage: string,
    signal: AbortSignal | undefined,
    abandoned: () => void,
  ): Promise<Result> {
    return new Promise<Result>((resolve, reject) => {
      const onAbort = (): void => {
        this.#callers.delete(request);
        abandoned();
        reject(asError(signal?.reason));
      };
      const stopListening = (): void => signal?.removeEventListener("abort", onAbort);
      signal?.addEventListener("abort", onAbort, { once: true });
      this.#callers.set(request, {
        answer: (what) => {
          stopListening();
          try {
            const result = read(what);
            // Reject in a later microtask: the caller may not have attached a handler yet, and browsers are slow to
            // reject a promise that has none.
            if (result instanceof Error) void Promise.resolve(result).then(reject);
            else resolve(result);
          } catch (error) {
            reject(asError(error));
          }
        },
        reject: (error) => {
          stopListening();
          reject(error);
        },
        closedMessage,
      });
    });
  }

  /** Does nothing if the caller has aborted. */
  answer(request: RequestId, what: Answer): void {
    const caller = this.#callers.get(request);
    this.#callers.delete(request);
    caller?.answer(what);
  }

  /** Rejects all callers, because the node is closed. */
  rejectAll(): void {
    const callers = [...this.#callers.values()];
    this.#callers.clear();
    for (const { reject, closedMessage } of callers) reject(new NotReadyError(closedMessage));
  }
}
