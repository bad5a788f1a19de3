/** The errors that callers get when a node refuses or fails their request. */

import { unreachable } from "../base/assert.ts";
import {
  InvalidBucketError,
  NotReadyError,
  OperationReusedError,
  OverloadedError,
  QuorumError,
  StorageError,
  type TabringError,
  TooManySiblingsError,
} from "../base/errors.ts";
import type { AnswerOf, BucketRefusal } from "../core/protocol/answer.ts";
import type { Millis, NodeId } from "../core/protocol/identifiers.ts";
import type { RequestReport } from "../core/protocol/message.ts";
import type { View } from "../core/membership/membership.ts";
import type { NodeView } from "../core/node.ts";
import type { ForwardedRequest } from "../core/requests/forwarded-request.ts";
import { getQuorum, putQuorum, unansweredReport } from "../core/requests/request-quorum.ts";

const NOT_MET = "This node has not met its cluster yet. Nothing was sent. Wait until it is a member (`ready()`).";
const STARTING = "This node is still opening its storage. Nothing was sent. Wait for it (`ready()`).";
const MOVING =
  "The key is moving to other nodes, and none of the nodes that were asked may answer for it yet. " +
  "Nothing was changed. Retry in a moment.";
const NOT_READ =
  "The disk of this node did not answer, and no other node could be asked. Nothing was changed. " +
  "Retry; if it lasts, reload the page.";
const NOT_TAKEN =
  "This node could not store the write: its disk did not answer, or it has reached its limit of hints. " +
  "No other node took it over. What was acknowledged before is safe. " +
  "Retry with the same operation id; if it lasts, reload the page.";

type Failed = Extract<AnswerOf<"reply">["result"], { outcome: "failed" }>;

/** What the error tells about the node that the caller asked. */
interface AskedNode {
  readonly id: NodeId;
  readonly view: View | undefined;
  inspect(): NodeView | undefined;
}

export function requestError(
  what: ForwardedRequest,
  timeoutMs: Millis,
  { failure, report }: Failed,
  node: AskedNode,
): TabringError {
  const { view } = node;
  switch (failure.code) {
    case "quorum":
      if (view === undefined) return new QuorumError(what.kind, 1, [], [], undefined, undefined, {});
      // An older build that forwarded the request sends no report.
      return quorumError(what, timeoutMs, report ?? unansweredReport(node.id, view, what, []), view, node);
    case "too-many-siblings":
      return new TooManySiblingsError(failure.siblings);
    case "not-ready":
      if (view === undefined) return new NotReadyError(NOT_MET);
      return new NotReadyError(node.inspect()?.phase === "starting" ? STARTING : MOVING);
    case "overloaded":
      return new OverloadedError();
    case "operation-reused":
      return new OperationReusedError(what.kind === "put" ? what.write.operation : "");
    case "storage":
      return new StorageError(what.kind === "get" ? NOT_READ : NOT_TAKEN);
    default:
      return unreachable(failure);
  }
}

function quorumError(
  what: ForwardedRequest,
  timeoutMs: Millis,
  report: RequestReport,
  view: View,
  node: AskedNode,
): QuorumError {
  const { coordinator, needed, answered, silent, refused, counted, hintedFor, ownersNeeded, elapsedMs } = report;
  const { replicas } =
    what.kind === "get" ? getQuorum(view, what.key, what.r, what.pr) : putQuorum(view, what.key, what.write);
  const up = new Set(node.inspect()?.peers.flatMap((peer) => (peer.reachability === "up" ? [peer.node] : [])));
  // A silent coordinator is not unreachable: its own disk had not answered yet.
  const others = silent.filter((each) => each !== coordinator && !refused.includes(each));
  const away = others.filter((each) => !up.has(each) && each !== node.id);
  // A request that is sure to fail ends at once. Then the reachable nodes had no time to answer, and are not late.
  const isOver = elapsedMs >= timeoutMs || away.length + refused.length === 0;
  return new QuorumError(
    what.kind,
    needed,
    answered,
    silent,
    { needed: ownersNeeded, answered: report.ownersAnswered },
    { needed: report.strictNeeded, answered: report.strictAnswered },
    {
      coordinator: counted === 0 ? undefined : coordinator,
      refused,
      unreachable: away,
      late: isOver ? others.filter((each) => !away.includes(each)) : [],
      counted,
      replicas: Math.min(replicas, needed),
      // A put that can reach too few owners fails before anything is sent. A put that fails later has left a hint,
      // or a disk has refused it.
      unsent:
        what.kind === "put" &&
        ownersNeeded > 0 &&
        elapsedMs === 0 &&
        answered.length + refused.length + hintedFor.length === 0,
    },
  );
}

export function bucketError(refusal: BucketRefusal): TabringError {
  switch (refusal.code) {
    case "not-ready":
      return new NotReadyError(NOT_MET);
    case "overloaded":
      return new OverloadedError();
    case "invalid":
      return new InvalidBucketError(refusal.fault);
    default:
      return unreachable(refusal);
  }
}

export function notOpenError(): NotReadyError {
  return new NotReadyError("This node is closed or not open yet. Nothing was sent. Open the store first.");
}

export function asError(error: unknown): Error {
  return error instanceof Error ? error : new Error(String(error));
}

/** Calls a function of the caller during work that must go on. The platform reports its errors. */
export function callAside(call: () => void): void {
  try {
    call();
  } catch (error) {
    queueMicrotask(() => {
      throw error;
    });
  }
}
