/**
 * The guests that are linked to a member, and whether each is admitted. States of a session:
 *
 *   waiting   the member has not compared its access list yet, and behaves as if the link did not exist
 *   admitted  the guest has the rights of its role, which follow every change of the list
 *   refused   the guest is told why, and is disconnected after REFUSED_MS. A session never leaves this state
 *
 * Limits: one session per link. The failure detector counts guests as light clients (`lightPeersMax`).
 */

import type { FailureDetector } from "../membership/failure-detector.ts";
import type { Environment } from "../protocol/environment.ts";
import type { Millis, NodeId } from "../protocol/identifiers.ts";
import { type RoleEntry, admission } from "./access-list.ts";
import { accessMessage } from "./access-message.ts";
import { type GuestPass, type GuestRefusal, type LinkedGuest, expiryOfGrant } from "./guest-protocol.ts";
import type { ListReplication } from "./list-replication.ts";
import type { Person } from "./person.ts";
import { Rights } from "./rights.ts";
import { limitsOf } from "./role.ts";
import { QUOTAS_SINCE } from "./usage-message.ts";
import type { ProtocolRange } from "../protocol/protocol-versions.ts";

/** Closing a link drops its queued messages, so a refusal needs this time to reach the guest. */
const REFUSED_MS: Millis = 1_000;

/** An admitted guest. */
export interface Guest {
  readonly node: NodeId;
  readonly pass: GuestPass;
  readonly rights: Rights;
}

type Session = { readonly node: NodeId; readonly pass: GuestPass } & (
  | { readonly state: "waiting"; readonly protocol: ProtocolRange | undefined }
  | { readonly state: "admitted"; readonly rights: Rights; readonly entry: RoleEntry }
  | { readonly state: "refused"; readonly why: GuestRefusal; readonly at: Millis }
);

export interface SessionActions {
  wall(): Millis;
  versionWith(node: NodeId): number;
  storedBytesOf(person: Person): number | undefined;
  /** Introduces the guest's link to the rest of the node, as that of a light client. */
  link(node: NodeId, protocol: ProtocolRange | undefined): void;
  /** The guest's rights have changed or, if undefined, ended. */
  changed(node: NodeId, rights: Rights | undefined): void;
}

type Lists = Pick<ListReplication, "list" | "isCompared">;
type Detector = Pick<FailureDetector, "turnAway" | "isLight">;

export class GuestSessions {
  readonly #env: Environment;
  readonly #lists: Lists;
  readonly #detector: Detector;
  readonly #node: SessionActions;
  readonly #sessions = new Map<NodeId, Session>();

  constructor(env: Environment, lists: Lists, detector: Detector, actions: SessionActions) {
    this.#env = env;
    this.#lists = lists;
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
    return [...this.#sessions.values()]
      .filter(({ node }) => this.admitted(node) !== undefined)
      .map(({ node, pass: { person, role, scopes, grant } }) => ({ node, person, role, scopes, grant }));
  }

  onConnected(node: NodeId, pass: GuestPass, protocol?: ProtocolRange): void {
    const session = { node, pass, protocol, state: "waiting" } as const;
    this.#sessions.set(node, session);
    this.#decide(session);
  }

  onLost(node: NodeId): void {
    if (this.#sessions.delete(node)) this.#node.changed(node, undefined);
  }

  onListChanged(): void {
    for (const session of [...this.#sessions.values()]) this.#decide(session);
  }

  onTick(): void {
    for (const session of [...this.#sessions.values()]) {
      const { node, state } = session;
      if (state === "admitted" && this.#timeLeft(session) <= 0) this.#decide(session);
      if (state === "refused" && this.#env.now - session.at >= REFUSED_MS) this.#detector.turnAway(node);
      // The failure detector forgets a light client when it closes the link itself.
      if (state !== "waiting" && !this.#detector.isLight(node)) this.onLost(node);
    }
  }

  sendStanding(node: NodeId): void {
    const session = this.#sessions.get(node);
    if (session?.state === "refused")
      this.#env.send(node, accessMessage({ type: "refused", why: session.why }), "foreground");
    else if (session?.state === "admitted" && this.#timeLeft(session) > 0) {
      const { rights, entry, pass } = session;
      const grant = { expiresInMs: Math.floor(this.#timeLeft(session)), personalGrant: pass.personalGrant };
      const standing = { type: "admitted", ...rights.terms, version: entry.version, ...grant } as const;
      const own = { ...standing, ...this.#quotaFor(session) };
      // Only members act on `checked`, and an older guest would reject a role that has it.
      const definition = { ...own.definition, checked: undefined };
      this.#env.send(node, accessMessage({ ...own, definition }), "foreground");
    }
  }

  /** An older guest would reject a standing whose role has an unknown limit. The limit applies to it all the same. */
  #quotaFor({ node, pass, rights: { terms } }: Guest) {
    const { storedBytes, ...limits } = terms.definition.limits ?? {};
    if (storedBytes === undefined) return {};
    if (this.#node.versionWith(node) < QUOTAS_SINCE) return { definition: { ...terms.definition, limits } };
    return { storedBytes: this.#node.storedBytesOf(pass.person) };
  }

  #decide(session: Session): void {
    if (!this.#lists.isCompared || session.state === "refused") return;
    const { node, pass } = session;
    const verdict = this.#verdictOn(session);
    if (typeof verdict === "string")
      this.#sessions.set(node, { node, pass, state: "refused", why: verdict, at: this.#env.now });
    else if (session.state === "admitted" && session.entry === verdict) return;
    else {
      const { person, role, scopes } = pass;
      const rights = new Rights({ person, role, scopes, definition: verdict.role });
      this.#sessions.set(node, { node, pass, state: "admitted", rights, entry: verdict });
    }
    this.#env.note({ what: "guest", peer: node, verdict: typeof verdict === "string" ? verdict : "admitted" });
    if (session.state === "waiting") return this.#node.link(node, session.protocol);
    this.sendStanding(node);
    this.#node.changed(node, this.admitted(node)?.rights);
  }

  #verdictOn({ state, pass }: Session): RoleEntry | GuestRefusal {
    const { list } = this.#lists;
    // An admitted guest has been given its personal grant, so closing the shared grant does not affect it.
    if (state === "admitted") return admission(list, { ...pass, personalGrant: undefined }, this.#node.wall());
    const verdict = admission(list, pass, this.#node.wall());
    if (typeof verdict === "string") return verdict;
    const own = [...this.#sessions.values()].filter((each) => each.pass.person === pass.person);
    const links = own.filter((each) => each.state === "admitted").length;
    return links < limitsOf(verdict.role).links ? verdict : "too-many-links";
  }

  #timeLeft({ pass }: Session): Millis {
    return expiryOfGrant(pass.grant) - this.#node.wall();
  }
}
