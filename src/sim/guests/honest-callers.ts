/**
 * The callers at members and at honest guests: gets, puts, outbox rows, live values, channel messages and table
 * requests. Guests mostly stay within their widest role, so they are denied mainly while the operator has narrowed it.
 *
 * Limit: FOLLOWS_MAX open windows for each tab.
 */

import { utf8Encode } from "../../base/bytes.ts";
import type { Prng } from "../../base/prng.ts";
import { operationPrefix } from "../../core/dynamo/protocol/person.ts";
import type { WantedKeys } from "../../core/extensions/follow/followed.ts";
import { isDormant } from "../../core/dynamo/membership/membership.ts";
import type { Actor, Key, NodeId, OperationId, RequestId } from "../../core/dynamo/protocol/identifiers.ts";
import type { ClientResult, ClientWrite, RequestReport } from "../../core/dynamo/protocol/message.ts";
import { type DvvSet, EMPTY } from "../../core/dynamo/replica/dvvset.ts";
import type { DurabilityChecker } from "../checkers/durability-checker.ts";
import { InvariantViolation } from "../checkers/invariant.ts";
import type { RecordChecker } from "../checkers/record-checker.ts";
import { type History, type Operation, describePut, promisedOf } from "../clients/client-history.ts";
import type { SeedPlan } from "../seed-plan.ts";
import type { Simulator } from "../world/simulator.ts";
import { type Attendee, CHANNELS, type Classroom, mayEver, mayEverFollow } from "./classroom.ts";
import type { GuestTabs } from "./guest-tabs.ts";
import type { Action } from "./rights-model.ts";
import { readOf, transactionOf } from "./table-traffic.ts";

const FOLLOWS_MAX = 3;

/** What the actors of a seed with guests share. */
export interface GuestWorld {
  readonly simulator: Simulator;
  readonly plan: SeedPlan;
  readonly hasTables: boolean;
  readonly classroom: Classroom;
  readonly tabs: GuestTabs;
  readonly history: History;
  readonly records: RecordChecker;
  readonly durability: DurabilityChecker;
  readonly count: (what: string) => void;
}

interface Put {
  readonly operation: Operation;
  readonly write: ClientWrite;
}

interface Following {
  readonly request: RequestId;
  readonly wanted: WantedKeys;
  readonly records: Map<Key, DvvSet>;
}

export class HonestCallers {
  readonly followings = new Map<NodeId, Following[]>();
  /** Rows are never removed, as if each tab crashed before it could delete a row that it had delivered. */
  readonly outbox: (Put & { readonly who: Attendee })[] = [];
  readonly #world: GuestWorld;
  readonly #prng: Prng;
  #cursor: string | undefined;
  #values = 0;

  constructor(world: GuestWorld, prng: Prng) {
    this.#world = world;
    this.#prng = prng;
  }

  /** Makes one random call at this member or tab. */
  call(node: NodeId): void {
    const { simulator, classroom, hasTables, tabs } = this.#world;
    const prng = this.#prng;
    const who = tabs.attendeeAt(node);
    const kind = prng.pick(["get", "put", "put", "put", "repeat", "follow", "post", "table", "table"] as const);
    if (kind === "get") this.get(node, this.#choose(who, "read", classroom.keys), () => undefined);
    else if (kind === "repeat" && who !== undefined) this.#repeat(node, who);
    else if (kind === "follow" && who !== undefined) this.follow(node, who);
    else if (kind === "table") {
      if (hasTables) this.#useTable(node, who);
    } else if (kind === "post")
      simulator.post(node, { channel: this.#choose(who, "send", CHANNELS), text: `m${++this.#values}`, to: undefined });
    else this.#change(node, who);
  }

  /** Calls `then` with undefined if the get fails. */
  get(node: NodeId, key: Key, then: (set: DvvSet | undefined) => void): void {
    this.#world.simulator.get(node, key, {}, (result) => {
      if (result?.outcome === "got") this.#world.records.check(key, result.set, node, "answers with");
      then(result?.outcome === "got" ? result.set : undefined);
    });
  }

  /** Adds a put that replaces `read` to the history. */
  prepare(node: NodeId, key: Key, read: DvvSet, isDelete = false, bytes?: Uint8Array): Put {
    const { simulator, history, tabs } = this.#world;
    const value = isDelete ? null : (bytes ?? utf8Encode(`v${++this.#values}`));
    const operation = this.operationAt(node);
    // The gate may lower a guest's context. Its put may then replace what it has seen, but is not required to.
    const context = tabs.attendeeAt(node) === undefined ? read.clock : [];
    const seen = history.of(key).seenIn(read);
    return {
      operation: history.put(key, { operation, value, context, claimed: read.clock, seen }),
      write: { value, context: read.clock, operation, at: simulator.wallAt(node), w: undefined },
    };
  }

  send(node: NodeId, { operation, write }: Put, then?: (result: ClientResult | undefined) => void): void {
    this.#world.simulator.put(node, operation.key, write, {}, (result) => {
      if (result?.outcome === "put") this.#onAcknowledged(operation, result.report);
      const failure = result?.outcome === "failed" ? result.failure : undefined;
      if (failure?.code === "operation-reused" || (failure?.code === "denied" && failure.why !== "rights"))
        throw new InvariantViolation(
          "guest-served",
          `the honest ${describePut(operation)} failed: ${JSON.stringify(failure)}`,
        );
      then?.(result);
    });
  }

  follow(tab: NodeId, who: Attendee): void {
    const { simulator, classroom } = this.#world;
    const strays = this.#prng.chance(0.1);
    const wanted = this.#prng.pick(classroom.windows.filter((window) => strays || mayEverFollow(who, window)))!;
    const open = this.followings.get(tab) ?? [];
    if (open.length >= FOLLOWS_MAX) simulator.abandon(tab, open.shift()!.request);
    const records = new Map<Key, DvvSet>();
    const request = simulator.follow(tab, wanted, (what) => {
      for (const { key, set } of what?.records ?? []) records.set(key, set);
      simulator.followMore(tab, request);
    });
    this.followings.set(tab, [...open, { request, wanted, records }]);
  }

  operationAt(node: NodeId): OperationId {
    const who = this.#world.tabs.attendeeAt(node);
    return ((who === undefined ? this.#prng.hex(8) : operationPrefix(who.person)) + this.#prng.hex(8)) as OperationId;
  }

  /** A row with a second dot could reappear after a write that has replaced the first dot. */
  checkOutbox(): void {
    for (const { operation } of this.outbox) {
      const dots = [...this.#world.history.of(operation.key).dots.values()].flat().filter((put) => put === operation);
      if (dots.length > 1)
        throw new InvariantViolation("once", `the outbox row ${describePut(operation)} has ${dots.length} dots`);
    }
  }

  #choose<Target extends string>(who: Attendee | undefined, action: Action, targets: readonly Target[]): Target {
    const allowed =
      who === undefined || this.#prng.chance(0.1) ? [] : targets.filter((each) => mayEver(who, action, each));
    return this.#prng.pick(allowed) ?? this.#prng.pick(targets)!;
  }

  #change(node: NodeId, who: Attendee | undefined): void {
    const prng = this.#prng;
    const key = this.#choose(who, "write", this.#world.classroom.keys);
    const write = (read = EMPTY): void => {
      const put = this.prepare(node, key, read, prng.chance(0.2));
      if (who === undefined || prng.chance(0.5)) return this.send(node, put);
      const row = { ...put, who, write: { ...put.write, actor: (node + prng.hex(8)) as Actor } };
      this.outbox.push(row);
      for (const tab of this.#world.tabs.of(who)) this.send(tab, row);
    };
    if (prng.chance(0.25)) write();
    else this.get(node, key, write);
  }

  #repeat(tab: NodeId, who: Attendee): void {
    const row = this.#prng.pick(this.outbox.filter((each) => each.who === who));
    if (row === undefined) return;
    if (row.operation.acknowledged !== undefined)
      this.#world.count(
        row.write.actor!.startsWith(tab) ? "outbox row repeated" : "outbox row repeated by another tab",
      );
    this.send(tab, row);
  }

  #useTable(node: NodeId, who: Attendee | undefined): void {
    const { simulator, classroom } = this.#world;
    const prng = this.#prng;
    const writes = prng.chance(0.6);
    const choose = () => this.#choose(who, writes ? "write-table" : "read-table", classroom.items);
    const items = [...new Set([choose(), choose()])];
    const ask = writes ? transactionOf(items, this.operationAt(node), prng) : readOf(items, this.#cursor, prng);
    simulator.table(node, ask, undefined, (result) => {
      if (result?.outcome === "changes") this.#cursor ??= result.cursor;
      if (result?.outcome === "failed" && result.failure.code === "invalid" && result.failure.isReused === true)
        throw new InvariantViolation("guest-claims", `a guest has used an operation id of ${simulator.nameOf(node)}`);
    });
  }

  /** Records the promised copies by the same rules as `clients/bucket-callers.ts`. */
  #onAcknowledged(operation: Operation, report: RequestReport): void {
    const { simulator, durability, plan } = this.#world;
    const { n, w } = plan.cluster.parameters;
    const { coordinator, counted } = report;
    durability.onAcknowledged(operation, promisedOf(report, n));
    const members = simulator.viewOf(coordinator)?.members ?? [];
    const takers = members.filter((member) => member.capacity > 0 && !isDormant(member)).length;
    const needed = Math.max(1, Math.min(w, counted, takers));
    if (needed > (operation.acknowledged?.needed ?? 0))
      operation.acknowledged = { needed, at: simulator.now, coordinator };
  }
}
