/**
 * Changes bucket properties during faults, at random nodes and concurrently. It applies the paper's three usage
 * patterns (section 6) to the buckets that clients use, and also sets other buckets to generate gossip. At the end it
 * checks that all nodes see the same entries, that no acknowledged change was lost, and that puts without their own
 * settings use those of their bucket.
 *
 * Limit: SETS_MAX changes, plus one after the cluster has settled.
 */

import type { Prng } from "../../base/prng.ts";
import {
  type BucketEntry,
  type BucketProperties,
  bucketNamed,
  bucketsDigest,
  sameProperties,
} from "../../core/dynamo/membership/buckets.ts";
import type { ClusterParameters } from "../../core/dynamo/protocol/config.ts";
import type { Millis, NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import { InvariantViolation } from "../checkers/invariant.ts";
import type { Simulator } from "../world/simulator.ts";

const SETS_MAX = 12;
const AGREE_MS_MAX: Millis = 60_000;
const OTHERS = ["reviews", "shelves", "talk"];

export class BucketChanges {
  readonly #simulator: Simulator;
  readonly #prng: Prng;
  readonly #parameters: ClusterParameters;
  /** For each bucket the latest acknowledged version, and the node that acknowledged it. */
  readonly #acknowledged = new Map<string, { readonly version: number; readonly by: NodeId }>();

  constructor(simulator: Simulator, prng: Prng, parameters: ClusterParameters) {
    this.#simulator = simulator;
    this.#prng = prng;
    this.#parameters = parameters;
  }

  /** Sets the usage patterns first, then schedules random further changes. */
  schedule(from: Millis, until: Millis): void {
    const { n, r, w } = this.#parameters;
    const usage: readonly (readonly [string, Partial<BucketProperties>])[] = [
      ["carts", { r, w, buffered: this.#prng.chance(0.5) }],
      ["sessions", { policy: "last-write-wins" }],
      ["catalogue", { r: 1, w: n }],
    ];
    for (const [name, changes] of usage) this.#later(from, () => this.#set(name, changes));
    for (let i = this.#prng.below(SETS_MAX - usage.length); i > 0; i--)
      this.#later(from + this.#prng.below(until - from), () =>
        this.#prng.chance(0.3) ? this.#set(...this.#prng.pick(usage)!) : this.#setAnother(),
      );
  }

  /** Sets one more bucket and checks that all nodes learn of it. Call this once the cluster has settled. */
  check(): void {
    this.#checkNoneLost();
    this.#setAnother();
    const until = this.#simulator.now + AGREE_MS_MAX;
    while (this.#disagreeing() !== undefined) {
      if (this.#simulator.now >= until)
        throw new InvariantViolation(
          "convergence",
          `${this.#disagreeing()!} sees different buckets from the first node`,
        );
      this.#simulator.runUntil(this.#simulator.now + 1_000);
    }
    this.#checkNoneLost();
  }

  /** Call this after an old disk was restored, because changes stored only on that disk are lost. */
  forgetPromises(): void {
    this.#acknowledged.clear();
  }

  /** The entry of a bucket as all nodes see it. */
  entryOf(name: string): BucketEntry | undefined {
    const [first] = this.#simulator.running;
    return bucketNamed((first === undefined ? undefined : this.#simulator.viewOf(first))?.buckets ?? [], name);
  }

  #later(at: Millis, act: () => void): void {
    this.#simulator.after(Math.max(0, at - this.#simulator.now), act);
  }

  #setAnother(): void {
    const prng = this.#prng;
    const { n } = this.#parameters;
    const quorum = (least: number) => (prng.chance(0.5) ? undefined : prng.between(least, n));
    this.#set(prng.pick(OTHERS)!, {
      r: quorum(1),
      w: quorum(1),
      pr: quorum(0),
      pw: quorum(0),
      dw: quorum(0),
      policy: prng.pick(["siblings", "last-write-wins", "merge:union"] as const)!,
    });
  }

  #set(name: string, changes: Partial<BucketProperties>): void {
    const simulator = this.#simulator;
    const node = this.#prng.pick(simulator.running);
    if (node === undefined) return;
    const none = { r: undefined, w: undefined, pr: undefined, pw: undefined, dw: undefined };
    const properties = { ...none, policy: "siblings" as const, ...changes };
    simulator.setBucket(node, name, properties, (refusal) => {
      if (refusal?.code === "invalid")
        throw new InvariantViolation("answered", `a bucket was refused: ${refusal.fault}`);
      const entry = bucketNamed(simulator.viewOf(node)?.buckets ?? [], name);
      const known = this.#acknowledged.get(name)?.version ?? 0;
      // The view may already show a later change, which has not been acknowledged.
      const isOwn = entry !== undefined && sameProperties(entry.properties, properties);
      if (refusal === undefined && isOwn && entry.version > known)
        this.#acknowledged.set(name, { version: entry.version, by: node });
    });
  }

  #disagreeing(): string | undefined {
    const digests = this.#simulator.running.map((node) => bucketsDigest(this.#simulator.viewOf(node)?.buckets ?? []));
    const at = digests.findIndex((digest) => digest !== digests[0]);
    return at < 0 ? undefined : this.#simulator.nameOf(this.#simulator.running[at]!);
  }

  /** An acknowledged change may be on only one disk. It may be lost only with that disk. */
  #checkNoneLost(): void {
    for (const [name, { version, by }] of this.#acknowledged) {
      if (this.#simulator.stateOf(by) === "wiped" || (this.entryOf(name)?.version ?? 0) >= version) continue;
      throw new InvariantViolation(
        "no-lost-write",
        `bucket ${name} was set to version ${version} at ${this.#simulator.nameOf(by)}, ` +
          `but now its version is ${this.entryOf(name)?.version ?? "none"}`,
      );
    }
  }
}
