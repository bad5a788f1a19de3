/**
 * Lets a guest keep its actor after a put was rejected. An actor is reused only if the next context covers its last dot
 * (`core/dynamo/replica/operation-dots.ts`), and no read ever returns a rejected dot. Every `update` that loses a race
 * would therefore add an actor to the key, until guests may no longer write it.
 *
 * The rejected dot is covered rather than used again, because a coordinator that timed out may have stored it.
 *
 * Limits: KEYS_MAX keys, evicted oldest first.
 */

import { BoundedMap } from "../../../base/bounded-map.ts";
import type { Key } from "../../../core/dynamo/protocol/identifiers.ts";
import type { ClientWrite } from "../../../core/dynamo/protocol/message.ts";
import { type Clock, type Dot, counterOf, joinClocks } from "../../../core/dynamo/replica/dvvset.ts";

const KEYS_MAX = 4_096;

export class RejectedDots {
  /** All dots of the actor above the counter `after`, up to `last`, were rejected. */
  readonly #runs = new BoundedMap<Key, { readonly after: number; readonly last: Dot }>(KEYS_MAX);

  /** The write must never be sent again. */
  add(key: Key, { actor, context }: ClientWrite): void {
    const before = counterOf(context, actor!);
    const run = this.#runs.get(key);
    const after = run !== undefined && run.last.actor === actor && run.last.counter === before ? run.after : before;
    this.#runs.set(key, { after, last: { actor: actor!, counter: before + 1 } });
  }

  /** Extends the context over the rejected dots, unless it would then also cover a write that it has not seen. */
  cover(key: Key, context: Clock): Clock {
    const run = this.#runs.get(key);
    if (run === undefined || counterOf(context, run.last.actor) < run.after) return context;
    return joinClocks(context, [run.last]);
  }
}
