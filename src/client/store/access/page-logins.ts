/**
 * Tells a page's guests that the page is opening another store with a login. An application does so when its user has
 * changed, and until that store is open, its components still write to the previous one.
 */

/** Marks a login whose owner watches for a change of user by itself. */
export const WATCHED_LOGIN = Symbol.for("tabring.watched-login");

/** `identifying` resolves with the person whom the login has named. Without `cluster`, the login names that too. */
export type LoginListener = (
  cluster: string | undefined,
  identifying: Promise<{ readonly cluster: string; readonly person: string }>,
) => void;

/** The guests' lazy chunk is given this set, because importing it would make a copy. */
export const loginListeners = new Set<LoginListener>();
