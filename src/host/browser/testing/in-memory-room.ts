/**
 * An in-process signaling server for transport tests: one room, no sockets. Tests can take it down. Messages are
 * delivered asynchronously and in order.
 */

import type { NodeId } from "../../../core/dynamo/protocol/identifiers.ts";
import type { Signaling, SignalingHandlers } from "../signaling.ts";

export class InMemoryRoom {
  readonly #post: (callback: () => void) => void;
  readonly #members = new Map<NodeId, SignalingHandlers>();
  #isDown = false;
  /** If false, relay envelopes are dropped. */
  relays = true;
  /** While this is set, relay envelopes wait in it, as in a slow line. Call them to deliver them. */
  held: (() => void)[] | undefined;
  /** The node that is announced as the server's own. */
  seed: NodeId | undefined;

  /** `post` runs callbacks in later turns, in order. */
  constructor(post: (callback: () => void) => void) {
    // Wrap `post`, because browser functions throw when called as a method of another object.
    this.#post = (callback) => post(callback);
  }

  client(node: NodeId): Signaling {
    let own: SignalingHandlers | undefined;
    const isJoined = (): boolean => own !== undefined && this.#members.get(node) === own;
    const join = (): void => {
      if (this.#isDown || own === undefined) return;
      const others = [...this.#members.keys()].filter((other) => other !== node);
      this.#members.set(node, own);
      this.#post(() => own?.joined(others, this.seed));
      for (const other of others) this.#deliver(other, (handlers) => handlers.present(node));
    };
    const leave = (): void => {
      if (!isJoined()) return;
      this.#members.delete(node);
      for (const other of this.#members.keys()) this.#deliver(other, (handlers) => handlers.absent(node));
    };
    const suspend = (): void => {
      if (isJoined()) own?.down();
      leave();
    };
    return {
      place: "server",
      bufferedBytes: 0,
      start: (handlers) => {
        own = handlers;
        join();
      },
      signal: (to, session, payload) => isJoined() && this.signal(node, to, session, payload),
      relay: (to, payload) => isJoined() && this.#relay(node, to, payload.slice()),
      restart: () => {
        suspend();
        join();
      },
      suspend,
      close: () => {
        leave();
        own = undefined;
      },
    };
  }

  takeDown(): void {
    this.#isDown = true;
    for (const handlers of this.#members.values()) this.#post(() => handlers.down());
    this.#members.clear();
  }

  signal(from: NodeId, to: NodeId, session: string, payload: string): true {
    if (this.#members.has(to)) this.#deliver(to, (handlers) => handlers.signal(from, session, payload));
    else this.#deliver(from, (handlers) => handlers.undeliverable(to, session));
    return true;
  }

  #relay(from: NodeId, to: NodeId, payload: Uint8Array): true {
    if (!this.#members.has(to)) this.#deliver(from, (handlers) => handlers.undeliverable(to, "relay"));
    else if (this.relays) {
      const deliver = (): void => this.#deliver(to, (handlers) => handlers.relay(from, payload));
      if (this.held === undefined) deliver();
      else this.held.push(deliver);
    }
    return true;
  }

  #deliver(node: NodeId, say: (handlers: SignalingHandlers) => void): void {
    const handlers = this.#members.get(node);
    this.#post(() => {
      if (handlers !== undefined && this.#members.get(node) === handlers) say(handlers);
    });
  }
}
