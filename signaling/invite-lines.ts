/** The invite links that the command and the Vite plugin print. */

import { inviteLink } from "../src/invite.ts";
import type { TabringServer } from "./store-server.ts";

/** `page` is the path of the page, such as "/" or "/#/shop". */
export function inviteLines(
  { address, network, invite }: Pick<TabringServer, "address" | "network" | "invite">,
  page: string,
): string[] {
  const lines = [`Invite: ${inviteLink(invite, new URL(page, address)).href}`];
  for (const at of network) {
    // Browsers let a page be a node only if it comes by https:// or from localhost.
    const light = at.protocol === "http:";
    const { href } = inviteLink({ ...invite, light }, new URL(page, at));
    if (light) lines.push(`Invite for phones, which keep nothing for others: ${href}`);
    else if (at.href !== address.href) lines.push(`Invite for phones: ${href}`);
  }
  return lines;
}
