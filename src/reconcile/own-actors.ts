/**
 * Assigns ids to this page's changes to counters and sets. An actor numbers its changes 1, 2, 3 and so on, and a value
 * that includes change n includes all earlier ones. An actor can therefore continue only on a value that includes its
 * latest change. After a stale read, a failed write, a delete or a reload, a new actor starts. The rule depends on
 * neither the key nor the store.
 *
 * Limit: ACTORS_MAX actors, with least-recently-used eviction. A new actor replaces an evicted one when needed.
 */

import { LatestMap } from "../base/bounded-map.ts";

const ACTORS_MAX = 10_000;

/** The id of one change. */
export type Step = readonly [actor: string, step: number];

export class OwnActors {
  readonly #generateId: () => string;
  readonly #latest = new LatestMap<string, number>(ACTORS_MAX);

  /** `generateId` must generate a globally unique actor name. */
  constructor(generateId: () => string) {
    this.#generateId = generateId;
  }

  /** Returns a new, unique id for a change to a value that includes the changes in `seen`. */
  next(seen: readonly Step[]): Step {
    const [actor, step] = seen.find(([actor, step]) => this.#latest.get(actor) === step) ?? [this.#generateId(), 0];
    this.#latest.set(actor, step + 1);
    return [actor, step + 1];
  }
}
