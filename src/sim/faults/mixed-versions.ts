/**
 * Mixes the current build with the previous release in two seeds of five: nodes start with that release, are upgraded
 * or downgraded on the same disk, or are prevented by an operator from writing new formats.
 *
 * A node runs a release if its `protocolMax` is finite, even if the current build has the same protocol version.
 * `../older-builds/mixed-builds.ts` then creates it from the recorded build. Earlier releases appear only in scenarios
 * and fixed tests.
 *
 * This file also checks the invariant "protocol": no node sends a peer a message that the peer cannot read, and no node
 * stores data that an older build might need but cannot read.
 */

import type { Prng } from "../../base/prng.ts";
import type { Config } from "../../core/dynamo/protocol/config.ts";
import type { NodeMeta } from "../../core/dynamo/protocol/effect.ts";
import type { Effect } from "../../core/protocol/effect.ts";
import type { Millis, NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import { presentMembers } from "../../core/dynamo/membership/membership.ts";
import type { Message } from "../../core/dynamo/protocol/message.ts";
import { PROTOCOL_MIN, PROTOCOL_VERSION, reads } from "../../core/dynamo/protocol/protocol-versions.ts";
import { encodeMeta } from "../../host/wire/record.ts";
import { InvariantViolation } from "../checkers/invariant.ts";
import type { Simulator } from "../world/simulator.ts";
import type { Sometimes } from "../checkers/sometimes.ts";

/** The protocol versions of the older builds that fixed tests simulate: the oldest, and the first with tables. */
export type OlderVersion = 1 | 3;
/** The protocol version of the previous release, whose recorded build runs in the seeds. */
export const RECORDED_VERSION = 6;

/** The share of nodes that start with the previous release, in addition to half of the others. */
const OLDER = [0.5, 0.5, 0] as const;
/** The first protocol version whose nodes store how far they have caught up with the write logs of others. */
const LOGS_SINCE = 2;
/** The newest format of a node's stored state that each older build reads. */
const META_FORMAT_MAX: Readonly<Record<OlderVersion | typeof RECORDED_VERSION, number>> = { 1: 2, 3: 3, 6: 5 };
/**
 * The final upgrades start this long after the last fault, one node every ROLLING_MS. The cluster must be at
 * rest only after them.
 */
const ROLLING_FROM_MS: Millis = 7_000;
const ROLLING_MS: Millis = 500;
/** The kinds of request. Replies are excluded, because the requester may have been downgraded in the meantime. */
const ASKED: ReadonlySet<Message["kind"]> = new Set([
  "recent-request",
  "reap-watch-request",
  "reap-proof-request",
  "archive-request",
  "follow-request",
  "follow-renew",
  "light-hello",
  "view-request",
]);

interface Change {
  readonly at: Millis;
  readonly pick: number;
  readonly to: "newer" | "older";
  /** Whether the node shuts down cleanly, as in a reload, instead of crashing. */
  readonly closes: boolean;
  readonly downMs: Millis;
}

export interface VersionPlan {
  readonly isMixed: boolean;
  /** The protocol version of the release with which each node starts, in order; undefined for the current build. */
  readonly releases: readonly (number | undefined)[];
  readonly changes: readonly Change[];
  /** Whether newer builds are restricted to writing the older version until all nodes are upgraded. */
  readonly heldBack: boolean;
  readonly endsUpgraded: boolean;
}

export const ONE_VERSION: VersionPlan = {
  isMixed: false,
  releases: [],
  changes: [],
  heldBack: false,
  endsUpgraded: false,
};

/** `nodes` is the final number of nodes, starting with the bootstrap node. */
export function sampleVersions(prng: Prng, nodes: number, from: Millis, until: Millis): VersionPlan {
  // One draw of 0.4 would mix other seeds, and so change the course of those that tests and mutants name.
  if (!prng.chance(0.25) && !prng.chance(0.2)) return ONE_VERSION;
  const share = prng.pick(OLDER)!;
  const older = Array.from({ length: nodes }, () => prng.chance(share));
  const meanMs = Math.floor((until - from) / prng.between(2, 12));
  const changes: Change[] = [];
  for (let at = from + prng.below(meanMs); at < until; at += 1 + prng.below(2 * meanMs))
    changes.push({
      at,
      pick: prng.uint32(),
      to: prng.chance(0.65) ? "newer" : "older",
      closes: prng.chance(0.5),
      downMs: prng.pick([50, 500, 3_000, 8_000])!,
    });
  const [heldBack, endsUpgraded] = [prng.chance(0.25), prng.chance(0.6)];
  const builds = prng.fork();
  const releases = older.map((isOld) => (builds.chance(0.5) || isOld ? RECORDED_VERSION : undefined));
  return { isMixed: true, releases, changes, heldBack, endsUpgraded };
}

/** The config of the same node with an older build. */
export function olderConfig(newer: Config, version: OlderVersion | 4 | 5 = PROTOCOL_MIN): Config {
  const config = { ...newer, dormantAfterMs: undefined };
  if (version > PROTOCOL_MIN) return { ...config, protocolMax: version };
  const unknown = { reapAfterMs: Number.POSITIVE_INFINITY, history: {}, recentWritesMax: 0 };
  return { ...config, ...unknown, protocolMax: PROTOCOL_MIN };
}

/** Whether the node's build is too old for tables, followers and exports. A build of version 3 has all of them. */
export function isOlder(config: Config): boolean {
  return !reads(config.protocolMax, "table-message");
}

function isCurrent(config: Config): boolean {
  return config.protocolMax === Infinity;
}

/** Whether an older build can read the state that a newer one has stored. */
export function canGoBack(meta: NodeMeta | undefined, version: keyof typeof META_FORMAT_MAX = PROTOCOL_MIN): boolean {
  return meta === undefined || encodeMeta(meta)[0]! <= META_FORMAT_MAX[version];
}

interface MixedOptions {
  /** The config shared by all nodes that run the current build. */
  readonly newer: Config;
  readonly sometimes: Sometimes;
  mayChange(node: NodeId): boolean;
  /** Calls `run` now, or when the computer wakes up. */
  whenAwake(run: () => void): void;
}

export class MixedVersions {
  readonly #simulator: Simulator;
  readonly #plan: VersionPlan;
  readonly #options: MixedOptions;
  #ended = false;
  /** The number of nodes that the final rolling upgrade has not reached yet. */
  #outstanding = 0;

  constructor(simulator: Simulator, plan: VersionPlan, options: MixedOptions) {
    this.#simulator = simulator;
    this.#plan = plan;
    this.#options = options;
  }

  /** The config with which the `index`-th node starts. */
  configOf(index: number, config: Config): Config {
    const release = this.#plan.releases[index];
    if (release === 3) return olderConfig(config, release);
    if (release !== undefined) return { ...config, protocolMax: release };
    return this.#plan.heldBack ? { ...config, writesProtocol: RECORDED_VERSION } : config;
  }

  schedule(): void {
    for (const change of this.#plan.changes) this.#simulator.after(change.at, () => this.#perform(change));
  }

  /** Ends all changes except the final upgrades. */
  end(): void {
    this.#ended = true;
  }

  /**
   * Performs a rolling upgrade after the last fault, when no client is waiting for a reply. It also lifts the
   * operator's restriction, so that nodes write the newest version that all can read.
   */
  upgradeAll(): void {
    if (!this.#plan.isMixed || !this.#plan.endsUpgraded) return;
    this.#outstanding = this.#simulator.nodes.length;
    this.#simulator.nodes.forEach((node, i) =>
      this.#simulator.after(ROLLING_FROM_MS + i * ROLLING_MS, () => {
        this.#outstanding--;
        const config = this.#simulator.configOf(node);
        if (isCurrent(config) && config.writesProtocol >= PROTOCOL_VERSION) return;
        this.#simulator.close(node);
        this.#simulator.reconfigure(node, { ...this.#newerLike(config), writesProtocol: Number.POSITIVE_INFINITY });
        this.#simulator.restart(node);
      }),
    );
  }

  /** Describes the pending upgrades; undefined if there are none. */
  get outstanding(): string | undefined {
    return this.#outstanding > 0 ? `${this.#outstanding} nodes are to be looked at for an upgrade` : undefined;
  }

  onStep(node: NodeId, effects: readonly Effect[]): void {
    for (const effect of effects) {
      if (effect.kind === "answer" && effect.what.kind === "reply")
        if (effect.what.result.outcome !== "failed" && this.#isMixedNow())
          this.#options.sometimes.reached("mixed ring served");
      if (effect.kind === "store")
        for (const write of effect.writes) if (write.store === "meta") this.#checkMeta(node, write.meta);
      if (effect.kind !== "note") continue;
      const { note } = effect;
      if (note.what === "not-read" && ASKED.has(note.message))
        throw new InvariantViolation(
          "protocol",
          `${this.#name(node)} tried to send ${this.#name(note.by)} a ${note.message} ` +
            "without checking that the receiver supports it",
        );
    }
  }

  /** A message arrived intact, but the receiver cannot read it. */
  onUnread(from: NodeId, to: NodeId, kind: Message["kind"]): never {
    throw new InvariantViolation(
      "protocol",
      `${this.#name(from)} sent ${this.#name(to)} a ${kind} in a format that the receiver cannot read`,
    );
  }

  #checkMeta(node: NodeId, { view, caughtUp }: NodeMeta): void {
    if (caughtUp === undefined) return;
    const older =
      view === undefined ? undefined : presentMembers(view).find((member) => member.protocolMax < LOGS_SINCE);
    const held = this.#simulator.configOf(node).writesProtocol < LOGS_SINCE;
    if (older === undefined && !held) return;
    const why =
      older === undefined
        ? "although writesProtocol forbids it"
        : `while ${this.#name(older.node)}, which runs an older build, is a member`;
    throw new InvariantViolation("protocol", `${this.#name(node)} stored metadata that version 1 cannot read, ${why}`);
  }

  #perform({ pick, to, closes, downMs }: Change): void {
    if (this.#ended) return;
    const simulator = this.#simulator;
    const [founder] = simulator.nodes;
    const able = simulator.running.filter(
      (node) =>
        isCurrent(simulator.configOf(node)) === (to === "older") &&
        this.#options.mayChange(node) &&
        !(to === "older" && node === founder),
    );
    const node = able[pick % Math.max(1, able.length)];
    if (node === undefined) return;
    if (closes) simulator.close(node);
    else simulator.crash(node);
    const config = simulator.configOf(node);
    if (to === "newer") simulator.reconfigure(node, this.#newerLike(config));
    // An older build rejects an unknown disk format before it changes anything.
    else if (canGoBack(simulator.diskOf(node).meta, RECORDED_VERSION))
      simulator.reconfigure(node, { ...config, protocolMax: RECORDED_VERSION });
    else this.#options.sometimes.count("downgrade refused");
    if (to === "newer") this.#options.sometimes.reached("upgraded");
    else if (!isCurrent(simulator.configOf(node))) this.#options.sometimes.reached("downgraded");
    simulator.after(downMs, () =>
      this.#options.whenAwake(() => {
        if (!this.#ended) simulator.restart(node);
      }),
    );
  }

  #newerLike({ capacity, zone }: Config): Config {
    const writesProtocol = this.#plan.heldBack ? RECORDED_VERSION : Number.POSITIVE_INFINITY;
    return { ...this.#options.newer, capacity, zone, writesProtocol };
  }

  #isMixedNow(): boolean {
    if (!this.#plan.isMixed) return false;
    const older = this.#simulator.running.filter((node) => !isCurrent(this.#simulator.configOf(node))).length;
    return older > 0 && older < this.#simulator.running.length;
  }

  #name(node: NodeId): string {
    return this.#simulator.nameOf(node);
  }
}
