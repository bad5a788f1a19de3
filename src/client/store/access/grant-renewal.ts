/**
 * Decides when a running store calls the application's login for a new grant. It never reads the guest's wall clock,
 * which may be wrong: members report how long a grant has left.
 *
 * Limits: one call at a time. The delay between calls doubles, up to BACKOFF_MAX_MS, until a new grant is admitted.
 */

import type { Login } from "../../api.ts";
import type { Millis } from "../../../core/dynamo/protocol/identifiers.ts";
import { MILLIS_MAX } from "../../../host/driver/arguments.ts";
import type { StoreHost } from "../parts.ts";
import { type ParsedGrant, parseGrant } from "./credentials.ts";

const BACKOFF_MS: Millis = 1_000;
const BACKOFF_MAX_MS: Millis = 60_000;
export const CALL_TIMEOUT_MS: Millis = 30_000;
/** A grant is renewed this long before it expires, or after half of its time if that is later. */
const MARGIN_MS: Millis = 300_000;

/** A null grant means that nobody is signed in. `cluster` is that of the login's result, which may have none. */
export type LoginOutcome =
  | { readonly grant: ParsedGrant | null; readonly cluster?: unknown }
  | { readonly failure: string };

export class GrantRenewal {
  readonly #login: Login;
  readonly #host: Pick<StoreHost, "parts" | "random">;
  readonly #onOutcome: (outcome: LoginOutcome) => void;
  #state: "idle" | "due" | "calling" | "stopped" = "idle";
  #cancelTimer = (): void => undefined;
  #calls = 0;
  #notBefore: Millis = -Infinity;
  #admitted: { readonly grant: string; readonly marginMs: Millis } | undefined;

  constructor(login: Login, host: Pick<StoreHost, "parts" | "random">, onOutcome: (outcome: LoginOutcome) => void) {
    this.#login = login;
    this.#host = host;
    this.#onOutcome = onOutcome;
  }

  get #clock() {
    return this.#host.parts().clock;
  }

  /** Members repeat their decision regularly, which corrects the timer after the device has slept. */
  onAdmitted(grant: string, expiresInMs: Millis): void {
    if (this.#admitted?.grant !== grant) {
      this.#admitted = { grant, marginMs: Math.min(MARGIN_MS, expiresInMs / 2) };
      this.#calls = 0;
    }
    if (this.#state === "idle") this.#after(expiresInMs - this.#admitted.marginMs, () => this.request());
  }

  /** Calls the login as soon as the backoff allows. */
  request(): void {
    if (this.#state !== "idle") return;
    this.#state = "due";
    this.#after(this.#notBefore - this.#clock.now(), () => this.#call());
  }

  /** Calls the login now, and resets a backoff that has grown while the device was offline. */
  requestNow(): void {
    this.#calls = 0;
    this.#notBefore = -Infinity;
    if (this.#state === "due") this.#state = "idle";
    this.request();
  }

  stop(): void {
    this.#state = "stopped";
    this.#cancelTimer();
  }

  #call(): void {
    this.#state = "calling";
    void new Promise<LoginOutcome>((resolve) => {
      this.#after(CALL_TIMEOUT_MS, () => resolve({ failure: `no result within ${CALL_TIMEOUT_MS} ms` }));
      void outcomeOf(this.#login).then(resolve);
    }).then((outcome) => {
      if (this.#state === "stopped") return;
      this.#cancelTimer();
      this.#state = "idle";
      const backoffMs = Math.min(BACKOFF_MAX_MS, BACKOFF_MS * 2 ** this.#calls++);
      // The jitter keeps all users from returning at once after an outage of the application's server.
      this.#notBefore = this.#clock.now() + backoffMs - this.#host.random().below(backoffMs / 2);
      this.#onOutcome(outcome);
    });
  }

  #after(ms: Millis, callback: () => void): void {
    this.#cancelTimer();
    this.#cancelTimer = this.#clock.after(Math.max(0, Math.min(ms, MILLIS_MAX)), callback);
  }
}

export async function outcomeOf(login: Login): Promise<LoginOutcome> {
  try {
    const answer = await login();
    const grant = answer === null ? null : parseGrant(answer);
    if (grant === undefined) return { failure: "the result is not a grant" };
    return { grant, cluster: (answer as { readonly cluster?: unknown } | null)?.cluster };
  } catch (error) {
    return { failure: String(error) };
  }
}
