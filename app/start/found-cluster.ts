/** Creates the invite of a new cluster, and marks this tab as the one that bootstraps it. */

import { type Invite, newInvite } from "../shared/invite.ts";
import { rememberTabFact } from "../shared/remembered.ts";

export function foundCluster(place: Pick<Invite, "sameBrowser" | "class">): Invite {
  const invite = { ...newInvite(), ...place };
  rememberTabFact(invite.cluster, "founding", "yes");
  return invite;
}
