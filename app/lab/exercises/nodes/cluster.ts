/** The student's nodes and the network between them, for one history. */

import { Prng } from "../../../../src/base/prng.ts";
import { SolutionError } from "../sandbox/source.ts";
import type { Adversary } from "./adversary.ts";
import { Agenda } from "./agenda.ts";
import type { Effect, Machine, TimerName } from "./api.ts";
import { type Fault, type Plan, derive, isOutage } from "./plan.ts";
import { type Body, DELAY_MS, type Outage } from "./problem.ts";
import type { Cause, Recorder } from "./recorder.ts";

const EPOCH_MS = 1_700_000_000_000;
const HISTORY_WORK_MAX = 100_000;
/** The limits on floods grow with the number of requests, up to this number. */
const LOAD_MAX = 64;

interface Node {
  readonly machine: Machine;
  readonly offsetMs: number;
  isUp: boolean;
  starts: number;
  /** A timer fires only if its token is still here. */
  readonly timers: Map<TimerName, object>;
  second: { readonly index: number; steps: number };
}

/** How the cluster reaches the rest of the history. */
export interface Surroundings {
  onReply(node: string, id: string, result: unknown, stepId: number): void;
  onCrash(node: string): void;
  onSend(from: string, to: string): void;
  fail(promise: string, says: string): void;
}

export class Cluster {
  readonly agenda = new Agenda();
  /** The faults that have happened. */
  readonly faults: Fault[] = [];
  readonly outages: Outage[] = [];
  readonly disturbedAtMs: number[] = [];
  /** When the faults that have begun will be over, apart from crashes without a restart. */
  calmAtMs = 0;
  /** The same, including the outages that are still to begin. */
  plannedCalmAtMs = 0;
  /** The calls into and out of the student's code, which take nearly all of the time. */
  work = 0;
  steps = 0;
  /** A node that is cut off for a final request. */
  alone: string | undefined;
  adversary: Adversary;
  readonly #nodes = new Map<string, Node>();
  readonly #cuts = new Set<Extract<Outage, { kind: "cut" }>>();
  readonly #plan: Plan<Body>;
  readonly #around: Surroundings;
  readonly #recorder: Recorder | undefined;
  #burst = { index: 0, messages: 0 };

  constructor(
    machines: readonly Machine[],
    plan: Plan<Body>,
    adversary: Adversary,
    around: Surroundings,
    recorder: Recorder | undefined,
  ) {
    [this.#plan, this.adversary, this.#around, this.#recorder] = [plan, adversary, around, recorder];
    for (const machine of machines) {
      machine.disk.clear();
      machine.requests.clear();
      const offsetMs = derive(plan.seed, `${machine.name} clock`) % (plan.skewMsMax + 1);
      const node = { machine, offsetMs, isUp: false, starts: 0, timers: new Map(), second: { index: 0, steps: 0 } };
      this.#nodes.set(machine.name, node);
      this.agenda.at(0, () => this.#start(node), "recovery");
    }
    for (const fault of plan.faults) if (isOutage(fault)) this.#schedule(fault);
  }

  isUp(name: string): boolean {
    return this.#nodes.get(name)!.isUp;
  }

  machineOf(name: string): Machine {
    return this.#nodes.get(name)!.machine;
  }

  request(name: string, id: number, request: object, cause: Cause): void {
    const node = this.#nodes.get(name)!;
    this.#step(node, id, cause, () => node.machine.solution.run("onRequest", [request]));
  }

  /** Notes a fault whose consequences last for `forMs`. */
  disturb(fault: Fault, forMs: number): void {
    this.faults.push(fault);
    if (fault.kind === "message" || fault.kind === "lost reply") this.disturbedAtMs.push(this.agenda.nowMs);
    if (forMs !== Infinity) this.calmAtMs = Math.max(this.calmAtMs, this.agenda.nowMs + forMs);
    this.plannedCalmAtMs = Math.max(this.plannedCalmAtMs, this.calmAtMs);
  }

  #start(node: Node): void {
    const { solution, name } = node.machine;
    const cause = { kind: node.starts === 0 ? "start" : "restart", offsetMs: node.offsetMs } as const;
    node.isUp = true;
    this.#step(node, derive(node.starts++, `${name} starts`), cause, () => {
      solution.start(["onRequest"]);
      if (solution.has("onStart")) solution.run("onStart", []);
    });
  }

  #step(node: Node, id: number, cause: Cause, handle: () => void): void {
    const { machine } = node;
    const { nowMs } = this.agenda;
    // Each step has its own random numbers, so that removing one step does not change those of the others.
    let random: Prng | undefined;
    machine.solution.world = {
      random: () => (random ??= Prng.fromNumber(derive(id, String(this.#plan.seed)))).uint32() / 2 ** 32,
      now: () => EPOCH_MS + node.offsetMs + nowMs,
    };
    machine.solution.printed = [];
    machine.effects = [];
    machine.reads = 0;
    this.steps++;
    try {
      handle();
    } catch (error) {
      // An endless loop or a lack of memory is too slow to repeat while shrinking, and needs no history.
      const thrown =
        error instanceof SolutionError ? /^(?:(\w+)\(.*?\)|Your code) threw (.*)$/s.exec(error.message) : null;
      if (thrown === null || (cause.kind === "start" && this.steps === 1)) throw error;
      this.work += 1 + machine.effects.length + machine.reads;
      this.#recorder?.step(nowMs, machine, cause);
      const promise = `no error ${/\(line \d+\)/.exec(thrown[2]!)?.[0] ?? ""}`;
      return this.#around.fail(promise, `At ${machine.name}, ${thrown[1] ?? "your code"} threw ${thrown[2]!}`);
    }
    this.work += 1 + machine.effects.length + machine.reads;
    if (this.work > HISTORY_WORK_MAX) throw tooBusy();
    const fault = this.adversary.strike(id, machine.name, machine.effects, nowMs);
    const undone = fault?.kind === "torn" ? machine.effects[fault.effects] : undefined;
    if (fault?.kind === "torn") machine.tear(fault.effects);
    this.#recorder?.step(nowMs, machine, cause, undone);
    const sent = new Map<string, number>();
    for (const effect of machine.effects) this.#apply(node, id, effect, sent);
    if (fault?.kind === "torn") {
      this.disturb(fault, fault.forMs);
      this.#crash({ kind: "crash", node: machine.name, atMs: nowMs, forMs: fault.forMs }, undone);
    } else if (fault !== undefined && isOutage(fault)) this.#schedule(fault);
    this.#limitSteps(node);
  }

  #apply(node: Node, stepId: number, effect: Effect, sent: Map<string, number>): void {
    const { name, solution } = node.machine;
    if (effect.kind === "reply") this.#around.onReply(name, effect.id, effect.result, stepId);
    if (effect.kind === "send") {
      const nth = sent.get(effect.to) ?? 0;
      sent.set(effect.to, nth + 1);
      this.#send(name, effect.to, effect.message, derive(stepId, `${effect.to}${nth}`));
    }
    if (effect.kind !== "timer") return;
    if (effect.ms === undefined) return void node.timers.delete(effect.name);
    requireHandler(node.machine, "onTimer", "sets a timer");
    node.timers.set(effect.name, effect);
    this.agenda.at(this.agenda.nowMs + effect.ms, () => {
      if (node.timers.get(effect.name) !== effect) return;
      node.timers.delete(effect.name);
      const id = derive(stepId, `timer ${effect.name}`);
      this.#step(node, id, { kind: "timer", name: effect.name }, () => solution.run("onTimer", [effect.name]));
    });
  }

  #send(from: string, to: string, body: unknown, id: number): void {
    const { nowMs } = this.agenda;
    const node = this.#nodes.get(to)!;
    requireHandler(this.machineOf(from), "onMessage", "sends a message");
    const message = this.#recorder?.message(from, to, body);
    if (from !== to) this.#around.onSend(from, to);
    this.#limitMessages();
    if (this.#isCut(from, to)) return message?.end("cut");
    const delaysMs = from === to ? undefined : this.adversary.delaysOf(id, from, to, nowMs);
    if (delaysMs !== undefined && (delaysMs.length !== 1 || delaysMs[0] !== DELAY_MS)) {
      this.disturb({ kind: "message", id, delaysMs }, Math.max(1, ...delaysMs));
      message?.strike(delaysMs.length === 0);
    }
    for (const [copy, delayMs] of (delaysMs ?? [DELAY_MS]).entries())
      this.agenda.at(nowMs + delayMs, () => {
        if (!node.isUp) return message?.end("down");
        this.#step(node, copy === 0 ? id : derive(id, `copy ${copy}`), { kind: "message", message }, () =>
          node.machine.solution.run("onMessage", [from, body]),
        );
      });
  }

  #isCut(from: string, to: string): boolean {
    if (from === to) return false;
    if (this.alone === from || this.alone === to) return true;
    for (const { links } of this.#cuts) if (links.some((link) => link.includes(from) && link.includes(to))) return true;
    return false;
  }

  #schedule(outage: Outage): void {
    const endMs = outage.atMs + (outage.forMs === Infinity ? 0 : outage.forMs);
    this.plannedCalmAtMs = Math.max(this.plannedCalmAtMs, endMs);
    const begin = (): void => {
      if (outage.kind === "crash" && !this.isUp(outage.node)) return;
      this.disturb(outage, outage.forMs);
      if (outage.kind === "crash") return this.#crash(outage);
      this.outages.push(outage);
      this.#cuts.add(outage);
      this.#recorder?.links("cut", outage.atMs, outage.links);
      const heal = (): void => {
        this.#cuts.delete(outage);
        const healed = outage.links.filter(([a, b]) => !this.#isCut(a, b));
        if (healed.length > 0) this.#recorder?.links("heal", endMs, healed);
      };
      if (outage.forMs !== Infinity) this.agenda.at(endMs, heal, "recovery");
    };
    this.agenda.at(outage.atMs, begin, "outage");
  }

  #crash(outage: Extract<Outage, { kind: "crash" }>, undone?: Effect): void {
    const node = this.#nodes.get(outage.node)!;
    this.outages.push(outage);
    node.isUp = false;
    node.timers.clear();
    // After a restart, a node cannot know whether it has replied.
    for (const request of node.machine.requests.values()) request.repliesLeft = Infinity;
    this.#recorder?.crash(outage.atMs, node.machine, undone);
    if (outage.forMs !== Infinity) this.agenda.at(outage.atMs + outage.forMs, () => this.#start(node), "recovery");
    this.#around.onCrash(outage.node);
  }

  #limitSteps(node: Node): void {
    const index = Math.floor(this.agenda.nowMs / 1_000);
    if (node.second.index !== index) node.second = { index, steps: 0 };
    const limit = 700 + 200 * Math.min(LOAD_MAX, this.#plan.requests.length);
    if (++node.second.steps <= limit) return;
    const advice = "Use longer timers, and look for messages that answer each other without end.";
    this.#around.fail("no flood", `${node.machine.name} ran over ${limit} handlers within a second. ${advice}`);
  }

  #limitMessages(): void {
    const index = Math.floor(this.agenda.nowMs / DELAY_MS);
    if (this.#burst.index !== index) this.#burst = { index, messages: 0 };
    const limit = this.#nodes.size ** 2 * (10 + 4 * Math.min(LOAD_MAX, this.#plan.requests.length));
    if (++this.#burst.messages <= limit) return;
    const advice = "Look for messages that cause further messages without end.";
    this.#around.fail("no flood", `The nodes flooded the network with over ${limit} messages at once. ${advice}`);
  }
}

export function tooBusy(): SolutionError {
  return new SolutionError("The nodes are too busy to be checked. Use longer timers, or send fewer messages.");
}

function requireHandler({ solution }: Machine, name: string, deed: string): void {
  if (!solution.has(name)) throw new SolutionError(`The code ${deed}, but has no function named ${name}.`);
}
