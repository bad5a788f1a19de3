/** A few whole nodes with instant, lossless links, for tests that feed them events by hand. */

import { unreachable } from "../../base/assert.ts";
import type { AccessChange, AccessChangeResult } from "../extensions/access/guest-protocol.ts";
import { type Config, defaultConfig, defaultParameters } from "../dynamo/protocol/config.ts";
import type { AnswerOf } from "../protocol/answer.ts";
import type { NodeMeta, StoredRecord } from "../dynamo/protocol/effect.ts";
import type { Note } from "../dynamo/protocol/note.ts";
import type { Effect } from "../protocol/effect.ts";
import type { NodeEvent } from "../protocol/event.ts";
import type { Key, NodeId, OperationId, RequestId } from "../dynamo/protocol/identifiers.ts";
import type { ClientResult } from "../dynamo/protocol/message.ts";
import { keyOfRecord } from "../dynamo/ring/address.ts";
import { keysIn } from "../dynamo/ring/key-range.ts";
import { DynamoNode } from "../dynamo-node.ts";

type Bodies<Union> = Union extends unknown ? Omit<Union, "at"> : never;
export type EventBody = Bodies<NodeEvent>;

export const id = (n: number) => n.toString(16).padStart(32, "0") as NodeId;
export const text = (value: string) => new Uint8Array([...value].map((c) => c.charCodeAt(0)));
const read = (value: Uint8Array | null) => (value === null ? "deleted" : String.fromCharCode(...value));

/** Nodes with instant links and disks, and one clock that only the test moves. */
export class Bench {
  now = 1_000;
  readonly nodes = new Map<NodeId, DynamoNode>();
  readonly disks = new Map<
    NodeId,
    {
      records: Map<string, StoredRecord>;
      hints: Map<string, StoredRecord>;
      history: Map<string, StoredRecord>;
      meta: NodeMeta | undefined;
    }
  >();
  readonly results = new Map<RequestId, ClientResult>();
  readonly surveys = new Map<RequestId, AnswerOf<"report-statistics">>();
  readonly notes: { node: NodeId; note: Note }[] = [];
  readonly cut = new Set<string>();
  /** Nodes whose disks never confirm that their view of the cluster is stored. */
  readonly forgetful = new Set<NodeId>();
  readonly accessRows = new Map<NodeId, string>();
  /** Nodes whose disks refuse to store the access list. */
  readonly full = new Set<NodeId>();
  /** The events for peers that a test plays itself. */
  readonly inboxes = new Map<NodeId, EventBody[]>();
  readonly #changes = new Map<RequestId, AccessChangeResult>();
  #queue: { to: NodeId; event: EventBody }[] = [];
  #requests = 0;
  #seed = 1;

  start(node: NodeId, capacity = 1, limits: Partial<Config> = {}): void {
    const disk = this.disks.get(node) ?? { records: new Map(), hints: new Map(), history: new Map(), meta: undefined };
    this.disks.set(node, disk);
    const config = { ...defaultConfig, capacity, ...limits };
    this.nodes.set(
      node,
      new DynamoNode({
        id: node,
        config,
        meta: disk.meta,
        seed: [this.#seed++, 2, 3, 4],
        seeds: [],
        savedAccess: this.accessRows.get(node),
      }),
    );
    this.#step(node, { kind: "started" });
    this.#drain();
    for (const other of this.nodes.keys()) if (other !== node) this.link(node, other);
  }

  found(node: NodeId): void {
    this.#step(node, { kind: "found-cluster", parameters: { ...defaultParameters, partitions: 16 } });
    this.#drain();
  }

  link(a: NodeId, b: NodeId): void {
    this.#queue.push({ to: a, event: { kind: "peer-connected", peer: b } });
    this.#queue.push({ to: b, event: { kind: "peer-connected", peer: a } });
    this.#drain();
  }

  stop(node: NodeId): void {
    this.nodes.delete(node);
    for (const other of this.nodes.keys()) this.#queue.push({ to: other, event: { kind: "peer-lost", peer: node } });
    this.#drain();
  }

  run(ms: number): void {
    const until = this.now + ms;
    for (;;) {
      let next = until;
      for (const node of this.nodes.values()) next = Math.min(next, Math.max(this.now, node.wakeAt() ?? until));
      this.now = next;
      for (const [node, machine] of [...this.nodes])
        if ((machine.wakeAt() ?? Infinity) <= this.now) this.#step(node, { kind: "wake" });
      this.#drain();
      if (this.now >= until) return;
    }
  }

  put(
    node: NodeId,
    key: string,
    value: string,
    context?: ClientResult,
    operation = ++this.#requests,
    w?: number,
  ): ClientResult {
    const request = ++this.#requests;
    const clock = context?.outcome === "got" ? context.set.clock : context?.outcome === "put" ? context.clock : [];
    const write = {
      value: text(value),
      context: clock,
      operation: operation.toString(16).padStart(32, "f") as OperationId,
      at: this.now,
      w,
      policy: "siblings" as const,
    };
    this.#step(node, {
      kind: "client-put",
      request,
      key: key as Key,
      write,
      prefer: undefined,
      timeoutMs: undefined,
    });
    return this.#await(request);
  }

  get(node: NodeId, key: string, r?: number): ClientResult {
    const request = ++this.#requests;
    this.#step(node, { kind: "client-get", request, key: key as Key, r, timeoutMs: undefined });
    return this.#await(request);
  }

  /** Requests the statistics of all members. The result appears in `surveys` under the returned id. */
  survey(node: NodeId, timeoutMs?: number): RequestId {
    const request = ++this.#requests;
    this.#step(node, { kind: "client-statistics", request, timeoutMs });
    this.#drain();
    return request;
  }

  /** Starts a get and abandons it immediately. */
  abandoned(node: NodeId, key: string): void {
    const request = ++this.#requests;
    this.#step(node, { kind: "client-get", request, key: key as Key, r: 3, timeoutMs: undefined });
    this.#step(node, { kind: "client-abandoned", request });
    this.run(10_000);
  }

  deliver(node: NodeId, ...events: EventBody[]): void {
    for (const event of events) this.#step(node, event);
    this.#drain();
  }

  changeAccess(node: NodeId, change: AccessChange): AccessChangeResult | undefined {
    const request = ++this.#requests;
    this.deliver(node, { kind: "change-access", request, change });
    for (let i = 0; i < 100 && !this.#changes.has(request); i++) this.run(100);
    return this.#changes.get(request);
  }

  #await(request: RequestId): ClientResult {
    this.#drain();
    for (let i = 0; i < 100 && !this.results.has(request); i++) this.run(100);
    return this.results.get(request)!;
  }

  #step(node: NodeId, event: EventBody): void {
    this.inboxes.get(node)?.push(event);
    const machine = this.nodes.get(node);
    if (machine === undefined) return;
    for (const effect of machine.step({ ...event, at: this.now })) this.#perform(node, effect);
  }

  #drain(): void {
    for (let next = this.#queue.shift(); next !== undefined; next = this.#queue.shift())
      this.#step(next.to, next.event);
  }

  #later(to: NodeId, event: EventBody): void {
    this.#queue.push({ to, event: event });
  }

  #perform(node: NodeId, effect: Effect): void {
    const disk = this.disks.get(node)!;
    switch (effect.kind) {
      case "send":
        if (!this.cut.has(`${node} ${effect.to}`))
          this.#later(effect.to, {
            kind: "message-received",
            from: node,
            epoch: effect.epoch,
            message: effect.message,
          });
        break;
      case "connect":
        if (this.nodes.has(effect.peer) && !this.cut.has(`${node} ${effect.peer}`)) {
          this.#later(node, { kind: "peer-connected", peer: effect.peer });
          this.#later(effect.peer, { kind: "peer-connected", peer: node });
        }
        break;
      case "disconnect":
        this.#later(effect.peer, { kind: "peer-lost", peer: node });
        break;
      case "load":
        this.#later(node, {
          kind: "loaded",
          ticket: effect.ticket,
          records: effect.reads.map(({ store, address }) => disk[store].get(address)),
        });
        break;
      case "store":
        if (this.full.has(node) && effect.writes[0]?.store === "access")
          return this.#later(node, { kind: "storage-failed", ticket: effect.ticket, reason: "full" });
        for (const write of effect.writes) {
          if (write.store === "meta") disk.meta = write.meta;
          else if (write.store === "leaves" || write.store === "table" || write.store === "usage") continue;
          else if (write.store === "access") this.accessRows.set(node, write.text);
          else if (write.record === null) disk[write.store].delete(write.address);
          else disk[write.store].set(write.address, write.record);
        }
        if (!this.forgetful.has(node) || effect.writes.every(({ store }) => store !== "meta"))
          this.#later(node, { kind: "stored", ticket: effect.ticket });
        break;
      case "list-keys": {
        const keys = keysIn(effect.range, [...disk.records.keys()].map(keyOfRecord));
        this.#later(node, { kind: "keys-listed", ticket: effect.ticket, keys });
        break;
      }
      case "load-table":
        throw new Error("the bench stores no tables");
      case "load-leaves":
        this.#later(node, { kind: "leaves-loaded", ticket: effect.ticket, leaves: [] });
        break;
      case "scan": {
        const found = [...disk[effect.store]]
          .filter(([address]) => address > effect.after && address < effect.before)
          .sort(([a], [b]) => (a < b ? -1 : 1));
        const entries = found.slice(0, effect.countMax).map(([address, record]) => ({ address, record }));
        this.#later(node, { kind: "scanned", ticket: effect.ticket, entries, done: found.length <= effect.countMax });
        break;
      }
      case "answer":
        if (effect.what.kind === "access-changed") this.#changes.set(effect.request, effect.what.result);
        if (effect.what.kind === "reply") this.results.set(effect.request, effect.what.result);
        if (effect.what.kind === "report-statistics") this.surveys.set(effect.request, effect.what);
        break;
      case "note":
        this.notes.push({ node, note: effect.note });
        break;
      case "channel-heard":
      case "departed":
        break;
      default:
        unreachable(effect);
    }
  }
}

export function values(result: ClientResult): string[] {
  if (result.outcome !== "got") throw new Error(JSON.stringify(result));
  return result.set.siblings.map((sibling) => read(sibling.value)).sort();
}

export function cluster(size: number, limits: Partial<Config> = {}): { bench: Bench; ids: NodeId[] } {
  const bench = new Bench();
  const ids = Array.from({ length: size }, (_, i) => id(i + 1));
  bench.start(ids[0]!, 1, limits);
  bench.found(ids[0]!);
  for (const node of ids.slice(1)) {
    bench.start(node, 1, limits);
    bench.run(3_000);
  }
  bench.run(15_000);
  return { bench, ids };
}
