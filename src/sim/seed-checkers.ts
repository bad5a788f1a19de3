/**
 * The checkers of the buckets' workload. They observe every step of a node and every change to a disk, and `check`
 * periodically inspects the whole cluster. The first broken invariant throws an `InvariantViolation`.
 */

import { Prng } from "../base/prng.ts";
import { isGuestId } from "../core/dynamo/protocol/person.ts";
import type { RecordStore, StoredRecord } from "../core/dynamo/protocol/effect.ts";
import type { Note } from "../core/dynamo/protocol/note.ts";
import type { Millis, NodeId } from "../core/dynamo/protocol/identifiers.ts";
import { AnswerChecker } from "./checkers/answer-checker.ts";
import { BackupChecker } from "./checkers/backup-checker.ts";
import { CatchUpChecker } from "./checkers/catch-up-checker.ts";
import { CopyChecker } from "./checkers/copy-checker.ts";
import type { CostModels } from "./checkers/cost-models.ts";
import { DormancyChecker } from "./checkers/dormancy-checker.ts";
import type { Step } from "./checkers/end-to-end.ts";
import { FollowChecker } from "./checkers/follow-checker.ts";
import { HedgingChecker } from "./checkers/hedging-checker.ts";
import { IdleChecker } from "./checkers/idle-checker.ts";
import { LinkChecker } from "./checkers/link-checker.ts";
import { PlacementChecker } from "./checkers/placement-checker.ts";
import { RemovalChecker } from "./checkers/removal-checker.ts";
import { RoutingChecker } from "./checkers/routing-checker.ts";
import { ShortcutChecker } from "./checkers/shortcut-checker.ts";
import { StatisticsChecker } from "./checkers/statistics-checker.ts";
import { ThrottlingChecker } from "./checkers/throttling-checker.ts";
import type { Testbed } from "./workload.ts";
import type { Simulator } from "./world/simulator.ts";

const ARCHIVES = 0x0a_2c_417e;
const FOLLOWERS = 0xf0_110e;

export class SeedCheckers {
  readonly costs: CostModels;
  readonly copies: CopyChecker;
  readonly placement: PlacementChecker;
  readonly routing: RoutingChecker;
  readonly links: LinkChecker;
  readonly throttling: ThrottlingChecker;
  readonly statistics: StatisticsChecker;
  readonly backups: BackupChecker;
  readonly followers: FollowChecker;
  readonly dormancy: DormancyChecker;
  readonly idle = new IdleChecker();
  readonly #answers: AnswerChecker;
  readonly #hedging = new HedgingChecker();
  readonly #shortcuts: ShortcutChecker;
  readonly #removals: RemovalChecker;
  readonly #catchUp: CatchUpChecker;
  readonly #simulator: Simulator;
  readonly #slowReplyMs: Millis;

  constructor({ simulator, ledger, seed, plan, sometimes, costs }: Testbed) {
    const { config } = plan.cluster;
    const { history, records, budget } = ledger;
    this.#simulator = simulator;
    this.costs = costs;
    this.#slowReplyMs = config.slowReplyMs;
    this.copies = new CopyChecker(simulator, history);
    this.placement = new PlacementChecker(simulator, budget);
    this.routing = new RoutingChecker(simulator, costs);
    this.links = new LinkChecker(simulator);
    this.throttling = new ThrottlingChecker(simulator, costs);
    this.statistics = new StatisticsChecker(simulator, costs);
    // Use a separate random generator, so that exports do not affect the rest of the seed.
    const archives = Prng.fromNumber(seed ^ ARCHIVES);
    const keepsPast = Object.keys(config.history).length > 0;
    this.backups = new BackupChecker(simulator, history, records, archives, sometimes, keepsPast);
    const followers = Prng.fromNumber(seed ^ FOLLOWERS);
    this.followers = new FollowChecker(simulator, history, records, followers, sometimes);
    this.#answers = new AnswerChecker(simulator);
    this.#shortcuts = new ShortcutChecker(simulator);
    this.#removals = new RemovalChecker(simulator);
    this.dormancy = new DormancyChecker(simulator, (what) => sometimes.count(what));
    this.#catchUp = new CatchUpChecker(simulator);
  }

  onStep({ node, received, made, event, effects }: Step): void {
    this.links.onStep(node, received, made);
    for (const effect of effects) if (effect.kind === "note") this.#onNote(effect.note);
    this.idle.onStep(node, event, effects);
    // A rogue guest forges requests, whose replies match no request of its node.
    const toOthers = effects.filter((effect) => effect.kind !== "send" || !isGuestId(effect.to));
    this.#answers.onStep(node, received, toOthers);
    this.#shortcuts.onStep(node, event, effects);
    this.copies.onStep(node, effects, event);
    this.#hedging.onStep(node, event, effects, this.#slowReplyMs, this.#simulator.nameOf(node));
    this.#removals.onStep(node, event, effects);
    this.dormancy.onStep(node, event, effects);
    this.statistics.onStep(node, event, effects);
    this.throttling.onStep(node, event, effects);
    this.#catchUp.onStep(node, event, effects);
    this.routing.onStep(node, event, effects);
    this.backups.onStep(node, effects);
  }

  #onNote(note: Note): void {
    if (
      note.what === "membership-changed" ||
      note.what === "tokens-swapped" ||
      note.what === "dormant" ||
      note.what === "returned" ||
      (note.what === "phase" && note.phase === "gone")
    )
      this.placement.forgetPeace();
  }

  /** Called when a record on a disk changes; null means that there is no record. */
  onApplied(
    node: NodeId,
    store: RecordStore,
    address: string,
    before: StoredRecord | null,
    after: StoredRecord | null,
  ): void {
    this.#catchUp.onApplied(node, store, address, after);
    if (before !== null && after === null) this.copies.onRemoved(node, store, address, before);
  }

  /** Call this about once a second. */
  check(): void {
    this.throttling.check();
    this.placement.check();
    this.routing.check();
    this.dormancy.check();
    this.links.check();
  }
}
