/**
 * Fault injection for one store. Wraps its transport, disk, clock and event input, and tracks which faults are active.
 * With no active fault, each wrapper passes everything through unchanged. `FaultControls` documents each fault.
 */

import type { FaultControls, FaultName, MessageFault } from "../api.ts";
import { plainCopy } from "../../base/plain-copy.ts";
import { TabringError } from "../../base/errors.ts";
import type { Millis, NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import type { Message } from "../../core/dynamo/protocol/message.ts";
import { FLAG, OBJECT, TEXT, TEXTS, oneOf, parseArgument, warnIgnored } from "../../host/driver/arguments.ts";
import { FaultyStorage } from "../../host/driver/faulty-storage.ts";
import { CAUGHT_MAX, FaultyTransport } from "../../host/driver/faulty-transport.ts";
import type { FreezableInput } from "../../host/driver/freezable-input.ts";
import type { Clock } from "../../host/driver/ports.ts";
import type { Codec } from "../../host/wire/message-encoding.ts";
import type { StoreParts, StoreTransport } from "./parts.ts";

const LATENCY_MS_MAX: Millis = 60_000;
const DAY_MS: Millis = 24 * 3_600_000;
const HOW = oneOf("drop", "delay", "duplicate");
const UNCHANGED = "The faults have not changed.";

/** A numeric argument of a fault is out of range. Nothing was changed. */
export class InvalidFaultError extends TabringError {
  constructor(what: string, given: unknown, min: number, max: number) {
    super(
      "invalid-fault",
      `The ${what} is ${String(given)}, but must be a whole number from ${min} to ${max}. The faults have not changed.`,
    );
  }
}

export class StoreFaults implements FaultControls {
  /** The wrapped ports that the node runs on. */
  readonly transport: FaultyTransport;
  readonly storage: FaultyStorage;
  readonly clock: Clock;
  readonly #links: StoreTransport;
  readonly #keeper: StoreParts["cutKeeper"];
  readonly #input: FreezableInput;
  readonly #changed: () => void;
  #serverCut = false;
  #skewMs: Millis = 0;
  #stopThawing: () => void = () => undefined;
  #cut: "all" | "none" | readonly NodeId[] = "none";

  /** `changed` is called after every change, and `caught` when a `catchNext` fault is applied to a message. */
  constructor(
    parts: StoreParts,
    input: FreezableInput,
    decode: Codec["decodeMessage"],
    changed: () => void,
    caught: (fault: MessageFault, message: Message) => void,
  ) {
    const { clock } = parts;
    this.#links = parts.transport;
    this.#keeper = parts.cutKeeper;
    this.transport = new FaultyTransport(parts.transport, parts.random, clock, decode, (fault, message) => {
      caught(fault, message);
      changed();
    });
    this.storage = new FaultyStorage(parts.storage);
    this.clock = {
      now: () => clock.now(),
      nextTask: async () => clock.nextTask?.(),
      wall: () => clock.wall() + this.#skewMs,
      get jump() {
        return clock.jump;
      },
      after: (delayMs, callback) => clock.after(delayMs, callback),
    };
    this.#input = input;
    this.#changed = changed;
  }

  get losesMessages(): boolean {
    return this.#cut !== "none" || this.#serverCut || this.transport.muted.length + this.transport.perMilleLost > 0;
  }

  cutOff(): void {
    this.#setCut("all");
  }

  cut(nodes: readonly NodeId[]): void {
    this.#setCut(parseArgument("The argument of cut", nodes, TEXTS, UNCHANGED));
  }

  cutServer(cut: boolean): void {
    this.#serverCut = parseArgument("The argument of cutServer", cut, FLAG, UNCHANGED);
    this.#links.setServerCut(cut);
    this.#changed();
  }

  mute(towards: readonly NodeId[]): void {
    this.transport.muted = parseArgument("The argument of mute", towards, TEXTS, UNCHANGED);
    this.#changed();
  }

  lose(perMille: number): void {
    this.transport.perMilleLost = assertInRange("loss per thousand", perMille, 0, 1_000);
    this.#changed();
  }

  addLatency(byMs: Millis): void {
    this.transport.latencyMs = assertInRange("added latency", byMs, 0, LATENCY_MS_MAX);
    this.#changed();
  }

  catchNext(fault: MessageFault): void {
    const { to, kind, how, byMs, ...others } = parseArgument<MessageFault>(
      "The argument of catchNext",
      fault,
      OBJECT,
      UNCHANGED,
    );
    for (const option of Object.keys(others)) warnIgnored("catchNext", option);
    parseArgument("The `to` of catchNext", to, TEXT, UNCHANGED);
    parseArgument("The `kind` of catchNext", kind, TEXT, UNCHANGED);
    parseArgument("The `how` of catchNext", how, HOW, UNCHANGED);
    const { toCatch } = this.transport;
    assertInRange("number of pending message faults", toCatch.length + 1, 1, CAUGHT_MAX);
    assertInRange("delay", byMs, 0, LATENCY_MS_MAX);
    this.transport.toCatch = [...toCatch, { to, kind, how, byMs }];
    this.#changed();
  }

  freeze(forMs?: Millis): void {
    const thawAfter = forMs === undefined ? undefined : assertInRange("freeze duration", forMs, 1, DAY_MS);
    this.#stopThawing();
    this.#stopThawing = thawAfter === undefined ? () => undefined : this.clock.after(thawAfter, () => this.thaw());
    this.#input.freeze();
    this.#changed();
  }

  thaw(): void {
    this.#stopThawing();
    this.#input.thaw();
    this.#changed();
  }

  fillDisk(full: boolean): void {
    this.storage.isFull = parseArgument("The argument of fillDisk", full, FLAG, UNCHANGED);
    this.#changed();
  }

  skewClock(byMs: Millis): void {
    this.#skewMs = assertInRange("clock skew", byMs, -DAY_MS, DAY_MS);
    this.#changed();
  }

  heal(): void {
    this.transport.muted = [];
    this.transport.toCatch = [];
    this.#setCut("none");
  }

  endAll(): void {
    this.transport.perMilleLost = 0;
    this.transport.latencyMs = 0;
    this.storage.isFull = false;
    this.#skewMs = 0;
    this.heal();
    this.cutServer(false);
    this.thaw();
  }

  get on(): readonly FaultName[] {
    const isOn: Readonly<Record<FaultName, boolean>> = {
      cut: this.#cut === "all" || (this.#cut !== "none" && this.#cut.length > 0),
      server: this.serverCut,
      muted: this.muted.length > 0,
      loss: this.perMilleLost > 0,
      latency: this.addedLatencyMs > 0,
      message: this.toCatch.length > 0,
      frozen: this.frozen,
      "disk-full": this.diskFull,
      clock: this.clockSkewMs !== 0,
    };
    return (Object.keys(isOn) as FaultName[]).filter((name) => isOn[name]);
  }

  get current(): "all" | "none" | readonly NodeId[] {
    return plainCopy(this.#cut);
  }

  get serverCut(): boolean {
    return this.#serverCut;
  }

  get muted(): readonly NodeId[] {
    return [...this.transport.muted];
  }

  get perMilleLost(): number {
    return this.transport.perMilleLost;
  }

  get addedLatencyMs(): Millis {
    return this.transport.latencyMs;
  }

  get toCatch(): readonly MessageFault[] {
    return plainCopy(this.transport.toCatch);
  }

  get frozen(): boolean {
    return this.#input.isFrozen;
  }

  get diskFull(): boolean {
    return this.storage.isFull;
  }

  get clockSkewMs(): Millis {
    return this.#skewMs;
  }

  #setCut(cut: "all" | "none" | readonly NodeId[]): void {
    this.applyCut(cut);
    this.#keeper?.onCut(cut);
  }

  /** Sets the partition for a `CutKeeper`. Unlike `heal`, it ends no other fault. */
  applyCut(cut: "all" | "none" | readonly NodeId[]): void {
    this.#cut = cut;
    this.#links.setCut(cut);
    this.#changed();
  }
}

function assertInRange(what: string, given: number, min: number, max: number): number {
  if (!Number.isInteger(given) || given < min || given > max) throw new InvalidFaultError(what, given, min, max);
  return given;
}
