/** Messages that no node stores. */

/**
 * Messages to the other nodes that have a channel of this name open now. They may be lost, never arrive twice, and
 * arrive in the order of their sender.
 *
 * ```ts
 * const cursors: Channel<{ x: number; y: number }> = store.channel("cursors");
 * ```
 */
export interface Channel<Message> {
  /**
   * Sends a message to all other nodes, or to those in `to`. Throws a `ChannelLimitError` if it has more than 16 KiB as
   * JSON, or if this channel sends more than 60 messages a second after a burst of 120. Throws an
   * `InvalidArgumentError` for a value that JSON would change, and a `NotReadyError` after the channel or its store was
   * closed.
   *
   * ```ts
   * store.channel<string>("chat").send("hello");
   * ```
   */
  send(message: Message, to?: readonly string[]): void;
  /**
   * Calls the listener with each message and the node that sent it, until you call the returned function. Throws an
   * `InvalidArgumentError` if the listener is no function.
   *
   * ```ts
   * const chat = store.channel<string>("chat");
   * chat.on((text, from) => {
   *   if (text === "ping") chat.send("pong", [from]);
   * });
   * ```
   */
  on(listener: (message: Message, from: string) => void): () => void;
  /**
   * Removes the listeners of this object. Other objects for the same name stay open. A second call does nothing.
   *
   * ```ts
   * store.channel("chat").close();
   * ```
   */
  close(): void;
}
