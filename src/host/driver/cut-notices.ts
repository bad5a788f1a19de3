/**
 * Tells a member that is partitioned on purpose from one that has closed, so that it is not declared dormant.
 *
 * A simulated partition blocks links, but its nodes stay in the signaling room. A node that cuts a link sends a notice
 * through the room, which carries no data. The notice holds until it is withdrawn or its sender leaves the room, so it
 * needs no timer, which a hidden tab would delay. It affects only its own sender's dormancy.
 *
 * Limits: one entry for each node in the room.
 */

import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import { NO_FRAME, type RelayPayload } from "../wire/link-payload.ts";

export class CutNotices {
  readonly #send: (peer: NodeId, notice: RelayPayload) => void;
  readonly #report: (peer: NodeId, isCut: boolean) => void;
  readonly #room = new Set<NodeId>();
  readonly #sent = new Set<NodeId>();
  readonly #received = new Set<NodeId>();
  #isCut: (peer: NodeId) => boolean = () => false;

  constructor(send: (peer: NodeId, notice: RelayPayload) => void, report: (peer: NodeId, isCut: boolean) => void) {
    this.#send = send;
    this.#report = report;
  }

  /** Announces this node's own partition. */
  announce(isCut: (peer: NodeId) => boolean): void {
    this.#isCut = isCut;
    for (const peer of this.#room) if (isCut(peer) !== this.#sent.has(peer)) this.#sendNotice(peer);
  }

  onJoined(peers: readonly NodeId[]): void {
    const present = new Set(peers);
    for (const peer of [...this.#room, ...this.#received]) if (!present.has(peer)) this.onAbsent(peer);
    for (const peer of peers) this.onPresent(peer);
  }

  onPresent(peer: NodeId): void {
    this.#room.add(peer);
    if (this.#isCut(peer)) this.#sendNotice(peer);
  }

  onAbsent(peer: NodeId): void {
    this.#room.delete(peer);
    this.#set(this.#sent, peer, false);
    this.#set(this.#received, peer, false);
  }

  /** A new link shows that the partition is over, even if its withdrawal was lost. */
  onLinked(peer: NodeId): void {
    this.#set(this.#received, peer, false);
  }

  onNotice(peer: NodeId, isCut: boolean): void {
    this.#set(this.#received, peer, isCut);
  }

  #sendNotice(peer: NodeId): void {
    const isCut = this.#isCut(peer);
    this.#send(peer, { kind: isCut ? "cut" : "cut-over", session: 0, frame: NO_FRAME });
    this.#set(this.#sent, peer, isCut);
  }

  #set(peers: Set<NodeId>, peer: NodeId, isCut: boolean): void {
    if (peers.has(peer) === isCut) return;
    if (isCut) peers.add(peer);
    else peers.delete(peer);
    this.#report(peer, this.#sent.has(peer) || this.#received.has(peer));
  }
}
