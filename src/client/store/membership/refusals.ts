/**
 * Diagnoses why a node has not joined its cluster. A rejected handshake shows only that two nodes disagree, not which
 * of them is wrong, because anybody with a mistyped invite link can be in the room. So a wrong secret is reported only
 * once every node that might accept it has replied. Otherwise a slow link to a real member would be reported as a wrong
 * secret. A guest's invalid grant is diagnosed in the same way.
 *
 * Limit: remembers the last {@link STRANGERS_MAX} nodes that have a different secret.
 */

import { AccessError, ParametersDifferError, ProtocolVersionError, WrongSecretError } from "../../../base/errors.ts";
import { worthGreeting } from "../../../host/browser/light-ids.ts";
import type { NodeId } from "../../../core/dynamo/protocol/identifiers.ts";
import type { StoreHost } from "../parts.ts";

/** More than a room holds. */
const STRANGERS_MAX = 1_024;

export class Refusals {
  readonly #host: StoreHost;
  readonly #strangers = new Set<NodeId>();
  #wrongSecret: Error | undefined;
  otherVersion: ProtocolVersionError | undefined;
  #otherVersionPeer: NodeId | undefined;
  /** Comes from a member that has proved that it knows the secret, so it takes precedence over other rejections. */
  otherParameters: ParametersDifferError | undefined;

  constructor(host: StoreHost) {
    this.#host = host;
  }

  note(error: Error, peer: NodeId | undefined): void {
    if (error instanceof ParametersDifferError) this.otherParameters = error;
    if (error instanceof ProtocolVersionError) [this.otherVersion, this.#otherVersionPeer] = [error, peer];
    if (!(error instanceof (this.#host.guest() ? AccessError : WrongSecretError))) return;
    this.#wrongSecret = error;
    if (peer === undefined) return;
    this.#strangers.add(peer);
    for (const oldest of this.#strangers) if (this.#strangers.size > STRANGERS_MAX) this.#strangers.delete(oldest);
  }

  /** Says that a node of another protocol was refused, for as long as that node is online and has no link. */
  get otherVersionNotice(): string | undefined {
    const peer = this.#otherVersionPeer;
    if (peer === undefined || this.#isLinked(peer)) return undefined;
    // The status of an outdated page already asks for a reload.
    if (this.otherVersion?.newer !== undefined && this.#host.parts().isServer !== true) return undefined;
    const { seedNode, present } = this.#host.parts().transport;
    return peer === seedNode || (present?.includes(peer) ?? true) ? this.otherVersion?.message : undefined;
  }

  /** Forgets the failed handshakes of a guest that has been admitted or has a new grant. */
  clear(): void {
    this.#wrongSecret = this.otherVersion = undefined;
    this.#strangers.clear();
  }

  /** Whether the given node has rejected the secret, and has not completed a handshake since. */
  isStranger(node: NodeId): boolean {
    return this.#strangers.has(node) && !this.#isLinked(node);
  }

  /** Dials the nodes whose reply is still needed for a diagnosis. On its own, a new node contacts only a few. */
  askOthers(): void {
    if (this.#wrongSecret === undefined || this.#host.driver().view !== undefined) return;
    for (const node of this.#undecided()) this.#host.parts().transport.connect(node);
  }

  /** The error that keeps this node out of the cluster, if that is already certain. */
  get verdict(): Error | undefined {
    return this.otherParameters ?? this.#wrongSecretUnless(() => true);
  }

  /** Like `verdict`, but after the timeout. By then, a connected tab that has reported no cluster knows of none. */
  get lastVerdict(): Error | undefined {
    const { seedNode, serverRefusal } = this.#host.parts().transport;
    return (
      this.otherParameters ??
      this.#wrongSecretUnless((node) => node === seedNode || !this.#isLinked(node)) ??
      serverRefusal
    );
  }

  /** Explains why no member was reached, for cases in which there is no `verdict`. */
  get whyNobody(): string {
    const { loadError, permissionAdvice, seedState } = this.#host.parts().transport;
    if (loadError !== undefined) return loadError.message;
    if (this.otherVersion !== undefined) return this.otherVersion.message;
    if (permissionAdvice !== undefined) return `No server is reachable. ${permissionAdvice}`;
    const silent = this.#undecided().filter((node) => !this.#isLinked(node)).length;
    if (silent > 0 && this.#host.guest()) return "No member responded in time.";
    if (silent > 0)
      return (
        `No member responded in time: could not connect to ${silent} of the nodes that are online. ` +
        (this.#wrongSecret === undefined ? "" : "Other nodes use a different secret, so also check the invite link. ") +
        "The nodes may be busy or asleep; wait and try again."
      );
    if (seedState === "connecting")
      return "No server responds at the addresses in `seeds`. Check the addresses and that the server is running.";
    if (this.#host.guest()) return "No member of this cluster is online. Ask whoever invited you to open it.";
    return seedState === "connected"
      ? "The server responds, but no node of this cluster is online. " +
          "Open a page that has its data, or create it with `found: true`."
      : "No tab of this browser has this cluster open. Open one that has its data, or create it with `found: true`.";
  }

  #wrongSecretUnless(mayAccept: (node: NodeId) => boolean): Error | undefined {
    if (this.#wrongSecret === undefined) return undefined;
    // Without its server, this node does not know who else is there.
    const isOpen = this.#host.parts().transport.seedState === "connecting" || this.#undecided().some(mayAccept);
    return isOpen ? undefined : this.#wrongSecret;
  }

  /** The nodes that may still accept the secret. If the server runs a node, only that node's reply counts. */
  #undecided(): NodeId[] {
    const { transport, node: self } = this.#host.parts();
    const { seedNode, present = [] } = transport;
    const deciders = seedNode === undefined ? worthGreeting(self, [...present]) : [seedNode];
    return deciders.filter((node) => !this.isStranger(node));
  }

  #isLinked(node: NodeId): boolean {
    return this.#host.driver().linkOf(node) !== undefined;
  }
}
