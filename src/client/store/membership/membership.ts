/** Validates an operator's membership changes and passes them to the node. `change-plans.ts` previews them. */

import type { MembershipPlan, OperatorChange } from "../../api.ts";
import { NotReadyError } from "../../../base/errors.ts";
import { plainCopy } from "../../../base/plain-copy.ts";
import { FORCING, TIMED, isNotShared, operatorChange } from "../call-options.ts";
import type { MembershipChange } from "../../../core/dynamo/membership/membership-change.ts";
import { NEWCOMER } from "../../../core/dynamo/membership/newcomer.ts";
import { parametersFrom } from "../../../core/dynamo/protocol/config.ts";
import type { Millis, NodeId } from "../../../core/dynamo/protocol/identifiers.ts";
import { OBJECT, TEXTS, parseArgument, parseOptions } from "../../../host/driver/arguments.ts";
import type { Driver } from "../../../host/driver/driver.ts";
import { onDemand } from "../../../host/driver/on-demand.ts";
import { loadedWithin } from "../../../host/driver/time-limit.ts";
import { MembershipChangeError, nodeChange } from "./operator.ts";
import { assertNotGuest } from "../access/store-access.ts";
import type { StoreHost } from "../parts.ts";

const changePlans = onDemand("plans", () => import("./change-plans.ts"));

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
    const { timeoutMs = PLAN_TIMEOUT_MS } = parseOptions("plan", options, TIMED);
    this.#host.assertOpen();
    const [code, leftMs] = await loadedWithin(this.#host.parts().clock, timeoutMs, changePlans());
    return code.planChange(this.#host, change, leftMs);
  }

  /** Returns the kind of the change that was committed. */
  async commit(plan: MembershipPlan, options?: { force?: boolean }): Promise<OperatorChange["kind"]> {
    const { planned, swaps } = parseArgument<MembershipPlan>("The plan to commit", plan, OBJECT, NOTHING_CHANGED);
    const change = operatorChange(plan.change);
    const { force = false } = parseOptions("commit", options, FORCING, NOTHING_CHANGED, isNotShared);
    this.#host.assertOpen();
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
    assertNotGuest(this.#host, "remove");
    const change = operatorChange({ kind: "remove", node });
    const { force = false } = parseOptions("remove", options, FORCING, NOTHING_CHANGED, isNotShared);
    this.#host.assertOpen();
    await this.#change(nodeChange(change as OperatorChange & { kind: "remove" }, undefined, force));
  }

  async goOnWithout(given: readonly string[]): Promise<void> {
    assertNotGuest(this.#host, "goOnWithout");
    const nodes = parseArgument<string[]>("The argument of goOnWithout", given, TEXTS, NOTHING_CHANGED);
    this.#host.assertOpen();
    this.#assertSeesCluster();
    const node = this.#driver.inspect();
    if (node?.view === undefined && nodes.length === 0) {
      this.#driver.found(parametersFrom(this.#host.parts().expects ?? {}));
      return;
    }
    const up = node?.peers.find((peer) => nodes.includes(peer.node) && peer.reachability === "up");
    if (up !== undefined) throw new MembershipChangeError({ code: "still-reachable", node: up.node });
    for (const gone of nodes)
      if (!this.#host.doubt().dismiss(gone as NodeId))
        await this.#change(nodeChange({ kind: "remove", node: gone }, undefined, true));
  }

  #assertSeesCluster(): void {
    if (this.#host.meetsOtherProtocol())
      throw new NotReadyError(
        "Other nodes run another release of Tabring, so this node cannot tell who is gone. " +
          `${NOTHING_CHANGED} Reload or upgrade the older ones first.`,
      );
  }

  async #change(change: MembershipChange): Promise<void> {
    if (change.kind === "remove") this.#assertSeesCluster();
    const refusal = await this.#driver.changeMembership(change);
    if (refusal !== undefined) throw new MembershipChangeError(refusal);
    this.#host.statusChanged();
  }
}
