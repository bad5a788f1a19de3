/** The application's server in a seed whose guests are users. It changes scopes and ends sessions. */

import type { Prng } from "../../base/prng.ts";
import { type UserRecord, encodeUser, userIn, userKey, withScopes } from "../../core/extensions/access/user-record.ts";
import type { Millis, NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import type { DvvSet } from "../../core/dynamo/replica/dvvset.ts";
import { type Phase, waitFor } from "../phase.ts";
import { WALL_START } from "../world/host.ts";
import type { Attendee } from "./classroom.ts";
import type { GuestWorld, HonestCallers } from "./honest-callers.ts";
import type { UserChecker } from "./user-checker.ts";

const RETRY_MS: Millis = 500;
const SETTLE_MS_MAX: Millis = 60_000;

export class UserOperator {
  readonly #world: GuestWorld;
  readonly #callers: HonestCallers;
  readonly #prng: Prng;
  readonly #users: readonly Attendee[];
  /** The latest time of any change so far, by any member's clock. */
  #latest: Millis = 0;

  constructor(world: GuestWorld, callers: HonestCallers, prng: Prng) {
    this.#world = world;
    this.#callers = callers;
    this.#prng = prng;
    this.#users = [...world.classroom.honest, world.classroom.rogue];
    for (const { person } of this.#users) world.history.of(userKey(person));
  }

  /** Gives each user all the scopes that it may ever have. */
  setUp(): void {
    const { simulator } = this.#world;
    for (const who of this.#users) this.#changeScopes(simulator.founder, who, { add: who.scopes });
  }

  /** Makes one random change. */
  act(): void {
    const { simulator, tabs, count } = this.#world;
    const prng = this.#prng;
    const [member, who] = [prng.pick(simulator.running), prng.pick(this.#users)!];
    if (member === undefined) return;
    if (prng.chance(0.85)) {
      const some = who.scopes.filter(() => prng.chance(0.6));
      const kind = prng.pick(["add", "remove"] as const)!;
      return this.#changeScopes(member, who, { [kind]: some }, () => count(`operator did ${kind}-scopes`));
    }
    const endedAt = Math.floor(WALL_START + simulator.now);
    const ended = (record: UserRecord) => ({ ...record, endedAt: Math.max(record.endedAt, endedAt) });
    this.#write(member, who, ended, () => count("operator did end-sessions"));
    simulator.after(prng.between(1, 3_000), () => tabs.logIn(who));
  }

  /** Call this once the records have converged. Checks that members have followed, then gives all scopes back. */
  *check(checker: UserChecker): Phase {
    const { simulator } = this.#world;
    yield* this.#untilKnown(checker);
    let left = this.#users.length;
    const widen = (who: Attendee): void => {
      // A member may remember a removal that the disks have lost, so each scope gets a new time.
      const widest = (record: UserRecord) =>
        withScopes(withScopes(record, { remove: who.scopes }, this.#latest + 1), { add: who.scopes }, 0);
      this.#write(
        simulator.founder,
        who,
        widest,
        () => left--,
        () => simulator.after(RETRY_MS, () => widen(who)),
      );
    };
    this.#users.forEach(widen);
    yield* waitFor(simulator, "convergence", SETTLE_MS_MAX, () => (left > 0 ? "scopes could not be added" : undefined));
    yield* this.#untilKnown(checker);
  }

  *#untilKnown(checker: UserChecker): Phase {
    const { simulator } = this.#world;
    for (const { person } of this.#users) {
      let stored: DvvSet | undefined;
      const read = (): void =>
        this.#callers.get(simulator.founder, userKey(person), (set) => {
          stored = set;
          if (set === undefined) simulator.after(RETRY_MS, read);
        });
      read();
      yield* waitFor(simulator, "revocation", SETTLE_MS_MAX, () =>
        stored === undefined ? "a user's record could not be read" : checker.unsettled(person, stored),
      );
    }
  }

  #changeScopes(member: NodeId, who: Attendee, change: Parameters<typeof withScopes>[1], done?: () => void): void {
    this.#write(member, who, (record) => withScopes(record, change, this.#world.simulator.wallAt(member)), done);
  }

  #write(
    member: NodeId,
    { person, name }: Attendee,
    change: (record: UserRecord) => UserRecord,
    done?: () => void,
    failed?: () => void,
  ): void {
    const key = userKey(person);
    this.#callers.get(member, key, (read) => {
      if (read === undefined) return failed?.();
      const record = { ...change(userIn(read)), user: name };
      this.#latest = Math.max(this.#latest, ...[...record.added, ...record.removed].map(({ at }) => at));
      const put = this.#callers.prepare(member, key, read, false, encodeUser(record));
      this.#callers.send(member, put, (result) => (result?.outcome === "put" ? done : failed)?.());
    });
  }
}
