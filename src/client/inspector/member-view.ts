/** The tab "Members": the members as this node sees them, and the guests that are connected to it. */

import type { GuestInfo, NodeInfo, Store } from "../api.ts";
import { badge, disclosure, element, facts, hint, named, setText, timeOf } from "./elements.ts";
import { internalsOf, pageOf, shortId } from "./inspected-store.ts";
import { PagedList, type View } from "./paged-list.ts";

const WHOLE = " This node also keeps an extra copy of every key that it does not own, which counts in no quorum.";

export function memberView(store: Store, closed: AbortSignal): View {
  const summary = hint();
  const list = new PagedList<NodeInfo | GuestInfo, number>(
    {
      label: "Members",
      empty: `This ${store.status.guest ? "guest" : "node"} has not met a member yet.`,
      read: (from) => pageOf([...store.nodes(), ...(store.status.role === "member" ? store.guests() : [])], from),
      identify: (entry) => [entry.node, "person" in entry ? entry : [entry.label, marksOf(entry), factsOf(entry)]],
      draw: (entry) => ("person" in entry ? drawGuest(entry) : drawMember(entry)),
    },
    closed,
  );
  const poll = (): void => {
    const { members, reachable, dormant, parameters } = store.status;
    const quorums = parameters ? ` N = ${parameters.n}, R = ${parameters.r}, W = ${parameters.w}.` : "";
    const counts = `Members with data: ${members}, of which ${reachable} reachable. Dormant: ${dormant}.`;
    setText(summary, counts + quorums + (internalsOf(store)[0].driver().status()?.copies?.isWhole ? WHOLE : ""));
    list.reload();
  };
  const limits = hint("Light clients are not listed. A member also lists the guests that are connected to it.");
  return { element: element("div", {}, summary, list.element, limits), refresh: poll, poll };
}

function marksOf({ self, state, reachability, slow, hidden }: NodeInfo): (readonly [string, "plain" | "warning"])[] {
  return [
    [state, state === "active" ? "plain" : "warning"],
    ...(self ? [["this node", "plain"] as const] : []),
    ...(reachability === "suspect" ? [["suspect", "warning"] as const] : []),
    ...(slow ? [["slow", "warning"] as const] : []),
    ...(hidden ? [["background tab", "plain"] as const] : []),
  ];
}

function factsOf(member: NodeInfo) {
  const { node, zone, link, self, capacity, tokens, partitionsHeld, hintsOwed, protocol, lastContact } = member;
  return {
    Node: node,
    Zone: zone,
    Link: !self && (link ?? "none"),
    "Last contact": member.reachability !== "up" && lastContact !== undefined && timeOf(lastContact),
    Capacity: `${capacity}`,
    Tokens: `${tokens}`,
    "Partitions held": `${partitionsHeld}`,
    "Hints owed": `${hintsOwed}`,
    Protocol: `${protocol}`,
  };
}

function drawMember(member: NodeInfo): HTMLElement {
  const { node, label } = member;
  const marks = marksOf(member).map(([text, tone]) => badge(text, tone));
  return disclosure([named(shortId(node)), label && named(label), ...marks], () => [
    facts({ ...factsOf(member), Zone: named(member.zone) }),
  ]);
}

function drawGuest({ node, person, role, scopes, grant }: GuestInfo): HTMLElement {
  return disclosure([named(shortId(person)), badge("guest"), named(role)], () => [
    facts({ Node: node, Person: person, Grant: grant, Scopes: scopes.length > 0 && named(scopes.join(", ")) }),
  ]);
}
