/**
 * How a guest's identity appears in node ids, actors and operation ids. A guest's node id starts with its person, and
 * an actor starts with a node id, so every version that a guest writes names its author without any change of format.
 */

import type { NodeId } from "./identifiers.ts";

/** Identifies a guest across tabs and reloads: 20 lower-case hexadecimal digits. */
export type Person = string;

export const PERSON_DIGITS = 20;
const GUEST_SUFFIX = "9e579e57";
const SUFFIX_AT = 24;
const OPERATION_PREFIX_DIGITS = 16;

export function isPerson(text: string): boolean {
  return /^[0-9a-f]{20}$/.test(text);
}

/** `tab` is four random hexadecimal digits, which tell the tabs of one person apart. */
export function guestId(person: Person, tab: string): NodeId {
  return (person + tab + GUEST_SUFFIX) as NodeId;
}

/** Whether a node id or an actor belongs to a guest. */
export function isGuestId(id: string): boolean {
  return id.startsWith(GUEST_SUFFIX, SUFFIX_AT);
}

/** The person in a guest's node id or actor; undefined for a member or a light client. */
export function personIn(id: string): Person | undefined {
  return isGuestId(id) ? id.slice(0, PERSON_DIGITS) : undefined;
}

/**
 * Every operation id of a guest must start with this prefix. Replicas treat versions with the same operation id as one
 * write, so a guest that could copy another writer's id could put its own value under that writer's dot.
 */
export function operationPrefix(person: Person): string {
  return person.slice(0, OPERATION_PREFIX_DIGITS);
}

/** Why a member does not admit a guest. Only "revoked" and "expired" are final for a grant. */
export const GUEST_REFUSALS = ["revoked", "expired", "unknown-role", "too-many-links"] as const;
export type GuestRefusal = (typeof GUEST_REFUSALS)[number];
