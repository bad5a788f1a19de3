/**
 * A simulated computer with a disk and, while it runs, a node. A host is running, frozen (events are queued until it
 * thaws), down (crashed, with its disk intact) or wiped (permanently lost).
 *
 * The host passes events to its node, singly or in batches, stamped with its own clock, and performs the returned
 * effects. Time never goes backwards, and each storage effect is answered once. A node that throws or loops forever
 * stops the run with a `SimulationError`.
 */

import { unreachable } from "../../base/assert.ts";
import type { Prng, Seed } from "../../base/prng.ts";
import { hasDeparted, memberOf } from "../../core/dynamo/membership/membership.ts";
import type { GuestPass } from "../../core/extensions/access/guest-protocol.ts";
import type { Answer, AnswerOf } from "../../core/protocol/answer.ts";
import type { Config } from "../../core/dynamo/protocol/config.ts";
import type { DvvSet } from "../../core/dynamo/replica/dvvset.ts";
import type { Effect } from "../../core/protocol/effect.ts";
import type { NodeEvent } from "../../core/protocol/event.ts";
import type { Key, Millis, NodeId, RequestId } from "../../core/dynamo/protocol/identifiers.ts";
import type { NodeView } from "../../core/node.ts";
import type { EventQueue } from "./event-queue.ts";
import type { HostOptions, SimulatedNode, SimulatorOptions } from "./simulator-options.ts";
import type { VirtualNetwork } from "./virtual-network.ts";
import { VirtualStorage } from "./virtual-storage.ts";
import { isServerZone } from "./server-zones.ts";

/** A node that takes more steps than this without time advancing must be in an infinite loop. */
const STEPS_PER_MOMENT_MAX = 20_000;
/** The delay before a seed node is dialled again after its link was lost or refused. */
const SEED_REDIAL_MS: Millis = 2_000;
/** Virtual wall-clock time at the start of every run. */
export const WALL_START: Millis = 1_700_000_000_000;

/** A node broke its contract with its host. */
export class SimulationError extends Error {
  override readonly name = "SimulationError";
}

export type HostState = "running" | "frozen" | "down" | "wiped";

type Distribute<Event> = Event extends NodeEvent ? Omit<Event, "at"> : never;
/** An event without its time, which the host adds. */
export type Happening = Distribute<NodeEvent>;

/** What all hosts of a simulation share. */
export interface HostWorld {
  readonly options: SimulatorOptions;
  readonly prng: Prng;
  readonly queue: EventQueue;
  readonly network: VirtualNetwork;
  /** Whether the node has a link limit, and a ring that exceeds it. */
  readonly isRoutingTab: (node: NodeId) => boolean;
  /** How many steps all nodes have taken so far. */
  steps: number;
  /** Whether some node is taking a step now. */
  isStepping: boolean;
  /** Whether a guest was ever added, or the access list changed. */
  usesAccess: boolean;
}

/** A client that is waiting for replies of one kind. */
interface Client {
  readonly kind: Answer["kind"];
  answered(answer: Answer): void;
  /** Called if the node stops before it has replied. */
  readonly ended: (() => void) | undefined;
}

export class Host {
  readonly id: NodeId;
  readonly storage: VirtualStorage;
  /** The offset of this host's wall clock. */
  wallSkewMs: Millis;
  readonly #world: HostWorld;
  #options: HostOptions;
  #node: SimulatedNode | undefined;
  /** The result of `inspect` since the node's last step. Many checkers inspect the same node at the same time. */
  #inspected: NodeView | undefined;
  #wiped = false;
  readonly #clients = new Map<RequestId, Client>();
  /** The node's clock at virtual time 0. */
  #clockOrigin: Millis = 0;
  /**
   * How much of the node's time passes in a millisecond of virtual time. A multiple of 1/128, so that
   * products are exact.
   */
  #clockRate: number;
  #wallRate: number;
  /** Set while the computer sleeps and the node's clock is paused. */
  #asleepSince: Millis | undefined;
  /** The time of the earliest scheduled wake-up; undefined if there is none. */
  #armedAt: Millis | undefined;
  /** Timers fire only at whole multiples of this. */
  #throttleMs: Millis = 1;
  /** Set while frozen: the events that are waiting. */
  #held: Happening[] | undefined;
  /** Events that will share the next step. */
  #batch: Happening[] = [];
  /** Set while the processor is busy: the events that are waiting for it. */
  #backlog: Happening[] | undefined;
  #frozenUntil: Millis = 0;
  #thawedAt: Millis = Number.NEGATIVE_INFINITY;
  /** When the last `still-working` arrived, which renews the deadlines of the node's requests. */
  toldToWaitAt: Millis = Number.NEGATIVE_INFINITY;
  #steppedAt: Millis = -1;
  #stepsThen = 0;

  /** Creates the host. Call `start` to start its node. */
  constructor(world: HostWorld, options: HostOptions) {
    const { storage, storageCodec, observer, skewedClocks, driftingClocks, clockRates } = world.options;
    const { queue } = world;
    const prng = world.prng.fork();
    const drawn = prng.hex(16) as NodeId;
    const id = options.id ?? drawn;
    this.id = id;
    this.#world = world;
    this.#options = { ...options, config: { ...options.config, isServer: isServerZone(options.config) } };
    this.storage = new VirtualStorage(
      prng.fork(),
      storage,
      {
        get now() {
          return queue.now;
        },
        schedule: (delayMs, run) => queue.after(delayMs, run),
        answer: (answer) => this.receive(answer),
        applied: (store, address, before, after) => observer?.applied?.(id, store, address, before, after),
      },
      storageCodec,
    );
    this.wallSkewMs = skewedClocks === true ? prng.between(-60_000, 60_000) : 0;
    const rate = prng.pick(clockRates ?? []);
    this.#clockRate = rate ?? (driftingClocks === true ? 1 + prng.between(-12, 12) / 128 : 1);
    this.#wallRate = rate ?? 1;
    if (options.disk !== undefined) this.storage.goBackTo(options.disk);
  }

  get options(): HostOptions {
    return this.#options;
  }

  /** Undefined while the host is down or wiped. */
  get node(): SimulatedNode | undefined {
    return this.#node;
  }

  get state(): HostState {
    if (this.#wiped) return "wiped";
    if (this.#node === undefined) return "down";
    return this.#held === undefined ? "running" : "frozen";
  }

  /** When the node last thawed; minus infinity if it never froze. */
  get thawedAt(): Millis {
    return this.#thawedAt;
  }

  /** Whether the tab is hidden, so that its timers fire only at multiples of the throttle interval. */
  get isThrottled(): boolean {
    return this.#throttleMs > 1;
  }

  get clockRate(): number {
    return this.#clockRate;
  }

  /** The current reading of this host's wall clock. */
  get wallMs(): Millis {
    return WALL_START + Math.floor(this.#world.queue.now * this.#wallRate) + this.wallSkewMs;
  }

  /** What peers learn in the handshake. */
  get greeting(): { readonly guest?: GuestPass } {
    return this.#options.pass === undefined ? {} : { guest: this.#options.pass() };
  }

  inspect(): NodeView | undefined {
    return this.#node === undefined ? undefined : (this.#inspected ??= this.#node.inspect());
  }

  /** Writes that a running node has acknowledged but holds only in memory. */
  buffered(): readonly (readonly [Key, DvvSet])[] {
    return [...(this.#node?.buffered?.() ?? [])];
  }

  // Starting and stopping

  /** Starts a node from what is on the disk. */
  start(): void {
    const { prng, options } = this.#world;
    const { config, seeds, found, light } = this.#options;
    const seed: Seed = [prng.uint32(), prng.uint32(), prng.uint32(), prng.uint32()];
    const { meta } = this.storage;
    this.#clockOrigin = options.skewedClocks === true ? prng.below(1_000_000) : 0;
    this.#steppedAt = -1;
    const savedTables = this.storage.savedTables();
    const savedAccess = this.storage.access;
    const saved = { savedTables, savedAccess, savedUsage: new Map(this.storage.usage) };
    const node = options.makeNode({ id: this.id, config, meta, seed, seeds, ...saved }, light === true);
    this.#node = node;
    this.#step({ kind: "started", wall: this.wallMs });
    if (meta?.view === undefined && found !== undefined && this.#node === node)
      this.#step({ kind: "found-cluster", parameters: found });
    this.#dialSeeds(node);
  }

  /**
   * Dials the seed nodes and keeps a link to each, as a tab does with its server. This is the host's task, because the
   * seeds come from outside the node.
   */
  #dialSeeds(node: SimulatedNode): void {
    const { seeds } = this.#options;
    if (this.#node !== node || seeds.length === 0) return;
    const { network, isRoutingTab } = this.#world;
    // A seed that is a tab has a link limit, so a real transport dials it only while it has no link at all.
    // That matters in a large ring, and for a departed node, which a full seed may have asked to make room.
    const own = node.view && memberOf(node.view, this.id);
    // A light client never routes, so only its seed shows that the ring is large.
    const isLarge = node.isRouting === true || (this.#options.light === true && seeds.every(isRoutingTab));
    const mayCrowd = isLarge || (own !== undefined && hasDeparted(own));
    if (!mayCrowd || network.linksOf(this.id) === 0) for (const seed of seeds) network.connect(this.id, seed);
    this.#world.queue.after(SEED_REDIAL_MS, () => this.#dialSeeds(node));
  }

  /** Sets the config for the node's next start. */
  reconfigure(config: Config): void {
    this.#options = { ...this.#options, config: { ...config, isServer: isServerZone(config) } };
  }

  /** Stops the node immediately. Its disk keeps the durable data, and possibly some of the commits in flight. */
  crash(): void {
    if (this.#node === undefined) return;
    this.#emit(`crash ${this.#options.name}`);
    this.#end();
    this.#world.network.nodeCrashed(this.id);
  }

  /** Closes the tab as a user does. This is like a crash, except that peers are notified. */
  close(): void {
    if (this.#node === undefined) return;
    this.#emit(`close ${this.#options.name}`);
    this.#end();
    this.#world.network.nodeLeft(this.id);
  }

  /** Restarts a crashed node from its disk. */
  restart(): void {
    if (this.state !== "down") return;
    this.#emit(`restart ${this.#options.name}`);
    this.start();
  }

  /** Destroys the node and its disk permanently. */
  wipe(): void {
    this.crash();
    this.#emit(`wipe ${this.#options.name}`);
    this.#wiped = true;
  }

  /** The node has handed over all its data and is no longer a member: its tab deletes its data. */
  #depart(standing: "left" | "removed"): void {
    if (this.#node === undefined) return;
    this.#end();
    this.#world.network.nodeLeft(this.id);
    this.#emit(`${this.#options.name} has departed (${standing})`);
    this.#wiped = true;
    for (const store of ["records", "hints"] as const)
      for (const [address, record] of [...this.storage.all(store)])
        this.#world.options.observer?.applied?.(this.id, store, address, record, null);
  }

  #end(): void {
    const buffered = this.buffered();
    this.#node = undefined;
    this.#inspected = undefined;
    this.#armedAt = undefined;
    this.#throttleMs = 1;
    this.#held = undefined;
    this.#asleepSince = undefined;
    this.#batch = [];
    this.#backlog = undefined;
    this.storage.crash();
    this.#world.options.observer?.ended?.(this.id, buffered);
    const clients = [...this.#clients.values()];
    this.#clients.clear();
    for (const { ended } of clients) ended?.();
  }

  // Freezing, hiding and recovering

  /**
   * Queues the node's events for this long, or until an earlier freeze ends if that is later. The node then receives
   * all queued events immediately.
   */
  freeze(durationMs: Millis): void {
    const { queue } = this.#world;
    if (this.#node === undefined) return;
    this.#emit(`freeze ${this.#options.name} for ${durationMs} ms`);
    const held = this.#held ?? this.#batch.splice(0);
    this.#frozenUntil = Math.max(this.#held === undefined ? 0 : this.#frozenUntil, queue.now + durationMs);
    this.#held = held;
    queue.after(durationMs, () => {
      if (this.#held === held && queue.now >= this.#frozenUntil) this.thaw();
    });
  }

  /** Like `freeze`, but the node's clock pauses while the wall clock keeps running, as in a closed laptop. */
  sleep(durationMs: Millis): void {
    if (this.#node === undefined) return;
    this.#emit(`the clock of ${this.#options.name} stands still`);
    this.#asleepSince ??= this.#world.queue.now;
    this.freeze(durationMs);
  }

  /** Sets the rate of both the monotonic clock and the wall clock. The rate must be a multiple of 1/128. */
  setClockRate(rate: number): void {
    const { now } = this.#world.queue;
    this.#emit(`the clocks of ${this.#options.name} run at ${rate}`);
    this.#clockOrigin += now * (this.#clockRate - rate);
    this.wallSkewMs += Math.floor(now * this.#wallRate) - Math.floor(now * rate);
    this.#clockRate = this.#wallRate = rate;
    // As after a freeze, the node's replies may be late.
    this.#thawedAt = now;
    if (this.#node !== undefined) this.#arm(this.#node);
  }

  thaw(): void {
    const held = this.#held;
    if (held === undefined) return;
    this.#emit(`thaw ${this.#options.name}`);
    this.#held = undefined;
    this.#thawedAt = this.#world.queue.now;
    if (this.#asleepSince !== undefined) {
      this.#clockOrigin -= (this.#thawedAt - this.#asleepSince) * this.#clockRate;
      this.#asleepSince = undefined;
    }
    // What has piled up during hours of sleep is finite, so it is no sign of a livelock.
    this.#stepsThen = (this.#steppedAt === this.#thawedAt ? this.#stepsThen : 0) - held.length;
    this.#steppedAt = this.#thawedAt;
    for (const happening of held) this.#take(happening);
  }

  /**
   * Moves the tab to the background, where timers fire only at whole multiples of `throttleMs`, or back to the
   * foreground.
   */
  setVisibility(hidden: boolean, throttleMs: Millis = 1): void {
    if (hidden) this.#emit(`hide ${this.#options.name}, timers every ${throttleMs} ms`);
    this.#throttleMs = hidden ? throttleMs : 1;
    // Wake-ups that were delayed by throttling are due immediately.
    this.#armedAt = undefined;
    this.receive({ kind: "visibility", hidden });
    if (this.#node !== undefined) this.#arm(this.#node);
  }

  /**
   * Ends every fault of this computer: afterwards it is running and awake at normal speed, and its disk is open and has
   * free space. A wiped host stays wiped.
   */
  recover(): void {
    const { network } = this.#world;
    network.slow(this.id, 1);
    network.moveAway(this.id, 0);
    network.makeGray(this.id, 0);
    if (this.isThrottled) this.setVisibility(false);
    this.storage.recover();
    this.storage.full = false;
    this.storage.closed = false;
    this.thaw();
    this.restart();
  }

  // Clients

  /**
   * Passes a client's request to the node. `answered` is called for each reply of this kind, and `ended` is called if
   * the node stops first or is not running.
   */
  ask<Kind extends Answer["kind"]>(
    question: Extract<Happening, { readonly request: RequestId }>,
    kind: Kind,
    answered: (answer: AnswerOf<Kind>) => void,
    ended?: () => void,
  ): RequestId {
    const { request } = question;
    if (this.#node !== undefined) {
      this.#clients.set(request, { kind, answered, ended });
      this.receive(question);
    } else if (ended !== undefined) this.#world.queue.after(0, ended);
    return request;
  }

  /** Cancels a request, so that its client receives no reply. */
  abandon(request: RequestId): void {
    if (this.#clients.delete(request)) this.receive({ kind: "client-abandoned", request });
  }

  /** Passes a reply to its client after the current step. */
  #answer(request: RequestId, answer: Answer): void {
    const client = this.#clients.get(request);
    if (client?.kind !== answer.kind) return;
    const goesOn = answer.kind === "followed" || (answer.kind === "gathered" && answer.what.outcome === "page");
    if (!goesOn) this.#clients.delete(request);
    this.#world.queue.after(0, () => client.answered(answer));
  }

  // Events and effects

  /** Gives the node an event: now, or when it thaws. */
  receive(happening: Happening): void {
    if (this.#node === undefined) return;
    if (this.#held !== undefined) this.#held.push(happening);
    // Steps are never re-entered: an event caused by a step is delivered after that step.
    else if (this.#world.isStepping) this.#world.queue.after(0, () => this.receive(happening));
    else this.#take(happening);
  }

  /** As in the driver, an event that cannot wait ends the current batch and becomes its last event. */
  #take(happening: Happening): void {
    const { options, queue } = this.#world;
    const { kind } = happening;
    const batch = this.#batch;
    const mayWait = kind === "message-received" || kind === "stored" || kind === "loaded";
    if (this.#backlog !== undefined) this.#backlog.push(happening);
    else if (!mayWait || options.batchMs === undefined || this.#node?.stepAll === undefined) this.#step(happening);
    else if (batch.push(happening) === 1)
      queue.after(options.batchMs, () => {
        if (this.#batch === batch && batch.length > 0) this.#step(batch.pop()!);
      });
  }

  #step(happening: Happening): void {
    const node = this.#node;
    if (node === undefined) return;
    const world = this.#world;
    const { name } = this.#options;
    const { now } = world.queue;
    if (this.#steppedAt !== now) {
      this.#steppedAt = now;
      this.#stepsThen = 0;
    }
    if (++this.#stepsThen > STEPS_PER_MOMENT_MAX)
      throw new SimulationError(
        `${name} is in a livelock: it took ${STEPS_PER_MOMENT_MAX} steps without time advancing`,
      );
    world.steps++;
    this.#inspected = undefined;
    // Object spread is slow here, because events have many different shapes.
    const event = Object.assign({}, happening, { at: this.#clockOrigin + now * this.#clockRate }) as NodeEvent;
    // After the start, only tables and access control read the wall clock.
    if (node.tables?.group !== undefined || world.usesAccess) Object.assign(event, { wall: this.wallMs });
    let effects: readonly Effect[];
    const earlier = this.#batch.splice(0);
    const ends = [0];
    try {
      effects =
        earlier.length === 0 ? node.step(event) : node.stepAll!([...earlier, event], event.at, false, ends, event.wall);
    } catch (error) {
      const text = error instanceof Error ? (error.stack ?? error.message) : String(error);
      throw new SimulationError(`${name} threw an exception in step() on ${event.kind}: ${text}`);
    }
    const { observer } = world.options;
    if (earlier.length > 0) observer?.batched?.(earlier.length + 1);
    earlier.forEach((each, i) =>
      observer?.stepped?.(this.id, { ...each, at: event.at }, effects.slice(ends[i], ends[i + 1])),
    );
    observer?.stepped?.(this.id, event, earlier.length === 0 ? effects : effects.slice(ends[earlier.length]));
    world.isStepping = true;
    for (const effect of effects) this.#perform(effect);
    world.isStepping = false;
    this.#arm(node);
    const { cpuMs } = world.options;
    if (cpuMs !== undefined)
      this.#stayBusy([...earlier, happening, ...effects].reduce((sum, each) => sum + cpuMs(each), 0));
  }

  /** The events that arrive in the meantime share the next step. */
  #stayBusy(durationMs: Millis): void {
    const backlog: Happening[] = (this.#backlog = []);
    this.#world.queue.after(durationMs, () => {
      if (this.#backlog !== backlog) return;
      this.#backlog = undefined;
      if (this.#held !== undefined) this.#held.unshift(...backlog);
      else if (this.#batch.push(...backlog) > 0) this.#step(this.#batch.pop()!);
    });
  }

  #perform(effect: Effect): void {
    const { id, storage } = this;
    const { network, queue } = this.#world;
    switch (effect.kind) {
      case "send":
        return network.send(id, effect.to, effect.epoch, effect.lane, effect.message);
      case "connect":
        return network.connect(id, effect.peer);
      case "disconnect":
        return network.disconnect(id, effect.peer);
      case "load":
        return storage.load(effect.ticket, effect.reads);
      case "store":
        return storage.commit(effect.ticket, effect.writes, effect.durability);
      case "scan":
        return storage.scan(effect.ticket, effect);
      case "list-keys":
        return storage.listKeys(effect.ticket, effect.range);
      case "load-table":
        return storage.loadTable(effect.ticket, effect.keys);
      case "load-leaves":
        return storage.loadLeaves(effect.ticket);
      case "answer":
        return this.#answer(effect.request, effect.what);
      case "departed":
        return queue.after(0, () => this.#depart(effect.standing));
      case "channel-heard":
      case "note":
        return;
      default:
        unreachable(effect);
    }
  }

  /**
   * Schedules the node's next wake-up. At most one is pending, unless the node requests an earlier time. If the timer
   * fires before the node's own clock has reached the requested time, it is rescheduled without waking the node.
   */
  #arm(node: SimulatedNode): void {
    const { options, prng, queue } = this.#world;
    const local = node.wakeAt();
    if (local === undefined) return;
    // Round up to sixteenths, which are exact in binary, so that a rounding error cannot wake the node early.
    let due = Math.max(queue.now, Math.ceil(((local - this.#clockOrigin) / this.#clockRate) * 16) / 16);
    if (due * this.#clockRate < local - this.#clockOrigin) due += 1 / 16;
    if (this.#throttleMs > 1) due = Math.ceil(due / this.#throttleMs) * this.#throttleMs;
    if (this.#armedAt !== undefined && this.#armedAt <= due) return;
    this.#armedAt = due;
    const lateness = options.timerLatenessMs ?? 0;
    const late = lateness > 0 ? prng.below(lateness * 4) / 4 : 0;
    queue.push(due + late, () => {
      if (this.#node !== node || this.#armedAt !== due) return;
      this.#armedAt = undefined;
      const wanted = node.wakeAt();
      if (wanted === undefined) return;
      if (wanted - this.#clockOrigin > queue.now * this.#clockRate) this.#arm(node);
      else this.receive({ kind: "wake" });
    });
  }

  #emit(what: string): void {
    this.#world.options.observer?.told?.(what);
  }
}
