/** Supplies the secret for the addresses of a teacher's pages, which omit it because the class sees the address bar. */

import { type Invite, type ProjectedPlace, fragmentOf, parseInvite } from "../shared/invite.ts";
import { rememberTabFact, tabFact } from "../shared/remembered.ts";
import { taughtClasses } from "./taught.ts";

export class TeacherSecrets {
  /** The last cluster that was opened or looked up. It also serves a browser whose storage is blocked. */
  #last: { readonly cluster: string; readonly invite: Invite | undefined } | undefined = $state.raw();

  /** Keeps the secret in this tab, even through an immediate reload. Returns the fragment without the secret. */
  conceal(invite: Invite): string {
    this.#last = { cluster: invite.cluster, invite };
    rememberTabFact(invite.cluster, "teacher", fragmentOf({ ...invite, projected: false }));
    return fragmentOf({ ...invite, projected: true });
  }

  /** Undefined if this browser does not have the secret, or `load` has not found it yet. */
  inviteAt(place: ProjectedPlace): Invite | undefined {
    const loaded = this.hasLoaded(place) ? this.#last?.invite : undefined;
    const known = loaded ?? parseInvite(tabFact(place.cluster, "teacher") ?? "");
    return known && { ...place, secret: known.secret, sameBrowser: known.sameBrowser === true, projected: true };
  }

  hasLoaded({ cluster }: ProjectedPlace): boolean {
    return this.#last?.cluster === cluster;
  }

  async load({ cluster }: ProjectedPlace): Promise<void> {
    const before = this.#last;
    const invite = (await taughtClasses()).find((one) => one.invite.cluster === cluster)?.invite;
    if (this.#last === before) this.#last = { cluster, invite };
  }

  forget(): void {
    this.#last = undefined;
  }
}
