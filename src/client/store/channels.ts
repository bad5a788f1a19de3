/**
 * The channels of a store: validates outgoing messages, and calls the listeners. Channels belong to the store rather
 * than its node, so they survive when the user navigates away and back and the node is replaced.
 * `core/extensions/channels/channel-router.ts` carries the messages.
 */

import type { Channel } from "../api.ts";
import { toHex, utf8Length } from "../../base/bytes.ts";
import { type AccessError, NotReadyError, TabringError } from "../../base/errors.ts";
import { CHANNEL_BYTES_MAX } from "../../base/limits.ts";
import { composed } from "../../base/spellings.ts";
import { TokenBucket } from "../../base/token-bucket.ts";
import { personIn } from "../../core/dynamo/protocol/person.ts";
import type { RoleLimits } from "../../core/extensions/access/role.ts";
import type { Note } from "../../core/dynamo/protocol/note.ts";
import { MEMBERS_MAX, type NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import { FUNCTION, isPlain, kind, parseArgument, parseOptions } from "../../host/driver/arguments.ts";
import type { BucketHost } from "./buckets/bucket-host.ts";
import type { ExtensionHost } from "./extension-host.ts";
import { exactJson } from "./json.ts";
import { Listeners } from "./listeners.ts";
import { warnAside } from "../values/live.ts";
import type { StoreHost } from "./parts.ts";

const PER_SECOND = 60;
const BURST = 120;
/** Members allow a guest bursts of 4 seconds. The margin covers messages that the network delivers in a bunch. */
const GUEST_BURST_SECONDS = 3;
/** An internal channel on which a member announces that it has lost its link to a sender. Callers cannot open it. */
const LOST_LINKS = "";
const NOTHING = "Nothing was sent.";
const NO_LISTENER = "No listener was added.";

type OnError = (error: AccessError) => void;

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
  #guestRates: { readonly limits: RoleLimits; readonly count: TokenBucket; readonly bytes: TokenBucket } | undefined;

  constructor(host: StoreHost, over: AbortSignal, buckets: () => BucketHost) {
    this.#host = host;
    this.extensionHost = {
      now: () => host.parts().clock.now(),
      wall: host.wall,
      expiry: host.expiry,
      after: (ms, callback) => host.parts().clock.after(ms, callback),
      silence: () => host.driver().silence,
      randomHex: (bytes) => toHex(host.parts().random(bytes)),
      zone() {
        const { zone, browserZone } = host.parts();
        return zone === "light" ? browserZone?.(host.statusChanged) : zone;
      },
      guest: () => host.guest(),
      drafts: () => buckets().drafts,
      files: () => buckets().files,
      preview(key, value) {
        const author = host.guest()?.person;
        const version = { value, operation: buckets().newOperation(), at: host.wall(), ...(author && { author }) };
        return buckets().followed.preview(key, version);
      },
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
        this.#assertGuestMaySend(channel, text);
        if (!allowed.tryTake(1, host.now()))
          throw new ChannelLimitError(
            "rate",
            `A channel sends at most ${PER_SECOND} messages per second. This message was not sent. ` +
              "Batch your updates, as `tabring/presence` does.",
          );
        this.#host.driver().post({ channel, text, to });
      },
      on: (listener, options?: unknown) => {
        // Callers such as `listeners.forEach(channel.on)` pass a second argument that is not meant as options.
        const given = isPlain(options) ? options : undefined;
        const { onError } = parseOptions<{ onError?: OnError }>(
          "the `on` of a channel",
          given,
          { onError: FUNCTION },
          NO_LISTENER,
        );
        parseArgument("The listener of a channel", listener, FUNCTION, NO_LISTENER);
        const unwatch = this.#watchRight(channel, onError, closed.signal);
        const off = this.#messages.add(
          composed(channel),
          ({ text, author }) => {
            const message = parse(text);
            if (message === undefined) return;
            const person = personIn(author);
            if (person === undefined) listener(message as Message, author);
            else listener(message as Message, author, person);
          },
          closed.signal,
        );
        return () => {
          unwatch?.();
          off();
        };
      },
      close: () => closed.abort(),
    };
  }

  /** Members drop what a guest may not send without replying, so the guest's own store has to report it. */
  #assertGuestMaySend(channel: string, text: string): void {
    const guest = this.#host.guest();
    if (guest === undefined) return;
    const size = utf8Length(text);
    const refusal = guest.refusal("send", channel, size);
    if (refusal !== undefined) throw refusal;
    const limits = guest.rights?.limits;
    if (limits === undefined) return;
    const { requestsPerSecond, bytesPerSecond, valueBytes } = limits;
    const now = this.extensionHost.now();
    const bucket = (rate: number, least = 1) => new TokenBucket(rate, Math.max(least, GUEST_BURST_SECONDS * rate), now);
    if (this.#guestRates?.limits !== limits)
      this.#guestRates = { limits, count: bucket(requestsPerSecond), bytes: bucket(bytesPerSecond, valueBytes) };
    if (this.#guestRates.count.tryTake(1, now) && this.#guestRates.bytes.tryTake(size, now)) return;
    throw new ChannelLimitError(
      "rate",
      `The role "${guest.grant.role}" allows ${requestsPerSecond} messages and ${bytesPerSecond} bytes per second. ` +
        `${NOTHING} Send less, or raise the role's \`limits\`.`,
    );
  }

  /** Reports each time that a guest's listener loses its right. Returns a function that stops watching. */
  #watchRight(channel: string, onError: OnError | undefined, closed: AbortSignal): (() => void) | undefined {
    const guest = this.#host.guest();
    if (guest === undefined || closed.aborted) return undefined;
    const known = guest.refusal("listen", channel);
    if (known !== undefined && onError === undefined) throw known;
    let state: "allowed" | "refused" | "stopped" = "allowed";
    const check = (): void => {
      if (state === "stopped") return;
      const [before, refusal] = [state, guest.refusal("listen", channel)];
      state = refusal === undefined ? "allowed" : "refused";
      if (refusal === undefined || before === "refused") return;
      if (onError === undefined) warnAside(channel, refusal);
      else onError(refusal);
    };
    const off = guest.onChange(check);
    const stop = (): void => {
      state = "stopped";
      off();
      closed.removeEventListener("abort", stop);
    };
    closed.addEventListener("abort", stop);
    queueMicrotask(check);
    return stop;
  }

  onHeard(channel: string, author: NodeId, text: string): void {
    if (channel === LOST_LINKS) return this.#links.tell("doubted", text);
    if (this.#host.driver().linkOf(author) !== undefined) this.#senders.add(author);
    // A name is sent as it was typed, so its spellings are unified on arrival.
    this.#messages.tell(composed(channel), { text, author });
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
