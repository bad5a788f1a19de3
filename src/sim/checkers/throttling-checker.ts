/**
 * Checks that nodes do not overload clients, peers or disks:
 * - `admission`: waiting background work (core/load/admission.ts) is never starved. The cost model `background-work`
 *   estimates the slices that a node's messages have cost, and how many its share allows it to grant.
 * - `accusation`: a node suspects a peer (core/membership/failure-detector.ts) only after probing it through another
 *   node, if there is one. A node that receives no messages at all lengthens its timeouts first.
 * - `insistence`: after its disk has rejected a write that the node itself initiated, the node backs off before it
 *   retries. Otherwise a full disk would take up all of its time.
 *
 * The checker compares the effects of each node with its reported status. Limit: one entry for each node.
 */

import type { Effect } from "../../core/protocol/effect.ts";
import type { NodeEvent } from "../../core/protocol/event.ts";
import type { Millis, NodeId, Ticket } from "../../core/dynamo/protocol/identifiers.ts";
import type { Message } from "../../core/dynamo/protocol/message.ts";
import type { CostModels } from "./cost-models.ts";
import { InvariantViolation } from "./invariant.ts";
import type { Simulator } from "../world/simulator.ts";

/** Waiting work gets a slice within this time, unless the node is frozen or throttled. */
const WAIT_MS_MAX: Millis = 15_000;
/** A probe older than this does not justify a suspicion. */
const PROBE_MS_MAX: Millis = 30_000;
/** A node that receives nothing for this long must consider itself partitioned. */
const DEAF_MS: Millis = 2_500;
/** The share changes at most every two seconds, so it is valid for checking any interval up to this length. */
const LOOKED_AT_MS: Millis = 1_500;
/** A node may briefly save unused slices, and a task may start with fewer slices than it costs. */
const KEPT_MS: Millis = 50;
const KEPT = 3;
/** How many writes a second may fail that the node issued although its disk had just rejected another write. */
const REFUSALS_PER_SECOND = 20;
const SECOND_MS: Millis = 1_000;

class Account {
  /** A lower bound on what the node's messages have cost, in hundredths of a slice so that the sum is exact. */
  spent = 0;
  granted = 0;
  perSecond = 0;
  at: Millis;
  /** Since when work has been waiting without a new slice. */
  waitsSince: Millis | undefined;
  /** The peers that the node considers up. */
  readonly up = new Set<NodeId>();
  /** When the node last probed each peer indirectly. */
  readonly probed = new Map<NodeId, Millis>();
  heardAt: Millis;
  /** Like `heardAt`, but on the node's own clock, which may be slow or paused. */
  heardAtOwn: Millis | undefined;
  /**
   * The commits in flight that the node itself initiated, and for each whether the disk had just rejected a write. When
   * a disk fails, all commits in flight fail together, which must not be mistaken for retries without backoff.
   */
  readonly ownStores = new Map<Ticket, boolean>();
  refusedAt: Millis = -Infinity;
  /** The times in the last second at which such a retry failed. */
  refusals: Millis[] = [];

  constructor(now: Millis) {
    this.at = now;
    this.heardAt = now;
  }
}

export class ThrottlingChecker {
  readonly #simulator: Simulator;
  readonly #costs: CostModels;
  readonly #accounts = new Map<NodeId, Account>();
  /** How many checks found background work waiting. */
  waits = 0;

  constructor(simulator: Simulator, costs: CostModels) {
    this.#simulator = simulator;
    this.#costs = costs;
  }

  onStep(node: NodeId, event: NodeEvent, effects: readonly Effect[]): void {
    const { now } = this.#simulator;
    if (event.kind === "started") this.#accounts.set(node, new Account(now));
    const account = this.#accounts.get(node);
    if (account === undefined) return;
    // A message that arrives in the same step as its timeout counts as received. A new link also shows that this node
    // is not the one that is partitioned.
    if (event.kind === "message-received" || event.kind === "peer-connected") {
      account.heardAt = now;
      account.heardAtOwn = event.at;
    }
    if (event.kind === "stored") account.ownStores.delete(event.ticket);
    else if (event.kind === "storage-failed") this.#checkBackoff(node, account, event.ticket);
    for (const effect of effects) {
      if (effect.kind === "store") {
        if (effect.writes.every(({ store }) => store === "meta" || store === "history"))
          account.ownStores.set(effect.ticket, now - account.refusedAt < SECOND_MS);
      } else if (effect.kind === "send") {
        if (effect.message.kind === "probe") account.probed.set(effect.message.target, now);
        else if (effect.lane === "background") account.spent += Math.round(100 * slicesOf(effect.message));
      } else if (effect.kind === "note") {
        const { note } = effect;
        // Nodes do not probe through light clients.
        if (note.what === "peer-up" && !this.#simulator.isLight(note.peer)) account.up.add(note.peer);
        else if (note.what === "peer-down") account.up.delete(note.peer);
        else if (note.what === "peer-suspect") this.#checkSuspicion(node, account, note.peer, event.at);
      }
    }
  }

  /** Call this at regular intervals. */
  check(): void {
    for (const node of this.#simulator.running) this.#checkSlices(node);
  }

  #checkSlices(node: NodeId): void {
    const { now } = this.#simulator;
    const account = this.#accounts.get(node);
    const status = this.#simulator.inspect(node)?.background;
    if (account === undefined || status === undefined) return;
    const spent = account.spent / 100;
    const name = this.#simulator.nameOf(node);
    const total = status.granted + status.grantedIdle;
    const overspent = () => `${name} did background work worth ${spent} slices, but was granted ${total}`;
    this.#costs.expectAtMost("background-work", spent, total, overspent);
    const granted = status.granted - account.granted;
    const perSecond = status.share * this.#simulator.configOf(node).backgroundPerSecond;
    const rate = Math.max(perSecond, account.perSecond) / 1_000;
    const most = rate * (now - account.at + KEPT_MS) + KEPT;
    const tooFast = () => `${name} granted ${granted} slices in ${now - account.at} ms at ${perSecond} a second`;
    // Over a longer interval the share may have been higher in between.
    if (now - account.at <= LOOKED_AT_MS) this.#costs.expectAtMost("background-work", granted, most, tooFast);
    const held = this.#simulator.stateOf(node) !== "running" || this.#simulator.isThrottled(node);
    const waits = status.waiting.length > 0;
    if (waits) this.waits++;
    if (!waits || held || granted > 0) account.waitsSince = undefined;
    else account.waitsSince ??= now;
    if (account.waitsSince !== undefined && now - account.waitsSince > WAIT_MS_MAX)
      throw new InvariantViolation(
        "admission",
        `at ${name} ${status.waiting.join(", ")} got no slice for ${now - account.waitsSince} ms`,
      );
    account.granted = status.granted;
    account.perSecond = perSecond;
    account.at = now;
  }

  #checkBackoff(node: NodeId, account: Account, ticket: Ticket): void {
    const { now } = this.#simulator;
    const insists = account.ownStores.get(ticket);
    if (insists === undefined) return;
    account.ownStores.delete(ticket);
    account.refusedAt = now;
    if (!insists) return;
    account.refusals = [...account.refusals.filter((at) => now - at < SECOND_MS), now];
    if (account.refusals.length > REFUSALS_PER_SECOND)
      throw new InvariantViolation(
        "insistence",
        `${this.#simulator.nameOf(node)} did not back off: ` +
          `its disk rejected ${account.refusals.length} writes in one second, all issued after an earlier failure`,
      );
  }

  #checkSuspicion(node: NodeId, account: Account, peer: NodeId, at: Millis): void {
    const { now } = this.#simulator;
    const name = this.#simulator.nameOf(node);
    account.up.delete(peer);
    const asked = account.probed.get(peer);
    if (account.up.size > 0 && (asked === undefined || now - asked > PROBE_MS_MAX))
      throw new InvariantViolation(
        "accusation",
        `${name} suspects ${this.#simulator.nameOf(peer)} without probing it via any of ${account.up.size} peers`,
      );
    const patience = this.#simulator.inspect(node)?.patience ?? 1;
    if (Math.min(now - account.heardAt, at - (account.heardAtOwn ?? -Infinity)) > DEAF_MS && patience <= 1)
      throw new InvariantViolation(
        "accusation",
        `${name} has received nothing for ${now - account.heardAt} ms, ` +
          `but suspects ${this.#simulator.nameOf(peer)} without having extended its timeouts`,
      );
  }
}

/** A lower bound on the slices that sending this message has cost. */
function slicesOf(message: Message): number {
  switch (message.kind) {
    case "transfer-request":
    case "tree-request":
    case "fetch-request":
    case "fetch-reply":
      return 1;
    case "leaf-request":
      return message.after === "" ? 1 : 0;
    case "transfer-page":
      return message.outcome === "page" ? 1 : 0;
    case "leaf-reply":
      return message.outcome === "listed" ? 1 : 0;
    case "replica-put":
      // A hint for several owners counts as one unit of work. A repair may be part of a client's read, which is free.
      return message.purpose === "transfer" ? 0.25 : message.purpose === "hint" ? 0.05 : 0;
    default:
      return 0;
  }
}
