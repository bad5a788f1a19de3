/**
 * A guest's knowledge of its own standing. Each member decides separately, and they can disagree for a while, so the
 * guest counts as refused only if no linked member admits it.
 */

import type { FailureDetector } from "../../dynamo/membership/failure-detector.ts";
import type { Environment } from "../../dynamo/protocol/environment.ts";
import type { Millis, NodeId } from "../../dynamo/protocol/identifiers.ts";
import type { AccessMessage } from "../../dynamo/protocol/message.ts";
import { parseJson, standingShape } from "./access-message.ts";
import { type GuestStanding, STANDING_REQUEST } from "./guest-protocol.ts";

/** The delay before redialling a member that has refused this guest. */
const REDIAL_MS: Millis = 3_000;

type Admitted = Extract<GuestStanding, { type: "admitted" }>;

export class OwnStanding {
  readonly #env: Environment;
  readonly #detector: Pick<FailureDetector, "turnAway">;
  /** The reachable members that admit this guest, most recently heard last. */
  readonly #admitting = new Map<NodeId, { readonly standing: Admitted; readonly at: Millis }>();
  /** Undefined until a member has decided. The last decision stays while no member is reachable. */
  standing: GuestStanding | undefined;

  constructor(env: Environment, detector: Pick<FailureDetector, "turnAway">) {
    this.#env = env;
    this.#detector = detector;
  }

  get memory(): unknown {
    return [this.#admitting, this.standing];
  }

  onMessage(from: NodeId, { text }: AccessMessage): void {
    const parsed = parseJson(standingShape, text);
    const told = parsed?.type === "admitted" && parsed.isAbridged ? this.#completed(from, parsed) : parsed;
    if (told === undefined) return;
    const { now } = this.#env;
    this.#admitting.delete(from);
    if (told.type === "admitted") this.#admitting.set(from, { standing: told, at: now });
    const newest = [...this.#admitting.values()].sort((a, b) => a.standing.version - b.standing.version).at(-1);
    // A member can have the newest role without the newest scopes. A grant's own scopes are the same at all of them.
    const [latest] = [...this.#admitting.values()]
      .filter(({ standing }) => standing.stored !== undefined)
      .sort((a, b) => b.standing.stored!.version - a.standing.stored!.version || b.at - a.at);
    const scopes = latest && { scopes: latest.standing.scopes, grantScopes: latest.standing.grantScopes };
    // Only the members that have the checks know what those read.
    const checkReads = [...this.#admitting.values()].map(({ standing }) => standing.checkReads).find(Boolean);
    const merged = { ...scopes, ...(checkReads && { checkReads }) };
    this.standing = newest
      ? { ...newest.standing, ...merged, expiresInMs: newest.standing.expiresInMs - (now - newest.at) }
      : told;
    this.#env.note({ what: "guest", peer: from, verdict: told.type === "admitted" ? "admitted" : told.why });
    if (told.type === "refused") this.#detector.turnAway(from, REDIAL_MS);
  }

  /** Returns undefined, and asks for the scopes, if the standing that had them was lost. */
  #completed(from: NodeId, { isAbridged: _, ...told }: Admitted): Admitted | undefined {
    const known = this.#admitting.get(from)?.standing;
    if (known !== undefined && known.stored?.digest === told.stored?.digest) return { ...told, scopes: known.scopes };
    this.#env.send(from, { kind: "access-message", text: STANDING_REQUEST }, "foreground");
    return undefined;
  }

  onPeerDown(peer: NodeId): void {
    this.#admitting.delete(peer);
  }
}
