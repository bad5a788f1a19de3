/**
 * Quorums (paper, section 4.5). A get needs replies from R of a key's N replicas, and a put from W. If R + W > N, the
 * two sets share a node, so a get sees every acknowledged put as long as no fallback stands in for an owner.
 *
 * A `Tally` counts the replies to one request: which nodes were asked, which have answered, and whether enough still
 * can. Its outcome is one of these:
 *
 *   pending      Not enough have answered, but enough still may.
 *   met          Enough have answered.
 *   unreachable  Too few are left that may still answer.
 *
 * A request with PR or PW has two tallies: one for all replies that count, and one for those of owners. Both must be
 * met.
 */

import type { NodeId } from "../protocol/identifiers.ts";

/**
 * The number of replies that form a quorum. `asked` is R or W, and `holders` is the actual number of holders.
 *
 * With fewer than N holders, the quorum is capped at their number. With more than N, while holders are joining or
 * leaving, the quorum grows by the excess. Quorums then always overlap, even if two coordinators see successive sets of
 * holders. If too few are reachable, `asked` replies are enough, as in any sloppy quorum.
 */
export function quorumOf(asked: number, n: number, holders: number): number {
  return holders <= n ? Math.min(asked, holders) : asked + holders - n;
}

export type Outcome = "pending" | "met" | "unreachable";

/** The outcome of two tallies that must both be met. */
export function bothOf(a: Outcome, b: Outcome): Outcome {
  if (a === "unreachable" || b === "unreachable") return "unreachable";
  return a === "met" && b === "met" ? "met" : "pending";
}

type State = "waiting" | "answered" | "refused";

export class Tally {
  #needed: number;
  /** In request order. An array, because each request has several tallies of about three nodes and maps cost more. */
  readonly #asked: { readonly node: NodeId; state: State }[] = [];

  constructor(needed: number) {
    this.#needed = needed;
  }

  get needed(): number {
    return this.#needed;
  }

  /** Lowers the number of required replies to `needed`, if it is higher. */
  lower(needed: number): void {
    this.#needed = Math.min(this.#needed, needed);
  }

  /** Raises the number of required replies to `needed`, if it is lower. */
  raise(needed: number): void {
    this.#needed = Math.max(this.#needed, needed);
  }

  get memory(): unknown {
    return { needed: this.needed, asked: this.#asked };
  }

  /** `node` was asked and may answer. It may be asked again after a refusal. */
  ask(node: NodeId): void {
    const entry = this.#entryOf(node);
    if (entry === undefined) this.#asked.push({ node, state: "waiting" });
    else if (entry.state === "refused") entry.state = "waiting";
  }

  answer(node: NodeId): void {
    const entry = this.#entryOf(node);
    if (entry !== undefined) entry.state = "answered";
  }

  refuse(node: NodeId): void {
    const entry = this.#entryOf(node);
    if (entry?.state === "waiting") entry.state = "refused";
  }

  /**
   * Forgets `node` unless it has answered. Used for tallies of owners, where no fallback can step in, so that an owner
   * that refused is equivalent to one that was never asked.
   */
  withdraw(node: NodeId): void {
    if (this.was(node) !== "answered") this.forget(node);
  }

  /** Forgets `node`, even if it has answered. */
  forget(node: NodeId): void {
    const at = this.#asked.findIndex((entry) => entry.node === node);
    if (at >= 0) this.#asked.splice(at, 1);
  }

  was(node: NodeId): State | undefined {
    return this.#entryOf(node)?.state;
  }

  outcome(): Outcome {
    const answered = this.count("answered");
    return answered >= this.needed ? "met" : answered + this.count("waiting") < this.needed ? "unreachable" : "pending";
  }

  /** Whether no node is left that may still answer. */
  complete(): boolean {
    return this.count("waiting") === 0;
  }

  count(state: State): number {
    let count = 0;
    for (const entry of this.#asked) if (entry.state === state) count++;
    return count;
  }

  in(state: State): NodeId[] {
    const nodes = [];
    for (const entry of this.#asked) if (entry.state === state) nodes.push(entry.node);
    return nodes;
  }

  #entryOf(node: NodeId): { state: State } | undefined {
    return this.#asked.find((entry) => entry.node === node);
  }
}
