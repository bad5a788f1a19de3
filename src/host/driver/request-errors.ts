/** Builds the errors that callers get when a node rejects or fails their request. */

import { unreachable } from "../../base/assert.ts";
import {
  AccessError,
  InvalidBucketError,
  NotReadyError,
  OperationReusedError,
  OverloadedError,
  QuorumError,
  StorageError,
  type TabringError,
  TooManySiblingsError,
  WriteTooOldError,
} from "../../base/errors.ts";
import type { BucketRefusal } from "../../core/dynamo/protocol/answer.ts";
import type { AnswerOf } from "../../core/protocol/answer.ts";
import type { Dot } from "../../core/dynamo/replica/dvvset.ts";
import type { Millis, NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import type { RequestFailure, RequestReport, NoRoom } from "../../core/dynamo/protocol/message.ts";
import type { View } from "../../core/dynamo/membership/membership.ts";
import type { NodeStatus } from "../../core/node.ts";
import type { ForwardedRequest } from "../../core/dynamo/requests/forwarded-request.ts";
import { getQuorum, putQuorum, unansweredReport } from "../../core/dynamo/requests/request-quorum.ts";

const NOT_JOINED = "This node has not joined its cluster yet. Nothing was sent. Wait for `ready()`.";
const STARTING = "This node is still opening its storage. Nothing was sent. Wait for `ready()`.";
const DENIED = "A member treated this node as a guest and refused the request. Nothing was changed. Reload the page.";
const MOVING =
  "The key is moving to other nodes, and none of the contacted nodes can serve it yet. " +
  "Nothing was changed. Retry in a moment.";
const NOT_READ =
  "This node's disk did not respond, and no other node was available. Nothing was changed. " +
  "Retry; if the error persists, reload the page.";
const NOT_STORED =
  "This node could not store the write: its disk did not respond, or it has reached its hint limit. " +
  "No other node accepted the write. Acknowledged writes are safe. " +
  "Retry with the same operation id; if the error persists, reload the page.";

type Failed = Extract<AnswerOf<"reply">["result"], { outcome: "failed" }>;

/** The node that received the caller's request, as far as error messages need it. */
export interface AskedNode {
  readonly id: NodeId;
  readonly view: View | undefined;
  status(): NodeStatus | undefined;
  /** Only a guest has the code that explains a denial. */
  readonly denialError?:
    | ((what: ForwardedRequest, denial: Extract<RequestFailure, { code: "denied" }>) => AccessError)
    | undefined;
}

const newStamps = new WeakMap<object, number | undefined>();

/** If a put was refused as too old and this attempt has had no effect, returns the stamp for a new write. */
export function newStampAfter(error: unknown): number | undefined {
  return newStamps.get(error as object);
}

const loans = new WeakMap<object, Dot | undefined>();
const doubtful = new WeakSet<object>();

/** Whether the error is one node's rejection of a put that another may have stored. */
export const leavesDoubt = (error: unknown): boolean => doubtful.has(error as object);

/** If a put was turned down because of its actor, returns the dot that the member has lent it instead. */
export function loanIn(error: unknown): Dot | undefined {
  return loans.get(error as object);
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
      return quorumError(what, timeoutMs, report ?? unansweredReport(node.id, view, what, []), view, node);
    case "too-many-siblings": {
      const error = new TooManySiblingsError(failure.siblings, what.key);
      if (failure.isInDoubt) doubtful.add(error);
      return error;
    }
    case "lent": {
      const error = new NotReadyError(MOVING);
      loans.set(error, failure.dot);
      return error;
    }
    case "not-ready":
      if (view === undefined) return new NotReadyError(NOT_JOINED);
      return new NotReadyError(node.status()?.phase === "starting" ? STARTING : MOVING);
    case "overloaded":
      return new OverloadedError();
    case "operation-reused":
      return new OperationReusedError(what.kind === "put" ? what.write.operation : "");
    case "too-old": {
      const error = new WriteTooOldError(what.key);
      newStamps.set(error, failure.generation);
      return error;
    }
    case "denied": {
      const error = node.denialError?.(what, failure);
      if (error !== undefined) loans.set(error, failure.dot);
      return error ?? new AccessError(DENIED, { reason: "rights", target: what.key });
    }
    case "storage":
      return new StorageError(what.kind === "get" ? NOT_READ : NOT_STORED);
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
  const up = new Set(node.status()?.peers.flatMap((peer) => (peer.reachability === "up" ? [peer.node] : [])));
  // A coordinator that did not reply is not unreachable: only its own disk had not responded yet.
  const others = silent.filter((each) => each !== coordinator && !refused.includes(each));
  const away = others.filter((each) => !up.has(each) && each !== node.id);
  // A request that cannot succeed fails early. The reachable nodes may then have had no time to reply, so they must not
  // be reported as late, and the number of replies means nothing.
  const isOver = elapsedMs >= timeoutMs || away.length + refused.length === 0;
  const lacking = (why: NoRoom) => report.noRoom?.flatMap((each) => (each.why === why ? [each.node] : [])) ?? [];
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
      atDataLimit: lacking("data-limit"),
      onFullDisk: lacking("disk-full"),
      unreachable: away,
      late: isOver ? others.filter((each) => !away.includes(each)) : [],
      isCutShort: !isOver && silent.length > away.length + refused.length,
      counted,
      replicas: Math.min(replicas, needed),
      // A put that can reach too few owners fails before anything is sent. A put that fails later has left a hint,
      // or a disk has refused it. If a get fails immediately although every node is up, its owners are still copying.
      unsent:
        ownersNeeded > 0 &&
        elapsedMs === 0 &&
        refused.length + (what.kind === "put" ? answered.length + hintedFor.length : away.length) === 0,
    },
  );
}

export function bucketError(refusal: BucketRefusal): TabringError {
  switch (refusal.code) {
    case "not-ready":
      return new NotReadyError(NOT_JOINED);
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

/** Under Jest, the `DOMException` of an aborted signal comes from another realm, and is no instance of `Error`. */
export const isError = (error: unknown): error is Error => error instanceof Error || error instanceof DOMException;

export function asError(error: unknown): Error {
  return isError(error) ? error : new Error(String(error));
}

/** Calls a user callback without letting it interrupt the current work. Its error is rethrown as an uncaught error. */
export function callAside(call: () => void): void {
  try {
    call();
  } catch (error) {
    queueMicrotask(() => {
      throw error;
    });
  }
}
