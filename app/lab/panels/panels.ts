/**
 * The panels of the bench, in the order of their number keys. Each is loaded when it is first opened, because some
 * need codecs or Yjs.
 */

import type { Component } from "svelte";
import type { LabNode } from "../model/worlds/world.ts";
import type { LabSession } from "../session.svelte.ts";

interface PanelModule {
  readonly default: Component<{
    session: LabSession;
    seenBy: LabNode | undefined;
  }>;
}

export const ALL_PANELS = [
  ["key", "Key", (): Promise<PanelModule> => import("./KeyPanel.svelte")],
  ["request", "Request", (): Promise<PanelModule> => import("./RequestPanel.svelte")],
  ["versions", "Versions", (): Promise<PanelModule> => import("./VersionsPanel.svelte")],
  ["node", "Node", (): Promise<PanelModule> => import("./NodePanel.svelte")],
  ["messages", "Messages", (): Promise<PanelModule> => import("./MessagesPanel.svelte")],
  ["hints", "Hints", (): Promise<PanelModule> => import("./HintsPanel.svelte")],
  ["beliefs", "Gossip", (): Promise<PanelModule> => import("./BeliefsPanel.svelte")],
  ["plan", "Plan", (): Promise<PanelModule> => import("./PlanPanel.svelte")],
  ["trace", "Trace", (): Promise<PanelModule> => import("./TracePanel.svelte")],
  ["world", "World", (): Promise<PanelModule> => import("./WorldPanel.svelte")],
  ["carts", "Carts", (): Promise<PanelModule> => import("./CartsPanel.svelte")],
  ["tables", "Side by side", (): Promise<PanelModule> => import("./SideBySidePanel.svelte")],
  ["space-time", "Space-time", (): Promise<PanelModule> => import("../diagram/SpaceTime.svelte")],
] as const;

export type Panel = (typeof ALL_PANELS)[number][0];

/** The top-level groups in which the panels are listed. */
export const PLACES: readonly (readonly [word: string, panels: readonly Panel[]])[] = [
  ["Data", ["key", "request", "versions", "space-time", "carts", "tables"]],
  ["Faults", ["node", "world", "messages", "trace"]],
  ["Repair", ["hints", "beliefs", "plan"]],
];

export const PURPOSES: Readonly<Record<Panel, string>> = {
  key: "Write and read a value by its name (key), and see which nodes have a copy.",
  request: "Which nodes a read or a write was waiting for, and for how long.",
  versions: "Which write replaced which, and which ones stay side by side (siblings).",
  "space-time": "Every read, write and message of the key, in order (a Lamport diagram).",
  carts: "Change one cart on two devices, and see the union of its siblings.",
  tables: "What a bucket and a table each give up when the network is cut.",
  node: "Break or repair the chosen node.",
  world: "Break the network, start with other nodes, or share a link to this moment.",
  messages: "Find a single message, and drop, delay or repeat it.",
  hints: "Writes that are waiting for a node that is away (hinted handoff).",
  beliefs: "What each node has heard about the others (gossip).",
  plan: "Which copies would move if a node joined or left.",
  trace: "The log of everything that happened.",
};
