/**
 * Creates the parts with which a member serves guests (`access/`), and connects them to its other parts. A page loads
 * this code only if its cluster has roles or guests. Until then, the node drops every message from a guest.
 */

import type { AccessList } from "./extensions/access/access-list.ts";
import { parseJson } from "./extensions/access/access-message.ts";
import { Gate, type GateParts } from "./extensions/access/gate.ts";
import { GuestFollows } from "./extensions/access/guest-follows.ts";
import type { AccessChange, GuestPass, LinkedGuest } from "./extensions/access/guest-protocol.ts";
import { GuestRequests } from "./extensions/access/guest-requests.ts";
import { GuestSessions } from "./extensions/access/guest-sessions.ts";
import { LinkedUsers } from "./extensions/access/linked-users.ts";
import { ListReplication } from "./extensions/access/list-replication.ts";
import { hasQuota } from "./extensions/access/access-list.ts";
import { personsFrom } from "./extensions/access/person-sources.ts";
import { type Person, personIn } from "./dynamo/protocol/person.ts";
import { QuotaReviews } from "./extensions/access/quota-reviews.ts";
import { Quotas } from "./extensions/access/quotas.ts";
import { UsageLedger } from "./extensions/access/usage-ledger.ts";
import { usageMessageShape } from "./extensions/access/usage-message.ts";
import { UsageSurvey } from "./extensions/access/usage-survey.ts";
import { NO_RECORD, versionOf } from "./extensions/access/user-record.ts";
import type { ValueChecks } from "./extensions/access/value-checks.ts";
import type { FollowRelay } from "./extensions/follow/follow-relay.ts";
import type { Follower } from "./extensions/follow/follower.ts";
import type { FailureDetector } from "./dynamo/membership/failure-detector.ts";
import type { PeerSender } from "./dynamo/membership/peer-sender.ts";
import type { NodeEnvironment } from "./protocol/environment.ts";
import type { Millis, NodeId, Partition, RequestId } from "./dynamo/protocol/identifiers.ts";
import type { AccessMessage, Message } from "./dynamo/protocol/message.ts";
import type { MerkleForest } from "./dynamo/repair/merkle-forest.ts";
import type { ClientRequests } from "./dynamo/requests/client-requests.ts";

interface NodeParts {
  readonly detector: FailureDetector;
  readonly sender: PeerSender;
  readonly forest: MerkleForest;
  readonly requests: ClientRequests;
  readonly follower: Follower;
  readonly copies: { readonly isWhole: boolean };
  readonly followRelay: FollowRelay;
}

export interface AccessHost extends Pick<GateParts, "tables" | "pass"> {
  wall(): Millis;
  /** By how much the true time may be later than `wall`. */
  doubtMs(): Millis;
  readonly checks: ValueChecks | undefined;
  /** Whether the node has started and knows its cluster. */
  isReady(): boolean;
}

export class MemberAccess {
  readonly #env: NodeEnvironment;
  readonly #parts: NodeParts;
  readonly #follows: GuestFollows;
  readonly #host: AccessHost;
  readonly #survey: UsageSurvey;
  readonly #quotas: Quotas;
  readonly ledger: UsageLedger;
  readonly lists: ListReplication;
  readonly users: LinkedUsers;
  readonly sessions: GuestSessions;
  readonly requests: GuestRequests;
  readonly gate: Gate;

  /** `saved` is the access list on the node's disk, if there is one. */
  constructor(
    env: NodeEnvironment,
    parts: NodeParts,
    saved: string | undefined,
    savedUsage: ReadonlyMap<Partition, string>,
    host: AccessHost,
  ) {
    this.#host = host;
    this.#env = env;
    this.#parts = parts;
    const { detector } = parts;
    const wall = () => host.wall();
    const denied = (node: NodeId, message: Message) => this.gate.onDenied(node, message);
    const isReady = () => host.isReady();
    this.ledger = new UsageLedger(env, parts.forest, savedUsage, () => this.#survey.onCounted());
    this.#survey = new UsageSurvey(env, this.ledger, { isReady });
    const reviews = new QuotaReviews(env, (person) => versionOf(this.users.of(person)?.record ?? NO_RECORD));
    this.#quotas = new Quotas(env, this.#survey, reviews, {
      measured: () => this.requests.onMeasured(),
      changed: (person) => this.sessions.onUsageChanged(person),
    });
    this.lists = new ListReplication(env, saved, {
      wall,
      isReady,
      linked: () => detector.up(),
      changed: () => this.sessions.onListChanged(),
    });
    this.#follows = new GuestFollows(env, parts.followRelay, denied);
    this.users = new LinkedUsers(env, parts.follower, () => parts.copies.isWhole);
    this.sessions = new GuestSessions(env, this.lists, this.users, detector, {
      // Refusing a guest can be undone, so grants expire by the latest time that may be true.
      wall: () => host.wall() + host.doubtMs(),
      checkReads: host.checks?.reads,
      storedBytesOf: (person) => this.#quotas.shownTo(person),
      // The overlay is not told, because transports count guests' links separately from those that members need.
      link: (node) => {
        detector.onConnected(node);
        detector.onLightHello(node);
      },
      changed: (node, rights) => {
        if (rights?.terms.grantScopes !== undefined) this.#follows.onScopes(node, rights);
        this.#follows.onRights(node, rights);
      },
    });
    this.requests = new GuestRequests(env, this.sessions, {
      wall,
      denied,
      quotas: this.#quotas,
      checks: host.checks,
      coordinate: (from, asked) => parts.requests.onCoordinate(from, asked),
      answer: (to, reply, asked) => parts.sender.answer(to, reply, asked),
    });
    const { sessions, requests } = this;
    this.gate = new Gate(env, { ...host, detector, sessions, requests, follows: this.#follows });
  }

  get list(): AccessList {
    return this.lists.list;
  }

  get personsFrom(): string | undefined {
    return personsFrom(this.list);
  }

  get followLimitsReached(): Readonly<GuestFollows["limitsReached"]> {
    return this.#follows.limitsReached;
  }

  get durableList(): AccessList {
    return this.lists.durableList;
  }

  get memory(): unknown {
    if (!this.lists.isActive) return undefined;
    return [this.lists, this.users, this.sessions, this.requests, this.#follows, this.gate].map(({ memory }) => memory);
  }

  guests(): LinkedGuest[] {
    return this.sessions.guests();
  }

  /** The date of the newest grant with which this user is linked; 0 if there is none. */
  lastIssuedTo(person: Person): Millis {
    return Math.max(0, ...this.sessions.userPassesOf(person).map((pass) => pass.issuedAt!));
  }

  /** Handles one change of a user's record, or one reply for a guest. Returns false if there was none. */
  settle(): boolean {
    const person = this.users.takeChanged();
    if (person !== undefined) this.sessions.onUserChanged(person);
    return person !== undefined || this.requests.settle();
  }

  /** A link to a peer with a guest's id has come up. */
  onConnected(node: NodeId, pass: GuestPass | undefined): void {
    // The new link may present another grant, so nothing of an earlier link carries over.
    this.#parts.detector.onLost(node);
    this.sessions.onLost(node);
    if (pass === undefined || pass.person !== personIn(node)) return this.#env.emit({ kind: "disconnect", peer: node });
    this.lists.activate();
    this.sessions.onConnected(node, pass);
  }

  onChange(request: RequestId, change: AccessChange): void {
    if (change.kind === "reviewed") this.#quotas.onReviewed(change.person, change.excusedBytes);
    else if (change.kind !== "usage") return this.lists.onChange(request, change);
    this.#survey.start(change.person, (usage) => {
      const result = { outcome: "changed", unconfirmed: [], usage } as const;
      this.#env.emit({ kind: "answer", request, what: { kind: "access-changed", result } });
    });
  }

  /** A message from a node that has the secret. */
  onMessage(from: NodeId, message: AccessMessage): void {
    if (!message.text.startsWith('{"type":"usage-')) return this.lists.onMessage(from, message);
    const parsed = parseJson(usageMessageShape, message.text);
    if (parsed !== undefined) this.#survey.onMessage(from, parsed);
  }

  onTick(): void {
    this.ledger.onTick();
    this.#survey.onTick();
    if (!this.lists.isActive) return;
    if (!this.ledger.isActive && this.#host.isReady() && this.list.roles.some(hasQuota)) this.ledger.activate();
    this.#quotas.onTick();
    this.lists.onTick();
    this.sessions.onTick();
    this.users.onTick((person) => this.sessions.userPassesOf(person).length > 0);
    this.#follows.onTick();
    this.requests.onTick();
    this.gate.onTick();
  }
}
