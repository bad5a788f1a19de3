/**
 * Two simulated classrooms for `bell.ts`, with the same link and disk timings. One runs full nodes. The other runs bare
 * groups and approximates the failure detector with a formula, which is fast enough for thousands of classes.
 */

import { assert } from "../../base/assert.ts";
import { Prng } from "../../base/prng.ts";
import { DynamoNode } from "../../core/dynamo-node.ts";
import { defaultConfig, parametersFrom } from "../../core/dynamo/protocol/config.ts";
import type { Millis, NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import type { GroupMember } from "../../core/tables/group-host.ts";
import type { Group } from "../../core/tables/group.ts";
import type { TableRequest, TableResult, TableVotes } from "../../core/tables/table-request.ts";
import { type GroupEvent, GroupNode, TIMEOUT_MS, plainMember } from "../exhaustive/group-node.ts";
import { EventQueue } from "../world/event-queue.ts";
import type { Observer } from "../world/simulator-options.ts";
import { Simulator } from "../world/simulator.ts";
import { type Span, calmNetwork } from "../world/virtual-network.ts";
import { calmStorage } from "../world/virtual-storage.ts";

const LATENCY_MS: Span = { min: 5, max: 40 };
const FLUSH_MS: Span = { min: 5, max: 30 };
/** WebRTC reports a crashed tab after this long. */
const LINK_LOST_MS: Span = { min: 5_400, max: 6_100 };
/** As in `failure-detector.ts`: with more peers than this, the ping interval grows by one tick per peer. */
const PINGED_ALL = 8;
const JOINING_MS = 5_000;

export type Answered = (result: TableResult | undefined) => void;

export interface Room {
  readonly time: EventQueue;
  /** Starts nodes and waits until they are members. A server among them gets the option `tableVotes`. */
  open(zones: readonly string[], tableVotes?: TableVotes): NodeId[];
  /** With `isSilent` the node crashes. Otherwise it shuts down gracefully. */
  leave(node: NodeId, isSilent: boolean): void;
  ask(node: NodeId, ask: TableRequest, answered: Answered): void;
  groupOf(node: NodeId): Group | undefined;
}

export const SERVER_ZONE = "seed";

export class RoomOfNodes implements Room {
  readonly time: Simulator;

  constructor(seed: number, observer: Observer = {}) {
    this.time = new Simulator(seed, {
      makeNode: (options) => new DynamoNode(options),
      network: { ...calmNetwork, latencyMs: LATENCY_MS, noticeMs: LINK_LOST_MS },
      storage: { ...calmStorage, commitMs: FLUSH_MS },
      observer,
    });
  }

  open(zones: readonly string[], tableVotes: TableVotes = "shared"): NodeId[] {
    const simulator = this.time;
    const nodes = zones.map((zone) =>
      simulator.add({
        name: zone,
        config: { ...defaultConfig, zone, ...(zone === SERVER_ZONE && { capacity: 0, tableVotes }) },
        found: simulator.nodes.length === 0 ? parametersFrom({ n: 3, r: 2, w: 2, partitions: 4 }) : undefined,
        seeds: simulator.nodes.slice(0, 1),
      }),
    );
    const knowsAll = (node: NodeId): boolean => simulator.viewOf(node)?.members.length === simulator.nodes.length;
    for (let waits = 0; waits === 0 || !simulator.running.every(knowsAll); waits++) {
      assert(waits < 20, "the new nodes do not become members");
      simulator.runUntil(simulator.now + JOINING_MS);
    }
    return nodes;
  }

  leave(node: NodeId, isSilent: boolean): void {
    if (isSilent) this.time.crash(node);
    else this.time.closeInOrder(node);
  }

  ask(node: NodeId, ask: TableRequest, answered: Answered): void {
    this.time.table(node, ask, TIMEOUT_MS, answered);
  }

  groupOf(node: NodeId): Group | undefined {
    return this.time.tablesOf(node)?.group;
  }
}

interface Desk {
  readonly node: GroupNode;
  /** The node's latency to the middle of the network. It is fixed, so messages between two nodes stay in order. */
  readonly awayMs: Millis;
  wakeAt: Millis;
}

export class RoomOfGroups implements Room {
  readonly time: EventQueue;
  /** The work that the groups have done so far. `calls` counts steps of any kind. */
  readonly cost = { messages: 0, stores: 0, timers: 0, calls: 0 };
  readonly #prng: Prng;
  /** One for each running node. */
  readonly #desks = new Map<NodeId, Desk>();
  readonly #requests: Answered[] = [];
  #members: readonly GroupMember[] = [];

  constructor(seed: number, time = new EventQueue()) {
    this.#prng = Prng.fromNumber(seed);
    this.time = time;
  }

  open(zones: readonly string[], tableVotes: TableVotes = "shared"): NodeId[] {
    const prng = this.#prng;
    const present = [...this.#desks.keys()];
    const added = zones.map((zone) => {
      const node = prng.hex(16) as NodeId;
      return { node, ...plainMember(zone, zone === SERVER_ZONE) };
    });
    const members = (this.#members = [...this.#members, ...added].sort((a, b) => (a.node < b.node ? -1 : 1)));
    const nodes = added.map(({ node }) => node);
    for (const { node: id, isServer } of added) {
      const options = { id, members, leaseMs: defaultConfig.tableLeaseMs, ...(isServer && { tableVotes }) };
      const node = new GroupNode({ ...options, random: (n) => prng.below(n) });
      this.#desks.set(id, { node, awayMs: Math.round(this.#sample(LATENCY_MS) / 2), wakeAt: Infinity });
      this.#step(id, { kind: "start", reached: [...present, ...nodes] });
    }
    for (const node of present) {
      this.#step(node, { kind: "members", members });
      for (const peer of nodes) this.#step(node, { kind: "link", peer, isUp: true });
    }
    this.time.runUntil(this.time.now + JOINING_MS);
    return nodes;
  }

  leave(node: NodeId, isSilent: boolean): void {
    if (!isSilent) this.#step(node, { kind: "closing" });
    const { awayMs } = this.#desks.get(node)!;
    this.#desks.delete(node);
    for (const [peer, desk] of this.#desks) {
      const delayMs = isSilent ? this.#noticeMs() : awayMs + desk.awayMs;
      this.time.after(delayMs, () => this.#step(peer, { kind: "link", peer: node, isUp: false }));
    }
  }

  ask(node: NodeId, ask: TableRequest, answered: Answered): void {
    this.#step(node, { kind: "client", request: this.#requests.push(answered) - 1, ask });
  }

  groupOf(node: NodeId): Group | undefined {
    return this.#desks.get(node)?.node.group;
  }

  /** The delay until a crash is detected: WebRTC reports it, or a tick finds that the next ping went unanswered. */
  #noticeMs(): Millis {
    const { pingMs, suspectAfterMs } = defaultConfig;
    const [tickMs, peers] = [pingMs / 2, this.#desks.size];
    const pingedMs = this.#prng.below(peers > PINGED_ALL ? peers * tickMs : pingMs + tickMs);
    return Math.min(this.#sample(LINK_LOST_MS), pingedMs + suspectAfterMs + this.#prng.below(tickMs));
  }

  #sample({ min, max }: Span): Millis {
    return this.#prng.between(min, max);
  }

  #step(id: NodeId, event: GroupEvent): void {
    const { time, cost } = this;
    const desk = this.#desks.get(id);
    if (desk === undefined) return;
    const { node } = desk;
    cost.calls++;
    node.wall += time.now - node.now;
    node.now = time.now;
    for (const effect of node.step(event))
      if (effect.kind === "answer") this.#requests[effect.request]!(effect.result);
      else if (effect.kind === "store") {
        cost.stores++;
        time.after(this.#sample(FLUSH_MS), () => this.#step(id, { kind: "stored" }));
      } else {
        const { to, message } = effect;
        cost.messages++;
        const delayMs = desk.awayMs + (this.#desks.get(to)?.awayMs ?? 0);
        time.after(delayMs, () => this.#step(to, { kind: "message", from: id, message }));
      }
    const wakeAt = Math.max(time.now, node.group!.wakeAt);
    if (wakeAt === desk.wakeAt) return;
    desk.wakeAt = wakeAt;
    if (wakeAt === Infinity) return;
    cost.timers++;
    time.push(wakeAt, () => {
      if (desk.wakeAt !== wakeAt) return;
      desk.wakeAt = Infinity;
      this.#step(id, { kind: "wake" });
    });
  }
}
