/**
 * Makes the moves of a random history, in rounds. A round picks a node, changes the network around it, gives it an
 * input, lets the nodes work for a while, and may end with a fault. It looks at who acts, but never into a message.
 */

import type { Prng } from "../../../../src/base/prng.ts";
import { type Habits, type Option, habitsOf } from "./habits.ts";
import { type Packet, moveOn } from "./network.ts";
import { type Move, isAllowed, linksAround, requestId } from "./plan.ts";
import type { FaultKind } from "./problem.ts";
import type { Simulation } from "./simulation.ts";

/** "crowded" has as many requests as the exercise allows, and in "slow" a fault lasts for minutes or days. */
export type Walk = "mixed" | "crowded" | "slow";

/** More would let a node that serves one request at a time miss its deadline. */
const OVERLAP_MAX = 4;
const ROUND_STEPS_MAX = 80;
const STEPS_MAX = { mixed: 500, crowded: 2_500, slow: 2_500 };

export class RandomWalk {
  readonly #simulation: Simulation;
  readonly #random: Prng;
  readonly #faults: readonly FaultKind[];
  readonly #habits: Habits;
  readonly #home: string;
  readonly #firstId: number;
  /** Chooses among the exercise's requests. */
  #taste: () => number;
  #focus: string;

  constructor(simulation: Simulation, random: Prng, faults: readonly FaultKind[]) {
    [this.#simulation, this.#random, this.#faults] = [simulation, random, faults];
    this.#habits = habitsOf(random);
    this.#focus = this.#home = this.#anyNode();
    this.#firstId = random.below(8_000);
    // Half of the histories use only a few neighbouring requests, so that these meet and repeat.
    const [first, count] = [random.below(1_000), this.#pick(3, 4, 840, 840)];
    this.#taste = () => first + random.below(count);
  }

  run(walk: Walk, rounds: number): void {
    const { cluster, clients, problem } = this.#simulation;
    const goesOn = () => !this.#simulation.hasFailed && cluster.steps < STEPS_MAX[walk];
    const play = (count: number) => {
      for (let left = count; left > 0 && goesOn(); left--) this.#round();
    };
    if (this.#random.chance(0.5)) this.#simulation.wait(1_000, 4 * cluster.names.length);
    play(rounds);
    if (walk === "mixed") return void (this.#random.chance(0.3) && this.#end("destroy"));
    if (walk === "slow") this.#linger();
    else {
      const [taste, until] = [this.#taste, this.#pick("quiet", "quiet", "result")];
      if (this.#random.chance(0.7)) this.#taste = () => 0;
      if (this.#random.chance(0.5)) this.#shapeNetwork("healthy");
      for (
        let left = problem.requestsMax / this.#pick(1.1, 2, 4) - clients.operations.length;
        left > 0 && goesOn();
        left--
      ) {
        this.#request(this.#nextFocus());
        this.#work(until, 0);
        if (cluster.network.flying.length + clients.calls.length > 0) this.#simulation.wait(10, ROUND_STEPS_MAX);
      }
      this.#taste = taste;
    }
    for (const { id, node } of clients.operations.slice(0, 3))
      if (this.#random.chance(0.5)) this.#try({ kind: "retry", id, node: this.#pick(node, this.#anyNode()) });
    for (let left = this.#pick(0, 1, 3, 6); left > 0; left--) this.#round();
  }

  #linger(): void {
    const simulation = this.#simulation;
    if (this.#random.chance(0.5)) {
      // Every node must show whether it can answer in this network.
      this.#shapeNetwork(this.#pick("same", "pair", "majority", "alone"));
      this.#give("all nodes");
      const { clients, problem } = simulation;
      if (clients.owed().length > 0)
        simulation.wait(problem.timeoutMs + 1, STEPS_MAX.slow, () => clients.owed().length === 0);
    } else if (this.#random.chance(0.6)) {
      this.#try({ kind: "jump", ms: this.#pick(100_000, 7_200_000, 400 * 86_400_000) });
      simulation.wait(this.#pick(300, 1_200), 200);
    } else
      simulation.wait(this.#pick(700, 950, 1_100, 5_100, 7_000, this.#random.between(20_000, 200_000)), STEPS_MAX.slow);
    if (this.#random.chance(0.5)) for (const node of simulation.cluster.names) this.#request(node);
  }

  #round(): void {
    const habits = this.#habits;
    for (const node of this.#simulation.cluster.names)
      if (this.#random.chance(0.4)) this.#try({ kind: "restart", node });
    this.#nextFocus();
    this.#shapeNetwork(habits.network());
    const [rate, { cluster }] = [habits.rate(), this.#simulation];
    const { steps } = cluster;
    if (this.#random.chance(rate) && habits.mishap() === "tear") this.#tear(this.#focus);
    const old = cluster.network.held.filter(({ to }) => to === this.#focus).slice(-12);
    this.#give(habits.input());
    // An old message does most harm when its receiver has just asked for a new one.
    if (this.#random.chance(0.5)) for (const packet of old) this.#try(moveOn("deliver", packet));
    const until = habits.until();
    if (until !== "write" || cluster.node(this.#focus).wroteIn <= steps || this.#random.chance(0.6))
      this.#work(until, rate);
    this.#end(habits.ending());
  }

  #nextFocus(): string {
    const { speaker, cluster } = this.#simulation;
    const [any, latest, laggard] = [this.#anyNode(), cluster.latest.node, this.#byAge()[0]!];
    const node = { any, same: this.#focus, home: this.#home, speaker, latest, laggard }[this.#habits.focus()];
    return (this.#focus = this.#random.chance(0.07) ? any : node);
  }

  #byAge(): string[] {
    const nodes = this.#random.shuffled(this.#simulation.cluster.nodes);
    return nodes.sort((a, b) => a.wroteIn - b.wroteIn).map(({ name }) => name);
  }

  #shapeNetwork(shape: Option<"network">): void {
    if (shape === "same") return;
    const { names } = this.#simulation.cluster;
    const others = shape === "laggards" ? this.#byAge() : this.#random.shuffled(names);
    const order = [this.#focus, ...others.filter((node) => node !== this.#focus)];
    const around = (size: number) => linksAround(order.slice(0, size), names);
    const sizes: Record<string, number> = {
      alone: 1,
      pair: 2,
      laggards: (names.length >> 1) + 1,
      majority: (names.length >> 1) + 1,
      "other alone": names.length - 1,
    };
    const some = () =>
      names.flatMap((node, i) => linksAround([node], names.slice(i))).filter(() => this.#random.chance(0.4));
    this.#try({ kind: "cut", links: shape === "links" ? some() : around(sizes[shape] ?? 0) });
    this.#try({
      kind: "mute",
      links: shape === "mute" ? around(1) : shape === "deaf" ? linksAround(order.slice(1), names) : [],
    });
  }

  #give(input: Option<"input">): void {
    const { cluster, clients } = this.#simulation;
    const node = this.#focus;
    if (input === "none" && cluster.network.flying.length > 0) return;
    if (input === "timers") this.#try({ kind: "timer", node: this.#anyNode() });
    if ((input === "timer" || input === "timers") && this.#try({ kind: "timer", node }) && this.#random.chance(0.7))
      return;
    const old = input === "retry" ? this.#random.pick(clients.operations) : undefined;
    if (old && [node, old.node].some((each) => this.#try({ kind: "retry", id: old.id, node: each }))) return;
    if (!this.#request(node)) this.#try({ kind: "timer", node });
    if (input === "twice") this.#request(node);
    if (input === "two nodes") this.#request(this.#anyNode());
    if (input === "all nodes") for (const other of cluster.names) if (other !== node) this.#request(other);
  }

  #request(wanted: string): boolean {
    const { clients, problem } = this.#simulation;
    const node = problem.entries?.includes(wanted) === false ? this.#pick(...problem.entries) : wanted;
    const index = clients.operations.length;
    if (index >= problem.requestsMax || clients.waitingAt(node) >= OVERLAP_MAX) return false;
    const bodies = problem.requests(index);
    return this.#try({
      kind: "request",
      node,
      id: requestId(this.#firstId + index),
      body: bodies[this.#taste() % bodies.length]!,
    });
  }

  #work(until: Option<"until">, mishapRate: number): void {
    const simulation = this.#simulation;
    const { cluster } = simulation;
    if (until === "now") return;
    if (until === "later") return simulation.wait(this.#pick(30, 150, 400, 700, 700, 1_100), 2 * ROUND_STEPS_MAX);
    if (until === "reaction") {
      // Waits for another node to act on its own, and then for a few steps of what follows.
      simulation.wait(
        1_500,
        3 * ROUND_STEPS_MAX,
        () => simulation.speaker !== this.#focus && cluster.node(cluster.latest.node).wroteIn === cluster.steps,
      );
      const results = simulation.clients.reports.length;
      return simulation.wait(
        this.#pick(20, 20, 40, 100, 200),
        ROUND_STEPS_MAX,
        () => simulation.clients.reports.length > results,
      );
    }
    const order = this.#habits.order();
    const slow = order === "slow focus" ? this.#home : this.#anyNode();
    let hits = this.#pick(1, 1, 2);
    for (
      let left = until === "steps" ? this.#random.between(1, 3 * cluster.names.length) : ROUND_STEPS_MAX;
      left > 0;
      left--
    ) {
      const ready = cluster.network.flying.filter(({ from, to }) =>
        order === "slow node" ? from !== slow && to !== slow : !order.startsWith("slow") || to !== slow,
      );
      const packet = order === "random" ? this.#random.pick(ready) : ready.at(order === "newest" ? -1 : 0);
      if (packet === undefined || simulation.hasFailed) return;
      if (this.#random.chance(mishapRate) && this.#strike(packet) && !cluster.network.flying.includes(packet)) continue;
      if (!this.#try(moveOn("deliver", packet))) simulation.wait(10, 1);
      const { node, deeds } = cluster.latest;
      if (this.#random.chance(0.8) && node === packet.to) this.#try({ kind: "restart", node });
      const isResult = until === "result" && deeds.some(({ kind }) => kind === "reply" || kind === "report");
      if ((isResult || (until === "write" && cluster.node(node).wroteIn === cluster.steps)) && --hits === 0) return;
    }
  }

  #strike(packet: Packet): boolean {
    const { network, latest } = this.#simulation.cluster;
    const mishap = this.#habits.mishap();
    switch (mishap) {
      case "echo":
        return this.#try(moveOn("duplicate", packet)) && this.#try(moveOn("deliver", network.held.at(-1)!));
      case "release":
        return network.held.length > 0
          ? this.#try(moveOn("deliver", this.#pick(...network.held)))
          : this.#try(moveOn("hold", packet));
      case "crash":
        return this.#reboot(latest.node);
      case "tear":
        return this.#tear(packet.to);
      case "timer":
        return this.#try({ kind: "timer", node: this.#anyNode() });
      case "request":
        return this.#request(this.#anyNode());
      case "drop":
      case "hold":
      case "duplicate":
        return this.#try(moveOn(mishap, packet));
    }
  }

  #end(ending: Option<"ending">): void {
    const { network, latest, names } = this.#simulation.cluster;
    if (ending === "release" || this.#random.chance(0.15))
      for (const packet of network.held.slice(-20)) if (this.#random.chance(0.5)) this.#try(moveOn("deliver", packet));
    if (ending === "drop" || ending === "hold")
      for (const packet of network.flying.slice(0, 20)) this.#try(moveOn(ending, packet));
    if (ending === "crash" || ending === "crash latest") this.#reboot(ending === "crash" ? this.#focus : latest.node);
    if (ending === "crash all") for (const node of names) this.#reboot(node);
    if (ending === "stop") this.#try({ kind: "crash", node: this.#focus });
    if (ending === "destroy") this.#try({ kind: "destroy", node: this.#pick(this.#focus, latest.node) });
    if (ending === "jump") this.#try({ kind: "jump", ms: this.#pick(5, 200, 3_000, 100_000) });
  }

  #reboot(node: string): boolean {
    return this.#try({ kind: "crash", node }) && this.#try({ kind: "restart", node });
  }

  #tear(node: string): boolean {
    return this.#try({ kind: "tear", node, after: this.#pick("promise", "promise", 1, this.#random.between(1, 6)) });
  }

  #try(move: Move): boolean {
    return isAllowed(move.kind, this.#faults) && this.#simulation.apply(move);
  }

  #anyNode(): string {
    return this.#random.pick(this.#simulation.cluster.names)!;
  }

  #pick<const Items extends readonly unknown[]>(...items: Items): Items[number] {
    return this.#random.pick(items);
  }
}
