/**
 * Names the changes that this page makes to counters and sets. An actor numbers its changes 1, 2, 3, and a value that
 * has change n has all earlier ones. So an actor continues only on a value that has its latest change. After a stale
 * read, a failed write, a delete or a reload, a new actor starts. The rule needs neither the key nor the store.
 *
 * Limit: ACTORS_MAX actors, the least recently used forgotten first. A new one takes over from a forgotten one.
 */

const ACTORS_MAX = 10_000;

/** The name of one change. */
export type Step = readonly [actor: string, step: number];

export class OwnActors {
  readonly #draw: () => string;
  readonly #latest = new Map<string, number>();

  /** `draw` returns a name that was never drawn anywhere before. */
  constructor(draw: () => string) {
    this.#draw = draw;
  }

  /** A name that was never given before, for a change of a value that has these changes. */
  next(seen: readonly Step[]): Step {
    const [actor, step] = seen.find(([actor, step]) => this.#latest.get(actor) === step) ?? [this.#draw(), 0];
    this.#latest.delete(actor);
    this.#latest.set(actor, step + 1);
    if (this.#latest.size > ACTORS_MAX) this.#latest.delete(this.#latest.keys().next().value!);
    return [actor, step + 1];
  }
}
