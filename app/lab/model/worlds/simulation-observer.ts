/**
 * Observes a simulator for a world of the lab: records what its nodes receive, do, send and store. It never
 * influences the simulation.
 *
 * Create the simulator with this object's `observer`, then call `attach`; `begin` sets the time to 0 and
 * starts the trace.
 */

import { assert } from "../../../../src/base/assert.ts";
import { LatestMap } from "../../../../src/base/bounded-map.ts";
import type { Effect } from "../../../../src/core/protocol/effect.ts";
import type { NodeEvent } from "../../../../src/core/protocol/event.ts";
import type { Key, Millis, NodeId, RequestId } from "../../../../src/core/dynamo/protocol/identifiers.ts";
import type { ClientResult } from "../../../../src/core/dynamo/protocol/message.ts";
import type { Observer } from "../../../../src/sim/world/simulator-options.ts";
import type { Simulator } from "../../../../src/sim/world/simulator.ts";
import { listIn } from "./rings.ts";
import { isTraced, type Asked, Tracer, type UnderWay, askedIn } from "../trace/tracer.ts";
import { TraceRecorder } from "../trace/trace-recorder.ts";
import type { NodeState } from "./world.ts";

/** The maximum number of in-flight client requests to track. */
const REQUESTS_MAX = 10_000;

export class SimulationObserver {
  /** The nodes that keep extra copies. */
  readonly #whole = new Set<NodeId>();
  readonly observer: Observer = {
    stepped: (node, event, effects) => this.#stepped(node, event, effects),
    applied: (node, store, address, before, after) => {
      if (store === "history" || !this.recorder.isOn) return;
      const copying = this.#whole.has(node) ? this.#simulator?.viewOf(node) : undefined;
      this.#tracer.stored(node, store, address, before?.set, after?.set, copying);
    },
    ended: (node) => this.#ended(node),
    told: (what) => this.recordWorldEvent(what),
  };
  readonly recorder: TraceRecorder;
  readonly #findsRequests: boolean;
  readonly #nameOf = (node: NodeId): string => this.simulator.nameOf(node);
  readonly #tracer: Tracer;
  readonly #gone = new Set<NodeId>();
  /** Client requests in flight. */
  readonly #pendingRequests = new LatestMap<RequestId, UnderWay>(REQUESTS_MAX);
  #simulator: Simulator | undefined;
  #beganAt: Millis = 0;

  /**
   * Set `findsRequests` if client requests do not come from the lab; the observer then records each request when a node
   * receives it. Otherwise the world must call `recordRequest` before each request.
   */
  constructor(findsRequests: boolean) {
    this.#findsRequests = findsRequests;
    this.recorder = new TraceRecorder(() => this.now);
    this.#tracer = new Tracer(this.recorder, this.#nameOf);
  }

  /** Connects the observer to the simulator's network. Must be called before any message is sent. */
  attach(simulator: Simulator): void {
    this.#simulator = simulator;
    simulator.network.watch({
      sent: (flight, from, to, message, arrivesAt, copyOf, epoch) => {
        const at = arrivesAt - this.#beganAt;
        if (copyOf !== undefined) return this.recorder.doubled(flight, copyOf, at);
        const sending = { id: flight, from, to, arrivesAt: at, letter: { message, epoch } };
        this.#tracer.sent(sending, message, (key) => listIn(simulator.viewOf(from), key));
      },
      waits: (flight) => this.recorder.waits(flight),
      goesOn: (flight, arrivesAt) => this.recorder.goesOn(flight, arrivesAt - this.#beganAt),
      arrives: (flight, late) => this.recorder.arrived(flight, late),
      lost: (flight, reason) => this.recorder.lost(flight, reason, this.#nameOf),
    });
  }

  /** Starts the trace; the simulator's time `at` becomes 0. */
  begin(at: Millis): void {
    this.#beganAt = at;
    this.recorder.begin(at);
  }

  get simulator(): Simulator {
    assert(this.#simulator !== undefined, "the watch is attached");
    return this.#simulator;
  }

  get beganAt(): Millis {
    return this.#beganAt;
  }

  get now(): Millis {
    return this.simulator.now - this.#beganAt;
  }

  /** When the next event happens; undefined if there is none. */
  get nextAt(): Millis | undefined {
    const next = this.simulator.nextTime;
    return next === undefined ? undefined : next - this.#beganAt;
  }

  stateOf(node: NodeId): NodeState {
    return this.#gone.has(node) ? "gone" : this.simulator.stateOf(node);
  }

  // Recording

  recordWorldEvent(label: string): void {
    this.recorder.record(undefined, { label, key: undefined, request: undefined, event: { what: "world" } });
  }

  /** Records a client request. Call this before passing the request to the node, which may reply synchronously. */
  recordRequest(node: NodeId, request: RequestId, key: Key, asked: Asked, by = ""): void {
    const underWay = { node, request, key, by };
    this.#pendingRequests.set(request, underWay);
    this.#tracer.asked(underWay, asked);
  }

  /** Records the response to a request. Does nothing if a response has already been recorded. */
  #recordResponse(request: RequestId, result: ClientResult | undefined, why?: string): void {
    const asked = this.#pendingRequests.get(request);
    if (asked === undefined) return;
    this.#pendingRequests.delete(request);
    this.#tracer.answered(asked, result, why);
  }

  #ended(node: NodeId): void {
    for (const [request, asked] of this.#pendingRequests.entries())
      if (asked.node === node) this.#recordResponse(request, undefined);
    this.recorder.ended(node, this.#nameOf);
  }

  #stepped(node: NodeId, event: NodeEvent, effects: readonly Effect[]): void {
    if (this.#findsRequests && (event.kind === "client-get" || event.kind === "client-put"))
      this.recordRequest(node, event.request, event.key, askedIn(event));
    this.#tracer.threads.stepped(node, event, effects);
    if (event.kind === "client-abandoned") this.#recordResponse(event.request, undefined, "the caller waits no more");
    if (event.kind === "message-received") this.#tracer.received(node, event.from, event.message);
    for (const effect of effects) {
      if (effect.kind === "note" && effect.note.what === "copies")
        this.#whole[effect.note.isWhole ? "add" : "delete"](node);
      if (effect.kind === "departed") this.#gone.add(node);
      else if (effect.kind === "answer" && effect.what.kind === "reply")
        this.#recordResponse(effect.request, effect.what.result);
      else if (effect.kind === "note" && this.recorder.isOn && isTraced(effect.note))
        this.#tracer.noted(node, event, effect.note);
    }
  }
}
