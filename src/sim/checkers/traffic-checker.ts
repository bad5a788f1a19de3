/**
 * Checks that slow lines carry little more than they must, and that no link is given up while it is only slow.
 *
 * The cost model `traffic` follows from the clients' calls alone, and ignores faults and joins. A large value moves to
 * each of its N holders, and from R holders for each get, follower or export. The estimate is MULTIPLE times that.
 *
 * Tables have one account, because their messages do not show which item they carry. All other bytes must fit into
 * IDLE_BYTES_PER_SECOND for each link end, plus CALL_BYTES for each call.
 */

import type { Key, Millis, NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import type { Message } from "../../core/dynamo/protocol/message.ts";
import { partitionOf, positionOf } from "../../core/dynamo/ring/address.ts";
import type { SeedPlan } from "../seed-plan.ts";
import type { Simulator } from "../world/simulator.ts";
import type { Step } from "./end-to-end.ts";
import type { CostModels } from "./cost-models.ts";
import { InvariantViolation } from "./invariant.ts";

export const LARGE_BYTES_MIN = 16_384;
const MULTIPLE = 2;
const IDLE_BYTES_PER_SECOND = 1_000;
/** Meeting and joining cost about as much as this much idle time. */
const MEETING_MS: Millis = 10_000;
const CALL_BYTES = 8_192;
/** By then, the nodes have noticed that a fault is over. */
const AFTER_FAULTS_MS: Millis = 30_000;
const FLOWS_TOLD = 8;

/** Counts bytes by sender, receiver and kind of message. */
export class Account {
  #bytes = 0;
  readonly #flows = new Map<string, number>();
  readonly #costs: CostModels;
  readonly #what: string;

  constructor(costs: CostModels, what: string) {
    this.#costs = costs;
    this.#what = what;
  }

  /** Adds the bytes, and compares the new total with the estimate. */
  charge(flow: string, bytes: number, estimate: number): void {
    this.#bytes += bytes;
    this.#flows.set(flow, (this.#flows.get(flow) ?? 0) + bytes);
    this.#costs.expectAtMost("traffic", this.#bytes, estimate, () => {
      const flows = [...this.#flows].sort((a, b) => b[1] - a[1]).slice(0, FLOWS_TOLD);
      const told = flows.map(([name, size]) => `${name} ${kB(size)}`).join(", ");
      return `${this.#what} caused ${kB(this.#bytes)}, but the estimate is ${kB(estimate)}: ${told}`;
    });
  }
}

export class TrafficChecker {
  readonly #simulator: Simulator;
  readonly #costs: CostModels;
  readonly #plan: SeedPlan;
  /** By their length, which the workload makes unique. */
  readonly #values = new Map<number, { readonly key: Key; readonly account: Account }>();
  readonly #tables: Account;
  readonly #rest: Account;
  /** For each get, follower and export, whether it reads a key. */
  readonly #readers: ((key: Key) => boolean)[] = [];
  readonly #isAlone: boolean;
  /** Message loss and failing disks make nodes resend by right, and nobody can say how often. */
  readonly #isLossy: boolean;
  #tablesEstimate = 0;
  #calls = 0;
  #healedAt: Millis = Infinity;
  #isOver = false;

  /** Unless the workload runs alone, only the large values are counted, because the others' calls are not known. */
  constructor(simulator: Simulator, costs: CostModels, plan: SeedPlan, isAlone: boolean) {
    const { network, storage } = plan.faults;
    this.#simulator = simulator;
    this.#costs = costs;
    this.#plan = plan;
    this.#tables = new Account(costs, "the tables' large items");
    this.#rest = new Account(costs, "small calls and idle nodes");
    this.#isAlone = isAlone;
    this.#isLossy = network.lossProbability + storage.commitFailureProbability + storage.readFailureProbability > 0;
    simulator.network.meter = (from, to, message, bytes) => this.#onSent(from, to, message, bytes);
  }

  /** The estimate for all large values and the tables' items. */
  get estimatedBytes(): number {
    return [...this.#values].reduce((sum, [size, { key }]) => sum + size * this.#copiesOf(key), this.#tablesEstimate);
  }

  /** Whether no fault has struck yet, or the last one is long over. */
  isCalmSince(at: Millis): boolean {
    const hasStruck = this.#plan.faults.actions.some((fault) => fault.at <= this.#simulator.now);
    return this.#isAlone && (!hasStruck || at > this.#healedAt + AFTER_FAULTS_MS);
  }

  onHealed(): void {
    this.#healedAt = this.#simulator.now;
  }

  end(): void {
    this.#isOver = true;
  }

  /** A written item moves to the leader and on to every other member, and returns as the result. */
  onTableCall(what: "written" | "read", bytes: number): void {
    this.#tablesEstimate += MULTIPLE * bytes * (what === "written" ? this.#plan.cluster.joins.length + 2 : 1);
  }

  onStep({ node, event, effects }: Step): void {
    if (this.#isOver) return;
    const simulator = this.#simulator;
    const { partitions } = this.#plan.cluster.parameters;
    if (event.kind.startsWith("client-")) this.#calls++;
    if (event.kind === "client-get" && event.key.startsWith("large/")) this.#readers.push((key) => key === event.key);
    else if (event.kind === "client-follow") this.#readers.push((key) => key.startsWith(event.prefix));
    else if (event.kind === "client-gather")
      this.#readers.push((key) => partitionOf(positionOf(key), partitions) === event.wanted.partition);
    else if (event.kind === "client-put" && event.key.startsWith("large/")) {
      const [key, size] = [event.key, event.write.value?.length ?? 0];
      const account = new Account(this.#costs, `a value of ${kB(size)} in ${key}`);
      if (size >= LARGE_BYTES_MIN) this.#values.set(size, { key, account });
    }
    for (const effect of effects) {
      const peer =
        effect.kind === "disconnect"
          ? effect.peer
          : effect.kind === "note" && effect.note.what === "peer-down"
            ? effect.note.peer
            : undefined;
      if (peer !== undefined && this.isCalmSince(simulator.now) && simulator.network.isLinked(node, peer))
        throw new InvariantViolation(
          "only-slow",
          `${simulator.nameOf(node)} gave up ${simulator.nameOf(peer)}, although their link was only slow`,
        );
    }
  }

  #copiesOf(key: Key): number {
    const { n, r } = this.#plan.cluster.parameters;
    const readers = this.#readers.filter((reads) => reads(key)).length;
    return MULTIPLE * (Math.min(n, this.#simulator.nodes.length) + r * readers);
  }

  #onSent(from: NodeId, to: NodeId, message: Message, bytes: number): void {
    if (this.#isOver || this.#isLossy) return;
    const simulator = this.#simulator;
    const kind = message.kind === "table-message" ? `table ${message.topic}` : message.kind;
    const flow = `${simulator.nameOf(from)}>${simulator.nameOf(to)} ${kind}`;
    let rest = bytes;
    for (const size of bytes < LARGE_BYTES_MIN ? [] : lengthsIn(message)) {
      const value = this.#values.get(size);
      if (value === undefined) continue;
      rest -= size;
      value.account.charge(flow, size, size * this.#copiesOf(value.key));
    }
    if (!this.#isAlone) return;
    const small = CALL_BYTES * this.#calls;
    if (message.kind === "table-message" && bytes >= LARGE_BYTES_MIN)
      return this.#tables.charge(flow, bytes, this.#tablesEstimate + small);
    const hosts = simulator.nodes.length + simulator.lightsEver;
    const idle = (IDLE_BYTES_PER_SECOND * hosts * (hosts - 1) * (simulator.now + MEETING_MS)) / 1_000;
    this.#rest.charge(flow, Math.max(0, rest), idle + small);
  }
}

/** The lengths of all byte arrays in a message. */
function lengthsIn(part: unknown): number[] {
  if (part instanceof Uint8Array) return [part.length];
  return typeof part === "object" && part !== null ? Object.values(part).flatMap(lengthsIn) : [];
}

function kB(bytes: number): string {
  return `${Math.round(bytes / 1_000)} kB`;
}
