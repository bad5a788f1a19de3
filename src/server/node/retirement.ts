/**
 * Takes a server out of its cluster permanently (`--leave`). The node's own departure
 * (`core/dynamo/membership/departure.ts`) loses nothing, but would hand the data to whichever tabs are open. So it
 * starts only once another server keeps all data, or its share of it, and the reactions have handled the deletes
 * that have left no tombstone to hand over. Until then this server works as usual, and no wait has a time limit.
 */

import type { Store } from "../../client/api.ts";
import { TabringError } from "../../base/errors.ts";
import { isKeeper, isServer } from "../../core/dynamo/membership/membership.ts";
import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import { isSharded } from "./keeping-notices.ts";

const CHECK_MS = 100;
const PROGRESS_MS = 10_000;

/** Names what only this server can still do, if there is anything. */
type Owed = () => Promise<string | undefined>;

/** Resolves when the node has left, or when the server was stopped before that. Never rejects. */
export function retire(store: Store, owed: Owed, notice: (text: string) => void): Promise<void> {
  return leaveToSuccessor(store, owed, notice).catch((error: unknown) => {
    // Another member has removed this server in the meantime.
    if (error instanceof TabringError && error.code === "departed") return;
    const why = store.status.state === "closed" ? "it was stopped" : String(error);
    notice(`This server has not left its cluster: ${why}. Keep its data folder, and run it with --leave again.`);
  });
}

async function leaveToSuccessor(store: Store, owed: Owed, notice: (text: string) => void): Promise<void> {
  const until = async (isOver: () => boolean | Promise<boolean>, progress: () => string): Promise<void> => {
    for (let dueAt = 0; store.status.state !== "closed" && !(await isOver());) {
      if (performance.now() >= dueAt) {
        notice(progress());
        dueAt = performance.now() + PROGRESS_MS;
      }
      await new Promise((resolve) => setTimeout(resolve, CHECK_MS));
    }
  };
  const hasBegun = () => store.status.state === "leaving";
  // The successor may go away while this server waits for a reaction.
  do {
    await until(
      () => hasBegun() || hasSuccessor(store),
      () => "Before it leaves, this server waits for a link to another server that has --keep and all data.",
    );
    let awaited: string | undefined;
    await until(
      async () => hasBegun() || (awaited = await owed()) === undefined,
      () => `Before it leaves, this server waits for ${awaited}.`,
    );
  } while (store.status.state !== "closed" && !hasBegun() && !hasSuccessor(store));
  let isOver = false;
  const leaving = store.leave().finally(() => (isOver = true));
  await Promise.all([
    leaving,
    until(
      () => isOver,
      () => progressOf(store),
    ),
  ]);
}

function hasSuccessor(store: Store): boolean {
  const partitions = store.status.parameters?.partitions;
  const others = store.nodes().filter((other) => !other.self && isKeeper(other) && other.state === "active");
  // If the servers share the keys, at least N of them remain, so no tab becomes an owner.
  return others.some(({ partitionsHeld }) => partitionsHeld === partitions || isSharded(store));
}

function progressOf(store: Store): string {
  const { partitionsHeld, hintsOwed, members, reachable, tables } = store.status;
  const obstacles = [
    members > reachable ? " Absent members delay this until they return, become dormant or are removed." : "",
    tables?.available === false ? " The tables have no majority, so their votes cannot move; open the voters." : "",
  ];
  const left = `partitions: ${partitionsHeld}, hints: ${hintsOwed}`;
  return `This server is handing over its data (${left}).${obstacles.join("")}`;
}

/**
 * Calls `onDeparted` when another server has left the cluster or was removed. `wasLast` is true if no other server
 * remains.
 */
export function watchServers(store: Store, onDeparted: (server: NodeId, wasLast: boolean) => void): void {
  let before: readonly NodeId[] = [];
  store.on("membership", (nodes) => {
    if (store.status.state === "closed") return;
    const now = nodes.filter((other) => !other.self && isServer(other)).map(({ node }) => node);
    for (const server of before) if (!now.includes(server)) onDeparted(server, now.length === 0);
    before = now;
  });
}
