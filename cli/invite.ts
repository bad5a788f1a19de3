/** `tabring invite`: the link with which a further server joins. A server inside an application prints none. */

import { signalAddressOf } from "../src/server/http/listening.ts";
import { publicAddressOf } from "../src/server/server-options.ts";
import { inviteLink } from "../src/client/open/invite.ts";
import { usageFailure } from "./arguments.ts";
import type { Command } from "./command.ts";
import { CommandFailure } from "./exit-codes.ts";

export const invite: Command = {
  summary: "print the invite link for a further server",
  operands: ["URL"],
  details: `Prints an invite link that leads to URL: the cluster's public address, or the peer address of one of
its servers. The link contains the secret, and gives full access.`,
  flags: {},
  async run(call) {
    const address = publicAddressOf(call.operands[0]);
    if (address === undefined) throw usageFailure("The URL is invalid", "Use one such as https://example.org/");
    const { cluster, secret } = (await call.connect()).invite;
    if (secret === "") throw new CommandFailure("refused", "A guest link cannot invite a server. Use --data FOLDER.");
    const link = inviteLink({ cluster, secret, seeds: [signalAddressOf(address)] }, address).href;
    await (call.isJson ? call.terminal.json({ link }) : call.terminal.lines([link]));
  },
};
