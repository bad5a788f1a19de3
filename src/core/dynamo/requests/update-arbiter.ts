/** Lets a cluster's only keeping server order the updates of clients that reach it only through a tab. */

import { isKeeper, remainingMembers } from "../membership/membership.ts";
import type { Environment } from "../protocol/environment.ts";
import type { NodeId } from "../protocol/identifiers.ts";
import type { ClientWrite } from "../protocol/message.ts";

/** The node that should coordinate this write in place of this one. Two coordinators could each accept an update. */
export function arbiterFor(env: Environment, write: ClientWrite): NodeId | undefined {
  if (write.spared === undefined || env.ring === undefined) return undefined;
  const [server, second] = remainingMembers(env.ring.view).flatMap((member) => (isKeeper(member) ? member.node : []));
  return server !== undefined && second === undefined && server !== env.self && env.reachable(server)
    ? server
    : undefined;
}
