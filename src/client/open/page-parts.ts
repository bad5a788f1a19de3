/** The parts that the stores of a page build in the same way, whatever their role. */

import { cutKeeperOf } from "../../host/driver/cut-keeper.ts";
import type { Invite, OpenStoreOptions } from "../api.ts";
import type { Identity } from "../../host/browser/identity.ts";
import { LateTransport } from "../../host/browser/late-transport.ts";
import { pageClock } from "../../host/browser/page-clock.ts";
import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import { random } from "../store/access/secret.ts";

export function inviteOf({ cluster, secret, seeds, seal }: OpenStoreOptions): Invite {
  return { cluster, secret, seeds, ...(seal && { seal }) };
}

export function transportOf(
  self: NodeId,
  options: OpenStoreOptions,
  secret: Uint8Array,
  nodeKey?: Identity["nodeKey"],
): LateTransport {
  const { cluster, seeds, iceServers } = options;
  const links = { seeds: [...seeds], iceServers, announcesCuts: cutKeeperOf(options) !== undefined };
  return new LateTransport({ self, cluster, secret, nodeKey, ...links, random, clock: pageClock });
}
