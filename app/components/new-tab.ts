import { type Invite, fragmentOf, guestInvite } from "../shared/invite.ts";

/** The fragment that opens the same shop in another tab of this browser. A projected page keeps its secret hidden. */
export function newTabFragment(invite: Invite): string {
  if (invite.grant !== undefined) return fragmentOf(guestInvite(invite, invite.grant));
  if (invite.projected === true) return fragmentOf(invite);
  return fragmentOf({ cluster: invite.cluster, secret: invite.secret, sameBrowser: invite.sameBrowser === true });
}
