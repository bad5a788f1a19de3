/** Notifies the operator when a server that keeps data is missing some of it, and when it has all of it again. */

import type { Store, TableVotes } from "../../client/api.ts";
import { hasDeparted, isKeeper, isServer } from "../../core/dynamo/membership/membership.ts";
import { ringOf } from "../../core/dynamo/ring/ring.ts";
import { briefViewOf } from "./brief-view.ts";

/** Whether more than N servers keep data, so that each has only a share of the keys. */
export function isSharded(store: Store): boolean {
  const view = briefViewOf(store)?.view;
  return view !== undefined && ringOf(view).isSharded;
}

/** Whether the node can serve every key by itself or, if the servers share the keys, every key of its share. */
export function hasAllData(store: Store): boolean {
  const { status } = store;
  const holdsAll =
    status.partitionsHeld === status.parameters?.partitions ||
    (isSharded(store) && status.partitionsOwned > 0 && briefViewOf(store)?.owed === 0);
  return holdsAll && briefViewOf(store)?.unopened === 0;
}

/** Whether the tables, if there are any, would outlast all tabs. */
function onlyServersVote(store: Store): boolean {
  const { tables } = store.status;
  const members = briefViewOf(store)?.view?.members.filter((member) => !hasDeparted(member)) ?? [];
  if (tables === undefined) return members.every((member) => member.acquaintance !== "knows-tables");
  const servers = members.filter(isServer).map(({ node }) => node);
  const voters = [...tables.reached, ...tables.missing];
  return tables.tableVotes === "servers" && voters.every(({ node }) => servers.includes(node));
}

const hasOtherKeeper = (store: Store): boolean => store.nodes().some((node) => !node.self && isKeeper(node));

const WITHOUT_DORMANT =
  "This server has copied the data of the tabs that it reached, but dormant members may have more. " +
  "Open the page on their devices, and leave it open for a minute.";

/** With the rule "servers", the data is complete only when no tab has a vote, so that the tabs can be closed. */
export function noticeKeeping(store: Store, notice: (text: string) => void, rule: TableVotes | undefined): void {
  let complete = "This server has all data now.";
  let last = complete;
  let awaitsVotes = rule === "servers";
  let copiesFromTabs = false;
  store.on("status", ({ state, parameters, partitionsOwned, partitionsHeld, dormant }) => {
    if (parameters === undefined || state === "closed" || state === "leaving") return;
    // A copy also ends when the tabs that had the data become dormant, and the server then holds partitions that may
    // be empty. It cannot tell when a returning tab has sent everything, so it does not announce that later.
    if (copiesFromTabs && dormant > 0 && partitionsHeld === parameters.partitions) complete = WITHOUT_DORMANT;
    copiesFromTabs = partitionsHeld < parameters.partitions && !hasOtherKeeper(store);
    let text = complete;
    if (isSharded(store))
      text =
        `This server has its share of the data now. Each key is on ${parameters.n} of the servers, ` +
        "so a snapshot of one server is partial.";
    if (partitionsOwned < parameters.partitions && !isSharded(store))
      text = "This server does not get its full share of the data until every member runs this version of Tabring.";
    else if (!hasAllData(store))
      text = "This server does not have all data yet. Open the tabs that have it, and leave them open.";
    // Only a change of the rule is reported. Votes that pass through tabs at other times return by themselves.
    else if (awaitsVotes && !onlyServersVote(store))
      text = "The votes for the tables have not all moved to servers yet. Leave the tabs that have them open.";
    else awaitsVotes = false;
    if (text !== last) notice((last = text));
  });
}
