/**
 * Checks that slow lines carry little more than they must, and that no link is given up while it is only slow.
 *
 * What had to move follows from the clients' calls alone. A large value moves to each of its N holders once for each
 * put of its key, because siblings travel with a write, and once to each member that starts later. A get or a follower
 * reads it from R holders, and it moves once more if that is a light client, unless it follows its own write; an export
 * moves it from every holder. The nodes may send MULTIPLE times that. Each fault allows one more copy for each holder,
 * as does a join around the time of the put. Each link end that goes down allows one more copy.
 *
 * Tables have one account, because their messages do not show which item they carry. All other bytes must fit into
 * IDLE_BYTES_PER_SECOND for each link end, plus CALL_BYTES for each call.
 */

import type { Key, Millis, NodeId } from "../../core/protocol/identifiers.ts";
import type { Message } from "../../core/protocol/message.ts";
import { partitionOf, positionOf } from "../../core/ring/address.ts";
import type { SeedPlan } from "../seed-plan.ts";
import type { Simulator } from "../world/simulator.ts";
import type { Step } from "./end-to-end.ts";
import { InvariantViolation } from "./invariant.ts";

export const LARGE_BYTES_MIN = 16_384;
const MULTIPLE = 2;
const IDLE_BYTES_PER_SECOND = 1_000;
/** Meeting and joining cost about as much as this much idle time. */
const MEETING_MS: Millis = 10_000;
const CALL_BYTES = 8_192;
/** By then, the nodes have noticed that a fault is over. */
const AFTER_FAULTS_MS: Millis = 30_000;
/** For this long after a member has started or finished joining, the ring may still change. */
const JOIN_MS: Millis = 10_000;
const FLOWS_TOLD = 8;

/** Counts bytes by sender, receiver and kind of message. */
export class Account {
  #bytes = 0;
  readonly #flows = new Map<string, number>();

  add(flow: string, bytes: number): void {
    this.#bytes += bytes;
    this.#flows.set(flow, (this.#flows.get(flow) ?? 0) + bytes);
  }

  /** Describes the largest flows; undefined while the total is within the limit. */
  excessOver(allowed: number): string | undefined {
    if (this.#bytes <= allowed) return undefined;
    const flows = [...this.#flows].sort((a, b) => b[1] - a[1]).slice(0, FLOWS_TOLD);
    const told = flows.map(([flow, bytes]) => `${flow} ${kB(bytes)}`).join(", ");
    return `caused ${kB(this.#bytes)}, but at most ${kB(allowed)} may be sent: ${told}`;
  }
}

interface LargeValue {
  readonly key: Key;
  readonly writer: NodeId;
  readonly account: Account;
  /** The members that had started before the put. */
  readonly startsBefore: number;
  readonly at: Millis;
}

export class TrafficChecker {
  readonly #simulator: Simulator;
  readonly #plan: SeedPlan;
  /** By their length, which the workload makes unique. */
  readonly #values = new Map<number, LargeValue>();
  readonly #tables = new Account();
  readonly #rest = new Account();
  /** How many copies of which keys the gets, followers and exports have asked for. */
  readonly #readers: { readonly copies: number; readonly wants: (key: Key, writer: NodeId) => boolean }[] = [];
  readonly #tableBytes = { written: 0, read: 0, relayed: 0 };
  readonly #isAlone: boolean;
  /** Message loss and failing disks make nodes resend by right, and nobody can say how often. */
  readonly #isLossy: boolean;
  #starts = 0;
  #joinedAt: Millis = 0;
  #calls = 0;
  #endsLost = 0;
  #healedAt: Millis = Infinity;
  #isOver = false;

  /** Unless the workload runs alone, only the large values are counted, because the others' calls are not known. */
  constructor(simulator: Simulator, plan: SeedPlan, isAlone: boolean) {
    const { network, storage } = plan.faults;
    this.#simulator = simulator;
    this.#plan = plan;
    this.#isAlone = isAlone;
    this.#isLossy = network.lossProbability + storage.commitFailureProbability + storage.readFailureProbability > 0;
    simulator.network.meter = (from, to, message, bytes) => this.#onSent(from, to, message, bytes);
  }

  /** The most bytes that the large values and the tables' items may cause. */
  get allowedBytes(): number {
    return [...this.#values].reduce((sum, [size, value]) => sum + size * this.#copiesOf(value), this.#tablesAllowed);
  }

  /** Whether no fault has struck yet, or the last one is long over. */
  isCalmSince(at: Millis): boolean {
    return this.#isAlone && (this.#faults === 0 || at > this.#healedAt + AFTER_FAULTS_MS);
  }

  onHealed(): void {
    this.#healedAt = this.#simulator.now;
  }

  end(): void {
    this.#isOver = true;
  }

  onTableCall(node: NodeId, what: "written" | "read", bytes: number): void {
    this.#tableBytes[what] += bytes;
    if (this.#simulator.isLight(node)) this.#tableBytes.relayed += what === "written" ? 2 * bytes : bytes;
  }

  onStep({ node, event, effects }: Step): void {
    if (this.#isOver) return;
    const simulator = this.#simulator;
    const { n, r, partitions } = this.#plan.cluster.parameters;
    if (event.kind.startsWith("client-")) this.#calls++;
    if (event.kind === "started" && !simulator.isLight(node)) {
      this.#starts++;
      this.#joinedAt = simulator.now;
    } else if (event.kind === "peer-lost") this.#endsLost++;
    else if (event.kind === "client-get") {
      const copies = (event.r ?? r) + (simulator.isLight(node) ? 1 : 0);
      if (event.key.startsWith("large/")) this.#readers.push({ copies, wants: (key) => key === event.key });
    } else if (event.kind === "client-follow") {
      const wants = (key: Key): boolean => key.startsWith(event.prefix);
      this.#readers.push({ copies: r, wants });
      if (simulator.isLight(node))
        this.#readers.push({ copies: 1, wants: (key, writer) => wants(key) && writer !== node });
    } else if (event.kind === "client-gather") {
      const wants = (key: Key): boolean => partitionOf(positionOf(key), partitions) === event.wanted.partition;
      this.#readers.push({ copies: n, wants });
    } else if (event.kind === "client-put" && (event.write.value?.length ?? 0) >= LARGE_BYTES_MIN) {
      const value = {
        key: event.key,
        writer: node,
        account: new Account(),
        startsBefore: this.#starts,
        at: simulator.now,
      };
      if (event.key.startsWith("large/")) this.#values.set(event.write.value!.length, value);
    }
    for (const effect of effects) {
      // On a slow line, a join takes much longer than JOIN_MS.
      if (effect.kind === "note" && effect.note.what === "phase" && effect.note.phase === "member")
        this.#joinedAt = simulator.now;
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

  get #faults(): number {
    return this.#plan.faults.actions.filter(({ at }) => at <= this.#simulator.now).length;
  }

  #copiesOf({ key, writer, startsBefore, at }: LargeValue): number {
    const holders = Math.min(this.#plan.cluster.parameters.n, this.#simulator.nodes.length);
    const read = this.#readers.reduce((sum, { copies, wants }) => sum + (wants(key, writer) ? copies : 0), 0);
    // A node that has just given up the partition keeps the put as a hint for each owner.
    const faults = this.#faults + (this.#joinedAt > at - JOIN_MS && this.#simulator.nodes.length > holders ? 1 : 0);
    const puts = [...this.#values.values()].filter((other) => other.key === key).length;
    return MULTIPLE * (holders * puts + this.#starts - startsBefore + read) + holders * faults + this.#endsLost;
  }

  /**
   * An item moves to the leader and on to every other member, and returns as the result. A read moves it once. A member
   * relays a light client's request and its result.
   */
  get #tablesAllowed(): number {
    const { written, read, relayed } = this.#tableBytes;
    const members = this.#simulator.nodes.length;
    const needed = written * (members + 1) + read + relayed;
    return MULTIPLE * needed + (written + read) * (members * this.#faults + this.#endsLost);
  }

  #onSent(from: NodeId, to: NodeId, message: Message, bytes: number): void {
    if (this.#isOver || this.#isLossy) return;
    const simulator = this.#simulator;
    const kind = message.kind === "table-message" ? `table ${message.topic}` : message.kind;
    const flow = `${simulator.nameOf(from)}>${simulator.nameOf(to)} ${kind}`;
    const charge = (account: Account, size: number, allowed: number, what: string): void => {
      account.add(flow, size);
      const excess = account.excessOver(allowed);
      if (excess !== undefined) throw new InvariantViolation("traffic", `${what} ${excess}`);
    };
    let rest = bytes;
    for (const size of bytes < LARGE_BYTES_MIN ? [] : lengthsIn(message)) {
      const value = this.#values.get(size);
      if (value === undefined) continue;
      rest -= size;
      charge(value.account, size, size * this.#copiesOf(value), `a value of ${kB(size)} in ${value.key}`);
    }
    if (!this.#isAlone) return;
    const small = CALL_BYTES * this.#calls;
    if (message.kind === "table-message" && bytes >= LARGE_BYTES_MIN)
      return charge(this.#tables, bytes, this.#tablesAllowed + small, "the tables' large items");
    const hosts = simulator.nodes.length + simulator.lightsEver;
    const idle = (IDLE_BYTES_PER_SECOND * hosts * (hosts - 1) * (simulator.now + MEETING_MS)) / 1_000;
    charge(this.#rest, Math.max(0, rest), idle + small, "small calls and idle nodes");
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
