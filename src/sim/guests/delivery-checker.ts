/**
 * Checks everything that a member sends to a guest. Data must lie within the guest's rights at that moment, a guest
 * that must be refused gets nothing but its refusal, and a request is denied only if the member's list forbids it.
 */

import type { GuestStanding } from "../../core/extensions/access/guest-protocol.ts";
import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import type {
  CoordinateGet,
  CoordinatePut,
  CoordinateReply,
  Message,
  TableMessage,
} from "../../core/dynamo/protocol/message.ts";
import { parseMessage } from "../../core/tables/group-message.ts";
import { InvariantViolation } from "../checkers/invariant.ts";
import type { Watched } from "../checkers/watched.ts";
import { type Action, type Terms, allows } from "./rights-model.ts";
import { allowsAsk, labelsIn } from "./table-traffic.ts";

/** A member and a guest during one step. For `terms`, see `AdmissionChecker.termsAt`. */
export interface GuestLink {
  readonly member: NodeId;
  readonly guest: NodeId;
  readonly terms: readonly (Terms | undefined)[];
}

export class DeliveryChecker {
  readonly #world: Pick<Watched, "nameOf">;
  readonly #count: (what: string) => void;
  /** Gets and puts by member, guest and request id. A rogue may use one id for several requests. */
  readonly #requests = new Map<string, (CoordinateGet | CoordinatePut)[]>();
  readonly #allowedTableRequests = new Set<string>();

  constructor(world: Pick<Watched, "nameOf">, count: (what: string) => void) {
    this.#world = world;
    this.#count = count;
  }

  onReceived(link: GuestLink, message: Message): void {
    if (message.kind === "coordinate-get" || message.kind === "coordinate-put") {
      const name = requestName(link, message);
      this.#requests.set(name, [...(this.#requests.get(name) ?? []), message]);
    } else if (message.kind === "table-message") {
      const body = parseMessage(message.text);
      if (body?.type === "request" && link.terms.some((terms) => terms && allowsAsk(terms, body.ask)))
        this.#allowedTableRequests.add(requestName(link, body));
    }
  }

  onSent(link: GuestLink, message: Message): void {
    if (message.kind === "ping" || message.kind === "pong") return;
    const standing = message.kind === "access-message" ? (JSON.parse(message.text) as GuestStanding) : undefined;
    if (standing?.type === "refused") return;
    if (link.terms.every((terms) => terms === undefined))
      throw new InvariantViolation("revocation", `${this.#sent(link)} a ${message.kind}, but must refuse that guest`);
    switch (message.kind) {
      case "view-reply":
      case "liveness":
      case "probe-reply":
      case "still-working":
        return;
      case "access-message":
        return standing?.type === "admitted" ? undefined : this.#leak(link, "a message about the access list");
      case "coordinate-reply":
        return this.#checkReply(link, message);
      case "follow-news":
        return this.#require(link, message, "read", message.key);
      case "follow-page":
        if (message.isFull) this.#count("guest over its follows");
        return message.records.forEach(({ key }) => this.#require(link, message, "read", key));
      case "follow-renewed":
        return message.changes.forEach(({ key }) => this.#require(link, message, "read", key));
      case "channel-message":
        return this.#require(link, message, "listen", message.channel);
      case "table-message":
        return this.#checkTableReply(link, message);
      default:
        return this.#leak(link, `a ${message.kind}`);
    }
  }

  #checkReply(link: GuestLink, reply: CoordinateReply): void {
    const { result } = reply;
    const requests = this.#requests.get(requestName(link, reply)) ?? this.#leak(link, "a reply to no request");
    const verdicts = requests.flatMap((asked) =>
      link.terms.map((terms) => terms !== undefined && allowsRequest(terms, asked)),
    );
    const { key } = requests[0]!;
    if (result.outcome === "got" && !verdicts.includes(true)) this.#leak(link, `the value of ${key}`);
    if (result.outcome !== "failed") return this.#count(`guest ${result.outcome} a value`);
    if (result.failure.code !== "denied") return;
    const { why } = result.failure;
    this.#count(`guest denied for ${why}`);
    if ((why === "rights" || why === "value-bytes") && !verdicts.includes(false))
      throw new InvariantViolation("guest-served", `${this.#sent(link)} a denial for ${key}, which its role allows`);
  }

  #checkTableReply(link: GuestLink, message: TableMessage): void {
    for (const { item } of labelsIn(message.text)) this.#require(link, message, "read-table", item);
    const body = parseMessage(message.text);
    if (body?.type !== "reply") return this.#leak(link, `the table message ${message.topic}`);
    const { outcome } = body.result;
    if (outcome !== "failed" && !this.#allowedTableRequests.has(requestName(link, body)))
      throw new InvariantViolation("guest-rights", `${this.#sent(link)} "${outcome}" for a forbidden table request`);
    this.#count(`guest table ${outcome}`);
  }

  #require(link: GuestLink, { kind }: Message, action: Action, target: string): void {
    if (!link.terms.some((terms) => terms && allows(terms, action, target))) this.#leak(link, `${target} in a ${kind}`);
    this.#count(`guest received ${kind}`);
  }

  #leak(link: GuestLink, what: string): never {
    throw new InvariantViolation("no-leak", `${this.#sent(link)} ${what}, which is outside that guest's rights`);
  }

  #sent({ member, guest }: GuestLink): string {
    return `${this.#world.nameOf(member)} sent ${this.#world.nameOf(guest)}`;
  }
}

export function allowsRequest(terms: Terms, asked: CoordinateGet | CoordinatePut): boolean {
  if (asked.kind === "coordinate-get") return allows(terms, "read", asked.key);
  return allows(terms, "write", asked.key, asked.write.value?.length);
}

function requestName({ member, guest }: GuestLink, { request }: { readonly request: number }): string {
  return `${member} ${guest} ${request}`;
}
