/** The first steps of a server with an empty disk: joining through a load balancer, and replacing a lost server. */

import { setTimeout as sleep } from "node:timers/promises";
import type { Store } from "../../client/api.ts";
import { isGone, isServer } from "../../core/dynamo/membership/membership.ts";
import { briefViewOf } from "./brief-view.ts";
import type { ClusterRooms } from "../../../signaling/seed/cluster-rooms.ts";
import { messageOf } from "../storage/private-files.ts";
import type { SeedTransport } from "../../../signaling/seed/seed-transport.ts";

const CHECK_MS = 250;
const CHECKS_PER_ATTEMPT = 12;

const pause = () => sleep(CHECK_MS, undefined, { ref: false });

/** The balancer may choose this very server or another new one, so the server dials until it has met a member. */
export async function joinThroughBalancer(store: Store, rooms: ClusterRooms, address: string): Promise<void> {
  const isWaiting = () => store.status.state === "waiting";
  while (isWaiting()) {
    rooms.visit(address);
    for (let left = CHECKS_PER_ATTEMPT; left > 0 && isWaiting(); left--) await pause();
    rooms.leave(address);
  }
}

/** Removes the server whose id starts with `id`, as soon as that is safe. Never rejects. */
export async function replaceServer(
  store: Store,
  transport: SeedTransport,
  id: string,
  notice: (text: string) => void,
): Promise<void> {
  for (let reported: string | undefined; store.status.state !== "closed"; await pause()) {
    const members = briefViewOf(store)?.view?.members;
    if (members === undefined || store.status.state === "waiting") continue;
    const [lost, ...more] = members.filter(({ node }) => node.startsWith(id));
    if (lost !== undefined && more.length === 0 && isGone(lost)) return;
    const refuse = (why: string) => notice(`Server ${id} was not replaced: ${why}. "tabring status" lists the ids.`);
    if (lost === undefined || more.length > 0 || !isServer(lost) || lost.node === store.status.node)
      return refuse("that is not the id of exactly one other server");
    // This server has only just started, so it may lack a link to a server that the others reach.
    const reached = [...transport.serverNews.values()].flatMap(({ servers }) => servers);
    if (reached.some(({ node }) => node === lost.node)) return refuse("it is still running");
    const hasOthers = store.nodes().some((other) => isServer(other) && !other.self && other.node !== lost.node);
    if (hasOthers && reached.length === 0) continue;
    try {
      await store.remove(lost.node);
      return notice(`Server ${id} has been removed, and this server takes its place.`);
    } catch (error) {
      if (reported === undefined) notice((reported = `Server ${id} cannot be removed yet. ${messageOf(error)}`));
    }
  }
}
