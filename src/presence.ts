/**
 * `tabring/presence`: who is online, and what they are doing. Each node sends its full state on a channel when the
 * state changes, on request, and every few seconds, so a lost message has no lasting effect.
 *
 * A peer goes through three states: present, probed (it is silent, or a link to it was lost) and gone. Silence is
 * measured in ticks rather than elapsed time, so that a page that was suspended does not consider all its peers gone.
 */

import type { Channel, Live, Person, Store } from "./api.ts";
import { utf8Length } from "./base/bytes.ts";
import { AccessError } from "./base/errors.ts";
import { CHANNEL_BYTES_MAX } from "./base/limits.ts";
import type { Millis } from "./core/protocol/identifiers.ts";
import { isPlain, kind, parseArgument, rejectOptions } from "./driver/arguments.ts";
import { type ExtensionHost, extensionHost } from "./store/extension-host.ts";
import { exactJson } from "./store/json.ts";
import { LiveSource } from "./values/live.ts";
import { ChannelLimitError } from "./store/channels.ts";
import { STATE_DEPTH_MAX, intervalMs, isShallow, trySend } from "./bindings/guest-traffic.ts";
import { throttle } from "./bindings/throttle.ts";

/** Another page that is present in the room. */
export interface Present<State> {
  /** The page's node id, as in its `store.status.node`. Use it to address channel messages to that page. */
  readonly node: string;
  /** The person, if the page is a guest. Members verify it, whereas `state` is whatever the page chose to send. */
  readonly author?: Person;
  /** The state that the page shares. */
  readonly state: State;
}

/** This page's membership in a room. Returned by {@link presence}. */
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
   * The other pages in the room, in order of arrival. `others.state` is "offline" while no member is reachable. If a
   * guest loses its right to the room, the list is empty and `others.error` is the `AccessError` until it returns.
   */
  readonly others: Live<readonly Present<State>[]>;
  /**
   * Removes this page from the other pages' lists, and empties its own list. Calling `leave` again has no effect.
   *
   * ```ts
   * presence(store, { name: "Ada" }).leave();
   * ```
   */
  leave(): void;
}

const BATCH_MS: Millis = 50;
const TICK_MS: Millis = 500;
const REPEAT_TICKS = 8;
const PROBE_TICKS = 12;
const GONE_TICKS = 20;
/** After a link to a node is lost, the node has this many ticks to reply by another route. */
const SUSPECT_TICKS = 3;
/** Leaves room in a message for PROBED_MAX ids. */
const STATE_BYTES_MAX = CHANNEL_BYTES_MAX - 1_024;
const PROBED_MAX = 16;
const OTHERS_MAX = 1_024;
/** Stops one guest from filling the room with invented ids. */
const IDS_PER_GUEST_MAX = 4;
/** Ids are echoed in `asks`, so a long one would make the messages of other pages too large to send. */
const ID = /^\w{1,32}$/;
const NOTHING = "Nothing was sent.";
const STATE = kind("an object", isPlain);
const GUEST_STATE = kind(`an object of at most ${STATE_DEPTH_MAX} levels`, (state) => isShallow(state));
const ROOM = kind("a string of at most 200 characters", (room) => typeof room === "string" && room.length <= 200);

interface PresenceMessage {
  /** Identifies one call of `presence`. A reload or a hot module replacement produces a new id. */
  readonly id: string;
  /** Null if the sender is leaving. */
  readonly state: object | null;
  /** The ids of the peers that should reply with their state. */
  readonly asks: "all" | readonly string[];
}

/**
 * Shares `state` with the other pages in a room until `leave` is called or the store closes. Nothing is stored. Use
 * `room` to keep separate lists of participants.
 *
 * Throws an `InvalidArgumentError` if the state is not a plain object or would not survive a JSON round trip, a
 * `ChannelLimitError` if it exceeds 15 KiB, and a `NotReadyError` if the store is closed. A guest gets an
 * `AccessError` if its role does not allow the room or a state of this size.
 *
 * A lost message is made up for within 4 seconds. The others drop a closed page within 1.5 seconds of a member losing
 * its link, and a silent page within 10 seconds. A guest's state must fit its role's `valueBytes`, and have at most 64
 * levels.
 *
 * ```ts
 * const here = presence(store, { name: "Ada" });
 * here.others.subscribe((others) => console.log(others.map(({ state }) => state.name)));
 * ```
 */
export function presence<State extends object>(store: Store, state: State, room = ""): Presence<State> {
  rejectOptions("presence", arguments[3]);
  const host = extensionHost(store, "presence");
  return new Room(store, host, copyOf(state), parseArgument("The room", room, ROOM, NOTHING));
}

class Room<State extends object> implements Presence<State> {
  readonly others = new LiveSource<readonly Present<State>[]>([], "live");
  readonly #host: ExtensionHost;
  readonly #channel: Channel<PresenceMessage>;
  readonly #id: string;
  readonly #left = new AbortController();
  readonly #name: string;
  /** Keyed by node and id, so that a page cannot replace or remove another page's entry by copying its id. */
  readonly #known = new Map<string, { readonly id: string; readonly present: Present<State>; silentTicks: number }>();
  /** The guests whose probes have been answered since the last tick. */
  readonly #answered = new Set<string>();
  readonly #sendSoon: () => void;
  #state: State;
  #probesAll = true;
  #isLinked = true;
  #refusal: AccessError | undefined;
  #silentTicks = 0;
  #cancelTick = (): void => undefined;

  constructor(store: Store, host: ExtensionHost, state: State, room: string) {
    this.#host = host;
    this.#state = state;
    this.#id = host.randomHex(8);
    this.#name = `$presence/${room}`;
    const refusal = this.#refusalOf(state);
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
    const { signal } = this.#left;
    const unwatch = host.guest()?.onChange(() => this.#onRights());
    signal.addEventListener("abort", () => unwatch?.());
    host.on("linked", () => this.#probeAll(), signal);
    host.on("doubted", (node) => this.#suspect(node), signal);
    host.over.addEventListener("abort", this.leave, { signal });
    const showStatus = ({ role, members, reachable }: Store["status"]): void => {
      this.#isLinked = role === "light" ? reachable > 0 : members === 1 || reachable > 1;
      this.#show();
    };
    store.on("status", showStatus, { signal });
    showStatus(store.status);
    this.#tick();
    this.#sendSoon();
  }

  get state(): State {
    return copyOf(this.#state);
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
    if (!this.#host.over.aborted) trySend(() => this.#channel.send({ id: this.#id, state: null, asks: [] }));
    this.#channel.close();
    this.others.set([], "offline");
    this.others.end();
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
    else this.#known.clear();
    this.#show();
  }

  #onMessage(message: unknown, node: string, author: Person | undefined): void {
    if (!isPlain(message) || this.#refusal !== undefined) return;
    const { id, state, asks } = message;
    if (typeof id !== "string" || (author !== undefined && !(ID.test(id) && isShallow(state)))) return;
    const key = `${node} ${id}`;
    const before = this.#known.get(key)?.present;
    if (!isPlain(state)) this.#known.delete(key);
    else if (before !== undefined || this.#known.size < OTHERS_MAX) {
      const present = { node, state: state as State, ...(author !== undefined && { author }) };
      const isSame = before !== undefined && JSON.stringify(before) === JSON.stringify(present);
      this.#known.set(key, { id, present: isSame ? before : present, silentTicks: 0 });
      if (author !== undefined && before === undefined) this.#dropExcessIds(node);
    }
    if (asks === "all" || (Array.isArray(asks) && asks.includes(this.#id))) this.#onProbe(node, author);
    this.#show();
  }

  #dropExcessIds(node: string): void {
    const keys = [...this.#known.keys()].filter((key) => key.startsWith(node));
    for (const key of keys.slice(0, -IDS_PER_GUEST_MAX)) this.#known.delete(key);
  }

  /** One probe makes every page send to every other page, so a guest's repeated probes wait for the next tick. */
  #onProbe(node: string, author: Person | undefined): void {
    if (this.#answered.has(node)) this.#silentTicks = REPEAT_TICKS;
    else this.#sendSoon();
    if (author !== undefined) this.#answered.add(node);
  }

  #suspect(node: string): void {
    for (const other of this.#known.values()) {
      if (other.present.node !== node) continue;
      other.silentTicks = Math.max(other.silentTicks, GONE_TICKS - SUSPECT_TICKS);
      this.#sendSoon();
    }
  }

  #tick(): void {
    this.#cancelTick = this.#host.after(TICK_MS, () => this.#tick());
    this.#answered.clear();
    for (const [key, other] of this.#known) if (++other.silentTicks >= GONE_TICKS) this.#known.delete(key);
    if (++this.#silentTicks >= REPEAT_TICKS || this.#silent().length > 0) this.#sendSoon();
    this.#show();
  }

  #silent(): string[] {
    return [...this.#known.values()].flatMap(({ id, silentTicks }) => (silentTicks >= PROBE_TICKS ? [id] : []));
  }

  #probeAll(): void {
    this.#probesAll = true;
    this.#sendSoon();
  }

  #send(): void {
    if (this.#left.signal.aborted || this.#refusal !== undefined) return;
    const silent = this.#silent();
    const asks = this.#probesAll || silent.length > PROBED_MAX ? "all" : silent;
    const error = trySend(() => this.#channel.send({ id: this.#id, state: this.#state, asks }));
    // After a limit, the next tick tries again. If the ids made the message too large, "all" is shorter.
    this.#probesAll = error !== undefined && (this.#probesAll || error instanceof AccessError);
    this.#silentTicks = error === undefined ? 0 : REPEAT_TICKS;
  }

  /** Publishes the list of others, with only the latest presence of each node. */
  #show(): void {
    const all = [...new Map([...this.#known.values()].map(({ present }) => [present.node, present])).values()];
    const { current } = this.others;
    const isSame = all.length === current.length && all.every((present, i) => present === current[i]);
    const state = this.#isLinked && this.#refusal === undefined ? "live" : "offline";
    this.others.set(isSame ? current : all, state, false, this.#refusal);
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
