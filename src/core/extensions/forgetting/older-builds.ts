/**
 * Receives records from older builds, which have no stamp, cannot be fenced, and pass on what they get from each other.
 * Only the record itself can show its age: a forgotten version was written before the floor's generation began, so a
 * value with an older timestamp is believed only if this node knows it. States of a put with such a value, in order:
 *
 *   reading        this node's record is read
 *   setting aside  only on a keeper, as other members refuse the put: the values that it lacks are set aside
 *   reading again  because this node's record may have changed meanwhile
 *   passed         the rest of the record is merged and acknowledged as usual
 *
 * Limits: PUTS_MAX puts; further ones are refused.
 */

import { isKeeper } from "../../dynamo/membership/membership.ts";
import type { Completion, Environment } from "../../dynamo/protocol/environment.ts";
import type { Epoch, Key, NodeId, OperationId, Ticket } from "../../dynamo/protocol/identifiers.ts";
import type { Message, ReplicaPut } from "../../dynamo/protocol/message.ts";
import { type DvvSet, type Sibling, covers } from "../../dynamo/replica/dvvset.ts";
import type { Replica } from "../../dynamo/replica/replica.ts";
import type { Generation } from "../../dynamo/horizon/horizon.ts";
import { recordsOf, without } from "./message-records.ts";
import { setAsideRecords, withoutVersions } from "./set-aside.ts";
import { replacedBy, verdictOn } from "./verdict.ts";

const PUTS_MAX = 256;

export interface OlderBuildsActions {
  floor(): Generation;
  pass(from: NodeId, put: ReplicaPut): void;
  refuse(from: NodeId, put: ReplicaPut): void;
}

interface HeldPut {
  readonly from: NodeId;
  readonly epoch: Epoch;
  put: ReplicaPut;
  /** The versions that have been set aside, once no store is left. */
  readonly setAside: Set<OperationId>;
  stores: number;
}

type Records = Pick<Replica, "read" | "peek" | "merge" | "keepHint">;

export class OlderBuilds {
  readonly #env: Environment;
  readonly #replica: Records;
  readonly #node: OlderBuildsActions;
  readonly #puts = new Map<Ticket, HeldPut>();

  constructor(env: Environment, replica: Records, actions: OlderBuildsActions) {
    this.#env = env;
    this.#replica = replica;
    this.#node = actions;
  }

  get memory(): unknown {
    return this.#puts;
  }

  /** The message as this node may process it; undefined if nothing is left of it, or if it is a put that must wait. */
  incoming<M extends Message>(from: NodeId, message: M): M | undefined {
    const isDoubtful = ({ siblings }: DvvSet, key?: Key): boolean => {
      const old = siblings.filter((sibling) => this.#isOld(sibling));
      const own = old.length === 0 || key === undefined ? undefined : this.#replica.peek(key)?.set;
      return old.some(({ dots }) => !dots.some((dot) => covers(own?.clock ?? [], dot)));
    };
    if (!recordsOf(message).some(({ set, key }) => isDoubtful(set, key))) return message;
    if (message.kind !== "replica-put") return without(message, isDoubtful);
    if (this.#puts.size >= PUTS_MAX) return void this.#node.refuse(from, message);
    const ticket = this.#env.nextTicket();
    this.#puts.set(ticket, { from, epoch: this.#env.epochOf(from), put: message, setAside: new Set(), stores: 0 });
    this.#replica.read(message.key, { kind: "older-build", ticket });
    return undefined;
  }

  onCompletion(ticket: Ticket, completion: Completion): void {
    const held = this.#puts.get(ticket);
    if (held === undefined) return;
    const { key, set } = held.put;
    const origin = { kind: "older-build", ticket } as const;
    if (completion.kind === "stored") {
      if (--held.stores === 0) this.#replica.read(key, origin);
      return;
    }
    if (completion.kind !== "read" || completion.outcome === "failed") return this.#end(ticket, false);
    const own = completion.set;
    const { kept, setAside } = verdictOn(set, own, (one) => (this.#isOld(one) ? "unknown" : "unsent"));
    if (setAside.length === 0) return this.#end(ticket, true);
    if (!isKeeper(this.#env.config) || !this.#env.mayAnswer(key)) return this.#end(ticket, false);
    const unsaved = setAside.filter(({ operation }) => !held.setAside.has(operation));
    if (unsaved.length === 0) {
      // An older build drops a version only for a clock that covers it. Otherwise it would show the value for ever, and
      // never finish joining, because members refuse its record. That clock must not remove a version that is live
      // here, unless the rest of the record replaces it.
      const replaced = replacedBy(kept, own);
      const live = replacedBy(set, own).filter((one) => !replaced.includes(one));
      held.put = { ...held.put, set: withoutVersions(set, setAside, live) };
      return this.#end(ticket, true);
    }
    for (const { operation } of unsaved) held.setAside.add(operation);
    const records = unsaved.flatMap((sibling) => setAsideRecords(key, sibling));
    held.stores = records.length;
    for (const aside of records)
      if (this.#env.mayStore(aside.key)) this.#replica.merge(aside.key, aside.set, "repair", origin);
      else this.#replica.keepHint(aside.key, this.#env.listOf(aside.key)!.owners[0]!, aside.set, origin);
  }

  #isOld({ value, at }: Sibling): boolean {
    return value !== null && at < this.#node.floor() * 1_000;
  }

  #end(ticket: Ticket, isAccepted: boolean): void {
    const { from, epoch, put } = this.#puts.get(ticket)!;
    this.#puts.delete(ticket);
    if (epoch !== this.#env.epochOf(from)) return;
    if (isAccepted) this.#node.pass(from, put);
    else this.#node.refuse(from, put);
  }
}
