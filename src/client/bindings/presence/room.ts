/**
 * The protocol of presence. Each node sends its full state on a channel when the state changes, on request, and every
 * few seconds, so a lost message has no lasting effect. `peers.ts` decides who has left.
 *
 * A hidden tab's timers may fire only once a minute, but its messages arrive on time. Every message therefore does the
 * work of a timer that is overdue.
 */

import type { Channel, Live, Person, Store } from "../../api.ts";
import { utf8Length } from "../../../base/bytes.ts";
import { AccessError } from "../../../base/errors.ts";
import { CHANNEL_BYTES_MAX } from "../../../base/limits.ts";
import type { Millis } from "../../../core/dynamo/protocol/identifiers.ts";
import { isPlain, kind, parseArgument } from "../../../host/driver/arguments.ts";
import { ChannelLimitError } from "../../store/channels.ts";
import type { ExtensionHost } from "../../store/extension-host.ts";
import { exactJson } from "../../store/json.ts";
import { LiveSource } from "../../values/live.ts";
import { STATE_DEPTH_MAX, intervalMs, isShallow, trySend } from "../guest-traffic.ts";
import { isLinked } from "../is-linked.ts";
import { throttle } from "../throttle.ts";
import { lightTabsId } from "./light-tabs.ts";
import { Peers, type Present } from "./peers.ts";

/** This page's membership in a room. Returned by `presence`. */
export interface Presence<State> {
  /** A copy of the state that this page shares with the others. */
  readonly state: State;
  /**
   * Updates some properties of the state. Updates within 50 ms are sent together, and nothing is sent after `leave`.
   * Throws like `presence` if the new state is invalid or too large, in which case the state is unchanged.
   *
   * ```ts
   * presence(store, { name: "Ada", typing: false }).set({ typing: true });
   * ```
   */
  set(change: Partial<State>): void;
  /**
   * The other pages in the room, in order of arrival. `others.state` is "offline" while the other devices are
   * unreachable. If a guest loses its right to the room, the list is empty and `others.error` is the `AccessError`
   * until it returns.
   */
  readonly others: Live<readonly Present<State>[]>;
  /**
   * Like `others`, but lists people instead of tabs: it has one entry for each `device`, and none for this page's own.
   * Of a person's tabs, the entry is the one whose state has changed last.
   */
  readonly people: Live<readonly Present<State>[]>;
  /**
   * The `device` under which the other pages list this one. In `others`, it marks the user's own tabs. A light client's
   * changes when an older tab of its browser answers, and ends with the browser's last tab, so do not keep a copy.
   */
  readonly device: string;
  /**
   * Removes this page from the other pages' lists, and empties its own lists. Calling `leave` again has no effect.
   *
   * ```ts
   * presence(store, { name: "Ada" }).leave();
   * ```
   */
  leave(): void;
}

const BATCH_MS: Millis = 50;
const TICK_MS: Millis = 500;
/** A longer gap between two ticks means that the page was paused. A hidden tab's timers usually fire once a second. */
const PAUSED_MS: Millis = 1_500;
/** The state is repeated at the first tick after this time. */
const REPEAT_MS: Millis = 3_500;
/** Leaves room in a message for the device and PROBED_MAX ids. */
const STATE_BYTES_MAX = CHANNEL_BYTES_MAX - 1_024;
const PROBED_MAX = 16;
/** Ids are echoed in `asks`, so a long one would make the messages of other pages too large to send. */
const ID = /^\w{1,32}$/;
const NOTHING = "Nothing was sent.";
const STATE = kind("an object", isPlain);
const GUEST_STATE = kind(`an object of at most ${STATE_DEPTH_MAX} levels`, (state) => isShallow(state));

interface PresenceMessage {
  /** Identifies one call of `presence`. A reload or a hot module replacement produces a new id. */
  readonly id: string;
  /** Guests omit this, because their verified person takes its place. */
  readonly device?: string;
  /** Null if the sender is leaving. */
  readonly state: object | null;
  /** The ids of the peers that should reply with their state. */
  readonly asks: "all" | readonly string[];
  /** If the sender is leaving: the id of another presence with which its page stays in the room. */
  readonly successor?: string;
}

/** The presences of each page that have not left, by id and oldest first. */
const entered = new WeakMap<ExtensionHost, Map<string, { readonly name: string; readonly sendSoon: () => void }>>();

export class Room<State extends object> implements Presence<State> {
  readonly others = new LiveSource<readonly Present<State>[]>([], "live");
  readonly people = new LiveSource<readonly Present<State>[]>([], "live");
  readonly #host: ExtensionHost;
  readonly #channel: Channel<PresenceMessage>;
  readonly #id: string;
  readonly #node: string;
  readonly #left = new AbortController();
  readonly #name: string;
  readonly #peers = new Peers<State>();
  /** The guests whose probes have been answered since the last tick. */
  readonly #answered = new Set<string>();
  readonly #sendSoon: () => void;
  readonly #onTick: (() => void) | undefined;
  #state: State;
  #sentDevice: string | undefined;
  #probesAll = true;
  #isLinked = true;
  #refusal: AccessError | undefined;
  #sendsAt: Millis = -Infinity;
  #tickedAt: Millis;
  #cancelTick = (): void => undefined;

  /** `onTick` is called twice a second while others send, even in a hidden tab, but never within the constructor. */
  constructor(store: Store, host: ExtensionHost, state: State, room: string, onTick?: () => void) {
    this.#host = host;
    this.#state = copyOf(state);
    this.#tickedAt = host.now();
    this.#id = host.randomHex(8);
    this.#node = store.status.node;
    this.#name = `$presence/${room}`;
    const refusal = this.#refusalOf(this.#state);
    if (refusal !== undefined) throw refusal;
    this.#sendSoon = throttle(
      host,
      () => intervalMs(host, BATCH_MS),
      () => this.#send(),
    );
    this.#channel = store.channel(this.#name);
    this.#channel.on((message, node, author) => this.#onMessage(message, node, author), {
      onError: () => this.#onRights(),
    });
    if (!entered.has(host)) entered.set(host, new Map());
    entered.get(host)!.set(this.#id, { name: this.#name, sendSoon: this.#sendSoon });
    const { signal } = this.#left;
    const unwatch = host.guest()?.onChange(() => this.#onRights());
    signal.addEventListener("abort", () => unwatch?.());
    host.on("linked", () => this.#probeAll(), signal);
    host.on("doubted", (node) => this.#peers.suspect(node, host.now()) && this.#sendSoon(), signal);
    host.over.addEventListener("abort", this.leave, { signal });
    const showStatus = (status: Store["status"]): void => {
      this.#isLinked = isLinked(status);
      this.#show();
    };
    store.on("status", showStatus, { signal });
    showStatus(store.status);
    this.#tick();
    this.#onTick = onTick;
  }

  get state(): State {
    return copyOf(this.#state);
  }

  get device(): string {
    return this.#host.guest()?.person ?? this.#host.zone() ?? lightTabsId() ?? this.#node;
  }

  readonly set = (change: Partial<State>): void => {
    // Validate the change first, because spreading would treat a Map or a promise as an empty change.
    copyOf(change);
    const state = copyOf({ ...this.#state, ...change });
    // A lost right is reported by `others.error`, rather than by an exception at every move of the pointer.
    const refusal = this.#refusalOf(state);
    if (refusal?.reason === "limit") throw refusal;
    this.#state = state;
    if (this.#refusal !== undefined && refusal === undefined) this.#onRights();
    this.#sendSoon();
  };

  readonly leave = (): void => {
    if (this.#left.signal.aborted) return;
    this.#left.abort();
    this.#cancelTick();
    entered.get(this.#host)!.delete(this.#id);
    if (!this.#host.over.aborted) this.#sendGoodbye();
    this.#channel.close();
    for (const list of [this.others, this.people]) {
      list.set([], "offline");
      list.end();
    }
  };

  /** Why a guest may not share this state. Throws for a state that the other pages would ignore. */
  #refusalOf(state: State): AccessError | undefined {
    const guest = this.#host.guest();
    if (guest === undefined) return undefined;
    parseArgument("The state of a guest", state, GUEST_STATE, NOTHING);
    return guest.refusal("send", this.#name, utf8Length(JSON.stringify({ id: this.#id, state, asks: "all" })));
  }

  #onRights(): void {
    this.#refusal = this.#refusalOf(this.#state);
    if (this.#refusal === undefined) this.#probeAll();
    else this.#peers.clear();
    this.#show();
  }

  #onMessage(message: unknown, node: string, author: Person | undefined): void {
    if (!isPlain(message) || this.#refusal !== undefined) return;
    const { id, state, asks, successor } = message;
    if (typeof id !== "string" || (author !== undefined && !(ID.test(id) && isShallow(state)))) return;
    const now = this.#host.now();
    const next = typeof successor === "string" && ID.test(successor) ? { id: successor, now } : undefined;
    const device = author ?? (typeof message["device"] === "string" ? message["device"] : node);
    if (!isPlain(state)) this.#peers.remove(node, id, next);
    else this.#peers.hear(id, { node, device, state: state as State, ...(author !== undefined && { author }) }, now);
    if (now - this.#tickedAt > TICK_MS) this.#tick();
    if (asks === "all" || (Array.isArray(asks) && asks.includes(this.#id))) this.#onProbe(node, author);
    this.#show();
  }

  /** One probe makes every page send to every other page, so a guest's repeated probes wait for the next tick. */
  #onProbe(node: string, author: Person | undefined): void {
    if (this.#answered.has(node)) this.#sendsAt = -Infinity;
    else this.#sendSoon();
    if (author !== undefined) this.#answered.add(node);
  }

  #tick(): void {
    // A listener of `others` may have left the room.
    if (this.#left.signal.aborted) return;
    const now = this.#host.now();
    this.#cancelTick();
    this.#cancelTick = this.#host.after(TICK_MS, () => this.#tick());
    this.#answered.clear();
    this.#peers.review(now, now - this.#tickedAt > PAUSED_MS);
    this.#tickedAt = now;
    this.#onTick?.();
    // A light client learns only after a moment which browser it is in.
    if (now >= this.#sendsAt || this.#peers.probed.length > 0 || this.device !== this.#sentDevice) this.#sendSoon();
    this.#show();
  }

  #probeAll(): void {
    this.#probesAll = true;
    this.#sendSoon();
  }

  #send(): void {
    if (this.#left.signal.aborted || this.#refusal !== undefined) return;
    const { probed } = this.#peers;
    const asks = this.#probesAll || probed.length > PROBED_MAX ? "all" : probed;
    this.#sentDevice = this.device;
    const claim = this.#host.guest() === undefined && { device: this.#sentDevice };
    const error = trySend(() => this.#channel.send({ id: this.#id, ...claim, state: this.#state, asks }));
    // After a limit, the next tick tries again. If the ids made the message too large, "all" is shorter.
    this.#probesAll = error !== undefined && (this.#probesAll || error instanceof AccessError);
    this.#sendsAt = error === undefined ? this.#host.now() + REPEAT_MS : -Infinity;
  }

  /** A remounted component enters again before it leaves, and some pages may have heard only its earlier presence. */
  #sendGoodbye(): void {
    const [successor, next] = [...entered.get(this.#host)!].findLast(([, { name }]) => name === this.#name) ?? [];
    trySend(() => this.#channel.send({ id: this.#id, state: null, asks: [], ...(successor && { successor }) }));
    next?.sendSoon();
  }

  #show(): void {
    this.#showIn(this.others, this.#peers.all);
    this.#showIn(this.people, this.#peers.people(this.device));
  }

  #showIn(list: LiveSource<readonly Present<State>[]>, all: readonly Present<State>[]): void {
    if (this.#left.signal.aborted) return;
    const current = list.shared;
    const isSame = all.length === current.length && all.every((present, i) => present === current[i]);
    const state = this.#isLinked && this.#refusal === undefined ? "live" : "offline";
    list.set(isSame ? current : all, state, false, this.#refusal);
  }
}

function copyOf<State>(state: State): State {
  const codec = exactJson<State>();
  const bytes = codec.encode(parseArgument("The state", state, STATE, NOTHING));
  if (bytes.length <= STATE_BYTES_MAX) return codec.decode(bytes);
  throw new ChannelLimitError(
    "size",
    `The state has ${bytes.length} bytes, over the limit of ${STATE_BYTES_MAX}. ` +
      `${NOTHING} Store large values in a bucket.`,
  );
}
