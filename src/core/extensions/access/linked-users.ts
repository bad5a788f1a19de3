/**
 * Follows the records (`user-record.ts`) of the users that are linked to a member, as a live value follows a key. A
 * change therefore reaches the members that need it with the write itself, and the others pay nothing.
 *
 * Limit: one record for each user with a link.
 */

import type { Followed } from "../follow/followed.ts";
import type { Follower } from "../follow/follower.ts";
import type { Environment } from "../../dynamo/protocol/environment.ts";
import type { Millis, NodeId, RequestId } from "../../dynamo/protocol/identifiers.ts";
import type { Person } from "../../dynamo/protocol/person.ts";
import { NO_RECORD, type UserRecord, userIn, userKey } from "./user-record.ts";

/** How long a member waits for enough holders of a record, before it settles for those that have replied. */
const WAIT_MS: Millis = 5_000;

export interface LinkedUser {
  readonly record: UserRecord;
  /**
   * reading      holders are expected to reply
   * read         enough holders have replied, or all that can. The state never changes again
   * unavailable  no holder has replied
   */
  readonly state: "reading" | "read" | "unavailable";
}

interface Entry {
  readonly person: Person;
  readonly request: RequestId;
  readonly since: Millis;
  user: LinkedUser;
  followed?: Omit<Followed, "records">;
  /** The listing that last had the record. */
  listing?: number | undefined;
}

type Source = Pick<Follower, "start" | "more" | "onAbandoned">;

export class LinkedUsers {
  readonly #env: Environment;
  readonly #follower: Source;
  readonly #isWhole: () => boolean;
  readonly #entries = new Map<Person, Entry>();
  readonly #byRequest = new Map<RequestId, Entry>();
  readonly #changed = new Set<Person>();
  /** The entries that the next tick looks at: those that are not read yet, and those that have lost a link. */
  readonly #unsettled = new Set<Entry>();

  constructor(env: Environment, follower: Source, isWhole: () => boolean) {
    this.#isWhole = isWhole;
    this.#env = env;
    this.#follower = follower;
  }

  get memory(): unknown {
    return this.#entries;
  }

  of(person: Person): LinkedUser | undefined {
    return this.#entries.get(person)?.user;
  }

  follow(person: Person): void {
    if (this.#entries.has(person)) return;
    // A negative id does not count against the application's `followedMax`.
    const request = -this.#env.nextRequest();
    const entry: Entry = { person, request, since: this.#env.now, user: { record: NO_RECORD, state: "reading" } };
    this.#entries.set(person, entry);
    this.#byRequest.set(request, entry);
    this.#unsettled.add(entry);
    this.#follower.start(request, { prefix: userKey(person), isOneKey: true });
  }

  onUnlinked(person: Person): void {
    const entry = this.#entries.get(person);
    if (entry !== undefined) this.#unsettled.add(entry);
  }

  /** Returns false if the window belongs to another part of the node. */
  onFollowed(request: RequestId, { records: [found], ...followed }: Followed): boolean {
    const entry = this.#byRequest.get(request);
    if (entry === undefined) return false;
    entry.followed = followed;
    if (found !== undefined) entry.listing = followed.listing;
    const isGone = followed.complete && entry.listing !== followed.listing;
    this.#update(entry, found ? userIn(found.set) : isGone ? NO_RECORD : entry.user.record);
    this.#follower.more(request);
    return true;
  }

  /** Updates arrive in the middle of the replica's work, so the sessions take them afterwards. */
  takeChanged(): Person | undefined {
    const [person] = this.#changed;
    if (person !== undefined) this.#changed.delete(person);
    return person;
  }

  /** A record outlasts its last link until here, so that a guest that renews its grant does not wait for a read. */
  onTick(isLinked: (person: Person) => boolean): void {
    for (const entry of this.#unsettled)
      if (isLinked(entry.person)) {
        this.#update(entry, entry.user.record);
        if (entry.user.state === "read") this.#unsettled.delete(entry);
      } else {
        this.#unsettled.delete(entry);
        this.#entries.delete(entry.person);
        this.#byRequest.delete(entry.request);
        this.#follower.onAbandoned(entry.request, true);
      }
  }

  #update(entry: Entry, record: UserRecord): void {
    const state = entry.user.state === "read" ? "read" : this.#stateOf(entry, record);
    if (state === entry.user.state && record === entry.user.record) return;
    entry.user = { record, state };
    this.#changed.add(entry.person);
  }

  #stateOf({ person, since, followed }: Entry, record: UserRecord): LinkedUser["state"] {
    const env = this.#env;
    if (followed?.complete === true) return "read";
    if (followed?.waits !== false && env.now - since < WAIT_MS) return "reading";
    // This node replies even if it is no holder, and its silence about the key then means nothing.
    const holders = env.listOf(userKey(person))?.counted ?? [];
    const hasReplied = (node: NodeId) => (followed?.unreached ? !followed.unreached.includes(node) : node === env.self);
    const hasHolder = followed?.answered === true && holders.some(hasReplied);
    // Otherwise a record is from a recent hint, unless this node keeps copies, which may predate a revocation.
    return hasHolder || (record !== NO_RECORD && !this.#isWhole()) ? "read" : "unavailable";
  }
}
