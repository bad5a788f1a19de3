/**
 * Builds a waterfall view of one request from the trace: which nodes were contacted and why, when each replied, when
 * the quorum was reached and the client got its response, which replies were late, which nodes stored hints, and which
 * were repaired. It has no side effects.
 *
 * A leg is one message between two nodes together with its reply. Its times are filled in as they appear in the trace:
 * sent, arrived, stored, reply sent, reply received.
 */

import type { Key, Millis, NodeId, RequestId } from "../../../../src/core/dynamo/protocol/identifiers.ts";
import type { RequestReport } from "../../../../src/core/dynamo/protocol/message.ts";
import type { Role, TraceRecord } from "../worlds/world.ts";

export interface RequestLeg {
  readonly from: NodeId;
  readonly to: NodeId;
  readonly role: Exclude<Role, "reply">;
  /** The node for which the receiver keeps the write as a hint. */
  readonly hintFor: NodeId | undefined;
  readonly flight: number;
  readonly sentAt: Millis;
  readonly arrivedAt?: Millis;
  /** When the write was on the receiver's disk. */
  readonly storedAt?: Millis;
  readonly replySentAt?: Millis;
  readonly repliedAt?: Millis;
  /** The result in the reply: "stored", "found", "missing", ... */
  readonly outcome?: string | undefined;
  /** Why the message, or its reply, was lost. */
  readonly lostBy?: string;
  readonly replyLostBy?: string;
  /** Whether this is a replica's reply that arrived after the coordinator had already responded. */
  readonly isLate: boolean;
}

export interface KeptHint {
  readonly keeper: NodeId;
  readonly target: NodeId;
  readonly keptAt: Millis;
  readonly deliveredAt: Millis | undefined;
}

export interface RequestStory {
  readonly request: RequestId;
  readonly operation: "get" | "put";
  readonly key: Key;
  /** The client's node. */
  readonly node: NodeId;
  readonly askedAt: Millis;
  readonly answeredAt: Millis | undefined;
  /** "ok", the error code, or "none" if no response will come; undefined while the request is in flight. */
  readonly outcome: string | undefined;
  readonly values: readonly (string | undefined)[];
  readonly report: RequestReport | undefined;
  /** The nodes that coordinated the request. There can be several after a retry or a hedged request. */
  readonly coordinators: readonly NodeId[];
  /** When the coordinator that produced the response reached its quorum of R or W replies. */
  readonly quorumAt: Millis | undefined;
  /** When each coordinator had the write on its own disk. */
  readonly ownCopies: readonly {
    readonly node: NodeId;
    readonly storedAt: Millis;
    readonly hintFor: NodeId | undefined;
  }[];
  /** The request's messages with their replies, in the order they were sent. */
  readonly legs: readonly RequestLeg[];
  readonly hints: readonly KeptHint[];
  /** Trace events that the nodes emitted for the request: forwarded, hedged, stand-in (fallback), read-repair, ... */
  readonly notes: readonly { readonly at: Millis; readonly node: NodeId; readonly label: string }[];
}

/** A leg that is being filled in. */
type Draft = { -readonly [Name in keyof RequestLeg]: RequestLeg[Name] };

/** Builds the waterfall of one request. Returns undefined if the start of the request is not in the trace. */
export function storyOf(trace: readonly TraceRecord[], request: RequestId): RequestStory | undefined {
  const asked = trace.find((record) => record.request === request && record.event.what === "asked");
  if (asked?.event.what !== "asked" || asked.node === undefined || asked.key === undefined) return undefined;
  const operation = asked.event.write?.operation;
  /** One commit may contain several writes. For each disk, use the first trace record that contains this write. */
  const isOn = new Set<string>();
  const stores = ({ event, key, node }: TraceRecord): boolean => {
    if (event.what !== "stored" || event.isExtra || operation === undefined || key !== asked.key) return false;
    const place = `${node ?? ""} ${event.target ?? ""}`;
    if (isOn.has(place) || event.set?.siblings.some((sibling) => sibling.operation === operation) !== true)
      return false;
    isOn.add(place);
    return true;
  };
  const records = trace.filter((record) =>
    record.event.what === "stored" ? stores(record) : record.request === request,
  );
  const legs = new Map<string, Draft>();
  const byFlight = new Map<number, Draft>();
  const replies = new Map<number, Draft>();
  const coordinators = new Set<NodeId>();
  const ownCopies: { node: NodeId; storedAt: Millis; hintFor: NodeId | undefined }[] = [];
  const hints: { keeper: NodeId; target: NodeId; keptAt: Millis; deliveredAt: Millis | undefined }[] = [];
  const notes: { at: Millis; node: NodeId; label: string }[] = [];
  const handedBack = new Map<NodeId, Millis>();
  let answered: TraceRecord | undefined;

  for (const record of records) {
    const { event, at, node } = record;
    switch (event.what) {
      case "sent": {
        if (node === undefined || event.role === undefined) break;
        if (event.role === "reply") {
          const leg = legs.get(`${event.peer} ${node} ${event.exchange ?? ""}`);
          if (leg !== undefined) {
            leg.replySentAt ??= at;
            replies.set(event.flight, leg);
          }
          if (event.kind === "coordinate-reply" && event.outcome !== "failed") handedBack.set(node, at);
          break;
        }
        const { peer, role, hintFor, flight } = event;
        const leg: Draft = { from: node, to: peer, role, hintFor, flight, sentAt: at, isLate: false };
        if (isReplicaRole(event.role)) coordinators.add(node);
        legs.set(`${node} ${event.peer} ${event.exchange ?? ""}`, leg);
        byFlight.set(event.flight, leg);
        break;
      }
      case "received": {
        if (node === undefined) break;
        if (event.role !== "reply") {
          const leg = legs.get(`${event.peer} ${node} ${event.exchange ?? ""}`);
          if (leg !== undefined) leg.arrivedAt ??= at;
          break;
        }
        const leg = legs.get(`${node} ${event.peer} ${event.exchange ?? ""}`);
        if (leg === undefined || leg.repliedAt !== undefined) break;
        leg.repliedAt = at;
        leg.outcome = event.outcome;
        const over = handedBack.get(node) ?? (node === asked.node ? answered?.at : undefined);
        leg.isLate = over !== undefined && isReplicaRole(leg.role);
        break;
      }
      case "lost": {
        const leg = byFlight.get(event.flight);
        if (leg !== undefined) leg.lostBy = event.why;
        const answer = replies.get(event.flight);
        if (answer !== undefined) answer.replyLostBy = event.why;
        break;
      }
      case "stored": {
        if (node === undefined) break;
        const leg = [...legs.values()].find(
          ({ to, role, hintFor, arrivedAt, storedAt }) =>
            to === node &&
            role !== "coordinator" &&
            hintFor === event.target &&
            arrivedAt !== undefined &&
            storedAt === undefined,
        );
        if (leg !== undefined) leg.storedAt = at;
        else if (coordinators.has(node)) ownCopies.push({ node, storedAt: at, hintFor: event.target });
        break;
      }
      case "note": {
        if (node === undefined) break;
        notes.push({ at, node, label: record.label });
        if (event.note === "minted") coordinators.add(node);
        if (event.peer === undefined) break;
        if (event.note === "hint-kept")
          hints.push({ keeper: node, target: event.peer, keptAt: at, deliveredAt: undefined });
        const hint = hints.find(({ keeper, target }) => keeper === node && target === event.peer);
        if (event.note === "hint-delivered" && hint !== undefined) hint.deliveredAt ??= at;
        break;
      }
      case "answered":
        answered = record;
        break;
      case "asked":
      case "called":
      case "call-answered":
      case "world":
        break;
    }
  }

  const answer = answered?.event.what === "answered" ? answered.event : undefined;
  const by = answer?.report?.coordinator;
  return {
    request,
    operation: asked.event.operation,
    key: asked.key,
    node: asked.node,
    askedAt: asked.at,
    answeredAt: answered?.at,
    outcome: answer?.outcome,
    values: answer?.values ?? [],
    report: answer?.report,
    coordinators: [...coordinators],
    quorumAt:
      answer?.outcome !== "ok" || by === undefined ? undefined : by === asked.node ? answered?.at : handedBack.get(by),
    ownCopies,
    legs: [...legs.values()],
    hints,
    notes,
  };
}

/** The ids of all requests whose start is in the trace, earliest first. */
export function requestsIn(trace: readonly TraceRecord[]): RequestId[] {
  return trace.flatMap(({ event, request }) => (event.what === "asked" && request !== undefined ? [request] : []));
}

/** Whether a message with this role goes from a coordinator to a replica to perform the read or write. */
function isReplicaRole(role: Role): boolean {
  return role === "counted" || role === "joining" || role === "fallback" || role === "hint";
}
