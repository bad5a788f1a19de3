/**
 * The guests that are linked to a member, and whether each is admitted. States of a session:
 *
 *   waiting   the member has not compared its access list yet, or has not read the user's record. It behaves as if the
 *             link did not exist
 *   admitted  the guest has the rights of its role and scopes, which follow every change of the list and the record
 *   refused   the guest is told why, and is disconnected after REFUSED_MS. A session never leaves this state
 *
 * Limits: one session per link. The failure detector counts guests as light clients (`lightPeersMax`).
 */

import { hash52 } from "../../../base/hash52.ts";
import { SetMap } from "../../../base/set-map.ts";
import type { FailureDetector } from "../../dynamo/membership/failure-detector.ts";
import type { Environment } from "../../dynamo/protocol/environment.ts";
import type { Millis, NodeId } from "../../dynamo/protocol/identifiers.ts";
import { TimerTable } from "../../dynamo/protocol/timers.ts";
import { type RoleEntry, admission } from "./access-list.ts";
import { STANDING_SCOPES_MAX, accessMessage } from "./access-message.ts";
import { ChannelAudience } from "./channel-audience.ts";
import { type GuestPass, type LinkedGuest, expiryOfGrant } from "./guest-protocol.ts";
import type { GuestRefusal } from "../../dynamo/protocol/person.ts";
import type { LinkedUser, LinkedUsers } from "./linked-users.ts";
import type { ListReplication } from "./list-replication.ts";
import type { Person } from "../../dynamo/protocol/person.ts";
import { type GuestTerms, Rights } from "./rights.ts";
import { limitsOf } from "./role.ts";
import { NO_RECORD, type UserRecord, hasEnded, isErased, scopesOf, versionOf } from "./user-record.ts";

/** Closing a link drops its queued messages, so a refusal needs this time to reach the guest. */
const REFUSED_MS: Millis = 1_000;

/** An admitted guest. */
export interface Guest {
  readonly node: NodeId;
  readonly pass: GuestPass;
  readonly rights: Rights;
}

/** What an admitted guest has from its user's record. */
interface Stored {
  readonly record: UserRecord;
  readonly version: number;
  readonly digest: number;
  /** Whether the scopes have been sent to the guest. */
  isTold: boolean;
}

type Session = { readonly node: NodeId; readonly pass: GuestPass } & (
  | { readonly state: "waiting" }
  | {
      readonly state: "admitted";
      readonly rights: Rights;
      readonly entry: RoleEntry;
      readonly stored: Stored | undefined;
    }
  | { readonly state: "refused"; readonly why: GuestRefusal; readonly at: Millis; readonly isErased?: true }
);

export interface SessionActions {
  readonly checkReads: GuestTerms["checkReads"];
  wall(): Millis;
  storedBytesOf(person: Person): number | undefined;
  /** Introduces the guest's link to the rest of the node, as that of a light client. */
  link(node: NodeId): void;
  /** The guest's rights have changed or, if undefined, ended. */
  changed(node: NodeId, rights: Rights | undefined): void;
}

type Lists = Pick<ListReplication, "list" | "isCompared">;
type Users = Pick<LinkedUsers, "of" | "follow" | "onUnlinked">;
type Detector = Pick<FailureDetector, "turnAway" | "isLight">;

export class GuestSessions {
  readonly #env: Environment;
  readonly #lists: Lists;
  readonly #users: Users;
  readonly #detector: Detector;
  readonly #node: SessionActions;
  readonly #sessions = new Map<NodeId, Session>();
  readonly #byPerson = new SetMap<Person, NodeId>();
  /** The wall-clock time from which the tick has to look at each session. */
  readonly #reviews = new TimerTable<NodeId>();
  readonly audience = new ChannelAudience();

  constructor(env: Environment, lists: Lists, users: Users, detector: Detector, actions: SessionActions) {
    this.#env = env;
    this.#lists = lists;
    this.#users = users;
    this.#detector = detector;
    this.#node = actions;
  }

  get memory(): unknown {
    return this.#sessions;
  }

  /** The guest, if it is admitted right now. Expiry is checked on every call, because timers can be late. */
  admitted(node: NodeId): Guest | undefined {
    const session = this.#sessions.get(node);
    return session?.state === "admitted" && this.#timeLeft(session) > 0 ? session : undefined;
  }

  guests(): LinkedGuest[] {
    return [...this.#sessions.keys()]
      .flatMap((node) => this.admitted(node) ?? [])
      .map(({ node, pass: { person, role, grant }, rights }) => ({
        node,
        person,
        role,
        scopes: rights.terms.scopes,
        grant,
      }));
  }

  /** The passes of the person's links that its user's record concerns. */
  userPassesOf(person: Person): GuestPass[] {
    return this.#sessionsOf(person).flatMap(({ pass }) => (pass.issuedAt === undefined ? [] : [pass]));
  }

  onConnected(node: NodeId, pass: GuestPass): void {
    const session = { node, pass, state: "waiting" } as const;
    this.#set(session);
    this.#byPerson.add(pass.person, node);
    if (pass.issuedAt !== undefined) this.#users.follow(pass.person);
    this.#decide(session);
  }

  onLost(node: NodeId): void {
    const session = this.#sessions.get(node);
    if (session === undefined) return;
    this.#sessions.delete(node);
    this.#byPerson.delete(session.pass.person, node);
    this.#reviews.clear(node);
    if (session.state === "admitted") this.audience.delete(node, session.rights.terms);
    this.#users.onUnlinked(session.pass.person);
    this.#node.changed(node, undefined);
  }

  /** The failure detector has closed the link, so the session ends at the next tick. */
  onClosed(node: NodeId): void {
    if (this.#sessions.has(node)) this.#reviews.set(node, -Infinity);
  }

  onListChanged(): void {
    for (const session of [...this.#sessions.values()]) this.#decide(session);
  }

  onUserChanged(person: Person): void {
    for (const session of this.#sessionsOf(person)) this.#decide(session);
  }

  onUsageChanged(person: Person): void {
    for (const { node, state } of this.#sessionsOf(person)) if (state === "admitted") this.sendStanding(node);
  }

  onStandingRequest(node: NodeId): void {
    const session = this.#sessions.get(node);
    if (session?.state === "admitted" && session.stored !== undefined) session.stored.isTold = false;
    this.sendStanding(node);
  }

  onTick(): void {
    for (const node of this.#reviews.expireAll(this.#node.wall())) {
      const session = this.#sessions.get(node)!;
      const { state } = session;
      this.#scheduleReview(session);
      if (state === "admitted" && this.#timeLeft(session) <= 0) this.#decide(session);
      if (state === "refused" && this.#env.now - session.at >= REFUSED_MS) this.#detector.turnAway(node);
      // The failure detector forgets a light client when it closes the link itself.
      if (state !== "waiting" && !this.#detector.isLight(node)) this.onLost(node);
    }
  }

  sendStanding(node: NodeId): void {
    const session = this.#sessions.get(node);
    if (session?.state === "refused") {
      const standing = { type: "refused", why: session.why, isErased: session.isErased } as const;
      this.#env.send(node, accessMessage(standing), "foreground");
    } else if (session?.state === "admitted" && this.#timeLeft(session) > 0) {
      const { rights, entry, pass, stored } = session;
      const grant = { expiresInMs: Math.floor(this.#timeLeft(session)), personalGrant: pass.personalGrant };
      const standing = { type: "admitted", ...rights.terms, version: entry.version, ...grant } as const;
      const own = { ...standing, ...this.#quotaFor(session), ...this.#scopesFor(stored) };
      // Only members act on `checked`.
      const definition = { ...own.definition, checked: undefined };
      const { checkReads } = this.#node;
      const isSent = this.#env.send(node, accessMessage({ ...own, definition, checkReads }), "foreground");
      if (isSent && stored !== undefined) stored.isTold = true;
    }
  }

  #sessionsOf(person: Person): Session[] {
    return [...this.#byPerson.get(person)].map((node) => this.#sessions.get(node)!);
  }

  #set(session: Session): void {
    const { node } = session;
    const before = this.#sessions.get(node);
    if (before?.state === "admitted") this.audience.delete(node, before.rights.terms);
    if (session.state === "admitted") this.audience.add(node, session.rights.terms);
    this.#sessions.set(node, session);
    if (session.state !== before?.state) this.#scheduleReview(session);
  }

  #scheduleReview({ node, state, pass }: Session): void {
    if (state !== "waiting") this.#reviews.set(node, state === "admitted" ? expiryOfGrant(pass.grant) : -Infinity);
  }

  /** Standings are repeated regularly, and hundreds of scopes would be most of an idle page's traffic. */
  #scopesFor(stored: Stored | undefined) {
    if (stored === undefined) return {};
    const { version, digest, isTold } = stored;
    return { stored: { version, digest }, ...(isTold && { scopes: [], isAbridged: true as const }) };
  }

  #quotaFor({ pass, rights }: Guest) {
    if (rights.terms.definition.limits?.storedBytes === undefined) return {};
    return { storedBytes: this.#node.storedBytesOf(pass.person) };
  }

  #decide(session: Session): void {
    if (!this.#lists.isCompared || session.state === "refused") return;
    const { node, pass } = session;
    const user = pass.issuedAt === undefined ? undefined : this.#users.of(pass.person);
    const record = user?.record ?? NO_RECORD;
    const verdict = hasEnded(record, pass.issuedAt ?? 0) ? this.#endedVerdictOn(session) : this.#verdictOn(session);
    if (typeof verdict !== "string" && session.state === "waiting" && mustWait(user, pass, verdict)) return;
    const before = session.state === "admitted" ? session.stored : undefined;
    const erased = isErased(record) && { isErased: true as const };
    if (typeof verdict === "string")
      this.#set({ node, pass, state: "refused", why: verdict, at: this.#env.now, ...erased });
    else if (session.state === "admitted" && session.entry === verdict && (before?.record ?? NO_RECORD) === record)
      return;
    else {
      const { person, role } = pass;
      const scopes = [...new Set([...pass.scopes, ...scopesOf(record)])].slice(0, STANDING_SCOPES_MAX);
      const digest = hash52(scopes.join("/"));
      const isTold = before?.digest === digest && before.isTold;
      const stored = record === NO_RECORD ? undefined : { record, version: versionOf(record), digest, isTold };
      const own = stored === undefined ? { scopes: pass.scopes } : { scopes, grantScopes: pass.scopes };
      const rights = new Rights({ person, role, ...own, definition: verdict.role });
      this.#set({ node, pass, state: "admitted", rights, entry: verdict, stored });
    }
    this.#env.note({ what: "guest", peer: node, verdict: typeof verdict === "string" ? verdict : "admitted" });
    if (session.state === "waiting") return this.#node.link(node);
    this.sendStanding(node);
    this.#node.changed(node, this.admitted(node)?.rights);
  }

  /** "expired" makes a page of any release call its login and keep its unsent writes. A revocation says more. */
  #endedVerdictOn(session: Session): GuestRefusal {
    return this.#verdictOn(session) === "revoked" ? "revoked" : "expired";
  }

  #verdictOn({ state, pass }: Session): RoleEntry | GuestRefusal {
    const { list } = this.#lists;
    // An admitted guest has been given its personal grant, so closing the shared grant does not affect it.
    if (state === "admitted") return admission(list, { ...pass, personalGrant: undefined }, this.#node.wall());
    const verdict = admission(list, pass, this.#node.wall());
    if (typeof verdict === "string") return verdict;
    const links = this.#sessionsOf(pass.person).filter((each) => each.state === "admitted").length;
    return links < limitsOf(verdict.role).links ? verdict : "too-many-links";
  }

  #timeLeft({ pass }: Session): Millis {
    return expiryOfGrant(pass.grant) - this.#node.wall();
  }
}

/**
 * A guest that is admitted without its scopes would see empty lists, and its outbox would be refused. So while no
 * holder of the record replies, only guests that can do without it are admitted, and the others stay offline.
 */
function mustWait(user: LinkedUser | undefined, { scopes }: GuestPass, { role }: RoleEntry): boolean {
  if (user?.state !== "unavailable") return user?.state === "reading";
  // A check may decide by the writer's scopes, and its refusal is final.
  if ((role.checked?.length ?? 0) > 0) return true;
  return scopes.length === 0 && JSON.stringify(role).includes("{scope}");
}
