/** The invite links that the command and the Vite plugin print. */

import { inviteLink } from "../client/open/invite.ts";
import { signalAddressOf } from "./http/listening.ts";
import type { TabringServer } from "./store-server.ts";

/** Returns an invite link to `page` at `address`. The link uses the same address for signaling. */
export function linkAt(address: URL, page: string, invite: TabringServer["invite"]): string {
  const seeds = invite.seeds.with(0, signalAddressOf(address.href));
  return inviteLink({ ...invite, seeds }, new URL(page, address)).href;
}

/** `page` is relative to the server's address, such as "./" or "#/shop". */
export function inviteLines(
  { address, network, invite }: Pick<TabringServer, "address" | "network" | "invite">,
  page: string,
): string[] {
  const lines = [`Invite: ${linkAt(address, page, invite)}`];
  for (const at of network) {
    // A page can be a full member only if it is served over HTTPS or from localhost.
    const light = at.protocol === "http:";
    const href = linkAt(at, page, { ...invite, light });
    if (light) lines.push(`Invite for phones, which keep nothing for others: ${href}`);
    else if (at.href !== address.href) lines.push(`Invite for phones: ${href}`);
  }
  return lines;
}
