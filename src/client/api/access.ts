/** Types for roles, grants and guests. */

import type { GrantId } from "../../core/extensions/access/guest-protocol.ts";
import type { GuestRefusal } from "../../core/dynamo/protocol/person.ts";
import type { Person } from "../../core/dynamo/protocol/person.ts";
import type { AccessAction } from "../../core/extensions/access/rights.ts";
import type { ReadWritePatterns, Role, RoleLimits } from "../../core/extensions/access/role.ts";
import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";

export type { AccessAction, GrantId, GuestRefusal, Person, ReadWritePatterns, Role, RoleLimits };

/** The options of {@link Store.grant}. */
export interface GrantOptions {
  /** The name of a role that was defined with `setRole`. */
  readonly role: string;
  /** How long the grant is valid, in milliseconds: at least 1,000. The expiry is rounded up to a whole second. */
  readonly expiresMs: number;
  /**
   * A user id of your application. Whoever holds the grant is that user's person, on every device, so give it to that
   * user only. Without `user`, each browser that opens the grant is a person of its own.
   *
   * An explicit undefined or null is rejected, so that a missing session cannot produce a grant.
   *
   * The id is compared exactly, so that an account in another Unicode spelling does not get this one's data. If your
   * login accepts both spellings for one account, pass `user.normalize()`. `revoke` covers every spelling.
   */
  readonly user?: string;
  /**
   * Values of `{scope}` in the role's patterns: up to 16 strings, each of 1 to 64 bytes without "/". They last as long
   * as the grant, and `removeScopes` does not remove them. For groups that a user joins and leaves, use `addScopes`.
   */
  readonly scope?: readonly string[] | undefined;
}

/** Everything a guest needs to open a cluster. Pass it to `inviteLink` or `openStore`. */
export interface GuestInvite {
  /** The cluster's id. */
  readonly cluster: string;
  /** The servers to connect to. See {@link OpenStoreOptions.seeds}. */
  readonly seeds: readonly string[];
  /** The credential that a guest presents instead of the secret. Its holder can read its role and scopes. */
  readonly grant: string;
  /** A key for sealed buckets. See {@link Invite.seal}. */
  readonly seal?: string;
}

/** The result of {@link Store.grant}. It can be sent as JSON. */
export interface Grant extends Omit<GuestInvite, "seal"> {
  /** Identifies the grant for `revoke`. It is not secret. The cluster does not list grants, so store it yourself. */
  readonly id: GrantId;
  /** When the grant expires, in milliseconds since 1970. */
  readonly expiresAt: number;
  /** The person of `user`. Absent if the grant names no user. */
  readonly person?: Person;
}

/**
 * Fetches a grant for the signed-in user from your application. The store calls it when it opens, before the grant
 * expires, after members have refused the grant, and for `renewGrant`. It also calls it after it has refused a call or
 * a live value for lack of rights, at most every ten seconds, and uses the result if its role or scopes differ.
 *
 * - Return null if nobody is signed in. The store then closes or does not open, and forgets the last grant.
 * - Throw only if your server cannot be reached. The store then uses the last grant that this browser received, and
 *   retries with backoff. `openStore` waits for the first call, so give your request a timeout.
 *
 * If a later grant names another user, the store closes. Each person has a separate cache and outbox.
 *
 * The store renews a grant 5 minutes before it expires, or halfway through a grant shorter than 10 minutes. Retries
 * back off from 1 to 60 seconds. Any other result rejects `openStore`, and is retried later on, as is a later call that
 * has not returned after 30 seconds.
 *
 * The store also asks who is signed in when its page calls `openStore` with a login, when another tab has opened the
 * cluster as somebody else, and when its page returns from the back/forward cache. Until the answer, writes wait in
 * memory and count in `unspread`. If the user has changed, they reject with a `NotReadyError`. They go ahead if the
 * login fails, or has not answered after 30 seconds, or after 2 seconds while the guest is not online. But if another
 * store has opened as another user, a failing login closes this one.
 */
export type Login = () => LoginResult | Promise<LoginResult>;

/** A grant, as a string or as returned by {@link Store.grant}; or null if nobody is signed in. */
export type LoginResult = string | { readonly grant: string } | null;

/** The options of {@link Store.signOut}. An unknown option causes an error. */
export interface SignOutOptions {
  /** Deletes unsent and refused writes, instead of rejecting while there are any. Defaults to false. */
  readonly discardUnsent?: boolean | undefined;
  /**
   * Asks the user, instead of rejecting with an `UnsentWritesError`. If it returns true, the writes are deleted.
   * Otherwise `signOut` resolves, and the user stays signed in; `status.signedOut` tells which happened.
   */
  readonly confirm?:
    | ((writes: { readonly unsent: number; readonly refused: number }) => boolean | Promise<boolean>)
    | undefined;
  /**
   * How long a store that is online waits for its unsent writes to leave, in milliseconds. Defaults to 5,000, not
   * counting the time in which a slow link makes progress.
   */
  readonly timeoutMs?: number | undefined;
}

/** Whose access {@link Store.revoke} ends. */
export type Revocation =
  | {
      /** A person, as in `author`, `guests()` or `personOf`. No grant admits this person again. */
      readonly person: Person;
    }
  | {
      /** A user id, as passed to `grant`. No grant admits this user again. */
      readonly user: string;
    }
  | {
      /** The `id` of a grant, or the grant itself. */
      readonly grant: string;
      /**
       * Admits no new person with this grant, but keeps those who have already used it. Defaults to false.
       *
       * It does not stop someone who has already entered as several persons. It has no effect on a grant for a `user`,
       * and `revoke` rejects that combination only if you pass the grant itself instead of its id.
       */
      readonly keepGuests?: boolean | undefined;
    };

/** The result of {@link Store.setRole} and {@link Store.revoke}. */
export interface AccessChangeReport {
  /**
   * The members that have not confirmed the change. Each applies the previous rules until the change reaches it.
   *
   * The call waits two seconds for confirmations.
   */
  readonly unconfirmed: readonly NodeId[];
}

/** The result of {@link Store.addScopes}, `removeScopes`, `setScopes` and `endSessions`. */
export interface UserChangeReport {
  /** The user's stored scopes after the call, sorted. Concurrent calls elsewhere may be missing. */
  readonly scopes: readonly string[];
  /**
   * False if the change is on a disk, but has not reached its write quorum yet. It spreads like any other write. A
   * member that is cut off applies the previous scopes until then.
   */
  readonly reached: boolean;
}

/** The options of {@link Store.usage}. */
export interface UsageOptions {
  /** Reports only this person. */
  readonly person?: Person;
  /** Reports only this user id, as passed to `grant`. */
  readonly user?: string;
  /** The number of persons to list, up to 10,000. Defaults to 100. */
  readonly limit?: number | undefined;
}

/** The result of {@link Store.usage}. */
export interface UsageReport {
  /** The bytes of all persons concerned, including those that are not listed. One copy of each key counts. */
  readonly bytes: number;
  /** The persons that store anything, largest first. */
  readonly persons: readonly PersonUsage[];
  /** False if some data has no reachable holder, or a member is still counting its records. Ask again later. */
  readonly complete: boolean;
}

/** What one person stores. */
export interface PersonUsage {
  /** The person, as in `author`. */
  readonly person: Person;
  /** Values, files, keys, clock entries, tombstones and history. */
  readonly bytes: number;
  /** The person's eight largest buckets, largest first. Replaced versions count under `$history`. */
  readonly buckets: readonly { readonly name: string; readonly bytes: number }[];
}

/** The options of {@link Store.reclaim}. Pass either `person` or `user`. An unknown option causes an error. */
export interface ReclaimOptions extends Pick<UsageOptions, "person" | "user"> {
  /**
   * Deletes only keys that start with this, as `bucket/key`. A file's key is `bucket/files/name`. Yjs documents are
   * deleted only with `shared` and a prefix that starts with `$yjs/`, because one writer's keys hold others' edits.
   */
  readonly prefix?: string;
  /**
   * Also deletes the values and files that the person has written last, but others before. They are spared by default,
   * because the person's version may hold what the others wrote.
   */
  readonly shared?: boolean | undefined;
  /** Only reports what would be deleted. */
  readonly dryRun?: boolean | undefined;
  /** Stops the work. What has been deleted stays deleted. */
  readonly signal?: AbortSignal | undefined;
}

/** The result of {@link Store.reclaim}. */
export interface ReclaimReport {
  /** The number of keys from which a value was deleted. Each chunk of a file is a key. */
  readonly keys: number;
  /** The size of those values. Their keys count as the person's until their tombstones are reaped. */
  readonly bytes: number;
  /** The number of keys that only the option `shared` would delete. */
  readonly spared: number;
  /** The number of keys, files and documents that stay, although the person has written them or is in their name. */
  readonly kept: number;
  /** False if members that may hold further values were not reachable. */
  readonly complete: boolean;
}

/**
 * The options of {@link Store.eraseUser}. An unknown option causes an error.
 *
 * Options and report name a key as `bucket/key`, a file as `bucket/files/name`, a Yjs document as `$yjs/"name"/`, and
 * an item as `table:name/partition key`, followed by `/sort key` if it has one.
 */
export interface EraseOptions {
  /** The user id, exactly as passed to `grant`. Another Unicode spelling is another user. */
  readonly user: string;
  /** Only reports what would happen. */
  readonly dryRun?: boolean | undefined;
  /**
   * Return true to delete something further, whoever has written it. The function is called for everything in the
   * cluster, and for each sibling of a key, all of which must be claimed. `value` is the parsed JSON or the item, and
   * otherwise undefined. Decide about files and documents by their name. `person` is what `{self}` stands for. After
   * the restore of another cluster's archive, the function is called for each person that the user has had.
   */
  readonly owns?: ((name: string, value: unknown, person: string) => boolean) | undefined;
  /** Nothing whose name starts with one of these is deleted, such as invoices or a group's expenses. */
  readonly keep?: readonly string[] | undefined;
  /** Stops the work. What has been deleted stays deleted. */
  readonly signal?: AbortSignal | undefined;
}

/** The result of {@link Store.eraseUser}. {@link EraseOptions} describes the names. */
export interface EraseReport {
  /** What this call has deleted, sorted. */
  readonly deleted: readonly string[];
  /**
   * What stays and may hold the user's data, sorted: what the user has written to, and what has its person in its name.
   * Where authors are unknown, it lists values that were set aside, and as `table:name` each table that guests share or
   * that belongs to the DynamoDB API.
   */
  readonly kept: readonly string[];
  /** The scopes that this call has removed. */
  readonly scopes: readonly string[];
  /** False if a member was away, or the user's keys were still being written. Repeat the call later. */
  readonly complete: boolean;
}

/** A role and its name. See {@link Store.roles}. */
export interface NamedRole {
  /** The name passed to `setRole`. */
  readonly name: string;
  /** The current definition. */
  readonly role: Role;
}

/** One tab of a guest. See {@link Store.guests}. */
export interface GuestInfo {
  /** The tab's node id, which changes each time its store opens. */
  readonly node: NodeId;
  /** Identifies the guest across tabs and reloads. */
  readonly person: Person;
  /** The name of the role in the guest's grant. */
  readonly role: string;
  /** The scopes of the guest's grant, and those stored for its user. Offline, the last ones that a member sent. */
  readonly scopes: readonly string[];
  /** The id of the guest's grant. */
  readonly grant: GrantId;
}

/** A guest's own grant, and what the members have decided about it. See {@link StoreStatus.guest}. */
export interface GuestStatus extends Pick<GuestInfo, "role" | "scopes" | "grant"> {
  /**
   * Whether this guest's requests reach the cluster. Unlike `state`, it does not depend on how the members fare.
   * - "connecting": for up to five seconds after the store opens or has replaced its grant.
   * - "online": a member has admitted the guest and is reachable.
   * - "offline": otherwise. The guest keeps trying, unless `access` has ended or the store is closed.
   */
  readonly connection?: "connecting" | "online" | "offline";
  /** The number of writes that are waiting to be sent, as in `unspread`. */
  readonly waiting?: number;
  /** The number of writes that members refused, as in `refusedWrites`. */
  readonly refused?: number;
  /**
   * The members' last decision, which stays while the guest is offline.
   * - "pending": no member has decided yet, or the login is being asked to replace a refused grant.
   * - "admitted": the guest has the rights of its role.
   * - "revoked", "expired": this grant no longer gives access. `endSessions` makes it "expired".
   * - "invalid-grant": the grant was altered, belongs to another cluster, or predates the cluster's current secret.
   * - "unknown-role", "too-many-links": the guest is refused for now, and keeps trying.
   */
  readonly access: "pending" | "admitted" | "invalid-grant" | GuestRefusal;
  /**
   * The bytes that this person stores, and its role's `limits.storedBytes`. Absent without that limit, and until a
   * member has reported in this visit. It follows the person's writes within a second, and others' within a minute.
   */
  readonly storage?: { readonly usedBytes: number; readonly limitBytes: number };
  /** When the grant expires by the members' clocks, in milliseconds since 1970. */
  readonly expiresAt: number;
  /** False if the browser refused to store the guest's identity. After a reload, the guest may be a new person. */
  readonly remembered: boolean;
  /** Why the last call of the login failed. Undefined if it succeeded, or if there is no login. */
  readonly loginFailure: string | undefined;
}
