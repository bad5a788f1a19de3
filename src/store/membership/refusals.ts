/**
 * Decides why a node has not met its cluster. A refusal says only that two nodes disagree, not which of them is wrong:
 * anybody with a mistyped link can be in the room. So a refused secret counts only when no node that might accept it is
 * still unanswered. Otherwise a slow link to a real member would be reported as a wrong secret.
 *
 * Limit: remembers the last {@link STRANGERS_MAX} nodes with another secret.
 */

import { ParametersDifferError, ProtocolVersionError, WrongSecretError } from "../../base/errors.ts";
import { worthGreeting } from "../../browser/light-ids.ts";
import type { NodeId } from "../../core/protocol/identifiers.ts";
import type { StoreHost } from "../parts.ts";

/** More than a room holds. */
const STRANGERS_MAX = 1_024;

export class Refusals {
  readonly #host: StoreHost;
  readonly #strangers = new Set<NodeId>();
  #wrongSecret: WrongSecretError | undefined;
  #otherVersion: ProtocolVersionError | undefined;
  /** From a member that has proved the secret, so no other refusal outweighs it. */
  otherParameters: ParametersDifferError | undefined;

  constructor(host: StoreHost) {
    this.#host = host;
  }

  note(error: Error, peer: NodeId | undefined): void {
    if (error instanceof ParametersDifferError) this.otherParameters = error;
    if (error instanceof ProtocolVersionError) this.#otherVersion = error;
    if (!(error instanceof WrongSecretError)) return;
    this.#wrongSecret = error;
    if (peer === undefined) return;
    this.#strangers.add(peer);
    for (const oldest of this.#strangers) if (this.#strangers.size > STRANGERS_MAX) this.#strangers.delete(oldest);
  }

  /** Whether this node has refused the secret, and has not proved it since. */
  isStranger(node: NodeId): boolean {
    return this.#strangers.has(node) && !this.#isLinked(node);
  }

  /** Dials the nodes whose answer is missing for a verdict. A newcomer greets only a few by itself. */
  askOthers(): void {
    if (this.#wrongSecret === undefined || this.#host.driver().view !== undefined) return;
    for (const node of this.#undecided()) this.#host.parts().transport.connect(node);
  }

  /** The refusal that keeps this node out, if that is certain by now. */
  get verdict(): Error | undefined {
    return this.otherParameters ?? this.#wrongSecretUnless(() => true);
  }

  /** The same when the wait is over. A tab that is linked and has not told of a cluster by now knows none. */
  get lastVerdict(): Error | undefined {
    const { seedNode } = this.#host.parts().transport;
    return this.otherParameters ?? this.#wrongSecretUnless((node) => node === seedNode || !this.#isLinked(node));
  }

  /** Why no member was met, if there is no verdict. */
  get whyNobody(): string {
    const { loadError, seedState } = this.#host.parts().transport;
    if (loadError !== undefined) return loadError.message;
    if (this.#otherVersion !== undefined) return this.#otherVersion.message;
    const silent = this.#undecided().filter((node) => !this.#isLinked(node)).length;
    if (silent > 0)
      return (
        `No member answered in time: ${silent} of the nodes that are there could not be linked. ` +
        (this.#wrongSecret === undefined ? "" : "Others have another secret, so also check the invite link. ") +
        "They may be busy or asleep; wait and try again."
      );
    if (seedState === "connecting")
      return "No server answers at the addresses in `seeds`. Check them, and whether the server runs.";
    return seedState === "connected"
      ? "The server answers, but no node of this cluster is there. " +
          "Open a page that has its data, or found it with `found: true`."
      : "No tab of this browser has this cluster open. Open one that has its data, or found it with `found: true`.";
  }

  #wrongSecretUnless(mayAccept: (node: NodeId) => boolean): WrongSecretError | undefined {
    if (this.#wrongSecret === undefined) return undefined;
    // Without its server, this node does not know who else is there.
    const isOpen = this.#host.parts().transport.seedState === "connecting" || this.#undecided().some(mayAccept);
    return isOpen ? undefined : this.#wrongSecret;
  }

  /** The nodes that may still accept the secret. If the server has a node, that node's answer decides alone. */
  #undecided(): NodeId[] {
    const { transport, node: self } = this.#host.parts();
    const { seedNode, present = [] } = transport;
    const judges = seedNode === undefined ? worthGreeting(self, [...present]) : [seedNode];
    return judges.filter((node) => !this.isStranger(node));
  }

  #isLinked(node: NodeId): boolean {
    return this.#host.driver().linkOf(node) !== undefined;
  }
}
