/** Types for channels, which carry ephemeral messages that no node stores. */

import type { AccessError } from "../../base/errors.ts";
import type { Person } from "../../core/dynamo/protocol/person.ts";

/**
 * Exchanges messages with the other nodes that currently have a channel of the same name open. Delivery is at most
 * once: a message may be lost, but is never duplicated. Messages from one sender arrive in order.
 *
 * ```ts
 * const cursors: Channel<{ x: number; y: number }> = store.channel("cursors");
 * ```
 */
export interface Channel<Message> {
  /**
   * Sends a message to all other nodes, or only to the nodes in `to`.
   *
   * Throws a `ChannelLimitError` if the message exceeds 16 KiB as JSON, or if the channel exceeds 60 messages per
   * second after a burst of 120. Throws an `InvalidArgumentError` if the message would not survive a JSON round trip,
   * and a `NotReadyError` if the channel or its store is closed.
   *
   * A guest gets an `AccessError` if its role does not allow the channel or the message's size, and a
   * `ChannelLimitError` if its channels together exceed the role's rates.
   *
   * Members count all tabs of a person together, and count written bytes too, so they may still drop a guest's message.
   * `to` does not make a message private: forwarding members can read it, and any node with the secret can forge
   * `from`.
   *
   * ```ts
   * store.channel<string>("chat").send("hello");
   * ```
   */
  send(message: Message, to?: readonly string[]): void;
  /**
   * Adds a listener, which receives each message and the sender's node id. Returns a function that removes the
   * listener. Throws an `InvalidArgumentError` if the listener is not a function.
   *
   * If the sender is a guest, `author` is its person. Members verify both `from` and `author` of a guest's message.
   *
   * A guest that may not listen gets an `AccessError`. `onError` receives it, also whenever the right is lost later.
   * The listener resumes if the right returns. Without `onError`, this call throws it, and a later loss is logged.
   *
   * ```ts
   * const chat = store.channel<string>("chat");
   * chat.on((text, from) => {
   *   if (text === "ping") chat.send("pong", [from]);
   * });
   * ```
   */
  on(
    listener: (message: Message, from: string, author?: Person) => void,
    options?: { readonly onError?: ((error: AccessError) => void) | undefined },
  ): () => void;
  /**
   * Closes this channel object and removes its listeners. Other objects for the same channel name stay open. Calling
   * `close` again has no effect.
   *
   * ```ts
   * store.channel("chat").close();
   * ```
   */
  close(): void;
}
