/**
 * Tells the checkers which dots a node may create without a put: those that settle a fork
 * (`core/dynamo/replica/forks.ts`) between two copies that were really seen. The ledger also checks that settling
 * invents no value and no author.
 */

import { isGuestId, personIn } from "../../core/dynamo/protocol/person.ts";
import type { Key } from "../../core/dynamo/protocol/identifiers.ts";
import { type Clock, type DvvSet, type Sibling, joinClocks, sync } from "../../core/dynamo/replica/dvvset.ts";
import { mergeCopies } from "../../core/dynamo/replica/forks.ts";
import { InvariantViolation } from "../checkers/invariant.ts";

const contentOf = ({ at, value }: Sibling): string => `${at} ${value?.join() ?? "deleted"}`;

/** The times and values of a record's versions by guests, which equal dots do not imply. */
export const guestContents = ({ siblings }: DvvSet): string =>
  siblings
    .flatMap((sibling) => (sibling.dots.some(({ actor }) => isGuestId(actor)) ? contentOf(sibling) : []))
    .join("\n");

const alone = (sibling: Sibling): DvvSet => ({
  clock: sibling.dots.reduce<Clock>((clock, dot) => joinClocks(clock, [dot]), []),
  siblings: [sibling],
});

const nonEmptySubsets = <T>(all: readonly T[]): T[][] =>
  all.reduce<T[][]>((subsets, each) => [...subsets, [each], ...subsets.map((subset) => [...subset, each])], []);

export class ForkLedger {
  /** The distinct siblings that have had each dot of a key. */
  readonly #copies = new Map<string, Map<string, Sibling>>();
  readonly #derived = new Set<string>();
  readonly #onDerived: (key: Key, sibling: Sibling) => void;

  constructor(onDerived: (key: Key, sibling: Sibling) => void = () => undefined) {
    this.#onDerived = onDerived;
  }

  /** Whether the first dot of this actor settles a fork. */
  isDerived(key: Key, actor: string): boolean {
    return this.#derived.has(`${key} ${actor}`);
  }

  /**
   * A get's coordinator merges two copies of one operation in memory, and its read repair can then meet a fork with a
   * copy that no disk has had. There are many such pairs, so call this only when a version is unexplained.
   */
  addMerges(key: Key): void {
    const seen = [...this.#copies].flatMap(([dot, copies]) => (dot.startsWith(`${key} `) ? [...copies.values()] : []));
    for (const a of new Set(seen))
      for (const b of new Set(seen))
        if (a !== b && a.operation === b.operation)
          for (const merged of sync(alone(a), alone(b)).siblings)
            // The rest of a record may cover some of the dots, which the merge then leaves out.
            for (const dots of nonEmptySubsets(merged.dots)) this.onRecord(key, alone({ ...merged, dots }));
  }

  /** Call this only for records that have passed the checks. */
  onRecord(key: Key, { siblings }: DvvSet): void {
    for (const sibling of siblings)
      for (const { actor, counter } of sibling.dots.filter((dot) => isGuestId(dot.actor))) {
        const dot = `${key} ${actor} ${counter}`;
        const copies = this.#copies.get(dot) ?? new Map<string, Sibling>();
        const name = JSON.stringify([sibling.operation, sibling.dots, sibling.at, sibling.checksum, !sibling.value]);
        if (copies.has(name)) continue;
        const others = [...copies.values()];
        this.#copies.set(dot, copies.set(name, sibling));
        for (const other of others) this.#onPair(key, other, sibling, actor);
      }
  }

  #onPair(key: Key, a: Sibling, b: Sibling, writer: string): void {
    const settled = mergeCopies(alone(a), alone(b));
    const isNew = (actor: string) => [...a.dots, ...b.dots].every((dot) => dot.actor !== actor);
    for (const { actor } of settled.clock) if (isNew(actor)) this.#derived.add(`${key} ${actor}`);
    for (const sibling of settled.siblings.filter(({ dots }) => isNew(dots[0]!.actor))) {
      if (![a, b].map(contentOf).includes(contentOf(sibling)) || personIn(sibling.dots[0]!.actor) !== personIn(writer))
        throw new InvariantViolation("no-fabrication", `settling a fork of ${key} changes a value or its author`);
      this.#onDerived(key, sibling);
      // A get's coordinator settles forks in memory, so this copy can meet another attempt before any disk has it.
      this.onRecord(key, alone(sibling));
    }
  }
}
