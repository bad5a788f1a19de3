/**
 * Decides whether an outbox entry may leave, and by which route. Both functions are pure: `cluster-contact.ts` gathers
 * the facts, and `sender.ts` acts on the decision. A device is a zone, which by default is one browser profile.
 */

import type { Millis } from "../../core/dynamo/protocol/identifiers.ts";

/**
 * Links go and return one by one, and a reloading tab is briefly absent, so a new situation is trusted only this late.
 */
export const SETTLING_MS: Millis = 5_000;

/**
 * The device's contact with the rest of its cluster.
 *
 * - "unlinked": no node would receive a request, not even this one.
 * - "only-device": the cluster has no other device, so this one's tabs acknowledge each other.
 * - "offline": no other device is reachable, although some may be running and writing.
 * - "alone": no other device is reachable, and the signaling server says that they have all closed.
 * - "settling": other devices are reachable, and the link to the keeping server may be about to follow.
 * - "returning": the device has just reached another one, and still lacks links to some that are running.
 * - "relayed": a light client reaches tabs, but not the cluster's only keeping server.
 * - "peers": other devices are reachable, and none of them is a keeping server.
 * - "server": a keeping server is reachable.
 */
export type Contact =
  | "unlinked"
  | "only-device"
  | "offline"
  | "alone"
  | "settling"
  | "returning"
  | "relayed"
  | "peers"
  | "server";

export interface ContactFacts {
  readonly isLight: boolean;
  /** The most distant kind of reachable node that stores data. */
  readonly reaches: "nothing" | "own-device" | "other-device" | "server";
  /** The number of keeping servers in the cluster, reachable or not. */
  readonly servers: number;
  /** Whether the cluster has another device that has not left for good. */
  readonly hasPartners: boolean;
  /** Whether the signaling server lists a member of another device that this node does not reach. */
  readonly lacksLinks: boolean;
  /** How long the signaling server has answered, and has listed no other device. */
  readonly desertedMs: Millis;
  /** How long this node has reached another device. */
  readonly linkedMs: Millis;
  /** How long the number of reachable nodes has been the same. */
  readonly steadyMs: Millis;
}

export function contactOf(facts: ContactFacts): Contact {
  const { isLight, reaches, servers } = facts;
  if (reaches === "nothing") return "unlinked";
  if (reaches === "server") return "server";
  if (reaches === "own-device") {
    if (!facts.hasPartners) return "only-device";
    // A keeping server does not close like a tab. It may be serving others behind a partition.
    return servers === 0 && facts.desertedMs >= SETTLING_MS ? "alone" : "offline";
  }
  // A light client does not link to every member, so it has no links to wait for.
  if (isLight) return servers === 1 ? "relayed" : "peers";
  if (servers > 0 && facts.steadyMs < SETTLING_MS) return "settling";
  return facts.lacksLinks && facts.linkedMs < SETTLING_MS ? "returning" : "peers";
}

/**
 * What an entry stands to lose if it leaves too early.
 *
 * - "write": nothing, because its value is right whatever others have written.
 * - "perishable": a write that this device's replicas would set aside if the cluster forgot before they reconnect.
 * - "guess": its key has to be read first; see `stale-rows.ts`.
 * - "update": its function, which cannot run again once any node has accepted its result.
 * - "late-update": the same, after its call has resolved. The device may have missed many writes since.
 * - "stored": a node has it, and it only lacks acknowledgements.
 * - "spread": several devices have it, and it only lacks a keeping server.
 */
export type EntryKind = "write" | "perishable" | "guess" | "update" | "late-update" | "stored" | "spread";

/**
 * - "wait": the entry stays in the outbox until the contact changes.
 * - "any-node": any node may store it, including this one.
 * - "own-device": this device accepts the update, which then ranks below those that several devices have accepted.
 * - "other-device": only another device may accept the update.
 * - "read-all": the same, after a read of all reachable replicas, because two of them may both have been away.
 * - "read-peers": the same, after a read has shown that the tab at the other end is not isolated.
 */
export type Departure = "wait" | "any-node" | "own-device" | "other-device" | "read-all" | "read-peers";

export function departureOf(contact: Contact, kind: EntryKind): Departure {
  if (contact === "unlinked" || kind === "perishable") return "wait";
  if (kind === "spread") return contact === "server" ? "any-node" : "wait";
  if (contact === "only-device" || kind === "write") return "any-node";
  if (contact === "offline") return "wait";
  if (kind === "guess") return "any-node";
  if (kind === "stored") return contact === "alone" ? "wait" : "any-node";
  switch (contact) {
    case "alone":
      return "own-device";
    case "settling":
      return "wait";
    case "returning":
      return kind === "update" ? "read-all" : "wait";
    case "relayed":
      return "read-peers";
    case "peers":
      return kind === "update" ? "other-device" : "read-all";
    case "server":
      return "other-device";
  }
}
