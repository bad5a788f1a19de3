/** The address of this page for other devices. The server knows it if this page came from localhost. */

import { type Invite, fragmentOf, linkOf } from "../shared/invite.ts";
import { addressesForPhones } from "../shared/server.ts";

export class PhoneAddress {
  /** The likeliest first; undefined until the server was asked. */
  all: readonly string[] | undefined = $state.raw();
  chosen: string | undefined = $state();

  /** The wifi may have changed since the last time. While the server is silent, its last answer holds. */
  async ask(): Promise<void> {
    const all = await addressesForPhones();
    if (all.length === 0 && this.all !== undefined) return;
    this.all = all;
    if (!all.some((address) => address === this.chosen)) this.chosen = all[0];
  }

  /** Leads to this page if phones cannot reach it. */
  linkOf(invite: Invite): string {
    return this.chosen === undefined ? linkOf(invite) : this.chosen + fragmentOf(invite);
  }
}
