/** Faults that a page or a test can inject into its own node. */

import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import type { MessageFault } from "../../host/driver/faulty-transport.ts";

export type { MessageFault };

/** The kinds of injected fault. See {@link FaultControls}. */
export type FaultName = "cut" | "server" | "muted" | "loss" | "latency" | "message" | "frozen" | "disk-full" | "clock";

/**
 * Injects faults into this node, for demonstrations and tests. Other nodes and the rest of the page are unaffected.
 * {@link StoreStatus.faults} lists the active faults. The methods throw an `InvalidFaultError` if a number is out of
 * range.
 */
export interface FaultControls {
  /** Isolates this node from all other nodes and the server. Messages in both directions are lost until `heal()`. */
  cutOff(): void;
  /**
   * Partitions this node from the given nodes. Messages in both directions are lost until `heal()`. Replaces any
   * earlier partition.
   */
  cut(nodes: readonly NodeId[]): void;
  /**
   * With `true`, simulates a server outage: this node closes its socket and does not reconnect. Existing links stay
   * open, and new links are negotiated through members. The server still serves other nodes. `false` ends the fault.
   */
  cutServer(cut: boolean): void;
  /**
   * Drops every message that this node sends to the given nodes (a one-way partition). This node still receives their
   * messages, and the links stay open. Replaces the nodes of any earlier call.
   */
  mute(towards: readonly NodeId[]): void;
  /** Drops this many of every thousand messages that this node sends. 0 ends the fault. */
  lose(perMille: number): void;
  /**
   * Delays every message that this node sends or receives by this many milliseconds, up to 60,000. 0 ends the fault,
   * but messages that are already delayed keep their delay. If both ends of a link add latency, the delays add up.
   * Browsers fire the timers of a hidden tab only once per second, so the delay is longer in hidden tabs.
   */
  addLatency(byMs: number): void;
  /**
   * Intercepts the next message of a given kind that this node sends to a given node. The message is dropped,
   * duplicated, or delayed by `byMs` so that later messages can overtake it. Each call intercepts one message, and up
   * to 64 calls can be pending. The `caught` event reports each interception.
   */
  catchNext(fault: MessageFault): void;
  /**
   * Freezes the node for this many milliseconds, or until `thaw()`. A frozen node does not reply, its timers do not
   * fire, and its requests wait. Incoming messages are queued, up to 20,000 messages or 64 MiB, and are processed
   * together afterwards, as in a tab that the browser has frozen. Unlike in a frozen tab, the page keeps running and
   * the links still answer heartbeats, so other nodes see an unresponsive node but no broken link.
   */
  freeze(forMs?: number): void;
  /** Ends a freeze. */
  thaw(): void;
  /**
   * With `true`, this node's disk rejects new records, hints and history, as if the browser's quota were exhausted.
   * Reads and deletes still work. `false` ends the fault.
   */
  fillDisk(full: boolean): void;
  /**
   * Shifts this node's wall clock by this many milliseconds, up to one day: forward if positive, backward if negative.
   * 0 ends the fault. Timers are not affected.
   */
  skewClock(byMs: number): void;
  /**
   * Ends `cutOff`, `cut` and `mute`, and cancels pending `catchNext` calls. Other faults stay active; use `endAll` to
   * end those too.
   */
  heal(): void;
  /** Ends all faults on this node. */
  endAll(): void;
  /** The active faults. */
  readonly on: readonly FaultName[];
  /** The nodes that this node is partitioned from, or "all" after `cutOff`. */
  readonly current: "none" | "all" | readonly NodeId[];
  /** Whether `cutServer` is active. */
  readonly serverCut: boolean;
  /** The nodes passed to `mute`. */
  readonly muted: readonly NodeId[];
  /** The loss rate set by `lose`, per thousand messages. */
  readonly perMilleLost: number;
  /** The delay set by `addLatency`, in milliseconds. */
  readonly addedLatencyMs: number;
  /** The `catchNext` calls that have not intercepted a message yet. */
  readonly toCatch: readonly MessageFault[];
  /** Whether `freeze` is active. */
  readonly frozen: boolean;
  /** Whether `fillDisk` is active. */
  readonly diskFull: boolean;
  /** The offset set by `skewClock`, in milliseconds. */
  readonly clockSkewMs: number;
}
