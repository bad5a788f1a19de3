/**
 * Chooses the dots of puts that this node forwards to a coordinator.
 *
 * If a coordinator does not reply, the put goes to the next one while the first may still be working. If each minted
 * its own dot, a context that covers one dot would not cover the other, and the value would reappear after it was
 * replaced. The node that accepts a put from the client therefore chooses its actor, and every coordinator mints the
 * same dot: the next one after those that the context covers.
 *
 * A clock entry (actor, n) claims all of the actor's first n dots. An actor is therefore reused only if the context of
 * the next put covers its last dot; otherwise the put gets a new actor. No disk keeps the actors, because a restored
 * one would reuse their dots. A restart therefore begins with new ones, unless the previous instance has handed its
 * own to this one alone (`handover`). On a long clock, the coordinator replaces a new actor with a lent one
 * (`lent-actors.ts`). That costs a round trip for each put, so a node that keeps writing a key stops borrowing.
 *
 * Limits: KEYS_MAX keys, evicting the least recently written first, and SIBLINGS_MAX actors per key.
 */

import { LatestMap } from "../../../base/bounded-map.ts";
import { hash52 } from "../../../base/hash52.ts";
import type { Prng } from "../../../base/prng.ts";
import { type Clock, type Dot, counterOf, joinClocks } from "./dvvset.ts";
import { SIBLINGS_MAX } from "../../../base/limits.ts";
import type { Actor, Key, NodeId } from "../protocol/identifiers.ts";
import type { ClientWrite } from "../protocol/message.ts";

const KEYS_MAX = 4_096;
/** Actors are handed on only for clocks of this length, so that most pages have nothing to hand on. */
const LONG_CLOCK_ENTRIES = 4;
const HANDED_ON_MAX = 256;
/** After this many loans for one key, a node adds its own actor, up to SPARE_ENTRIES_MAX spare entries. */
export const LOANS_MAX = 16;
export const SPARE_ENTRIES_MAX = 1_024;

/**
 * The last dot of each key, by the key's hash, because it may be left where no key's name should stay. If two hashes
 * collide, an actor moves to a key that has none of its dots, which is harmless.
 */
export type LastDots = readonly (readonly [hash: number, last: Dot])[];

export class OperationDots {
  readonly #self: NodeId;
  readonly #random: Prng;
  /** The last dot of each actor in use, by key. */
  readonly #last = new LatestMap<Key, readonly Dot[]>(KEYS_MAX);
  /** How often a dot was borrowed for each key, and the last such dot if its put was rejected. */
  readonly #loans = new LatestMap<Key, { readonly count: number; readonly unused?: Dot }>(KEYS_MAX);
  readonly #longClocks = new LatestMap<Key, true>(HANDED_ON_MAX);
  #inherited = new Map<number, Dot>();

  constructor(self: NodeId, random: Prng) {
    this.#self = self;
    this.#random = random;
  }

  get memory(): unknown {
    return [new Map(this.#last), [...this.#loans]];
  }

  /** The actors that a successor may continue. This instance must assign no dot afterwards. */
  get handover(): LastDots {
    const dots = new Map(this.#inherited);
    for (const key of this.#longClocks.keys()) {
      const dot = this.#last.get(key)?.[0];
      if (dot !== undefined) dots.set(hash52(key), dot);
    }
    return [...dots].slice(-HANDED_ON_MAX);
  }

  /** Takes over a predecessor's `handover`, which no other instance may get. */
  inherit(dots: LastDots): void {
    this.#inherited = new Map(dots);
  }

  /** The dot of a predecessor's last put of the key, unless this instance has continued its actor. */
  inheritedDot(key: Key): Dot | undefined {
    return this.#inherited.size === 0 ? undefined : this.#inherited.get(hash52(key));
  }

  /** Lets the key's first put continue the inherited actor, which it does under the same rule as any other. */
  resume(key: Key): void {
    const dot = this.inheritedDot(key);
    if (dot === undefined || this.#last.has(key)) return;
    this.#inherited.delete(hash52(key));
    this.#last.set(key, [dot]);
    this.#longClocks.set(key, true);
  }

  /** A put of the key has got this context, possibly after its dot. */
  onContext(key: Key, context: Clock): void {
    if (context.length >= LONG_CLOCK_ENTRIES) this.#longClocks.set(key, true);
  }

  /** Returns the write with an actor assigned. `policy` is the write's conflict policy in this node's view. */
  assign(key: Key, write: ClientWrite, policy: ClientWrite["policy"]): ClientWrite {
    const last = this.#last.get(key) ?? [];
    const lastWins = policy === "last-write-wins";
    // Under last-write-wins, the write replaces all earlier writes of this node, acknowledged or not. Its coordinator
    // must then use the same policy.
    const context = lastWins ? last.reduce((clock, dot) => joinClocks(clock, [dot]), write.context) : write.context;
    const { count = 0, unused } = this.#loans.get(key) ?? {};
    if (unused !== undefined) {
      // The lender cannot lend this actor again until the dot has arrived.
      this.#loans.set(key, { count });
      return withLoan({ ...write, context, policy: lastWins ? policy : write.policy }, unused);
    }
    this.onContext(key, context);
    const used = last.find(({ actor, counter }) => counterOf(context, actor) === counter);
    const actor = used?.actor ?? ((this.#self + this.#random.hex(8)) as Actor);
    const others = last.filter((dot) => dot !== used).slice(0, SIBLINGS_MAX - 1);
    this.#last.set(key, [{ actor, counter: (used?.counter ?? 0) + 1 }, ...others]);
    return { ...write, context, actor, policy: lastWins ? policy : write.policy };
  }

  /** Whether a put with this context may continue the actor. */
  reuses(key: Key, actor: Actor, context: Clock): boolean {
    return this.#last.get(key)?.find((dot) => dot.actor === actor)?.counter === counterOf(context, actor);
  }

  /** The `lendAbove` of the next put of the key. */
  lendAbove(key: Key, usual: number): number {
    return (this.#loans.get(key)?.count ?? 0) < LOANS_MAX ? usual : Math.max(usual, SPARE_ENTRIES_MAX);
  }

  /** Returns the write with a lent dot in place of its own, which no node may have stored. */
  borrow(key: Key, write: ClientWrite, dot: Dot): ClientWrite {
    const loans = this.#loans.get(key);
    this.#loans.set(key, { ...loans, count: (loans?.count ?? 0) + 1 });
    if (write.after !== undefined) return withLoan(write, dot);
    // Under last-write-wins, this context or the next one would otherwise add the abandoned actor to the clock.
    const isOther = ({ actor }: Dot): boolean => actor !== write.actor;
    if (this.#last.has(key)) this.#last.set(key, this.#last.get(key)!.filter(isOther));
    return withLoan({ ...write, context: write.context.filter(isOther) }, dot);
  }

  /** No node has stored the write or ever will, so the next put of the key can have its dot. */
  takeBack(key: Key, write: ClientWrite): void {
    const dot = dotOfWrite(write);
    if (write.after !== undefined) this.#loans.set(key, { count: this.#loans.get(key)?.count ?? 0, unused: dot });
    const last = this.#last.get(key) ?? [];
    const own = last.find(({ actor, counter }) => actor === dot.actor && counter === dot.counter);
    if (own === undefined) return;
    const before = own.counter > 1 ? [{ ...own, counter: own.counter - 1 }] : [];
    this.#last.set(key, [...before, ...last.filter((each) => each !== own)]);
  }
}

function withLoan(write: ClientWrite, { actor, counter }: Dot): ClientWrite {
  return { ...write, actor, after: counter - 1 };
}

/** The dot of a write that names its actor. */
export function dotOfWrite({ actor, after = 0, context }: Pick<ClientWrite, "actor" | "after" | "context">): Dot {
  return { actor: actor!, counter: Math.max(after, counterOf(context, actor!)) + 1 };
}
