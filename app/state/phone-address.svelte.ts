/** The address at which other devices can open this page. On localhost, it has to be requested from the server. */

import { type Invite, fragmentOf, linkOf } from "../shared/invite.ts";
import { addressesForPhones } from "../shared/server.ts";

export class PhoneAddress {
  /** Candidate addresses, most likely first; undefined until the server has been asked. */
  all: readonly string[] | undefined = $state.raw();
  chosen: string | undefined = $state();

  /** Asks again, because the Wi-Fi network may have changed. Keeps the last result if the server does not respond. */
  async ask(): Promise<void> {
    const all = await addressesForPhones();
    if (all.length === 0 && this.all !== undefined) return;
    this.all = all;
    if (!all.some((address) => address === this.chosen)) this.chosen = all[0];
  }

  /** The invite link for phones. Falls back to this page's own address if there is none that phones can reach. */
  linkOf(invite: Invite): string {
    return this.chosen === undefined ? linkOf(invite) : this.chosen + fragmentOf(invite);
  }
}
