/**
 * The access of a guest's store: its rights, the members' last decision, and the replacement of its grant. The checks
 * here only make errors prompt and available offline. Members enforce the same rules.
 *
 * A guest runs between `start` and `stop`, and starts again when its page is restored.
 */

import { sha256 } from "@noble/hashes/sha2.js";
import type { GuestStatus, StoreStatus } from "../../api.ts";
import { toHex, utf8Encode } from "../../../base/bytes.ts";
import { AccessError, NotReadyError } from "../../../base/errors.ts";
import {
  erasedUserError,
  refusalError,
  rightsError,
  sizeError,
} from "../../../core/extensions/access/access-errors.ts";
import { type GuestStanding, expiryOfGrant } from "../../../core/extensions/access/guest-protocol.ts";
import type { GuestRefusal } from "../../../core/dynamo/protocol/person.ts";
import { type Person, guestId, operationPrefix } from "../../../core/dynamo/protocol/person.ts";
import { type AccessAction, Rights } from "../../../core/extensions/access/rights.ts";
import { type NodeId, type OperationId, SINGLE_USE } from "../../../core/dynamo/protocol/identifiers.ts";
import type { DeviceDisk } from "../../../host/driver/device-disk.ts";
import * as driverCode from "../../../host/driver/guest-start.ts";
import { linkDisk } from "../../offline/link-disk.ts";
import { GuestBuckets } from "../buckets/guest-buckets.ts";
import { Listeners } from "../listeners.ts";
import type { RunningStore, StoreGuest } from "../parts.ts";
import type { Credentials } from "./credentials.ts";
import { CALL_TIMEOUT_MS, GrantRenewal, type LoginOutcome, outcomeOf } from "./grant-renewal.ts";
import { guardedBucket } from "./guarded-bucket.ts";
import type { GuestHost, LoginAnswer } from "./guest-host.ts";
import { withGuestStatus } from "./guest-status.ts";
import { termsText } from "./keyring.ts";
import { LoginDoubt } from "./login-doubt.ts";

/** How many members are dialled with a new grant, or after a refusal. The node dials the others that it needs. */
const REDIALS_MAX = 3;
const REDIAL_MS = 3_000;
const CONNECTING_MS = 5_000;
/** Refused requests, and a server without the cluster, make the store call its login at most this often. */
const RECHECK_MS = 10_000;
const REOPEN = "Open the store again.";
const OTHER_USER = "another user has signed in";
const OTHER_CLUSTER = "the login now names another cluster";

export class Guest implements StoreGuest {
  readonly driverCode = driverCode;
  readonly person: Person;
  readonly credentials: Credentials;
  /** The store's buckets get their guest code from here, so that it loads with this chunk. */
  readonly Buckets: typeof GuestBuckets = GuestBuckets;
  readonly doubt: LoginDoubt | undefined;
  readonly endSession: StoreGuest["endSession"];
  readonly forgetFormer: StoreGuest["forgetFormer"];
  rights: Rights | undefined;
  readonly #listeners = new Listeners<{ change: undefined }>();
  /** Undefined while stopped. */
  #store: RunningStore | undefined;
  /** The same, but kept after `stop`. */
  #lastStore!: RunningStore;
  #renewal: GrantRenewal | undefined;
  #onRenewed = (): void => undefined;
  #isOnline = false;
  /** The members' last decision about the current grant. */
  #decision: "admitted" | "invalid-grant" | GuestRefusal | undefined;
  /** Whether the login has had one chance to replace a refused grant. Until then, the refusal is not reported. */
  #hasRetried = false;
  #invalidGrant: AccessError | undefined;
  erasure: AccessError | undefined;
  #cancelRedial = (): void => undefined;
  /** Set while the guest counts as connecting. */
  #endConnecting: (() => void) | undefined;
  #notified = "";
  #usedBytes: number | undefined;
  #recheckAt = -Infinity;
  /** The calls of `renewGrant` that wait for a decision. */
  readonly #renewing = new Set<() => void>();

  constructor(
    credentials: Credentials,
    endSession?: (person?: Person) => Promise<void>,
    forgetFormer?: StoreGuest["forgetFormer"],
  ) {
    this.forgetFormer = forgetFormer;
    this.endSession = endSession && (() => endSession(credentials.grant.person));
    this.person = credentials.person;
    this.credentials = credentials;
    const { entry, presented } = credentials;
    // A login may return a new grant at every visit. Unlike a link, it comes from the application itself.
    const terms = entry.terms ?? (credentials.login && credentials.confirmed(termsText(credentials.grant)));
    this.rights = terms && new Rights(terms);
    this.#hasRetried = entry.revoked === presented;
    if (this.#hasRetried) this.#decision = "revoked";
    this.doubt =
      credentials.login &&
      new LoginDoubt({
        clock: () => this.#lastStore.host.parts().clock,
        isOnline: () => this.#store !== undefined && this.#isOnline,
        countCall: () => this.#lastStore.device.outbox.countCall(),
      });
  }

  get grant(): GuestHost["grant"] {
    return this.credentials.grant;
  }

  /** Anybody can write a link that claims a role, so it gets no cache or outbox until a member has admitted it. */
  get mayUseDevice(): boolean {
    return this.rights !== undefined || this.credentials.kind === "user-login";
  }

  /** The part of the person's disk that this guest uses. A user has all of it. */
  ownPart(disk: DeviceDisk): DeviceDisk {
    const { kind, grant } = this.credentials;
    if (grant.person !== undefined) return disk;
    return linkDisk(
      disk,
      kind === "link" ? termsText(grant) : undefined,
      (key) => this.rights?.can("read", key) === true,
    );
  }

  guard<Bucket extends object>(bucket: Bucket, isJson: boolean): Bucket {
    const countIfUnsaved = () => (this.lacksOutbox ? this.#lastStore.device.outbox.countCall() : undefined);
    return guardedBucket(bucket, isJson, { doubt: this.doubt, countIfUnsaved });
  }

  get lacksOutbox(): boolean {
    return !this.#lastStore.device.isUsable;
  }

  /** A new node id, and the credentials, in the form of a transport's options. */
  newNode(random: (bytes: number) => Uint8Array) {
    const guest = { key: this.credentials.key, grant: () => this.credentials.presented };
    return { self: guestId(this.person, toHex(random(2))), guest };
  }

  start(store: RunningStore): void {
    const { login, loginFailure } = this.credentials;
    const isRestored = this.#renewal !== undefined;
    this.#store = this.#lastStore = store;
    this.#startConnecting();
    this.#renewal = login && new GrantRenewal(login, store.host, (outcome) => this.#onLogin(outcome));
    // In both cases, somebody else may be signed in by now.
    if (isRestored || loginFailure !== undefined) this.#renewal?.request();
    if (isRestored) this.doubt?.until(new Promise<void>((resolve) => (this.#onRenewed = resolve)));
  }

  /** Resolves when the credentials are stored. */
  stop(): Promise<void> {
    this.#store = undefined;
    this.#renewal?.stop();
    this.#onRenewed();
    this.#endConnecting?.();
    this.#cancelRedial();
    for (const check of this.#renewing) check();
    return this.credentials.flush();
  }

  /** Why members keep this guest out, permanently or for now. */
  get verdict(): Error | undefined {
    const access = this.#access;
    if (access === "pending" || access === "admitted") return this.#store?.refusals.otherParameters;
    return this.#refusalNow;
  }

  get ended(): AccessError | undefined {
    const access = this.#access;
    const isFinal = access === "revoked" || (access === "expired" && this.credentials.login === undefined);
    return isFinal ? this.#errorOf(access) : undefined;
  }

  refusal(action: AccessAction, target: string, bytes = 0): AccessError | undefined {
    const { ended, rights } = this;
    if (ended !== undefined || rights === undefined) return ended;
    if (!rights.can(action, target)) return rightsError(rights, action, target);
    return bytes > rights.limits.valueBytes ? sizeError(rights, action, target, bytes) : undefined;
  }

  reported<Refusal extends Error | undefined>(refusal: Refusal): Refusal {
    if (refusal instanceof AccessError && refusal.reason === "rights" && this.#isOnline) this.#recheckLogin();
    return refusal;
  }

  #recheckLogin(): void {
    const now = this.#store?.host.parts().clock.now() ?? -Infinity;
    if (now <= this.#recheckAt) return;
    this.#recheckAt = now + RECHECK_MS;
    void this.checkLogin();
  }

  renewGrant(): Promise<void> | undefined {
    const { login } = this.credentials;
    if (login === undefined) return undefined;
    const { host } = this.#lastStore;
    return new Promise((resolve, reject) => {
      const end = (error?: Error): void => {
        this.#renewing.delete(check);
        cancel();
        if (error === undefined) resolve();
        else reject(error);
      };
      const fail = (what: string, remedy = "Retry later."): void =>
        end(new NotReadyError(`The grant was not renewed, because ${what}. Unsent writes are safe. ${remedy}`));
      let hasGrant = false;
      const check = (): void => {
        if (this.#store === undefined) fail("the store has closed", REOPEN);
        else if (hasGrant && this.#decision === "admitted") end();
        else if (hasGrant && this.#isRefused) end(this.#refusalNow);
      };
      const cancel = host
        .parts()
        .clock.after(CALL_TIMEOUT_MS, () => fail(hasGrant ? "no member has replied" : "the login has not replied"));
      this.#renewing.add(check);
      void outcomeOf(login).then((outcome) => {
        if (!this.#renewing.has(check)) return;
        if ("failure" in outcome) fail(`the login failed (${outcome.failure})`);
        else if (outcome.grant === null) fail("the user has signed out", REOPEN);
        else if (this.#isElsewhere(outcome)) fail(OTHER_CLUSTER, REOPEN);
        else if (!this.credentials.isOwn(outcome.grant)) fail(OTHER_USER, REOPEN);
        this.#onLogin(outcome);
        hasGrant = true;
        check();
      });
    });
  }

  mayShow({ key, origin }: Parameters<GuestHost["mayShow"]>[0]): boolean {
    const isOwn = this.credentials.kind === "user-login" || origin?.terms === termsText(this.grant);
    return isOwn || this.rights?.can("read", key) === true;
  }

  operation(id: string): OperationId {
    const prefix = operationPrefix(this.person);
    if (id.startsWith(prefix)) return id as OperationId;
    const suffix = id.endsWith(SINGLE_USE) ? SINGLE_USE : "";
    // The id is hashed rather than truncated, because a caller's ids may differ in any one digit.
    return ((prefix + toHex(sha256(utf8Encode(id)))).slice(0, 32 - suffix.length) + suffix) as OperationId;
  }

  onChange(listener: () => void): () => void {
    return this.#listeners.add("change", listener, undefined);
  }

  /** Extends the status of a light client. */
  status(base: StoreStatus, backlog: { waiting: number; refused: number }, whyClosed?: string): StoreStatus {
    const { grant, isRemembered: remembered, loginFailure } = this.credentials;
    const { role, id } = grant;
    // Between a new grant and its admission, the stored scopes stay, so that a page's groups do not flicker.
    const { scopes } = this.rights?.terms.grantScopes === undefined ? grant : this.rights.terms;
    const isOnline = (this.#isOnline = this.#decision === "admitted" && base.reachable > 0);
    // A guest that loses its connection soon after it has made it is offline too.
    if (isOnline) this.#endConnecting?.();
    const isConnecting = this.#endConnecting !== undefined && (!this.#isRefused || this.#access === "pending");
    const connection = isOnline ? "online" : isConnecting ? "connecting" : "offline";
    const own = { role, scopes, grant: id, expiresAt: expiryOfGrant(id), remembered, loginFailure };
    const [usedBytes, limitBytes] = [this.#usedBytes, this.rights?.limits.storedBytes];
    const storage = usedBytes !== undefined && limitBytes !== undefined && { storage: { usedBytes, limitBytes } };
    return withGuestStatus(
      { ...base, person: this.person },
      { connection, ...backlog, ...own, ...storage, access: this.#access },
      {
        whyClosed,
        verdict: this.verdict,
        isRefused: this.#isRefused,
        otherProtocol: this.#store?.refusals.otherVersionNotice,
        transport: this.#store?.host.parts().transport,
      },
    );
  }

  async checkLogin(login = this.credentials.login): Promise<LoginAnswer> {
    const outcome = login && (await outcomeOf(login));
    if (outcome === undefined || "failure" in outcome) return "unknown";
    const { grant } = outcome;
    const isOwn = grant !== null && this.credentials.isOwn(grant) && !this.#isElsewhere(outcome);
    const answer = grant === null ? "nobody" : isOwn ? "same" : "other";
    // A new grant with the same terms would only cost a handshake.
    if (this.#store && (answer !== "same" || termsText(grant!) !== termsText(this.grant))) this.#onLogin(outcome);
    return answer;
  }

  /** Another store of this browser has opened with a login that named this person, or nobody. */
  onSignIn(person: string | null): Promise<void> | undefined {
    if (person === this.person || this.#store === undefined) return undefined;
    const checking = this.checkLogin().then((answer) => {
      // A store whose login fails opens as the browser's last user, and that is no longer this one.
      if (answer === "unknown" && person !== null && this.credentials.kind === "user-login")
        this.#store?.close(OTHER_USER);
    });
    this.doubt?.until(checking);
    return checking;
  }

  /** A member has sent its decision. This runs during a step of the node. */
  onStanding(standing: GuestStanding): void {
    if (standing.type === "admitted") return this.#onAdmitted(standing);
    if (standing.isErased === true) this.erasure = erasedUserError(standing.why, this.grant.role);
    this.#onRefused(standing.why);
    if (this.erasure !== undefined) queueMicrotask(() => this.#store?.erase());
  }

  /** Links have changed. Anybody can fail a handshake, so `Refusals` decides when the grant is certainly invalid. */
  onStatus(): void {
    if (this.#store === undefined || this.#decision === "revoked") return;
    const { host, refusals } = this.#store;
    const isLinked = this.#members().some((node) => host.driver().linkOf(node) !== undefined);
    // The server may have a new cluster, which the login then names. Until it does, the user's writes go nowhere.
    const { serverRefusal, seedState, seedNode } = host.parts().transport;
    const lacksCluster = serverRefusal !== undefined || (seedState === "connected" && seedNode === undefined);
    if (!isLinked && lacksCluster && this.rights !== undefined) this.#recheckLogin();
    if (!isLinked && refusals.verdict instanceof AccessError) {
      this.#invalidGrant = refusals.verdict;
      this.#onRefused("invalid-grant");
    }
  }

  /** The members' refusal of the current grant, even if the login may still replace it. */
  get #refusalNow(): Error | undefined {
    const why = this.#decision;
    if (why === undefined || why === "admitted") return undefined;
    return why === "invalid-grant" ? this.#invalidGrant : this.#errorOf(why);
  }

  #errorOf(why: GuestRefusal): AccessError {
    return this.erasure ?? refusalError(why, this.grant.role);
  }

  get #isRefused(): boolean {
    return this.#decision !== undefined && this.#decision !== "admitted";
  }

  /** Whether another grant could end the refusal. */
  get #needsGrant(): boolean {
    return this.#isRefused && this.#decision !== "too-many-links" && this.credentials.login !== undefined;
  }

  get #access(): GuestStatus["access"] {
    return this.#needsGrant && !this.#hasRetried ? "pending" : (this.#decision ?? "pending");
  }

  #onAdmitted(standing: GuestStanding & { type: "admitted" }): void {
    const { credentials } = this;
    const { entry } = credentials;
    const { person, role, scopes, grantScopes, definition, personalGrant = entry.personalGrant } = standing;
    const terms = {
      person,
      role,
      scopes,
      ...(grantScopes && { grantScopes }),
      definition,
      ...(standing.checkReads && { checkReads: standing.checkReads }),
    };
    const isSame = JSON.stringify(terms) === JSON.stringify(this.rights?.terms);
    this.#renewal?.onAdmitted(credentials.grant.text, standing.expiresInMs);
    this.#store?.host.expiry().onReport(undefined, expiryOfGrant(credentials.grant.id) - standing.expiresInMs);
    this.#store?.refusals.clear();
    const usedBefore = this.#usedBytes;
    this.#usedBytes = standing.storedBytes ?? usedBefore;
    if (isSame && this.#decision === "admitted" && personalGrant === entry.personalGrant)
      return this.#usedBytes === usedBefore ? undefined : this.#changed();
    if (!isSame) this.rights = new Rights(terms);
    this.#decision = "admitted";
    this.#hasRetried = false;
    void credentials.saveEntry({ terms, personalGrant, revoked: undefined }).then(() => this.#changed());
    this.#changed();
  }

  #onRefused(why: GuestRefusal | "invalid-grant"): void {
    const isNew = why !== this.#decision;
    this.#decision = why;
    if (this.#needsGrant && this.erasure === undefined) {
      if (this.#hasRetried) this.#renewal?.request();
      else this.#renewal?.requestNow();
    }
    // A node that has never been admitted knows no members, and would not dial them again.
    if (why === "too-many-links" || why === "unknown-role") {
      this.#cancelRedial();
      if (this.#store) this.#cancelRedial = this.#store.host.parts().clock.after(REDIAL_MS, () => this.#dial());
    }
    if (!isNew) return;
    const { credentials } = this;
    const { presented, grant } = credentials;
    if (why === "revoked")
      void credentials.saveEntry({ revoked: presented }).then(() => {
        // Another tab may have received the personal grant before the shared grant was closed.
        if (credentials.grant === grant && credentials.presented !== presented) this.#present();
      });
    this.#changed();
  }

  /**
   * A cluster that has restored this one's archive has the same persons. The store must close all the same, because its
   * outbox would accept writes that no member ever gets.
   */
  #isElsewhere({ cluster }: { readonly cluster?: unknown }): boolean {
    return typeof cluster === "string" && cluster !== this.#lastStore.host.parts().cluster;
  }

  #onLogin(outcome: LoginOutcome): void {
    const { credentials } = this;
    this.#onRenewed();
    this.#hasRetried ||= this.#needsGrant;
    credentials.loginFailure = "failure" in outcome ? outcome.failure : undefined;
    if ("grant" in outcome) {
      const { grant } = outcome;
      if (this.#isElsewhere(outcome)) return this.#store?.close(OTHER_CLUSTER);
      void credentials.saveLogin(grant);
      if (grant === null) return this.#store?.close("the user has signed out");
      if (!credentials.isOwn(grant)) return this.#store?.close(OTHER_USER);
      if (grant.text !== credentials.grant.text) {
        credentials.grant = grant;
        return this.#present();
      }
    }
    if ("failure" in outcome || this.#needsGrant) this.#renewal?.request();
    this.#changed();
  }

  /** Presents a new grant to the members. */
  #present(): void {
    if (this.#store === undefined) return;
    const { host, refusals } = this.#store;
    const { transport } = host.parts();
    // A guest that stays offline does not flicker each time its login returns a grant.
    if (this.#members().some((node) => host.driver().linkOf(node) !== undefined) || this.#isRefused)
      this.#startConnecting();
    this.#decision = undefined;
    refusals.clear();
    // Handshakes in progress end too, so that a refusal of the old grant is not taken for one of the new grant.
    for (const node of this.#members()) if (host.driver().linkOf(node) === undefined) transport.disconnect(node);
    host.driver().relink();
    this.#dial();
    this.#changed();
  }

  #startConnecting(): void {
    const { host } = this.#store!;
    this.#endConnecting?.();
    const cancel = host.parts().clock.after(CONNECTING_MS, () => {
      this.#endConnecting = undefined;
      host.statusChanged();
    });
    this.#endConnecting = () => {
      this.#endConnecting = undefined;
      cancel();
    };
  }

  #dial(): void {
    for (const node of this.#members().slice(0, REDIALS_MAX)) this.#store!.host.parts().transport.connect(node, true);
  }

  /** The nodes that are, or may be, members. */
  #members(): NodeId[] {
    const { host } = this.#store!;
    const { seedNode, present = [] } = host.parts().transport;
    const known = host.driver().view?.members.map(({ node }) => node) ?? [];
    return [...new Set([...(seedNode === undefined ? [] : [seedNode]), ...present, ...known])];
  }

  #changed(): void {
    this.#store?.host.statusChanged();
    for (const check of this.#renewing) check();
    const state = JSON.stringify([this.rights?.terms, this.ended?.reason]);
    if (state !== this.#notified) queueMicrotask(() => this.#listeners.tell("change", undefined));
    this.#notified = state;
  }
}
