/**
 * The channels of a store: validates outgoing messages, and calls the listeners. Channels belong to the store rather
 * than its node, so they survive when the user navigates away and back and the node is replaced.
 * `core/channels/channel-router.ts` carries the messages.
 */

import type { Channel } from "../api.ts";
import { toHex } from "../base/bytes.ts";
import { NotReadyError, TabringError } from "../base/errors.ts";
import { CHANNEL_BYTES_MAX } from "../base/limits.ts";
import { TokenBucket } from "../base/token-bucket.ts";
import type { Note } from "../core/protocol/effect.ts";
import { MEMBERS_MAX, type NodeId } from "../core/protocol/identifiers.ts";
import { FUNCTION, kind, parseArgument, rejectOptions } from "../driver/arguments.ts";
import type { ExtensionHost } from "./extension-host.ts";
import { exactJson } from "./json.ts";
import { Listeners } from "./listeners.ts";
import type { StoreHost } from "./parts.ts";

const PER_SECOND = 60;
const BURST = 120;
/** An internal channel on which a member announces that it has lost its link to a sender. Callers cannot open it. */
const LOST_LINKS = "";
const NOTHING = "Nothing was sent.";

const NAME = kind(
  "a string of 1 to 256 characters",
  (name) => typeof name === "string" && /^\P{Cs}{1,256}$/u.test(name),
);
const NODES = kind(
  `an array of at most ${MEMBERS_MAX} node ids`,
  (nodes) =>
    Array.isArray(nodes) &&
    nodes.length <= MEMBERS_MAX &&
    Array.from(nodes).every((node) => typeof node === "string" && /^[0-9a-f]{32}$/.test(node)),
);

/** A channel message is too large, or exceeds the rate limit. It was not sent. */
export class ChannelLimitError extends TabringError {
  readonly limit: "size" | "rate";
  constructor(limit: "size" | "rate", message: string) {
    super("channel-limit", message);
    this.limit = limit;
  }
}

export class StoreChannels {
  readonly extensionHost: ExtensionHost;
  readonly #host: StoreHost;
  readonly #messages = new Listeners<Record<string, { readonly text: string; readonly author: NodeId }>>();
  readonly #links = new Listeners<Record<"linked" | "doubted", string>>();
  /** Linked peers that have sent a message. */
  readonly #senders = new Set<NodeId>();
  /** In a large ring: the members that are running, linked or not. */
  readonly #live = new Set<NodeId>();

  constructor(host: StoreHost, over: AbortSignal) {
    this.#host = host;
    this.extensionHost = {
      now: () => host.parts().clock.now(),
      after: (ms, callback) => host.parts().clock.after(ms, callback),
      randomHex: (bytes) => toHex(host.parts().random(bytes)),
      over,
      on: (event, listener, signal) => void this.#links.add(event, listener, signal),
    };
  }

  open<Message>(name: string): Channel<Message> {
    const channel = parseArgument<string>("The channel's name", name, NAME, "No channel was opened.");
    const host = this.extensionHost;
    if (host.over.aborted) this.#host.assertOpen();
    const closed = new AbortController();
    const allowed = new TokenBucket(PER_SECOND, BURST, host.now());
    return {
      send: (message, nodes) => {
        const to = nodes === undefined ? nodes : [...parseArgument<NodeId[]>("`to`", nodes, NODES, NOTHING)];
        const text = textOf(message);
        if (host.over.aborted) this.#host.assertOpen();
        if (closed.signal.aborted) throw new NotReadyError(`This channel is closed. ${NOTHING} Open it again.`);
        if (!allowed.tryTake(1, host.now()))
          throw new ChannelLimitError(
            "rate",
            `A channel sends at most ${PER_SECOND} messages per second. This message was not sent. ` +
              "Batch your updates, as `tabring/presence` does.",
          );
        this.#host.driver().post({ channel, text, to });
      },
      on: (listener, options?: unknown) => {
        rejectOptions("the `on` of a channel", options);
        parseArgument("The listener of a channel", listener, FUNCTION, "No listener was added.");
        return this.#messages.add(
          channel,
          ({ text, author }) => {
            const message = parse(text);
            if (message !== undefined) listener(message as Message, author);
          },
          closed.signal,
        );
      },
      close: () => closed.abort(),
    };
  }

  onHeard(channel: string, author: NodeId, text: string): void {
    if (channel === LOST_LINKS) return this.#links.tell("doubted", text);
    if (this.#host.driver().linkOf(author) !== undefined) this.#senders.add(author);
    this.#messages.tell(channel, { text, author });
  }

  onNote(note: Note): void {
    if (note.what === "member-live") this.#live.add(note.peer);
    else if (note.what === "member-absent") this.#live.delete(note.peer);
    // In a large ring, links to running members come and go. Ignore those changes, or each would make all nodes resend
    // their presence.
    if (!("peer" in note) || this.#live.has(note.peer)) return;
    if (note.what === "peer-up") this.#links.tell("linked", note.peer);
    if ((note.what !== "peer-down" && note.what !== "member-absent") || !this.#senders.delete(note.peer)) return;
    this.#links.tell("doubted", note.peer);
    // Announce the loss, because a closing page cannot say goodbye, and light clients have no links to each other.
    if (this.#host.parts().light !== true)
      queueMicrotask(() => this.#host.driver().post({ channel: LOST_LINKS, text: note.peer, to: undefined }));
  }
}

function textOf(message: unknown): string {
  const bytes = exactJson().encode(message);
  if (bytes.length <= CHANNEL_BYTES_MAX) return new TextDecoder().decode(bytes);
  throw new ChannelLimitError(
    "size",
    `The message has ${bytes.length} bytes, over the limit of ${CHANNEL_BYTES_MAX}. ${NOTHING} ` +
      "Store it in a bucket and send its key.",
  );
}

/** Returns undefined if a peer sent invalid JSON. */
function parse(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}
