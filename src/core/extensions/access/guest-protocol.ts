/** The values that hosts, members and guests exchange about access. */

import type { Millis, NodeId } from "../../dynamo/protocol/identifiers.ts";
import type { GuestRefusal, Person } from "../../dynamo/protocol/person.ts";
import type { GuestTerms } from "./rights.ts";
import type { Role } from "./role.ts";

/**
 * Identifies a grant: 12 random hexadecimal digits, then 8 with its expiry in seconds since 1970. The expiry is part of
 * the id so that members know when a revocation is no longer needed.
 */
export type GrantId = string;

export function expiryOfGrant(grant: GrantId): Millis {
  return Number.parseInt(grant.slice(12), 16) * 1_000;
}

/** A guest sends this text if it has an abridged standing, but not the scopes that it omits. */
export const STANDING_REQUEST = '{"type":"standing-request"}';

/** What the handshake has verified about a guest. The gate checks expiry, revocation and the role. */
export interface GuestPass {
  readonly person: Person;
  readonly role: string;
  readonly scopes: readonly string[];
  readonly grant: GrantId;
  /**
   * Set if the guest presented a shared grant, which names no person: the same grant, issued to this person. The guest
   * receives it only once it is admitted. Otherwise a newcomer could get around a revocation with `keepGuests`.
   */
  readonly personalGrant: string | undefined;
  /** Set if the grant names a user: when it was issued, by its issuer's clock, or 0 if it has no date. */
  readonly issuedAt?: Millis | undefined;
}

/** A member's decision about a guest. */
export type GuestStanding =
  | (GuestTerms & {
      readonly type: "admitted";
      /** Orders the definitions of the role, because members may learn of a change at different times. */
      readonly version: number;
      /** The time that the grant had left by the member's clock. The guest's clock may be wrong. */
      readonly expiresInMs: Millis;
      readonly personalGrant?: string | undefined;
      /** What the person stores, if its role limits that and the member has measured it. */
      readonly storedBytes?: number | undefined;
      /** Set if the user has a record. `version` orders its scopes, and `digest` identifies them. */
      readonly stored?: { readonly version: number; readonly digest: number } | undefined;
      /** Set if `scopes` is empty because this member has already sent those with the same digest. */
      readonly isAbridged?: true | undefined;
    })
  /** An erased user is refused as "expired", with `isErased`. */
  | { readonly type: "refused"; readonly why: GuestRefusal; readonly isErased?: true | undefined };

export interface RoleEntry {
  readonly name: string;
  /** The wall-clock time of the change, or one more than the version before it if that is greater. */
  readonly version: number;
  readonly role: Role;
}

/** A cluster from whose id persons were derived; see `person-sources.ts`. */
export interface PersonSource {
  readonly cluster: string;
  /** When a restore took over its persons, or 0 if only erasures need it. */
  readonly version: number;
}

export interface AccessList {
  readonly roles: readonly RoleEntry[];
  readonly sources: readonly PersonSource[];
  /** Revoked persons. */
  readonly persons: readonly Person[];
  /** Revoked grants. */
  readonly grants: readonly GrantId[];
  /** Shared grants that admit no new person. */
  readonly closedGrants: readonly GrantId[];
  /**
   * Grants that expire at or before this time are refused, whatever a member's clock says. Their revocations can
   * therefore be dropped safely.
   */
  readonly expiredUpTo: Millis;
}

/** What guests store in the cluster, or in some of its partitions. */
export interface UsageFigures {
  readonly bytes: number;
  /** Largest first, and so are the buckets. */
  readonly persons: readonly {
    readonly person: Person;
    readonly bytes: number;
    readonly buckets: readonly { readonly name: string; readonly bytes: number }[];
  }[];
  /** False if no holder of some partition has reported. */
  readonly isComplete: boolean;
  /** Whether a member has reported stale sums, because it is counting its records again. */
  readonly isCounting: boolean;
  /** The buckets for which a reporting member keeps history. */
  readonly histories: readonly string[];
}

/** "usage" changes nothing. It is answered with the usage of one person, or of all. */
export type AccessChange =
  | ListChange
  | { readonly kind: "usage"; readonly person: Person | undefined }
  /** Ends a review (`quota-reviews.ts`), and is answered like "usage". */
  | { readonly kind: "reviewed"; readonly person: Person; readonly excusedBytes: number };

export type ListChange =
  | { readonly kind: "set-role"; readonly name: string; readonly role: Role }
  | { readonly kind: "revoke-person"; readonly person: Person }
  /** With `keepGuests`, only the shared grant is refused, and not the personal grants that were issued for it. */
  | { readonly kind: "revoke-grant"; readonly grant: GrantId; readonly keepGuests: boolean }
  /** Adds the roles and revocations of an archive. */
  | { readonly kind: "merge"; readonly list: AccessList }
  /** Changes nothing. It is answered once this member has compared its list with another, or has waited long enough. */
  | { readonly kind: "compare" };

export type AccessChangeResult =
  /**
   * The change is durable here, or for a light client on a member. `unconfirmed` lists the members that did not report
   * it as durable in time. A light client keeps no list, so it gets the members' `list`.
   */
  | {
      readonly outcome: "changed";
      readonly unconfirmed: readonly NodeId[];
      readonly list?: AccessList;
      readonly usage?: UsageFigures;
    }
  /** After "storage", the change is in force and spreads, but is not on this disk yet. Otherwise nothing changed. */
  | { readonly outcome: "failed"; readonly code: "not-ready" | "overloaded" | "full" | "invalid" | "storage" };

/** A guest that is connected to a member and admitted by it. */
export interface LinkedGuest extends Omit<GuestPass, "personalGrant" | "issuedAt"> {
  readonly node: NodeId;
}
