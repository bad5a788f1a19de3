/** Converts an operator's change for the node. Defines the errors for rejected changes and for departed nodes. */

import type { OperatorChange } from "../../api.ts";
import { unreachable } from "../../../base/assert.ts";
import { TabringError } from "../../../base/errors.ts";
import type { NodeId } from "../../../core/dynamo/protocol/identifiers.ts";
import type { ChangeRefusal, MembershipChange } from "../../../core/dynamo/membership/membership-change.ts";

/** A membership change was rejected, and nothing was changed. `reason` is a stable code; the message is for people. */
export class MembershipChangeError extends TabringError {
  /**
   * - "not-ready": this node is not a member at the moment.
   * - "unknown-node": the cluster has no member with this id.
   * - "already-departed": the member has already left or been removed.
   * - "last-member": no other member could take over the data.
   * - "too-few-copies": some data would have too few copies. Wait until the others have finished copying.
   * - "still-reachable": the member is running, so it can leave by itself without losing data.
   * - "drawn-tokens": the cluster was created with `placement` 1 or 2, in which tokens cannot move.
   * - "outdated": the ring has changed since the change was planned. Plan it again.
   */
  readonly reason: ChangeRefusal["code"];
  constructor(refusal: ChangeRefusal) {
    super("membership-change", messageOf(refusal));
    this.reason = refusal.code;
  }
}

/** This node has left its cluster, or was removed from it. */
export class DepartedError extends TabringError {
  constructor(why: string) {
    super(
      "departed",
      `This node is no longer a member of its cluster: ${why}. Nothing was sent; other nodes hold all its data. ` +
        "Open the store again to join as a new node.",
    );
  }
}

/** Converts the change to the node's format. The node itself rejects ids that belong to no member. */
export function nodeChange(
  change: Exclude<OperatorChange, { kind: "join" | "move" }>,
  planned: number | undefined,
  force: boolean,
): MembershipChange {
  return change.kind === "leave"
    ? { kind: "leave", planned }
    : { kind: "remove", node: change.node as NodeId, force, planned };
}

const short = (node: NodeId): string => node.slice(0, 6);

function messageOf(refusal: ChangeRefusal): string {
  const nothing = "Nothing was changed and no data was lost.";
  switch (refusal.code) {
    case "not-ready":
      return `This node is not currently a member of its cluster. ${nothing} Make the change on a member.`;
    case "unknown-node":
      return `There is no member ${short(refusal.node)} in this cluster. ${nothing} nodes() lists the members.`;
    case "already-departed":
      return `The node ${short(refusal.node)} has already left or been removed. ${nothing}`;
    case "drawn-tokens":
      return (
        "The tokens of this cluster were placed at random and cannot move. " +
        `${nothing} Only a cluster with placement 3 can move tokens.`
      );
    case "last-member":
      return (
        "No other member can take over the data, so its last copy would be lost. " +
        `${nothing} Let another node join first.`
      );
    case "too-few-copies": {
      const { partitions, holders, needed } = refusal;
      return (
        `Without that node, ${partitions} partition${partitions === 1 ? "" : "s"} would have too few copies: ` +
        `one of them has only ${holders} on other nodes, but needs ${needed}. ${nothing} ` +
        "Wait until other nodes have finished copying, or bring the node back and let it leave. " +
        "With `force`, data that only this node holds is lost."
      );
    }
    case "still-reachable":
      return (
        `The node ${short(refusal.node)} is still reachable, so it can leave by itself without losing data. ` +
        `${nothing} Call leave() on that node, or remove it with \`force\`.`
      );
    case "outdated":
      return `The ring has changed since the plan was made. ${nothing} Create a new plan.`;
    default:
      return unreachable(refusal);
  }
}
