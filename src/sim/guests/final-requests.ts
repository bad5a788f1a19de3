/**
 * The last phase of a seed with guests, once the faults have ended and all lists have the widest roles. Whatever the
 * rogue did, every key must be readable and writable, and an honest guest must get everything that its role allows.
 *
 * Limit: each check may take SERVED_MS_MAX, since links and leases recover with backoff. A denial fails immediately
 * (`delivery-checker.ts`).
 */

import type { Prng } from "../../base/prng.ts";
import { contains } from "../../core/extensions/follow/followed.ts";
import type { Effect } from "../../core/protocol/effect.ts";
import type { Key, Millis, NodeId, OperationId } from "../../core/dynamo/protocol/identifiers.ts";
import type { TableRequest } from "../../core/tables/table-request.ts";
import { InvariantViolation } from "../checkers/invariant.ts";
import type { Phase } from "../phase.ts";
import { CHANNELS, mayEver, mayEverFollow } from "./classroom.ts";
import type { GuestWorld, HonestCallers } from "./honest-callers.ts";
import { getOf, transactionOf } from "./table-traffic.ts";

const SERVED_MS_MAX: Millis = 60_000;
const RETRY_MS: Millis = 500;

export class FinalRequests {
  readonly #world: GuestWorld;
  readonly #callers: HonestCallers;
  readonly #prng: Prng;
  /** The checks that have not succeeded yet, each described as its failure. */
  readonly #pending = new Set<string>();
  /** The last write of each key. */
  readonly #written = new Map<Key, OperationId>();
  readonly #heard = new Set<string>();

  constructor(world: GuestWorld, callers: HonestCallers, prng: Prng) {
    this.#world = world;
    this.#callers = callers;
    this.#prng = prng;
  }

  onStep(node: NodeId, effects: readonly Effect[]): void {
    for (const effect of effects) if (effect.kind === "channel-heard") this.#heard.add(`${node} ${effect.text}`);
  }

  /** `guests` are the tabs that members must admit. */
  *check(guests: readonly NodeId[]): Phase {
    const { simulator, classroom, tabs, hasTables } = this.#world;
    for (const row of this.#callers.outbox) {
      const tab = guests.find((each) => tabs.attendeeAt(each) === row.who);
      if (tab === undefined || row.operation.acknowledged || !mayEver(row.who, "write", row.operation.key)) continue;
      this.#require(tab, `deliver the outbox row ${row.write.operation}`, (done) =>
        this.#callers.send(tab, row, (result) => done(result?.outcome === "put")),
      );
    }
    yield* this.#finish();
    for (const key of classroom.keys) {
      const writers = guests.filter((tab) => mayEver(tabs.attendeeAt(tab)!, "write", key));
      this.#replace(this.#prng.pick([...writers, simulator.nodes[0]!])!, key);
    }
    yield* this.#finish();
    for (const tab of guests) {
      this.#world.count("guest served at the end");
      this.#require(tab, "learn that it is admitted", (done) => done(simulator.standingOf(tab)?.type === "admitted"));
      this.#checkFollows(tab);
      this.#checkChannels(tab);
      if (hasTables) this.#checkTables(tab);
    }
    yield* this.#finish();
  }

  /** The put must leave a single version, so a gate that lowers honest contexts without need fails here. */
  #replace(node: NodeId, key: Key): void {
    this.#require(node, `read and replace ${key}`, (done) =>
      this.#callers.get(node, key, (read) => {
        if (read === undefined) return done(false);
        const put = this.#callers.prepare(node, key, read);
        this.#written.set(key, put.write.operation);
        this.#callers.send(node, put, (result) => done(result?.outcome === "put" && result.siblings === 1));
      }),
    );
  }

  #checkFollows(tab: NodeId): void {
    for (const { request, wanted, records } of this.#callers.followings.get(tab) ?? []) {
      if (!mayEverFollow(this.#world.tabs.attendeeAt(tab)!, wanted)) continue;
      for (const [key, last] of this.#written)
        if (contains(wanted, key))
          this.#require(tab, `see the last write of ${key} in window ${request}`, (done) =>
            done(records.get(key)?.siblings.some(({ operation }) => operation === last) === true),
          );
    }
  }

  #checkChannels(tab: NodeId): void {
    const { simulator, tabs } = this.#world;
    const member = simulator.nodes[0]!;
    for (const [action, from, to] of [
      ["send", tab, member],
      ["listen", member, tab],
    ] as const) {
      const channel = this.#prng.pick(CHANNELS.filter((each) => mayEver(tabs.attendeeAt(tab)!, action, each)));
      const text = this.#prng.hex(4);
      if (channel === undefined) continue;
      this.#require(tab, `${action} on ${channel}`, (done) => {
        simulator.post(from, { channel, text, to: undefined });
        simulator.after(RETRY_MS, () => done(this.#heard.has(`${to} ${text}`)));
      });
    }
  }

  #checkTables(tab: NodeId): void {
    const { simulator, classroom, tabs } = this.#world;
    for (const action of ["read-table", "write-table"] as const) {
      const items = classroom.items.filter((item) => mayEver(tabs.attendeeAt(tab)!, action, item));
      if (items.length === 0) continue;
      const ask = (): TableRequest =>
        action === "read-table" ? getOf(items) : transactionOf(items, this.#callers.operationAt(tab), this.#prng);
      this.#require(tab, `${action} ${items.join(" and ")}`, (done) =>
        simulator.table(tab, ask(), undefined, (result) => done(result !== undefined && result.outcome !== "failed")),
      );
    }
  }

  /** Repeats the attempt until it succeeds. */
  #require(node: NodeId, what: string, attempt: (done: (hasSucceeded: boolean) => void) => void): void {
    const { simulator } = this.#world;
    const failure = `${simulator.nameOf(node)} could not ${what}`;
    this.#pending.add(failure);
    attempt((hasSucceeded) => {
      if (hasSucceeded) this.#pending.delete(failure);
      else simulator.after(RETRY_MS, () => this.#require(node, what, attempt));
    });
  }

  *#finish(): Phase {
    const { simulator } = this.#world;
    const deadline = simulator.now + SERVED_MS_MAX;
    while (this.#pending.size > 0 && simulator.now < deadline) yield simulator.nextTime ?? deadline;
    const [failure] = this.#pending;
    if (failure !== undefined) throw new InvariantViolation("guest-served", `${failure} within ${SERVED_MS_MAX} ms`);
  }
}
