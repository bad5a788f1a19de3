/**
 * Chooses the dots of puts that this node forwards to a coordinator.
 *
 * If a coordinator does not reply, the put goes to the next one while the first may still be working. If each minted
 * its own dot, a context that covers one dot would not cover the other, and the value would reappear after it was
 * replaced. The node that accepts a put from the client therefore chooses its actor, and every coordinator mints the
 * same dot: the next one after those that the context covers.
 *
 * A clock entry (actor, n) claims all of the actor's first n dots. An actor is therefore reused only if the context of
 * the next put covers its last dot; otherwise the put gets a new actor. Actors are kept in memory only, so a restart
 * always begins with new ones.
 *
 * Limits: KEYS_MAX keys, evicting the least recently written first, and SIBLINGS_MAX actors per key.
 */

import type { Prng } from "../../base/prng.ts";
import { type Dot, counterOf, joinClocks } from "./dvvset.ts";
import { SIBLINGS_MAX } from "../../base/limits.ts";
import type { Actor, Key, NodeId } from "../protocol/identifiers.ts";
import type { ClientWrite } from "../protocol/message.ts";

const KEYS_MAX = 4_096;

export class OperationDots {
  readonly #self: NodeId;
  readonly #random: Prng;
  /** The last dot of each actor in use, by key. */
  readonly #last = new Map<Key, readonly Dot[]>();

  constructor(self: NodeId, random: Prng) {
    this.#self = self;
    this.#random = random;
  }

  get memory(): unknown {
    return this.#last;
  }

  /** Returns the write with an actor assigned. `policy` is the write's conflict policy in this node's view. */
  assign(key: Key, write: ClientWrite, policy: ClientWrite["policy"]): ClientWrite {
    const last = this.#last.get(key) ?? [];
    const lastWins = policy === "last-write-wins";
    // Under last-write-wins, the write replaces all earlier writes of this node, acknowledged or not. Its coordinator
    // must then use the same policy.
    const context = lastWins ? last.reduce((clock, dot) => joinClocks(clock, [dot]), write.context) : write.context;
    const used = last.find(({ actor, counter }) => counterOf(context, actor) === counter);
    const actor = used?.actor ?? ((this.#self + this.#random.hex(8)) as Actor);
    const others = last.filter((dot) => dot !== used).slice(0, SIBLINGS_MAX - 1);
    this.#last.delete(key);
    this.#last.set(key, [{ actor, counter: (used?.counter ?? 0) + 1 }, ...others]);
    const [oldest] = this.#last.keys();
    if (this.#last.size > KEYS_MAX && oldest !== undefined) this.#last.delete(oldest);
    return { ...write, context, actor, policy: lastWins ? policy : write.policy };
  }
}
