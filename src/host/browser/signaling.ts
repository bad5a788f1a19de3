/** The transport's interface to a signaling room, where nodes find each other: on a server or within this browser. */

import { TabringError } from "../../base/errors.ts";
import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import type { DialMailbox } from "../driver/ports.ts";
import type { Visits } from "../wire/known-visits.ts";
import type { IceServer, ServerNews } from "../wire/signaling-news.ts";
import type { ServerChoice } from "./server-choice.ts";

/** The server, or this browser's room, refused this node. The node's data is not affected. */
export class SignalingError extends TabringError {
  override readonly name: string = "SignalingError";
  constructor(code: string, message: string, who = "The signaling server") {
    super(code, `${who} refused: ${message} Existing links are not affected.`);
  }
}

export interface SignalingHandlers {
  /** Reports the room's current members, replacing any earlier list. May be called more than once. */
  joined(members: readonly NodeId[], seed: NodeId | undefined, seedsOfOtherServers?: readonly NodeId[]): void;
  present(node: NodeId): void;
  absent(node: NodeId): void;
  signal(from: NodeId, session: string, payload: string): void;
  /** The STUN and TURN servers of a server that has no node in this cluster. */
  offered?(iceServers: readonly IceServer[]): void;
  /** The target of a signal or of a relay envelope is not in the room. */
  undeliverable(to: NodeId, session: string): void;
  relay(from: NodeId, payload: Uint8Array): void;
  /** The socket's buffer fell to LOW_WATER_BYTES. */
  drained(): void;
  refused(error: TabringError): void;
  /** This node is no longer in the room. */
  down(): void;
  /** An attempt to join has failed, or the connection was lost. Another attempt follows. */
  failed?(): void;
  /** `Signaling.permissionAdvice` or `Signaling.visits` may have changed. */
  advised?(): void;
  /** `Signaling.choice` may allow other links now. */
  chosen?(): void;
}

/** The signaling operations that the transport uses. None of them throws. */
export interface Signaling {
  readonly place: "server" | "same-browser";
  /** Set for a light client or guest of servers. */
  readonly choice?: ServerChoice | undefined;
  start(handlers: SignalingHandlers): void;
  /** Returns false if nothing was sent, because this node is not in the room or the target is absent. */
  signal(to: NodeId, session: string, payload: string): boolean;
  relay(to: NodeId, payload: Uint8Array): boolean;
  readonly bufferedBytes: number;
  /** Why a server that responds keeps this node out, for example because it is full. Undefined while in a room. */
  readonly refusal?: TabringError | undefined;
  /** Whether a connection is being made, and the last attempt was at worst slow. */
  readonly isDialing?: boolean;
  /** What the user must allow before the browser connects to the server. Undefined while in a room. */
  readonly permissionAdvice?: string | undefined;
  /** When the cluster's members were online. Undefined without a server. */
  readonly visits?: Visits | "unknown";
  /** Set while a server with a mailbox is connected. It is a new function for each connection. */
  readonly mailbox?: DialMailbox | undefined;
  /** With several servers, the bytes buffered on the connection that leads to `node`. */
  bufferedBytesTo?(node: NodeId): number;
  /** Additionally connects to the servers that the server `from` has announced. */
  learn?(from: NodeId, news: ServerNews): void;
  /** Drops all connections and reconnects at once. With `serverOf`, only the one to that server, if it is silent. */
  restart(serverOf?: NodeId): void;
  /** Checks the connections and reopens missing ones immediately. The device may have slept or changed networks. */
  wake?(): void;
  /** Drops the current connection and stays disconnected until `restart`. */
  suspend(): void;
  /** Leaves the room. Idempotent. */
  close(): void;
}

/** Denotes this browser's room in a list of server addresses. */
export const SAME_BROWSER = "same-browser";

/** The Web Lock that a node holds while it is in its browser's own room. */
export const roomLockName = (cluster: string, node: string): string => `tabring-room/${cluster}/${node}`;
