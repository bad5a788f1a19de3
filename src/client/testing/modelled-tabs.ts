/**
 * For tests and benchmarks of large rings: many tabs in one process, on virtual time. Each tab has the real store,
 * driver and WebRTC transport, with their limits. Disks, data channels and the signaling server (which runs no node)
 * are in memory. The ring exists from the start, as if its members had joined one by one.
 */

import { Prng } from "../../base/prng.ts";
import { InMemoryRoom } from "../../host/browser/testing/in-memory-room.ts";
import { VirtualRtc } from "../../host/browser/testing/virtual-rtc.ts";
import { WebRtcTransport } from "../../host/browser/webrtc-transport.ts";
import { type ClusterParameters, parametersFrom } from "../../core/dynamo/protocol/config.ts";
import type { Millis, NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import { MemoryDisk, MemoryStorage } from "../../host/driver/memory-storage.ts";
import * as memberCode from "../../host/driver/member-start.ts";
import { META_KEY } from "../../host/driver/node-disk.ts";
import { codeLoading } from "../../host/driver/on-demand.ts";
import type { Clock } from "../../host/driver/ports.ts";
import { standingView } from "../../sim/world/preformed-view.ts";
import { EventQueue } from "../../sim/world/event-queue.ts";
import { WALL_START } from "../../sim/world/host.ts";
import type { StoreParts } from "../store/parts.ts";
import { TabringStore } from "../store/store.ts";
import { encodeMeta } from "../../host/wire/node-meta.ts";

/** The one-way latency of a frame or a signal. */
const LATENCY_MS = 5;
const CALL_MS_MAX = 600_000;

export class ModelledTabs {
  readonly #queue = new EventQueue();
  readonly clock: Clock = {
    now: () => this.#queue.now,
    wall: () => WALL_START + this.#queue.now,
    after: (delayMs, callback) => {
      let due: (() => void) | undefined = callback;
      // Round up to whole milliseconds, so that many timers share one turn of the real event loop.
      this.#queue.after(Math.ceil(delayMs), () => due?.());
      return () => (due = undefined);
    },
  };
  readonly room = new InMemoryRoom((callback) => this.#queue.after(LATENCY_MS, callback));
  readonly rtc = new VirtualRtc((callback) => this.#queue.after(LATENCY_MS, callback));
  /** The open stores, by tab number. */
  readonly stores = new Map<number, TabringStore>();
  readonly #ids: NodeId[] = [];
  readonly #disks = new Map<number, MemoryDisk>();
  readonly #prng = Prng.fromNumber(1);
  readonly #parts: Partial<StoreParts>;

  /** Tabs 0 to `members` - 1 are the members. None is open yet. */
  constructor(members: number, parameters: Partial<ClusterParameters> = {}, parts: Partial<StoreParts> = {}) {
    this.#parts = parts;
    const nodes = Array.from({ length: members }, (_, n) => ({ node: this.idOf(n), capacity: 1, zone: `zone-${n}` }));
    const view = standingView(parametersFrom(parameters), nodes, this.#prng);
    const value = encodeMeta({ incarnation: 1, view, unopened: [] });
    for (let n = 0; n < members; n++) this.#diskOf(n).apply([{ store: "meta", key: META_KEY, value }]);
  }

  idOf(n: number): NodeId {
    return (this.#ids[n] ??= this.#prng.hex(16) as NodeId);
  }

  /** Opens tab `n`. A number beyond the initial members opens a new node. No time passes. */
  async open(n: number, parts: Partial<StoreParts> = {}): Promise<TabringStore> {
    const prng = this.#prng.fork();
    const { clock } = this;
    const random = (count: number): Uint8Array => Uint8Array.from({ length: count }, () => prng.below(256));
    const node = this.idOf(n);
    const transport = new WebRtcTransport({
      self: node,
      cluster: "model",
      secret: new Uint8Array(32),
      seeds: [],
      random,
      clock,
      signaling: this.room.client(node),
      makeConnection: this.rtc.factory,
      scheduleTurn: (callback) => this.#queue.after(0, callback),
    });
    const storage = new MemoryStorage({ disk: this.#diskOf(n) });
    const own = { node, cluster: "model", storage, transport, clock, random, zone: `zone-${n}` };
    const store = new TabringStore({ ...own, memberCode, ...this.#parts, ...parts });
    this.stores.set(n, store);
    await store.open(undefined);
    return store;
  }

  /** Closes the given tabs, or all tabs by default. */
  async close(numbers: readonly number[] = [...this.stores.keys()]): Promise<void> {
    const closing = numbers.map((n) => this.stores.get(n)!.close());
    for (const n of numbers) this.stores.delete(n);
    await this.during(Promise.all(closing));
  }

  async pass(ms: Millis): Promise<void> {
    const queue = this.#queue;
    const until = queue.now + ms;
    for (;;) {
      await new Promise((resolve) => setImmediate(resolve));
      if ((await codeLoading()) !== undefined) continue;
      const next = queue.nextTime ?? Infinity;
      queue.runUntil(Math.min(next, until));
      if (next > until) return;
    }
  }

  /** Advances time until the call has settled. */
  async during<Result>(call: Promise<Result>): Promise<Result> {
    let isOver = false;
    const end = (): boolean => (isOver = true);
    call.then(end, end);
    for (let ms = 0; ms < CALL_MS_MAX; ms += 20) {
      await this.pass(20);
      if (isOver) return call;
    }
    throw new Error(`A call did not end within ${CALL_MS_MAX} ms of virtual time.`);
  }

  #diskOf(n: number): MemoryDisk {
    if (!this.#disks.has(n)) this.#disks.set(n, new MemoryDisk());
    return this.#disks.get(n)!;
  }
}
