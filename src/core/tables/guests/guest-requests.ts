/**
 * Handles the table messages of a member's guests. A guest may only send requests, and of a request only its number,
 * its checked `ask` and a bounded timeout are used. Its envelope never reaches the Raft group.
 *
 * Limits: the requests in flight, for each person and for all guests, so that members' requests always find room.
 */

import { unreachable } from "../../../base/assert.ts";
import { utf8Length } from "../../../base/bytes.ts";
import type { Budget } from "../../extensions/access/guest-rates.ts";
import { operationPrefix } from "../../dynamo/protocol/person.ts";
import type { Rights } from "../../extensions/access/rights.ts";
import type { ValueChecks } from "../../extensions/access/value-checks.ts";
import type { Millis, NodeId, RequestId } from "../../dynamo/protocol/identifiers.ts";
import type { TableMessage } from "../../dynamo/protocol/message.ts";
import { type GroupMessage, type MessageOf, parseMessage } from "../group-message.ts";
import type { Group } from "../group.ts";
import { GuestQueue } from "./guest-queue.ts";
import { authorize, isStillAuthorized } from "./guest-rights.ts";
import { withWriter } from "./item-checks.ts";
import { isPoll, writesItems } from "../request-kinds.ts";
import type { TableRequest, TableDenial, TableFailure, TableResult } from "../table-request.ts";

const TIMEOUT_MS_MAX: Millis = 15_000;
/** Long polls are counted apart from other requests, so that idle feeds never block a write. */
const IN_FLIGHT_MAX = 2_048;
/** A server's crowd may hold more long polls. The rest of the limit in `requests.ts` is left for the members. */
const CROWD_POLLS_MAX = 6_144;
const IN_FLIGHT_PER_PERSON_MAX = 256;
/** Reads of this size are allowed however small the role's `valueBytes` is. */
const READ_BYTES_ALLOWED = 4_096;
const SEEN_MAX = 4_096;

export interface GuestRequestsParts {
  readonly guestsMax: number;
  readonly checks?: ValueChecks | undefined;
  now(): Millis;
  /** Undefined unless this node knows the group's era. */
  group(): Pick<Group, "onGuest"> | undefined;
  /** Whether this node's disk or gossip suggests that the cluster has tables. */
  expectsTables(): boolean;
  send(to: NodeId, message: TableMessage): void;
  denied(guest: NodeId): void;
}

/** The admitted guest that has sent a message. */
export interface GuestSender {
  readonly budget: Budget;
  /** Undefined once the guest is no longer admitted. */
  readonly currentRights: () => Rights | undefined;
}

export class GuestRequests {
  readonly queue = new GuestQueue();
  readonly #parts: GuestRequestsParts;
  readonly #inFlight = new Map<string, number>();
  /** As in `requests.ts`, but separate, so that guests cannot evict the attempts of members. */
  #seen = [new Set<string>(), new Set<string>()] as const;
  /** The replies built here, with their conditions. No other table message may reach a guest. */
  readonly #replies = new WeakMap<TableMessage, (to: NodeId, rights: Rights) => boolean>();

  constructor(parts: GuestRequestsParts) {
    this.#parts = parts;
  }

  get memory(): unknown {
    return [this.#inFlight, this.#seen, this.queue.memory];
  }

  onMessage(from: NodeId, { text }: TableMessage, sender: GuestSender): void {
    const rights = sender.currentRights()!;
    const bytes = utf8Length(text);
    if (bytes > Math.max(rights.limits.valueBytes, READ_BYTES_ALLOWED))
      return this.#refuseUnparsed(from, text, denied({ why: "value-bytes", bytes }));
    const message = parseMessage(text);
    if (message === undefined || !isOpenToGuests(message)) return this.#parts.denied(from);
    if (this.#isDuplicate(from, message.request)) return;
    const verdict = writeDenial(message.ask, bytes, rights) ?? authorize(message.ask, rights);
    if ("why" in verdict) this.#refuse(from, message.request, denied(verdict));
    else this.#serve(from, message, withWriter(verdict, rights, this.#parts.checks), sender);
  }

  onOverLimit(from: NodeId, { text }: TableMessage): void {
    this.#refuseUnparsed(from, text, { code: "overloaded" });
  }

  mayTell(to: NodeId, message: TableMessage, rights: Rights): boolean {
    return this.#replies.get(message)?.(to, rights) === true;
  }

  #serve(
    from: NodeId,
    { request: number, ttlMs }: MessageOf<"request">,
    request: TableRequest,
    sender: GuestSender,
  ): void {
    const { budget, currentRights } = sender;
    const rights = currentRights()!;
    if (this.#parts.group() === undefined) {
      // Routing the request would bootstrap the group. "no-majority" makes the guest try its other members.
      const votes = { needed: 1, reached: [], missing: [] };
      const hasTables = this.#parts.expectsTables();
      return this.#refuse(from, number, { code: "no-majority", mayTakeEffect: false, hasTables, ...votes });
    }
    const all = isPoll(request) ? "polls" : "requests";
    const own = `${all} ${rights.terms.person}`;
    const allMax = Math.max(IN_FLIGHT_MAX, all === "polls" ? Math.min(CROWD_POLLS_MAX, this.#parts.guestsMax) : 0);
    if ((this.#inFlight.get(all) ?? 0) >= allMax || (this.#inFlight.get(own) ?? 0) >= IN_FLIGHT_PER_PERSON_MAX)
      return this.#refuse(from, number, { code: "overloaded" });
    this.#count([all, own], 1);
    const [now, timeoutMs] = [this.#parts.now(), Math.min(Math.max(0, ttlMs), TIMEOUT_MS_MAX)];
    const isAllowed = (current: Rights | undefined): boolean =>
      current === rights || (current !== undefined && isStillAuthorized(request, current));
    this.queue.add(rights.terms.person, {
      request,
      budget,
      // The other half is left for serving the request, or for its refusal to reach the guest.
      deadline: now + timeoutMs / 2,
      start: (ended) => {
        // The guest may have lost its right while the request waited. Its retry then gets the denial.
        const group = isAllowed(currentRights()) ? this.#parts.group() : undefined;
        if (group === undefined) ended({ outcome: "failed", failure: { code: "overloaded" } });
        else group.onGuest(request, now + timeoutMs - this.#parts.now(), ended, from);
      },
      end: (result) => {
        this.#count([all, own], -1);
        this.#reply(from, number, result, isAllowed);
      },
    });
  }

  #count(names: readonly string[], change: 1 | -1): void {
    for (const name of names) {
      const count = (this.#inFlight.get(name) ?? 0) + change;
      if (count === 0) this.#inFlight.delete(name);
      else this.#inFlight.set(name, count);
    }
  }

  #isDuplicate(from: NodeId, number: RequestId): boolean {
    const name = `${from} ${number}`;
    if (this.#seen.some((names) => names.has(name))) return true;
    if (this.#seen[0].add(name).size >= SEEN_MAX) this.#seen = [new Set(), this.#seen[0]];
    return false;
  }

  /** Parsing is the work that the limits bound, so only the request's number is read. It precedes the `ask`. */
  #refuseUnparsed(from: NodeId, text: string, failure: TableFailure): void {
    const number = Number(/"request":(\d{1,15})[,}]/.exec(text)?.[1]);
    if (!Number.isNaN(number) && !this.#isDuplicate(from, number)) this.#refuse(from, number, failure);
  }

  #refuse(guest: NodeId, number: RequestId, failure: TableFailure): void {
    this.#reply(guest, number, { outcome: "failed", failure }, () => true);
  }

  #reply(guest: NodeId, number: RequestId, result: TableResult, isAllowed: (rights: Rights) => boolean): void {
    if (result.outcome === "failed" && result.failure.code === "denied") this.#parts.denied(guest);
    const reply: GroupMessage = { type: "reply", request: number, result, group: 0, era: "", term: 0, incarnation: 0 };
    const message = { kind: "table-message", topic: "reply", text: JSON.stringify(reply) } as const;
    this.#replies.set(message, (to, rights) => to === guest && isAllowed(rights));
    this.#parts.send(guest, message);
  }
}

const denied = (denial: TableDenial): TableFailure => ({ code: "denied", mayTakeEffect: false, denial });

function writeDenial(request: TableRequest, bytes: number, { limits, terms }: Rights): TableDenial | undefined {
  if (!writesItems(request)) return undefined;
  if (bytes > limits.valueBytes) return { why: "value-bytes", bytes };
  // With another caller's operation id, a guest could read that write's result, or use up the id before the write.
  return request.operation.startsWith(operationPrefix(terms.person)) ? undefined : { why: "claim" };
}

/** Decides by the parsed type. The `topic` of the outer message is only the sender's claim. */
function isOpenToGuests(message: GroupMessage): message is MessageOf<"request"> {
  switch (message.type) {
    case "request":
      return true;
    case "reply":
    case "vote":
    case "vote-reply":
    case "append":
    case "append-reply":
    case "copy":
    case "stand":
    case "dismiss":
    case "news":
    case "found":
    case "found-reply":
    case "survey":
    case "survey-reply":
      return false;
    default:
      return unreachable(message);
  }
}
