/**
 * Advances the horizon (`horizon.ts`). Only keeping servers have this part. States of a generation, in order:
 *
 *   begun    a server has raised `begun`, at its start or after a thirtieth of `forgetAfterMs`
 *   closed   every server has compared its records with the others since, so `generation` is raised to it
 *   ageing   each server counts its own running time since then, on its disk
 *   floor    that time has reached `forgetAfterMs`, and all reachable members have caught up with the generation
 *
 * Running time is the sum of the delays of timers that have fired. So a clock that jumps, a suspended machine and a
 * server that is switched off age nothing.
 *
 * A purge takes the same steps without the ageing: it begins a generation, waits for a full sweep to mark in it, begins
 * another, and raises the floor to that one. No server closes a generation before it has marked (`pass.ts`) and wiped
 * its disk (`disk-wipe.ts`), or has said in the view that it cannot. Limits: AGES_MAX ageing generations.
 */

import type { LocalMembership } from "../../dynamo/membership/local-membership.ts";
import { type Member, isKeeper, presentMembers } from "../../dynamo/membership/membership.ts";
import type { DiskOwner } from "../../dynamo/protocol/disk-owner.ts";
import type { GenerationAge } from "../../dynamo/protocol/effect.ts";
import type { ForgettingObstacle } from "../../dynamo/protocol/note.ts";
import type { Completion, Environment, Origin } from "../../dynamo/protocol/environment.ts";
import type { Millis, NodeId, Ticket } from "../../dynamo/protocol/identifiers.ts";
import type { DiskWipe } from "./disk-wipe.ts";
import { type Generation, type Horizon, floorOf, horizonOf } from "../../dynamo/horizon/horizon.ts";
import {
  FORGET_AFTER_MS,
  forgetAfterChange,
  forgetAfterMsOf,
  purgeOf,
  unpurgedOf,
} from "../../dynamo/horizon/settings.ts";

const GENERATIONS = 30;
const AGES_MAX = 128;
/** A restart loses up to this much running time. */
const TICK_MS_MAX: Millis = 600_000;
/** While a step waits for other members, it is checked after this time, which doubles up to a tick. */
const RECHECK_MS: Millis = 250;
/** Generations stay below 2^32. The rest is left for counting up by one. */
const WALL_SECONDS_MAX = 2 ** 32 - 2 ** 24;

export interface GenerationsActions {
  wall(): Millis;
  /** The `synced` of this node, or the latest that a linked member has announced; undefined if it is unknown. */
  syncedOf(node: NodeId): Generation | undefined;
  /** Reads all records as fast as admission control allows, and then calls `onSwept`. */
  sweepAll(): void;
  newWipe(): DiskWipe;
}

export type Blockers = readonly { readonly node: NodeId; readonly why: ForgettingObstacle }[];

interface Purge {
  readonly asked: Generation;
  /** Whether the sweep has seen every record. */
  isMarked: boolean;
  /** The sweep's markers that are on their way to the disk, and those that it has no room for. */
  pending: number;
  refused: number;
  /** The generation that began after this server had marked everything; once closed, after all servers had. */
  floor: Generation | undefined;
  isClosed: boolean;
}

type Membership = Pick<LocalMembership, "durableView" | "setState" | "onAged">;

export class Generations implements DiskOwner {
  readonly #env: Environment;
  readonly #membership: Membership;
  readonly #node: GenerationsActions;
  /** Oldest first. */
  #ages: readonly GenerationAge[];
  #hasApplied = false;
  /** Whether this run has begun a generation. Until then, `begun` may come from a restored disk. */
  #hasBegun = false;
  /** The running time that the timer adds when it fires, and when that is. */
  #delayMs: Millis = 0;
  #dueAt: Millis = 0;
  #recheckMs: Millis = RECHECK_MS;
  #unsavedMs: Millis = 0;
  #blockedBy: Blockers = [];
  #purge: Purge | undefined;
  #wipe: DiskWipe | undefined;

  constructor(env: Environment, membership: Membership, ages: readonly GenerationAge[], actions: GenerationsActions) {
    this.#env = env;
    this.#membership = membership;
    this.#ages = ages;
    this.#node = actions;
  }

  /** What the node's metadata must keep for the next run. */
  get ages(): readonly GenerationAge[] {
    return this.#ages;
  }

  /** The members that keep a step of the horizon waiting. */
  get blockedBy(): Blockers {
    return this.#blockedBy;
  }

  get memory(): unknown {
    const timing = [this.#delayMs, this.#dueAt, this.#recheckMs, this.#unsavedMs];
    return [this.#ages, this.#hasApplied, this.#hasBegun, timing, this.#purge, this.#wipe?.memory];
  }

  /**
   * The number for new markers; undefined if this node must not mark. Marking starts only after the first generation,
   * so a cluster that lives for less than that, as in a test, writes no markers.
   */
  get marking(): Generation | undefined {
    const view = this.#env.ring?.view;
    const afterMs = forgetAfterMsOf(view);
    if (!this.#hasBegun || afterMs === Infinity) return undefined;
    const isDue = this.#purge !== undefined || (this.#ages[0]?.ageMs ?? 0) >= afterMs / GENERATIONS;
    return isDue ? horizonOf(view)?.begun : undefined;
  }

  /** Whether this server is still marking its records for a purge. */
  get isPurging(): boolean {
    return this.#purge !== undefined && this.#purge.floor === undefined;
  }

  /** A record is about to be marked. Returns the origin of that work, or undefined if it is to be left out. */
  onMarking(): Origin | undefined {
    if (this.#purge?.isMarked !== false) return { kind: "nobody" };
    // Further attempts would fail too, and with them the writes that share their commits.
    if (this.#purge.refused > 0) return void this.#purge.refused++;
    this.#purge.pending++;
    return { kind: "purge", asked: this.#purge.asked };
  }

  onMarked(asked: Generation, completion: Completion): void {
    if (this.#purge?.asked !== asked) return;
    this.#purge.pending--;
    if (completion.kind === "refused" && completion.refusal === "storage") this.#purge.refused++;
  }

  onStored(ticket: Ticket): void {
    this.#onWiped(ticket, true);
  }

  onFailed(ticket: Ticket): void {
    this.#onWiped(ticket, false);
  }

  #onWiped(ticket: Ticket, isStored: boolean): void {
    if (this.#wipe?.onStored(ticket, isStored) !== true) return;
    this.#endMarking(this.#purge!);
    this.#advance();
  }

  /** This node has just created the cluster. */
  onFounded(): void {
    if (this.#env.config.forgetAfterMs === "if-new") this.#apply(FORGET_AFTER_MS);
  }

  onRing(): void {
    const { forgetAfterMs } = this.#env.config;
    if (!this.#hasApplied && typeof forgetAfterMs === "number") this.#apply(forgetAfterMs);
    this.#advance();
  }

  onTimer(): void {
    const elapsedMs = Math.floor(this.#delayMs);
    this.#ages = this.#ages.map(({ generation, ageMs }) => ({ generation, ageMs: ageMs + elapsedMs }));
    this.#unsavedMs += elapsedMs;
    if (this.#unsavedMs >= this.#tickMs) this.#save();
    if (this.isPurging) this.#endMarking(this.#purge!);
    this.#advance();
  }

  /** A sweep that `sweepAll` started has seen every record. */
  onSwept(): void {
    if (this.#purge === undefined) return;
    // The timer takes the next step, once the markers of the last page are written.
    this.#purge.isMarked = true;
    this.#recheckMs = RECHECK_MS;
    this.#arm(true);
  }

  get #tickMs(): Millis {
    return Math.ceil(Math.min(TICK_MS_MAX, forgetAfterMsOf(this.#env.ring?.view) / GENERATIONS));
  }

  /** The option changes the cluster's setting once per run, so that two servers with different options do not fight. */
  #apply(forgetAfterMs: Millis): void {
    const { ring, self } = this.#env;
    if (ring === undefined) return;
    this.#hasApplied = true;
    if (forgetAfterMs === forgetAfterMsOf(ring.view)) return;
    this.#membership.setState(forgetAfterChange(ring.view, forgetAfterMs, self));
  }

  #advance(): void {
    const { ring, timers, self } = this.#env;
    const afterMs = forgetAfterMsOf(ring?.view);
    if (ring === undefined || afterMs === Infinity) return timers.clear("generations");
    const present = presentMembers(ring.view);
    if (!present.some(({ node }) => node === self)) return timers.clear("generations");
    if (!this.#hasBegun) this.#begin();
    this.#startPurge();
    this.#blockedBy = [];
    const isClosed = this.#close(present.filter(isKeeper));
    const isNextDue = isClosed && this.#age(afterMs / GENERATIONS);
    const isRaised = this.#raiseFloor(afterMs, present);
    if (isNextDue) this.#begin();
    this.#arm(!isClosed || isNextDue || !isRaised);
  }

  get #horizon(): Horizon {
    return horizonOf(this.#env.ring?.view) ?? { begun: 0, generation: 0, floor: 0 };
  }

  #begin(): Generation {
    const seconds = Math.min(WALL_SECONDS_MAX, Math.floor(this.#node.wall() / 1_000));
    const begun = Math.max(this.#horizon.begun + 1, seconds);
    this.#hasBegun = true;
    this.#raise({ begun });
    return begun;
  }

  /** Returns whether the newest generation is closed. */
  #close(keepers: readonly Member[]): boolean {
    const { begun, generation } = this.#horizon;
    if (generation >= begun) return true;
    if (!this.#haveSynced(keepers, begun)) return false;
    this.#raise({ generation: begun });
    return true;
  }

  /** Starts ageing the closed generation, unless one has just started. Returns whether it is time to begin the next. */
  #age(generationMs: Millis): boolean {
    const { generation } = this.#horizon;
    const newest = this.#ages.at(-1);
    if (newest !== undefined && newest.ageMs < generationMs) return false;
    if (newest?.generation === generation) return true;
    this.#ages = [...this.#ages, { generation, ageMs: 0 }].slice(-AGES_MAX);
    this.#save();
    return false;
  }

  /** Returns false while the floor has to wait. */
  #raiseFloor(afterMs: Millis, present: readonly Member[]): boolean {
    const oldest = this.#ages.filter(({ ageMs }) => ageMs >= afterMs).at(-1);
    if (oldest !== undefined) this.#ages = this.#ages.slice(this.#ages.indexOf(oldest));
    const purged = this.#purgeFloor();
    const floor = Math.max(oldest?.generation ?? 0, purged);
    if (floor > this.#horizon.floor) {
      // A tab that cannot be reached need not be waited for, because it is fenced when it returns.
      const awaited = present.filter((member) => isKeeper(member) || this.#env.reachable(member.node));
      if (!this.#haveSynced(awaited, floor)) return false;
      this.#raise({ floor });
    }
    // Records are pruned only by a floor that is on the disk.
    if (purged > 0 && floorOf(this.#membership.durableView) >= purged) {
      this.#purge = undefined;
      this.#node.sweepAll();
    }
    return this.#purge?.isMarked !== true;
  }

  /** The floor that the purge needs; 0 until all servers have marked. Slower ones have marked in later generations. */
  #purgeFloor(): Generation {
    const [purge, { generation }] = [this.#purge, this.#horizon];
    if (purge?.floor === undefined || purge.floor > generation) return 0;
    if (!purge.isClosed) [purge.floor, purge.isClosed] = [generation, true];
    return purge.floor;
  }

  #haveSynced(members: readonly Member[], generation: Generation): boolean {
    const late = members.filter(({ node }) => (this.#node.syncedOf(node) ?? 0) < generation);
    // The others cannot finish their passes without a server that is out of reach.
    const absent = late.filter(({ node }) => !this.#env.reachable(node));
    // Members need a moment to catch up with every step, which is no reason to name them.
    if (this.#recheckMs >= Math.min(this.#tickMs, 16 * RECHECK_MS) && (absent.length > 0 || !this.isPurging))
      for (const { node } of absent.length > 0 ? absent : late) {
        if (this.#blockedBy.some((blocker) => blocker.node === node)) continue;
        const why = absent.length > 0 ? "unreachable" : "not-quiet";
        this.#blockedBy = [...this.#blockedBy, { node, why }];
      }
    return late.length === 0;
  }

  #startPurge(): void {
    const asked = purgeOf(this.#env.ring?.view);
    if (asked === 0 || asked < this.#horizon.floor || asked === this.#purge?.asked) return;
    this.#purge = { asked, isMarked: false, pending: 0, refused: 0, floor: undefined, isClosed: false };
    this.#wipe = undefined;
    // A record is marked at most once in a generation, and it may have changed since.
    this.#begin();
    this.#node.sweepAll();
  }

  #endMarking(purge: Purge): void {
    if (!purge.isMarked || purge.pending > 0) return;
    const { ring, self } = this.#env;
    // A full disk has no room to rewrite pages. The caller asks again once this round has freed some.
    const wipe = purge.refused > 0 ? "failed" : (this.#wipe ??= this.#node.newWipe()).advance(this);
    this.#recheckMs = RECHECK_MS;
    if (wipe === undefined) return;
    this.#wipe = undefined;
    if (wipe === "failed" && unpurgedOf(ring?.view) === undefined)
      this.#membership.setState({ purge: { asked: purge.asked, unpurged: { server: self, count: purge.refused } } });
    purge.floor = this.#begin();
  }

  #raise(raised: Partial<Horizon>): void {
    this.#membership.setState({ horizon: { ...this.#horizon, ...raised } });
    this.#env.note({ what: "horizon", ...this.#horizon });
    this.#recheckMs = RECHECK_MS;
  }

  #save(): void {
    this.#unsavedMs = 0;
    this.#membership.onAged();
  }

  #arm(isWaiting: boolean): void {
    const { timers, now } = this.#env;
    if (!isWaiting) this.#recheckMs = RECHECK_MS;
    const delayMs = isWaiting ? Math.min(this.#recheckMs, this.#tickMs) : this.#tickMs;
    if (timers.has("generations") && this.#dueAt <= now + delayMs) return;
    // The time that an earlier timer has already waited counts too.
    const waitedMs = timers.has("generations") ? Math.max(0, this.#delayMs - (this.#dueAt - now)) : 0;
    if (isWaiting) this.#recheckMs = Math.min(2 * this.#recheckMs, TICK_MS_MAX);
    this.#delayMs = waitedMs + delayMs;
    this.#dueAt = now + delayMs;
    timers.set("generations", this.#dueAt);
  }
}
