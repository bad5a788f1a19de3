/**
 * Members tell keepers how far they have synchronized, and keepers tell all members: when a link comes up, and after
 * each change, repeated until it is answered. The same request asks a keeper for the clocks that a fenced member needs.
 *
 * Limits: one entry per reachable member; one request with keys per member.
 */

import { isKeeper, presentMembers } from "../../dynamo/membership/membership.ts";
import type { Completion, Environment } from "../../dynamo/protocol/environment.ts";
import type { Epoch, Key, Millis, NodeId, RequestId } from "../../dynamo/protocol/identifiers.ts";
import type { SyncReply, SyncRequest } from "../../dynamo/protocol/message.ts";
import type { DvvSet } from "../../dynamo/replica/dvvset.ts";
import type { Replica } from "../../dynamo/replica/replica.ts";
import type { Generation } from "../../dynamo/horizon/horizon.ts";
import type { Standing } from "./pass.ts";
import type { Span } from "../../dynamo/horizon/saved-fence.ts";
import type { Stamp } from "./stamp.ts";

const AGAIN_MS = 2_000;

export interface StandingsActions {
  /** The `begun` that is on this node's disk. */
  begun(): Generation;
  /** The positions at which that keeper confirmed versions of this node. */
  witnessed(keeper: NodeId): Span | undefined;
  remembers(span: Span): boolean;
  wake(inMs: Millis): void;
}

interface Telling {
  /** What was told; a change is told again. */
  readonly what: string;
  readonly request: RequestId;
  readonly at: Millis;
  /** Undefined until the reply: whether the member still has what it has confirmed to this node. */
  remembers: boolean | undefined;
}

interface Reading {
  readonly asked: SyncRequest;
  readonly epoch: Epoch;
  readonly found: Map<Key, DvvSet>;
}

export class Standings {
  readonly #env: Environment;
  readonly #replica: Pick<Replica, "read">;
  readonly #node: StandingsActions;
  readonly #heard = new Map<NodeId, Standing>();
  readonly #told = new Map<NodeId, Telling>();
  readonly #readings = new Map<NodeId, Reading>();

  constructor(env: Environment, replica: Pick<Replica, "read">, actions: StandingsActions) {
    this.#env = env;
    this.#replica = replica;
    this.#node = actions;
  }

  get memory(): unknown {
    return [this.#heard, this.#told, this.#readings];
  }

  of(node: NodeId): Standing | undefined {
    return this.#heard.get(node);
  }

  /** Undefined until the keeper has answered this node's latest statement. */
  isRememberedBy(keeper: NodeId): boolean | undefined {
    return this.#told.get(keeper)?.remembers;
  }

  /** Tells the keepers, or all members, unless they have already confirmed `what`. */
  tell(what: string, isForAll: boolean): void {
    const { ring, self, now } = this.#env;
    for (const member of ring === undefined ? [] : presentMembers(ring.view)) {
      const { node } = member;
      if (node === self || !(isForAll || isKeeper(member)) || !this.#env.reachable(node)) continue;
      const told = this.#told.get(node);
      if (told?.what === what && told.remembers !== undefined) continue;
      this.#node.wake(AGAIN_MS);
      if (told?.what === what && now - told.at < AGAIN_MS) continue;
      // A repetition keeps its id, so that a reply counts however slow the link is.
      const request = told?.what === what ? told.request : this.#env.nextRequest();
      this.#told.set(node, { what, request, at: now, remembers: undefined });
      const own = { request, begun: this.#node.begun(), witnessed: this.#node.witnessed(node), keys: [] };
      this.#env.send(node, { kind: "sync-request", ...own }, "foreground");
    }
  }

  onPeerDown(peer: NodeId): void {
    this.#heard.delete(peer);
    this.#told.delete(peer);
    this.#readings.delete(peer);
  }

  /** Any stamp shows how far a keeper's history has advanced. */
  onStamp(from: NodeId, { position }: Stamp): void {
    const heard = this.#heard.get(from);
    if (heard !== undefined && position > heard.position) this.#heard.set(from, { ...heard, position });
  }

  onRequest(from: NodeId, asked: SyncRequest, stamp: Stamp): void {
    this.#hear(from, asked.begun, stamp);
    const reading = { asked, epoch: this.#env.epochOf(from), found: new Map() };
    const { self } = this.#env;
    const isHeld = (key: Key) => this.#env.mayStore(key) && this.#env.listOf(key)!.counted.includes(self);
    if (asked.keys.length === 0 || !asked.keys.every(isHeld)) return this.#reply(from, reading, []);
    this.#readings.set(from, reading);
    for (const key of new Set(asked.keys)) this.#replica.read(key, { kind: "sync", from, request: asked.request });
  }

  onCompletion({ from, request }: { readonly from: NodeId; readonly request: RequestId }, read: Completion): void {
    const reading = this.#readings.get(from);
    if (reading?.asked.request !== request || read.kind !== "read") return;
    const { asked, found } = reading;
    // The verdict needs no values, but must tell them from tombstones.
    const siblings = read.set.siblings.map((one) => ({ ...one, value: one.value && new Uint8Array(), checksum: 0 }));
    found.set(read.key, { clock: read.set.clock, siblings });
    // A record that cannot be read must never look like one that was deleted.
    const hasFailed = read.outcome === "failed";
    if (!hasFailed && !asked.keys.every((key) => found.has(key))) return;
    this.#readings.delete(from);
    this.#reply(from, reading, hasFailed ? [] : asked.keys.map((key) => found.get(key)!));
  }

  onReply(from: NodeId, { request, begun, remembers }: SyncReply, stamp: Stamp): void {
    this.#hear(from, begun, stamp);
    const told = this.#told.get(from);
    if (told?.request === request) told.remembers = remembers;
  }

  #hear(from: NodeId, begun: Generation, { synced, position }: Stamp): void {
    const before = this.#heard.get(from);
    const latest = { begun: Math.max(begun, before?.begun ?? 0), position: Math.max(position, before?.position ?? 0) };
    if (this.#env.reachable(from)) this.#heard.set(from, { synced, ...latest });
  }

  #reply(to: NodeId, { asked: { request, witnessed }, epoch }: Reading, sets: readonly DvvSet[]): void {
    const remembers = witnessed !== undefined && this.#node.remembers(witnessed);
    const reply = { kind: "sync-reply", request, begun: this.#node.begun(), remembers, sets } as const;
    this.#env.send(to, reply, "foreground", epoch);
  }
}
