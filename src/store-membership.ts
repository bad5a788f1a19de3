/** Membership changes as an operator asks for them: previews them (`plan`), and gives them to the node. */

import type { MembershipPlan, OperatorChange } from "./api.ts";
import { plainCopy } from "./base/plain-copy.ts";
import { FORCING, TIMED, operatorChange } from "./call-options.ts";
import type { LoadPlan } from "./core/load/load-plan.ts";
import { type ChangeRefusal, type MembershipChange, changeRefusal } from "./core/membership/membership-change.ts";
import { NEWCOMER, type Plan, type PlannedChange, planOf } from "./core/membership/membership-plan.ts";
import { configFault, parametersFrom } from "./core/protocol/config.ts";
import type { Millis, NodeId } from "./core/protocol/identifiers.ts";
import type { PartitionSize } from "./core/protocol/message.ts";
import { OBJECT, TEXTS, takeArgument, takeOptions } from "./driver/arguments.ts";
import type { Driver } from "./driver/driver.ts";
import { onDemand } from "./driver/on-demand.ts";
import { InvalidClusterOptionsError } from "./open-options.ts";
import { MembershipChangeError } from "./operator.ts";
import type { StoreHost } from "./store-parts.ts";

const movePlans = onDemand("moving tokens", () => import("./move-plan.ts"));

const PLAN_TIMEOUT_MS: Millis = 10_000;
const NOTHING_CHANGED = "Nothing was changed.";

export class StoreMembership {
  readonly #host: StoreHost;

  constructor(host: StoreHost) {
    this.#host = host;
  }

  get #driver(): Driver {
    return this.#host.driver();
  }

  async plan(given: OperatorChange, options?: { timeoutMs?: number }): Promise<MembershipPlan> {
    const change = operatorChange(given);
    const { timeoutMs = PLAN_TIMEOUT_MS } = takeOptions("plan", options, TIMED);
    this.#host.demandOpen();
    const { view } = this.#driver;
    const self = this.#host.parts().node;
    if (view === undefined) throw new MembershipChangeError({ code: "not-ready" });
    if (change.kind === "move") return this.#planMove(view.claims.length, timeoutMs);
    const plan = planOf(view, plannedChange(change, self), this.#host.random());
    const partitions = [...new Set(plan.moves.map((move) => move.partition))];
    const sizes = await this.#driver.sizes(partitions, timeoutMs);
    const ring = this.#host.ringOf(this.#driver.view);
    const up = new Set(
      this.#driver.inspect()?.peers.flatMap((peer) => (peer.reachability === "up" ? [peer.node] : [])),
    );
    const refusal =
      change.kind === "join" || ring === undefined
        ? undefined
        : changeRefusal(ring, self, nodeChange(change, plan.planned, false), (node) => up.has(node));
    return membershipPlan(change, plan, sizes, refusal);
  }

  async #planMove(partitions: number, timeoutMs: Millis): Promise<MembershipPlan> {
    const { planMove } = await movePlans();
    const sizes = await this.#driver.sizes([...Array(partitions).keys()], timeoutMs);
    const { view } = this.#driver;
    const ring = this.#host.ringOf(view);
    if (view === undefined || ring === undefined) throw new MembershipChangeError({ code: "not-ready" });
    const { swaps, load } = planMove(view, sizes, new Set(this.#driver.inspect()?.slowByMost));
    const plan = planOf(view, { kind: "move", swaps }, this.#host.random());
    const change = { kind: "move", swaps, planned: plan.planned } as const;
    const refusal = changeRefusal(ring, this.#host.parts().node, change, () => true);
    return membershipPlan({ kind: "move" }, plan, sizes, refusal, { swaps, load });
  }

  /** Returns the kind of the change that was committed. */
  async commit(plan: MembershipPlan, options?: { force?: boolean }): Promise<OperatorChange["kind"]> {
    const { planned, swaps } = takeArgument<MembershipPlan>("The plan to commit", plan, OBJECT, NOTHING_CHANGED);
    const change = operatorChange(plan.change);
    const { force = false } = takeOptions("commit", options, FORCING, NOTHING_CHANGED);
    this.#host.demandOpen();
    if (change.kind === "join") throw new MembershipChangeError({ code: "unknown-node", node: NEWCOMER });
    await this.#change(
      change.kind === "move" ? { kind: "move", planned, swaps: plainCopy(swaps) } : nodeChange(change, planned, force),
    );
    return change.kind;
  }

  leave(): Promise<void> {
    return this.#change({ kind: "leave", planned: undefined });
  }

  async remove(node: string, options?: { force?: boolean }): Promise<void> {
    const change = operatorChange({ kind: "remove", node });
    const { force = false } = takeOptions("remove", options, FORCING, NOTHING_CHANGED);
    this.#host.demandOpen();
    await this.#change(nodeChange(change as OperatorChange & { kind: "remove" }, undefined, force));
  }

  async goOnWithout(given: readonly string[]): Promise<void> {
    const nodes = takeArgument<string[]>("The list of nodes to go on without", given, TEXTS, NOTHING_CHANGED);
    this.#host.demandOpen();
    const node = this.#driver.inspect();
    if (node?.view === undefined && nodes.length === 0) {
      this.#driver.found(parametersFrom(this.#host.parts().expects ?? {}));
      return;
    }
    const up = node?.peers.find((peer) => nodes.includes(peer.node) && peer.reachability === "up");
    if (up !== undefined) throw new MembershipChangeError({ code: "still-reachable", node: up.node });
    for (const gone of nodes) await this.#change(nodeChange({ kind: "remove", node: gone }, undefined, true));
  }

  async #change(change: MembershipChange): Promise<void> {
    const refusal = await this.#driver.changeMembership(change);
    if (refusal !== undefined) throw new MembershipChangeError(refusal);
    this.#host.statusChanged();
  }
}

function plannedChange(change: Exclude<OperatorChange, { kind: "move" }>, self: NodeId): PlannedChange {
  if (change.kind === "join") {
    const { capacity = 1, zone = "a new zone" } = change;
    const fault = configFault({ capacity, zone });
    if (fault !== undefined)
      throw new InvalidClusterOptionsError(`The plan cannot be made: ${fault}. Nothing was changed.`);
    return { kind: "join", capacity, zone };
  }
  return change.kind === "leave" ? { kind: "leave", node: self } : { kind: "remove", node: change.node as NodeId };
}

/** The change as the node takes it. The node itself refuses ids that no member has. */
function nodeChange(
  change: Exclude<OperatorChange, { kind: "join" | "move" }>,
  planned: number | undefined,
  force: boolean,
): MembershipChange {
  return change.kind === "leave"
    ? { kind: "leave", planned }
    : { kind: "remove", node: change.node as NodeId, force, planned };
}

/** The plan in the form that callers get. */
function membershipPlan(
  change: OperatorChange,
  plan: Plan,
  sizes: readonly PartitionSize[],
  refusal: ChangeRefusal | undefined,
  { swaps, load }: LoadPlan = { swaps: [], load: [] },
): MembershipPlan {
  const sizeOf = new Map(sizes.map((size) => [size.partition, size]));
  const moves = plan.moves.map(({ partition, to }) => ({ partition, to, size: sizeOf.get(partition) }));
  const told = moves.flatMap(({ size }) => size ?? []);
  return {
    change,
    planned: plan.planned,
    moves: moves.map(({ partition, to, size }) => ({ partition, to, keys: size?.keys, bytes: size?.bytes })),
    tokens: plan.tokens,
    swaps,
    load,
    partitions: moves.length,
    keys: told.reduce((sum, size) => sum + size.keys, 0),
    bytes: told.reduce((sum, size) => sum + size.bytes, 0),
    untold: moves.length - told.length,
    refusal: refusal === undefined ? undefined : new MembershipChangeError(refusal),
  };
}
