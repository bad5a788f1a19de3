/** The teacher's control over who is in the class: the class link, the students' role, and the removal of students. */

import type { Store } from "../../src/client/api.ts";
import { type AccessCalls, accessCallsOf } from "../../src/client/bindings/access-relay.ts";
import { PUPIL, pupilRole } from "../shared/roles.ts";
import { DAY_MS, GuestLink } from "../state/guest-link.svelte.ts";
import { Rereader } from "../state/rereader.ts";
import { type ClassBuckets, type ClassNow, NOTHING_ON, classBuckets, latestNow } from "./class-record.ts";

const CLASS_GRANT = { role: PUPIL, expiresMs: 365 * DAY_MS };

export class ClassAccess {
  readonly link: GuestLink;
  readonly #access: AccessCalls;
  readonly #buckets: ClassBuckets;
  /** The class state for which this page last set the students' role. */
  #applied: ClassNow | undefined = $state.raw();

  /** Why the role or the link could not be updated. The page keeps trying. */
  fault: unknown = $state.raw();
  /** Why the teacher's last action failed. */
  failure: unknown = $state.raw();
  isBusy = $state(false);
  /** The number of members that did not confirm the teacher's last action. */
  unconfirmed = $state(0);

  constructor(store: Store, signal: AbortSignal) {
    this.link = new GuestLink(store, "class", signal);
    this.#access = accessCallsOf(store);
    this.#buckets = classBuckets(store);
    const rereader = new Rereader();
    const stop = this.#buckets.now.live("now").subscribe(rereader.wake);
    void rereader.run(store, signal, () => this.#update()).then(stop);
  }

  /** Whether members refuse changes to answers. */
  get isLocked(): boolean {
    return this.#applied?.frozen === true;
  }

  /** Students who have joined stay in the class, and can come back by the same link. */
  closeLink(): Promise<void> {
    return this.#attempt(async () => {
      this.unconfirmed = await this.link.end({ keepGuests: true });
    });
  }

  /** A revocation is permanent, so reopening the class issues a new link. */
  openLink(): Promise<void> {
    return this.#attempt(() => this.link.ensure(CLASS_GRANT));
  }

  remove(person: string): Promise<void> {
    return this.#attempt(async () => {
      this.unconfirmed = (await this.#access.revoke({ person })).unconfirmed.length;
      await this.#buckets.removed.update("removed", (known = []) => [...new Set([...known, person])]);
    });
  }

  /**
   * Derives the role from the stored class state. The two therefore converge even if a page closed between changing one
   * and the other, or has acted on a stale state.
   */
  async #update(): Promise<boolean> {
    try {
      const { value = NOTHING_ON } = await this.#buckets.now.get("now");
      const now = latestNow([this.#applied ?? value, value]);
      if (now.n !== this.#applied?.n || now.frozen !== this.#applied.frozen)
        await this.#access.setRole(PUPIL, pupilRole(now.frozen));
      this.#applied = now;
      if (!this.isBusy) await this.link.ensure(CLASS_GRANT, { unlessEnded: true });
      this.fault = undefined;
    } catch (error) {
      this.fault = error;
    }
    return this.fault === undefined;
  }

  async #attempt(action: () => Promise<void>): Promise<void> {
    this.isBusy = true;
    this.failure = undefined;
    this.unconfirmed = 0;
    await action().catch((error: unknown) => (this.failure = error));
    this.isBusy = false;
  }
}
