/**
 * The workload of guests. Members, honest guests, a rogue guest and an operator act during the faults. Afterwards the
 * access lists must converge, the operator restores the widest roles, and honest guests must be served
 * (`final-requests.ts`).
 */

import { isGuestId } from "../../core/dynamo/protocol/person.ts";
import type { Millis, NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import type { PartitionSettings } from "../../core/tables/partitions/partition-request.ts";
import type { Step } from "../checkers/end-to-end.ts";
import { checkLimits } from "../checkers/limits-checker.ts";
import { type Phase, waitFor } from "../phase.ts";
import type { Testbed, Workload } from "../workload.ts";
import { AccessCheckers } from "./access-checkers.ts";
import { AccessOperator } from "./access-operator.ts";
import { Classroom } from "./classroom.ts";
import { FinalRequests } from "./final-requests.ts";
import { checkNoForgeryTookEffect } from "./forged-messages.ts";
import { GuestTabs } from "./guest-tabs.ts";
import { type GuestWorld, HonestCallers } from "./honest-callers.ts";
import { Rogue } from "./rogue.ts";
import { UserOperator } from "./user-operator.ts";

const SETTLE_MS_MAX: Millis = 180_000;

export interface GuestPlan {
  readonly hasTables: boolean;
  /** The settings of those of the guests' tables that are partitioned. */
  readonly partitions?: Readonly<Record<string, PartitionSettings | undefined>>;
}

export class GuestWorkload implements Workload {
  readonly #testbed: Testbed;
  readonly #plan: GuestPlan;
  readonly #world: GuestWorld;
  readonly #access: AccessCheckers;
  readonly #callers: HonestCallers;
  readonly #operator: AccessOperator;
  /** Undefined unless the guests are users. */
  readonly #users: UserOperator | undefined;
  readonly #rogue: Rogue;
  readonly #service: FinalRequests;

  constructor(testbed: Testbed, plan: GuestPlan) {
    const { simulator, prng, ledger, count } = testbed;
    const { history, records, durability } = ledger;
    const classroom = new Classroom(prng.fork());
    ledger.isContested = (key) => classroom.isContested(key);
    for (const key of classroom.keys) history.of(key);
    const areUsers = [4, 6].includes(testbed.seed % 9);
    const tabs = new GuestTabs(simulator, classroom, testbed.plan.cluster.config, prng.fork(), areUsers);
    const { hasTables } = plan;
    this.#testbed = testbed;
    this.#plan = plan;
    this.#world = { simulator, plan: testbed.plan, hasTables, classroom, tabs, history, records, durability, count };
    this.#access = new AccessCheckers(simulator, count);
    this.#callers = new HonestCallers(this.#world, prng.fork());
    this.#operator = new AccessOperator(this.#world, prng.fork());
    this.#rogue = new Rogue(this.#world, prng.fork());
    this.#service = new FinalRequests(this.#world, this.#callers, prng.fork());
    this.#users = areUsers ? new UserOperator(this.#world, this.#callers, prng.fork()) : undefined;
  }

  get shape(): readonly string[] {
    return [this.#plan.hasTables ? "guests with tables" : "guests"];
  }

  get faultClasses(): readonly string[] {
    return this.#testbed.leavesOut("rogue") ? [] : ["rogue"];
  }

  *runFaults(): Phase {
    const { simulator, plan, prng, leavesOut } = this.#testbed;
    const { classroom, tabs } = this.#world;
    yield plan.cluster.workloadFrom / 2;
    this.#setUp();
    this.#users?.setUp();
    // The last honest guest arrives later or never, perhaps after its link has been closed.
    for (const who of classroom.honest.slice(0, -1)) this.#callers.follow(tabs.open(who), who);
    tabs.open(classroom.rogue);
    yield plan.cluster.workloadFrom;

    const callAt = (node: NodeId | undefined) => node && this.#callers.call(node);
    this.#repeat(500, () => callAt(prng.pick(simulator.running)));
    this.#repeat(200, () => callAt(prng.pick(classroom.honest.flatMap((who) => tabs.of(who)))));
    this.#repeat(1_500, () => this.#operator.act());
    if (this.#users !== undefined) this.#repeat(700, () => this.#users!.act());
    this.#repeat(2_500, () => tabs.disturb(prng.pick([...classroom.honest, classroom.rogue])!));
    this.#repeat(2_000, () => this.#checkMembers());
    this.#rogue.isActive = !leavesOut("rogue");
    if (this.#rogue.isActive) this.#repeat(70, () => this.#rogue.act());
  }

  endFaults(): void {
    this.#rogue.isActive = false;
  }

  onHealed(): void {
    const { classroom, tabs } = this.#world;
    // A person that is not revoked can get a new grant. Its tabs must then recover without a reload.
    for (const who of classroom.honest) tabs.logIn(who);
  }

  get outstanding(): string | undefined {
    return this.#access.lists.unsettled();
  }

  *check(): Phase {
    const { simulator, plan, ledger } = this.#testbed;
    const { classroom, tabs } = this.#world;
    // A recovery may have lost the tables.
    this.#setUp();
    yield* waitFor(simulator, "convergence", SETTLE_MS_MAX, () => this.#operator.outstanding ?? this.outstanding);
    if (this.#users !== undefined) {
      yield* waitFor(simulator, "convergence", SETTLE_MS_MAX, () => ledger.convergence.unsettled());
      yield* this.#users.check(this.#access.users);
    }
    const { persons: revoked } = simulator.accessListOf(simulator.founder)!;
    yield* this.#service.check(classroom.honest.flatMap((who) => (revoked.includes(who.person) ? [] : tabs.of(who))));
    yield* waitFor(
      simulator,
      "convergence",
      SETTLE_MS_MAX,
      () => ledger.convergence.unsettled() ?? this.#access.quotas.unsettled(),
    );
    ledger.convergence.checkNothingLost();
    this.#callers.checkOutbox();
    this.#access.admissions.checkLinksClosed(plan.faults.endsAt);
    this.#checkMembers();
    // Other workloads go on to check that the cluster is idle.
    for (const who of [...classroom.honest, classroom.rogue]) for (const tab of tabs.of(who)) simulator.close(tab);
  }

  onBatch(events: number): void {
    this.#access.onBatch(events);
  }

  onStep({ node, event, effects, made }: Step): void {
    const { tabs, count } = this.#world;
    this.#access.onStep(node, event, effects);
    this.#service.onStep(node, effects);
    this.#rogue.onStep(node, event, made);
    for (const effect of effects) {
      const note = effect.kind === "note" ? effect.note : undefined;
      if (note?.what === "guest" && note.verdict === "admitted" && tabs.attendeeAt(node)) tabs.onAdmitted(node);
      else if (note?.what === "peer-limited" && isGuestId(note.peer)) count("guest over its rate");
    }
  }

  onOldDisk(): void {
    this.#access.lists.hasOldDisks = true;
  }

  #setUp(): void {
    const { founder } = this.#testbed.simulator;
    this.#operator.widenRoles(founder);
    // Any role with a quota makes all members count what guests store. Most clusters have none.
    const change = {
      kind: "set-role",
      name: "limited",
      role: { write: ["wall/"], limits: { storedBytes: 1 } },
    } as const;
    if (this.#testbed.seed % 9 === 4) this.#testbed.simulator.changeAccess(founder, change, () => undefined);
    if (this.#plan.hasTables) this.#operator.defineTables(founder, this.#plan.partitions ?? {});
  }

  /** Calls `act` at random intervals until the faults end, except while the computer sleeps. */
  #repeat(meanMs: Millis, act: () => void): void {
    const { simulator, plan, prng, injector } = this.#testbed;
    simulator.after(prng.between(1, 2 * meanMs), () =>
      injector.whenAwake(() => {
        if (simulator.now >= plan.faults.endsAt) return;
        act();
        this.#repeat(meanMs, act);
      }),
    );
  }

  #checkMembers(): void {
    checkNoForgeryTookEffect(this.#testbed.simulator);
    checkLimits(this.#testbed.simulator);
  }
}
