/** The state of `slots.ts`. It is a separate module because the build copies that file into the members' chunks. */

/** Locks held by this page. After a reload, a second claim must not wait for a lock that the first claim holds. */
export const heldHere = new Set<string>();
