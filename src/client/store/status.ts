/** Builds a store's status and its list of nodes, as plain data with human-readable explanations. */

import type { NodeInfo, StoreEvents, StoreStatus } from "../api.ts";
import { forgetAfterMsOf } from "../../core/dynamo/horizon/settings.ts";
import { defaultConfig } from "../../core/dynamo/protocol/config.ts";
import type { Note } from "../../core/dynamo/protocol/note.ts";
import type { Millis, NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import { perSecondOf } from "../../core/dynamo/load/load.ts";
import {
  type Member,
  NOBODY,
  type View,
  hasDeparted,
  holds,
  isDormant,
  memberOf,
} from "../../core/dynamo/membership/membership.ts";
import type { NodeStatus } from "../../core/node.ts";
import { ringOf, tokenCounts } from "../../core/dynamo/ring/ring.ts";
import { PROTOCOL_VERSION } from "../../core/dynamo/protocol/protocol-versions.ts";
import { jumpMessage } from "../../host/driver/clock-messages.ts";
import type { Contact } from "../offline/departure.ts";
import type { StoreParts } from "./parts.ts";

/** The trace events after which the status may have changed. */
const STATUS_NOTES: ReadonlySet<Note["what"]> = new Set([
  "phase",
  "view",
  "peer-up",
  "peer-suspect",
  "peer-gray",
  "peer-down",
  "member-live",
  "member-absent",
  "peer-slow",
  "peer-prompt",
  "admission",
  "hint-kept",
  "hint-delivered",
  "membership-changed",
  "grace-over",
  "tombstone-reaped",
  "reap-blocked",
  "partition-held",
  "partition-dropped",
  "copies",
  "in-step",
  "storage-failed",
  "view-stale",
  "view-refreshed",
]);

export function changesStatus(note: Note): boolean {
  return STATUS_NOTES.has(note.what);
}

/** Converts a trace event to a `warning` event. Returns undefined if the trace event is not a warning. */
export function warningOf(note: Note): StoreEvents["warning"] | undefined {
  if (note.what === "many-siblings") return { kind: note.what, key: note.key, count: note.siblings };
  if (note.what === "long-clock") return { kind: note.what, key: note.key, count: note.entries };
  if (note.what === "too-many-neighbours") return { kind: note.what, key: "", count: note.count };
  if (note.what === "unfenced" && note.setAside > 0) return { kind: "set-aside", key: "", count: note.setAside };
  if (note.what === "clocks-differ") return { kind: note.what, key: note.key, count: note.byMs };
  if (
    note.what === "table" &&
    (note.change === "left-behind" || note.change === "doubtful" || note.change === "diverged")
  )
    return { kind: note.change, key: note.era, count: 1 };
  if (note.what === "table" && (note.change === "copies-differ" || note.change === "disk-repaired"))
    return { kind: note.change, key: note.era, count: 1 };
  return undefined;
}

function stateOf(view: View, member: Member, isUp: boolean): NodeInfo["state"] {
  if (member.departure !== undefined) return isDormant(member) ? "dormant" : "leaving";
  if (!isUp) return "absent";
  const ring = ringOf(view);
  return view.claims.some((_, p) => !holds(member, p) && ring.owns(member.node, p)) ? "joining" : "active";
}

/** `wall` is the current wall-clock time. */
export function nodesOf(node: NodeStatus, linkOf: (peer: NodeId) => NodeInfo["link"], wall: Millis): NodeInfo[] {
  const { view } = node;
  if (view === undefined) return [];
  const tokens = tokenCounts(view);
  const peers = new Map(node.peers.map((peer) => [peer.node, peer]));
  const hints = new Map(node.hints.map((hint) => [hint.target, hint.count]));
  const levels = new Map(node.loads.map((load) => [load.node, load.level]));
  const lastContactOf = (member: Member): Millis | undefined => {
    if (isDormant(member)) return member.departure?.at;
    const heardMsAgo = member.node === node.id ? 0 : peers.get(member.node)?.heardMsAgo;
    return heardMsAgo === undefined ? undefined : Math.round(wall - heardMsAgo);
  };
  return view.members
    .filter((member) => !hasDeparted(member) && member.node !== NOBODY)
    .map((member) => ({
      node: member.node,
      self: member.node === node.id,
      label: member.profile?.label,
      state: stateOf(view, member, member.node === node.id || peers.get(member.node)?.reachability === "up"),
      lastContact: lastContactOf(member),
      capacity: member.capacity,
      zone: member.zone,
      isServer: member.isServer,
      hidden: member.hidden,
      protocol: PROTOCOL_VERSION,
      leaving: member.departure?.standing === "leaving",
      reachability: member.node === node.id ? "up" : (peers.get(member.node)?.reachability ?? "down"),
      slow: peers.get(member.node)?.slow ?? false,
      slowByMost: node.slowByMost.includes(member.node),
      servedPerSecond: perSecondOf(levels.get(member.node) ?? 0, defaultConfig.loadFromPerSecond),
      link: linkOf(member.node),
      tokens: tokens.get(member.node) ?? 0,
      partitionsHeld: isDormant(member) ? 0 : view.claims.reduce((sum, _, p) => sum + (holds(member, p) ? 1 : 0), 0),
      hintsOwed: hints.get(member.node) ?? 0,
    }));
}

/** Why a store is closed, and what happened to the data on its disk. */
export interface Closure {
  readonly why: string;
  /** "signed-out" means that the store's person has gone, so that its live values are emptied. */
  readonly data: "kept" | "given" | "lost" | "signed-out";
}

const DATA_MESSAGES: Readonly<Record<Closure["data"], string>> = {
  kept: "Its data is kept.",
  given: "Other nodes hold all its data; its local copies were deleted.",
  lost: "Its local copies of the data are lost; the copies on other nodes are safe.",
  "signed-out": "Its replica is kept.",
};

const OUTDATED = "This page or program is outdated. Reload or upgrade it; saved changes are kept.";

const NOT_JOINED = "This node has not reached a member of its cluster yet, and ";

const OTHER_DEVICES: Readonly<Partial<Record<Contact, StoreStatus["otherDevices"]>>> = {
  unlinked: "unreachable",
  offline: "unreachable",
  alone: "closed",
  "only-device": "none",
};

const WHERE_WRITES_ARE: Readonly<Partial<Record<Contact, string>>> = {
  offline: "New writes are saved on this device only, until it reaches another.",
  alone: "The other devices have closed, so new writes are saved on this device only.",
};

const MAILBOX_MESSAGES: Readonly<Record<string, string>> = {
  full: "The server's mailbox has no room for this cluster, so writes reach only the devices that are open.",
  deleted: "A member has deleted this cluster from the server's mailbox.",
};

export function statusOf(
  node: NodeStatus | undefined,
  parts: StoreParts,
  closure: Closure | undefined,
  refusal: Error | undefined,
  faults: StoreStatus["faults"],
  diskRefusal: string | undefined,
  tables?: StoreStatus["tables"],
  contact: Contact = "unlinked",
  expectedLinks: ReadonlySet<NodeId> = new Set(),
  mailbox?: StoreStatus["mailbox"],
): StoreStatus {
  const view = node?.view;
  const known = node === undefined ? [] : nodesOf(node, () => undefined, 0);
  const nodes = known.filter((info) => info.state !== "dormant");
  const dormant = known.length - nodes.length;
  const keepers = nodes.filter((info) => info.capacity > 0);
  const reachable = keepers.filter((info) => info.reachability === "up").length;
  const self = nodes.find((info) => info.self);
  const owed = node?.owed ?? 0;
  const isLight = parts.light === true;
  const others = keepers.filter((info) => !info.self);
  const isAlone = !others.some((info) => info.reachability === "up");
  // A suspect member is linked, and usually only busy. If it stays silent, the failure detector soon calls it down.
  const late = others.filter((info) => info.reachability === "suspect").length;
  const connecting =
    isLight || faults.includes("cut")
      ? 0
      : others.filter((info) => info.reachability === "down" && expectedLinks.has(info.node)).length;
  const missing = keepers.length - reachable - late - connecting;

  const stateWithReason = (): [StoreStatus["state"], string] => {
    if (closure !== undefined)
      return ["closed", `This node is stopped: ${closure.why}.${isLight ? "" : ` ${DATA_MESSAGES[closure.data]}`}`];
    if (node === undefined || node.phase === "starting")
      return ["starting", isLight ? "Starting." : "Opening this node's storage."];
    if (node.departure !== undefined) return ["leaving", departureMessage(node.departure, keepers.length - reachable)];
    if ((isLight ? view : self) === undefined)
      return [
        "waiting",
        refusal?.message ??
          NOT_JOINED + (parts.device ? "uses its cache meanwhile." : "cannot serve requests until it does."),
      ];
    if (owed > 0 && isAlone)
      return ["joining", `This node has ${count(owed, "partition")} to copy, and is waiting for a reachable node.`];
    if (owed > 0) return ["joining", `Copying ${count(owed, "partition")} to this node.`];
    if (keepers.length === 0)
      return ["alone", dormant > 0 ? "No node that holds data is online." : "No node of this cluster keeps data yet."];
    if (connecting > 0 && (missing === 0 || isAlone))
      return ["joining", `This node is connecting to ${count(connecting, "other node")}.`];
    if (isAlone && others.length > 0) {
      if (isLight) return ["alone", `None of ${count(others.length, "node")} is reachable from this light client.`];
      const isOne = others.length === 1;
      return [
        "alone",
        isOne ? "The other node is unreachable." : `None of the ${others.length} other nodes is reachable.`,
      ];
    }
    // An offline device soon declares the others dormant, which must not make it look online.
    if (contact === "offline" || (contact === "alone" && reachable < keepers.length))
      return ["alone", "No node on another device is reachable."];
    if (missing > 0 || late > 0) return ["degraded", `${reachable} of ${count(keepers.length, "node")} are reachable.`];
    // A member that has just joined or returned holds its partitions before it may answer reads of them.
    if (node.phase === "joining")
      return ["joining", "This node is comparing its data with other replicas before it serves reads."];
    if (isLight && keepers.length === 1) return ["online", "The cluster's one member is reachable."];
    return [
      "online",
      keepers.length === 1 ? "This is the only node in the cluster." : `All ${keepers.length} nodes are reachable.`,
    ];
  };
  let [state, reason] = stateWithReason();
  const lacksMembers = state === "degraded" || state === "alone";
  const isOnlySlow = lacksMembers && late > 0 && missing === 0 && !isLight && contact !== "offline";
  if (isOnlySlow) reason += ` ${count(late, "node")} ${late === 1 ? "is" : "are"} linked, but slow to answer.`;
  if (dormant > 0 && state !== "closed")
    reason += ` ${count(dormant, "other member")} ${dormant === 1 ? "is" : "are"} dormant.`;
  // Reachable tabs of this browser, and members that are ignored as dormant, would otherwise suggest a second copy.
  if (mailbox !== undefined && mailbox in MAILBOX_MESSAGES) reason += ` ${MAILBOX_MESSAGES[mailbox]}`;
  if (mailbox === "connected" && contact === "alone") reason += " New writes go to the server's mailbox.";
  else if (contact in WHERE_WRITES_ARE && (!isAlone || dormant > 0) && state !== "closed")
    reason += ` ${WHERE_WRITES_ARE[contact]}`;
  if (contact === "only-device" && dormant > 0 && state !== "closed" && mailbox !== "connected")
    reason += " All reachable data is on this device.";
  const { loadError, permissionAdvice, rtcRefusal, serverRefusal } = parts.transport;
  if (loadError !== undefined && state !== "closed") reason += ` ${loadError.message}`;
  if (serverRefusal !== undefined && state !== "closed") reason += ` ${serverRefusal.message}`;
  if (permissionAdvice !== undefined && state !== "closed") reason += ` ${permissionAdvice}`;
  if (rtcRefusal !== undefined && state !== "closed") reason += ` ${rtcRefusal}`;
  // The clock notices a jump when it is read.
  parts.clock.wall();
  const { jump } = parts.clock;
  if (jump !== undefined && state !== "closed") reason += ` ${jumpMessage(jump)}`;
  if (diskRefusal !== undefined && state !== "closed") {
    if (state === "online") state = "degraded";
    reason = `This node's disk is rejecting writes. ${diskRefusal} ${reason}`;
  }

  return {
    role: isLight ? "light" : "member",
    light: node?.light,
    state,
    reason,
    ...(closure?.data === "signed-out" && { signedOut: true }),
    ...(isOnlySlow && diskRefusal === undefined && { onlySlow: true }),
    ...(jump && { clockJumpMs: jump.byMs }),
    diskRefusal,
    rtcRefusal,
    node: parts.node,
    cluster: parts.cluster,
    parameters: view?.parameters,
    members: keepers.length,
    dormant,
    reachable: closure === undefined ? reachable : 0,
    otherDevices: closure === undefined ? (OTHER_DEVICES[contact] ?? "reachable") : "unreachable",
    hintsOwed: node?.hintsOwed ?? 0,
    tombstones: node?.reaping.tombstones ?? 0,
    tombstonesKeptBy: node?.reaping.blockedBy ?? [],
    forgetting: { afterMs: forgetAfterMsOf(view), blockedBy: node?.forgettingBlockedBy ?? [] },
    protocol: PROTOCOL_VERSION,
    partitionsOwned: self === undefined || view === undefined ? 0 : listsOf(view, parts.node).owned,
    partitionsHeld: self?.partitionsHeld ?? 0,
    partitionsJoining: owed,
    background: {
      share: node?.background.share ?? 1,
      why: node?.background.why ?? "idle",
      waiting: node?.background.waiting ?? [],
    },
    patience: node?.patience ?? 1,
    seed: parts.transport.seedState,
    ...(mailbox && { mailbox }),
    relayedPeers: parts.transport.relayedPeers ?? 0,
    oneZone: keepers.length > 0 && new Set(keepers.map((info) => info.zone)).size === 1,
    zonesOfKeys: view === undefined ? 0 : listsOf(view, parts.node).zones,
    tables: closure === undefined ? tables : undefined,
    faults,
  };
}

/** Adds the members that may have data which the reachable ones lack. */
export function withAwaited(status: StoreStatus, awaited: readonly NodeId[]): StoreStatus {
  if (awaited.length === 0) return status;
  // The other states already say that something is missing.
  const notice = status.state === "online" ? " Another device may have changes that have not arrived here." : "";
  return { ...status, awaited, reason: status.reason + notice };
}

/** Adds what the store knows about other releases. `notice` describes a peer of another protocol. */
export function withReleases(status: StoreStatus, isSuperseded: boolean, notice: string | undefined): StoreStatus {
  if (isSuperseded) return { ...status, reason: `${OUTDATED} ${status.reason}` };
  const isTold = notice === undefined || status.guest !== undefined || status.state === "closed";
  return isTold ? status : { ...status, reason: `${status.reason} ${notice}` };
}

function count(n: number, what: string): string {
  return `${n} ${what}${n === 1 ? "" : "s"}`;
}

function departureMessage({ partitions, hints }: NonNullable<NodeStatus["departure"]>, away: number): string {
  if (partitions + hints === 0) return "Leaving: other nodes hold all of this node's data and are being notified.";
  const what = [partitions > 0 ? count(partitions, "partition") : "", hints > 0 ? count(hints, "hint") : ""].filter(
    (text) => text !== "",
  );
  const waits = away === 0 ? "" : " If a new owner is unreachable, this node waits for it.";
  return `Leaving: handing ${what.join(" and ")} to other nodes.${waits}`;
}

const listsOfViews = new WeakMap<View, { readonly owned: number; readonly zones: number }>();

/** How many partitions the node owns, and the smallest number of zones that any partition's owners span. */
function listsOf(view: View, node: NodeId): { readonly owned: number; readonly zones: number } {
  let lists = listsOfViews.get(view);
  if (lists === undefined) {
    const ring = ringOf(view);
    const owners = view.claims.map((_, partition) => ring.ownersOf(partition));
    const zones = owners.map((nodes) => new Set(nodes.map((owner) => memberOf(view, owner)?.zone)).size);
    lists = { owned: owners.filter((nodes) => nodes.includes(node)).length, zones: Math.min(...zones) };
    listsOfViews.set(view, lists);
  }
  return lists;
}
