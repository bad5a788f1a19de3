/**
 * Makes nodes and light clients follow keys during faults, and checks the updates that they receive:
 * - Each record was written by clients, as for any other reply (`record-checker.ts`).
 * - Each record lies in the follower's window. The window only shrinks from its end, and not before `limit` keys were
 *   known.
 * - In a settled cluster, every follower has all keys of its window, with the versions that their owners hold.
 *
 * Each follower starts with the records of the previous one as its cache, however stale they are.
 * If a following node stops, another node takes its place. Limits: FOLLOWERS_MAX followers at a time, in a quarter of
 * the seeds.
 */

import type { Prng } from "../../base/prng.ts";
import { type Followed, type KeyWindow, contains, isBeyond } from "../../core/extensions/follow/followed.ts";
import type { Key, Millis, NodeId, RequestId } from "../../core/dynamo/protocol/identifiers.ts";
import { type DvvSet, sync } from "../../core/dynamo/replica/dvvset.ts";
import { positionOf, recordAddress } from "../../core/dynamo/ring/address.ts";
import { ringOf } from "../../core/dynamo/ring/ring.ts";
import type { History, Operation } from "../clients/client-history.ts";
import type { Simulator } from "../world/simulator.ts";
import { InvariantViolation } from "./invariant.ts";
import type { RecordChecker } from "./record-checker.ts";
import type { Sometimes } from "./sometimes.ts";

const FOLLOWERS_MAX = 3;
const SHARE = 0.25;
/** Prefixes of the keys that clients use, plus one prefix that matches no key. */
const PREFIXES = ["", "carts/", "sessions/", "none/"];

const EMPTY: DvvSet = { siblings: [], clock: [] };

interface Following {
  readonly node: NodeId;
  window: KeyWindow;
  request: RequestId;
  readonly known: Map<Key, DvvSet>;
  complete: boolean;
}

export class FollowChecker {
  readonly #simulator: Simulator;
  readonly #history: History;
  readonly #records: RecordChecker;
  readonly #prng: Prng;
  readonly #sometimes: Sometimes;
  readonly #isOn: boolean;
  readonly #followings = new Set<Following>();
  #cache = new Map<Key, DvvSet>();

  constructor(simulator: Simulator, history: History, records: RecordChecker, prng: Prng, sometimes: Sometimes) {
    this.#simulator = simulator;
    this.#history = history;
    this.#records = records;
    this.#prng = prng;
    this.#sometimes = sometimes;
    this.#isOn = prng.chance(SHARE);
  }

  /** Starts followers at random times between `from` and `until`. */
  schedule(from: Millis, until: Millis): void {
    if (!this.#isOn) return;
    for (let i = 0; i < FOLLOWERS_MAX; i++)
      this.#simulator.after(from + this.#prng.below(until - from) - this.#simulator.now, () => this.#begin());
  }

  /** Describes what some follower is still missing; undefined if all followers are up to date. */
  missing(): string | undefined {
    for (const following of this.#followings) {
      const lack = this.#lackOf(following);
      if (lack !== undefined)
        return `${this.#simulator.nameOf(following.node)}, which follows ${JSON.stringify(following.window)}, ${lack}`;
    }
    if (this.#followings.size > 0) this.#sometimes.reached("followed to the end");
    return undefined;
  }

  /** Stops all followers. Returns whether this seed has followers. */
  end(): boolean {
    for (const { node, request } of this.#followings) this.#simulator.abandon(node, request);
    this.#followings.clear();
    return this.#isOn;
  }

  assertNothingMissing(missing: string | undefined): void {
    if (missing !== undefined) throw new InvariantViolation("follow", `in a settled cluster, ${missing}`);
  }

  #begin(): void {
    const { running, trustedLights: lights } = this.#simulator;
    const node = this.#prng.pick([...running, ...lights]);
    if (node === undefined) return void this.#simulator.after(1_000, () => this.#begin());
    const following: Following = {
      node,
      window: this.#sampleWindow(),
      request: -1,
      known: new Map(),
      complete: false,
    };
    this.#followings.add(following);
    const cached = [...this.#cache].map(([key, set]) => ({ key, set }));
    this.#cache = following.known;
    following.request = this.#simulator.follow(node, { ...following.window, cached }, (what) => {
      if (!this.#followings.has(following)) return;
      if (what === undefined) {
        this.#followings.delete(following);
        this.#sometimes.reached("follower ended");
        this.#simulator.after(500, () => this.#begin());
      } else this.#take(following, what);
    });
  }

  #sampleWindow(): KeyWindow {
    const prng = this.#prng;
    const key = prng.pick([...this.#history.keys.keys()]);
    if (key !== undefined && prng.chance(0.3)) return { prefix: key, isOneKey: true };
    const whole = { prefix: prng.pick(PREFIXES)!, isOneKey: false };
    if (prng.chance(0.4)) return whole;
    return {
      ...whole,
      after: prng.chance(0.3) ? key : undefined,
      reverse: prng.chance(0.5),
      limit: prng.between(1, 4),
    };
  }

  #take(following: Following, { records, complete, until }: Followed): void {
    const before = following.window;
    const window = (following.window = { ...before, until });
    const violated = (what: string) =>
      new InvariantViolation("follow", `${this.#simulator.nameOf(following.node)} ${what}: ${JSON.stringify(window)}`);
    if (before.until !== undefined && (until === undefined || isBeyond(window, until, before.until)))
      throw violated(`extended its window beyond the previous end, ${before.until}`);
    const room = [...this.#history.keys.keys()].filter((key) => contains(window, key)).length;
    if (until !== undefined && room < (window.limit ?? Infinity)) throw violated(`has a window of only ${room} keys`);
    for (const { key, set } of records) {
      if (!contains(window, key)) throw violated(`received an update of ${key}, which is outside its window`);
      this.#records.check(key, set, following.node, "follows", true);
      following.known.set(key, sync(following.known.get(key) ?? EMPTY, set));
    }
    following.complete = complete;
    const pauseMs = this.#prng.chance(0.1) ? this.#prng.below(3_000) : 0;
    this.#simulator.after(pauseMs, () => {
      if (this.#followings.has(following)) this.#simulator.followMore(following.node, following.request);
    });
  }

  #lackOf({ node, window, known, complete }: Following): string | undefined {
    const simulator = this.#simulator;
    const view = simulator.viewOf(node);
    if (view === undefined || simulator.nodes.some((each) => simulator.stateOf(each) === "wiped")) return undefined;
    if (!complete) return "has not reported its results as complete";
    for (const [key, history] of this.#history.keys) {
      if (!contains(window, key)) continue;
      const [owner] = ringOf(view).listOf(key).owners;
      if (owner === undefined) continue;
      const held = simulator.diskOf(owner).get("records", recordAddress(key, positionOf(key)))?.set;
      // A follower may have been shown a write whose only copy was on a disk that has since been restored.
      const isLost = (operation: Operation): boolean =>
        operation.copiesLost > 0 &&
        history.shows(known.get(key) ?? EMPTY, operation) &&
        !history.shows(held ?? EMPTY, operation);
      if (history.operations.some(isLost)) continue;
      if (valuesOf(held) !== valuesOf(known.get(key)))
        return `has versions of ${key} that differ from the owners' versions`;
    }
    return undefined;
  }
}

/** Compares values only, because tombstones may have been reaped and clocks shortened in the meantime. */
function valuesOf(set: DvvSet | undefined): string {
  const live = set?.siblings.filter(({ value }) => value !== null) ?? [];
  return live.map(({ operation }) => operation).join(" ");
}
