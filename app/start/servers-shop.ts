/**
 * The shop that the server keeps. A server tells its secret to no page, so the first link that it prints,
 * `#/start?cluster=…&secret=…`, brings the invite to the start page. Only that tab remembers it, because the server at
 * this address may have another cluster tomorrow.
 */

import { type Invite, fragmentOf, parseInvite } from "../shared/invite.ts";
import { rememberTabFact, tabFact } from "../shared/tab-facts.ts";

/** Takes the start link's invite out of the address bar. A damaged link stays, and is reported. */
export function takeStartLink(): void {
  const invite = parseInvite(location.hash);
  if (invite === undefined) return;
  rememberTabFact("", "servers-shop", fragmentOf(invite));
  history.replaceState(null, "", "#/");
}

export function serversShop(): Invite | undefined {
  return parseInvite(tabFact("", "servers-shop") ?? "");
}
