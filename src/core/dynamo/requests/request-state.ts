/** The states of a get or a put at its coordinator. `get-coordinator.ts` and `put-coordinator.ts` describe them. */

import { assert } from "../../../base/assert.ts";

const STATES = ["minting", "collecting", "answered", "done"] as const;
export type RequestState = (typeof STATES)[number];

/** Moves a request to a later state. A request that fails skips states, but no request goes back or repeats one. */
export function advance(request: { state: RequestState }, next: RequestState): void {
  assert(STATES.indexOf(next) > STATES.indexOf(request.state), `a request went from ${request.state} to ${next}`);
  request.state = next;
}

/** Whether the client is still waiting for the request's result. */
export function isAwaited({ state }: { readonly state: RequestState }): boolean {
  return state === "minting" || state === "collecting";
}
