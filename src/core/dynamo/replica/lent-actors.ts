/**
 * Lends actors to writers, so that a script that runs every minute does not add an entry to a key's clock in each run.
 *
 * A writer offers a dot of a new actor (`operation-dots.ts`). If the clock already has many spare entries, the
 * coordinator writes nothing, and replies with the next dot of an actor that it owns for this key. The writer then
 * sends the put with that dot, to any coordinator and as often as it must.
 *
 * An actor is lent for one dot, and again only once that dot is in the record. This is the actor rule of `mint.ts`:
 * the clock entry never claims a dot that the record has not seen. An actor whose dot never arrives, or whose entry has
 * been forgotten, is not lent again. Nothing is stored, so a restart begins with new actors.
 *
 * Limits: POOLS_MAX pools of ACTORS_MAX actors each, evicting the least recently used.
 */

import { LatestMap } from "../../../base/bounded-map.ts";
import type { Prng } from "../../../base/prng.ts";
import { personIn } from "../protocol/person.ts";
import { memberOf } from "../membership/membership.ts";
import type { Actor, Key, NodeId } from "../protocol/identifiers.ts";
import type { ClientWrite } from "../protocol/message.ts";
import type { Ring } from "../ring/ring.ts";
import { type Clock, type Dot, type DvvSet, counterOf, covers, joinClocks, spareEntries } from "./dvvset.ts";
import { skipsDots } from "./mint.ts";

const POOLS_MAX = 32_768;
const ACTORS_MAX = 64;
const NODE_ID_CHARACTERS = 32;
/** Follows the node id in an actor that a gate has lent, so that every gate can count such actors. */
const GUEST_MARK = "1e47ed";

export const isLentToGuest = (actor: Actor): boolean => actor.startsWith(GUEST_MARK, NODE_ID_CHARACTERS);

/** Whether the coordinator, which knows `all` of the key, replaces the write's dot with a lent one. */
export function needsLoan(all: DvvSet, write: ClientWrite): boolean {
  const { actor, after, context, lendAbove, policy } = write;
  if (lendAbove === undefined || actor === undefined) return false;
  if (after !== undefined) return skipsDots(all, write);
  if (all.clock.length < lendAbove || counterOf(all.clock, actor) > 0) return false;
  // The context would add the entry anyway. Under last-write-wins, the writer takes it out of the context again.
  if (counterOf(context, actor) > 0 && policy !== "last-write-wins") return false;
  return spareEntries(all).length >= lendAbove;
}

/** What the pools need of their node. */
interface Lender {
  readonly random: Prng;
  readonly ring: Ring | undefined;
}

export class LentActors {
  readonly #env: Lender;
  /** The dots that were lent last, newest first, by kind of writer and key. */
  readonly #pools = new LatestMap<string, readonly Dot[]>(POOLS_MAX);

  constructor(env: Lender) {
    this.#env = env;
  }

  get memory(): unknown {
    return [...this.#pools];
  }

  /** Returns a dot that no other write has or will be given. `clock` covers the actor's earlier dots. */
  lend(key: Key, clock: Clock, { actor: own, context }: ClientWrite, mark = ""): Dot {
    const writer = own!.slice(0, NODE_ID_CHARACTERS) as NodeId;
    const name = `${this.#kindOf(writer)} ${key}`;
    const pool = this.#pools.get(name) ?? [];
    const free = pool.filter(({ actor, counter }) => counterOf(clock, actor) === counter);
    // Any coordinator can mint the next dot of an actor that the context covers; see `skipsDots`.
    const last = free.find((dot) => covers(context, dot)) ?? free[0];
    const dot = {
      actor: last?.actor ?? ((writer + mark + this.#env.random.hex(8).slice(mark.length)) as Actor),
      counter: (last?.counter ?? 0) + 1,
    };
    this.#pools.set(name, [dot, ...pool.filter((each) => each !== last)].slice(0, ACTORS_MAX));
    return dot;
  }

  /**
   * Lends to a guest at its limit (`extensions/access/claims.ts`). An outbox entry derives its dot from its context
   * alone, so the actor must be one whose last dot the write replaces.
   */
  lendToGuest(key: Key, found: Clock, write: ClientWrite): Dot {
    const replaced = write.policy === "last-write-wins" ? joinClocks(found, write.context) : write.context;
    return this.lend(key, replaced, write, GUEST_MARK);
  }

  /**
   * An actor starts with the id of its first borrower, so only writers of the same kind share it. That id names a guest
   * as the author of a version, and tells `reaping.ts` that a light client may still repeat a put.
   */
  #kindOf(writer: NodeId): string {
    const view = this.#env.ring?.view;
    return personIn(writer) ?? (view !== undefined && memberOf(view, writer) !== undefined ? "member" : "light");
  }
}
