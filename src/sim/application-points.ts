/** The situations that a run of the workloads "application" and "days" must reach. Both are in `src/sim/stores`. */

export const daysPoints = [
  "data is spread beyond the budget",
  "default is guessed",
  "device is killed",
  "links die silently",
  "members become equal",
  "new device joins a meeting",
  "read says that it may lack a write, and does",
  "reads are confident after a week",
  "reads are confident after goOnWithout",
  "signaling server restarts",
] as const;

export const mailboxPoints = [
  "devices that take turns become equal",
  "mailbox alters",
  "mailbox is full",
  "mailbox loses",
  "mailbox repeats",
  "mailbox withholds",
  "page says that its work is safe",
] as const;

export type DaysPoint = (typeof daysPoints)[number] | (typeof mailboxPoints)[number];

/** Those of the seeds in which the cluster forgets. */
export const forgettingPoints = [
  "floor passes a browser that is away",
  "floor passes a member that is away",
  "floor rises by age",
  "floor rises by a purge",
  "floor rises during the faults",
  "member is restored from before the floor",
  "profile is restored from before the floor",
  "purge waits for a server",
  "server is restored from before the floor",
  "stored write in doubt is deleted and forgotten",
  "unsent write is delivered after the floor",
  "write is refused as too old",
] as const;

export const applicationPoints = [
  "conflict stays visible",
  "feed ends after a restore",
  "file is read offline",
  "guess is kept beside the real value",
  "guess runs again",
  "key is written after its eviction",
  "late delete meets a newer value",
  "lists are edited through one server",
  "member is dormant",
  "old release is told to reload",
  "only copy is restored",
  "page asks for another person's key",
  "page crashes with a write in flight",
  "page imports a stream of writes",
  "page is closed with a write in flight",
  "person follows another with unsent writes",
  "releases write one record concurrently",
  "server is restored beside a newer copy",
  "server's clock jumps ahead",
  "server's clock jumps ahead while stopped",
  "server's clock jumps back",
  "sign-out discards writes",
  "sign-out empties another tab",
  "sign-out is refused",
  "write follows an unfinished write of its key",
  "write is made on a silent link",
  "write is refused from the outbox",
  "write is shown at once",
  "write outlives its page",
  "write reaches its quorum through one link",
] as const;

export type ApplicationPoint = (typeof applicationPoints | typeof forgettingPoints)[number];
