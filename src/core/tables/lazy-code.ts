/** Code that the host loads only for the tables that need it. The core has no promises, so it polls for the result. */

export const CODE_POLL_MS = 20;

export class LazyCode<Code> {
  code: Code | undefined;
  /** The number of attempts to load that have failed. */
  failures = 0;
  #state: "idle" | "wanted" | "loading" = "idle";

  /** Returns the code, or else asks the host for it. */
  request(): Code | undefined {
    if (this.code === undefined && this.#state === "idle") this.#state = "wanted";
    return this.code;
  }

  /** The host calls this after each step. If it returns true, the host loads the code and calls `endLoading`. */
  beginLoading(): boolean {
    if (this.#state !== "wanted") return false;
    this.#state = "loading";
    return true;
  }

  /** `code` is undefined after a failure, and the next request then asks again. */
  endLoading(code: Code | undefined): void {
    this.code = code;
    this.#state = "idle";
    if (code === undefined) this.failures++;
  }
}
