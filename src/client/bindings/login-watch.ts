/**
 * Finds out whether the user has changed, for React's provider. An application renders again when its user changes,
 * but its login is often the same function, or a new one at every render. So only calling the login can tell.
 *
 * Limits: one call at a time, and after BURST calls one per second.
 */

import type { Login, Store } from "../api.ts";
import { TokenBucket } from "../../base/token-bucket.ts";
import { WATCHED_LOGIN } from "../store/access/page-logins.ts";
import type { GuestHost, LoginAnswer } from "../store/access/guest-host.ts";
import { extensionHost } from "../store/extension-host.ts";

const BURST = 5;
const POLL_MS = 100;
const CALL_TIMEOUT_MS = 30_000;

const poll = () => new Promise<void>((resolve) => setTimeout(resolve, POLL_MS));

export class LoginWatch {
  /** The outcome of the last call. */
  last: "somebody" | "nobody" | "failed" | undefined;
  readonly #login: Login;
  readonly #followsOthers: boolean;
  #guest: GuestHost | undefined;
  readonly #reopen: () => void;
  readonly #calls = new TokenBucket(1, BURST, performance.now());
  #last = Promise.resolve();
  #isDue = false;
  /** After `signOut`, the login names the same user until the application has ended its session too. */
  #hasSessionEnded = false;

  /** `reopen` is called when somebody signs in after nobody was, and with `followsOthers` when the user changes. */
  constructor(login: Login, followsOthers: boolean, reopen: () => void) {
    this.#login = login;
    this.#followsOthers = followsOthers;
    this.#reopen = reopen;
    Object.assign(this.call, { [WATCHED_LOGIN]: true });
  }

  /** The login to open the store with. */
  readonly call: Login = async () => {
    try {
      const result = await this.#login();
      this.last = result === null ? "nobody" : "somebody";
      return result;
    } catch (error) {
      this.last = "failed";
      throw error;
    }
  };

  watch(store: Store): void {
    this.#guest = extensionHost(store, "TabringProvider").guest();
  }

  /** The store's writes wait for the answer. */
  ask(): void {
    if (this.#isDue) return;
    this.#isDue = true;
    this.#last = this.#last.then(() => this.#call());
    this.#guest?.doubt?.until(this.#last);
  }

  async #call(): Promise<void> {
    while (!this.#calls.tryTake(1, performance.now())) await poll();
    this.#isDue = false;
    const answer = await new Promise<LoginAnswer>((resolve) => {
      const timer = setTimeout(resolve, CALL_TIMEOUT_MS, "unknown");
      void this.#answer()
        .then(resolve)
        .finally(() => clearTimeout(timer));
    });
    const isOther = answer === "other" && (this.#followsOthers || this.#guest === undefined);
    if (isOther || (answer === "same" && this.#hasSessionEnded)) this.#reopen();
    this.#hasSessionEnded ||= answer === "nobody";
  }

  async #answer(): Promise<LoginAnswer> {
    if (this.#guest !== undefined) return this.#guest.checkLogin(this.#login);
    try {
      return (await this.#login()) === null ? "nobody" : "other";
    } catch {
      return "unknown";
    }
  }
}
