/**
 * `tabring/presence`: who is here, and what they are doing. Each node sends its whole state on a channel when it
 * changes, when somebody asks, and every few seconds, so that a lost message does no lasting harm.
 *
 * States of another node: present, asked (it is silent, or a link to it is lost), gone. Silence is counted in ticks and
 * not by the clock, so that a page that has slept does not take everybody else for gone.
 */

import type { Channel, Live, Store } from "./api.ts";
import { CHANNEL_BYTES_MAX } from "./base/limits.ts";
import type { Millis } from "./core/protocol/identifiers.ts";
import { isPlain, kind, parseArgument, rejectOptions } from "./driver/arguments.ts";
import { type ExtensionHost, extensionHost } from "./store/extension-host.ts";
import { exactJson } from "./store/json.ts";
import { LiveSource } from "./store/live.ts";
import { ChannelLimitError } from "./store/channels.ts";
import { throttle } from "./bindings/throttle.ts";

/** Another page that is here. */
export interface Present<State> {
  /** Its node, as in its `store.status.node`. A channel can send to it. */
  readonly node: string;
  readonly state: State;
}

/** This page's place in a room. `presence` makes it. */
export interface Presence<State> {
  /** A copy of what the others are told. */
  readonly state: State;
  /**
   * Changes some properties of the state. Changes within 50 ms are sent together. Throws like `presence`, and then
   * changes nothing. After `leave` nothing is sent.
   *
   * ```ts
   * presence(store, { name: "Ada", typing: false }).set({ typing: true });
   * ```
   */
  set(change: Partial<State>): void;
  /** The other pages in the room, in the order in which they came. Its state is "offline" while no member answers. */
  readonly others: Live<readonly Present<State>[]>;
  /**
   * Removes this page from the lists of the others, and empties its own. A second call does nothing.
   *
   * ```ts
   * presence(store, { name: "Ada" }).leave();
   * ```
   */
  leave(): void;
}

const TOGETHER_MS: Millis = 50;
const TICK_MS: Millis = 500;
const REPEAT_TICKS = 8;
const ASK_TICKS = 12;
const GONE_TICKS = 20;
/** A node to which a link was lost has this long to answer by another way. */
const DOUBT_TICKS = 3;
/** Leaves room in a message for ASKED_MAX ids. */
const STATE_BYTES_MAX = CHANNEL_BYTES_MAX - 1_024;
const ASKED_MAX = 16;
const OTHERS_MAX = 1_024;
const NOTHING = "Nothing was sent.";
const STATE = kind("an object", isPlain);
const ROOM = kind("text of at most 200 characters", (room) => typeof room === "string" && room.length <= 200);

interface Told {
  /** Names one call of `presence`. A page that is reloaded, or runs a changed file again, makes another one. */
  readonly id: string;
  /** Null: it leaves. */
  readonly state: object | null;
  /** The ids that are to answer. */
  readonly asks: "all" | readonly string[];
}

/**
 * Tells the others `state` until `leave` is called or the store closes. Nothing is stored. `room` keeps lists apart.
 *
 * Throws an `InvalidArgumentError` if the state is no plain object or JSON would change it, a `ChannelLimitError` if it
 * has more than 15 KiB, and a `NotReadyError` if the store is closed.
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
  readonly #channel: Channel<Told>;
  readonly #id: string;
  readonly #left = new AbortController();
  readonly #known = new Map<string, { readonly present: Present<State>; silentTicks: number }>();
  readonly #sendSoon: () => void;
  #state: State;
  #asksAll = true;
  #silentTicks = 0;
  #cancelTick = (): void => undefined;

  constructor(store: Store, host: ExtensionHost, state: State, room: string) {
    this.#host = host;
    this.#state = state;
    this.#id = host.randomHex(8);
    this.#sendSoon = throttle(host, TOGETHER_MS, () => this.#send());
    this.#channel = store.channel(`$presence/${room}`);
    this.#channel.on((told, node) => this.#onTold(told, node));
    const { signal } = this.#left;
    host.on("linked", () => this.#askAll(), signal);
    host.on("doubted", (node) => this.#doubt(node), signal);
    host.over.addEventListener("abort", this.leave, { signal });
    const showStatus = ({ role, members, reachable }: Store["status"]): void => {
      const isLinked = role === "light" ? reachable > 0 : members === 1 || reachable > 1;
      this.others.set(this.others.current, isLinked ? "live" : "offline");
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
    // Spreading would take a Map or a promise for an empty change.
    copyOf(change);
    this.#state = copyOf({ ...this.#state, ...change });
    this.#sendSoon();
  };

  readonly leave = (): void => {
    if (this.#left.signal.aborted) return;
    this.#left.abort();
    this.#cancelTick();
    if (!this.#host.over.aborted) this.#channel.send({ id: this.#id, state: null, asks: [] });
    this.#channel.close();
    this.others.set([], "offline");
    this.others.end();
  };

  #onTold(told: unknown, node: string): void {
    if (!isPlain(told)) return;
    const { id, state, asks } = told;
    if (typeof id !== "string") return;
    const before = this.#known.get(id)?.present;
    if (!isPlain(state)) this.#known.delete(id);
    else if (before !== undefined || this.#known.size < OTHERS_MAX) {
      const present = { node, state: state as State };
      const isSame = before !== undefined && JSON.stringify(before) === JSON.stringify(present);
      this.#known.set(id, { present: isSame ? before : present, silentTicks: 0 });
    }
    if (asks === "all" || (Array.isArray(asks) && asks.includes(this.#id))) this.#sendSoon();
    this.#show();
  }

  #doubt(node: string): void {
    for (const other of this.#known.values()) {
      if (other.present.node !== node) continue;
      other.silentTicks = Math.max(other.silentTicks, GONE_TICKS - DOUBT_TICKS);
      this.#sendSoon();
    }
  }

  #tick(): void {
    this.#cancelTick = this.#host.after(TICK_MS, () => this.#tick());
    for (const [id, other] of this.#known) if (++other.silentTicks >= GONE_TICKS) this.#known.delete(id);
    if (++this.#silentTicks >= REPEAT_TICKS || this.#silent().length > 0) this.#sendSoon();
    this.#show();
  }

  #silent(): string[] {
    return [...this.#known].flatMap(([id, { silentTicks }]) => (silentTicks >= ASK_TICKS ? [id] : []));
  }

  #askAll(): void {
    this.#asksAll = true;
    this.#sendSoon();
  }

  #send(): void {
    if (this.#left.signal.aborted) return;
    const silent = this.#silent();
    const asks = this.#asksAll || silent.length > ASKED_MAX ? "all" : silent;
    this.#asksAll = false;
    this.#silentTicks = 0;
    this.#channel.send({ id: this.#id, state: this.#state, asks });
  }

  /** Shows each node once, with its latest presence. */
  #show(): void {
    const all = [...new Map([...this.#known.values()].map(({ present }) => [present.node, present])).values()];
    const { current, state } = this.others;
    if (all.length !== current.length || all.some((present, i) => present !== current[i])) this.others.set(all, state);
  }
}

function copyOf<State>(state: State): State {
  const codec = exactJson<State>();
  const bytes = codec.encode(parseArgument("The state", state, STATE, NOTHING));
  if (bytes.length <= STATE_BYTES_MAX) return codec.decode(bytes);
  throw new ChannelLimitError(
    "size",
    `The state has ${bytes.length} bytes, over the limit of ${STATE_BYTES_MAX}. ` +
      `${NOTHING} Keep large things in a bucket.`,
  );
}
