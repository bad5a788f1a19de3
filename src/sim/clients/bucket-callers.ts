/**
 * Clients that read and write during faults. Each client waits for a reply before it sends its next request, either to
 * the same node or to a random one. A put carries the context of the client's last read or last put of the key, or no
 * context. A failed put is sometimes retried at another node with the same operation id. A few keys are hot, so that
 * puts conflict.
 *
 * Limit: CALLERS_MAX clients with one request each.
 */

import type { Prng } from "../../base/prng.ts";
import { utf8Encode } from "../../base/bytes.ts";
import { bucketNameOf } from "../../core/dynamo/membership/buckets.ts";
import type { Key, Millis, NodeId, OperationId, RequestId } from "../../core/dynamo/protocol/identifiers.ts";
import type { BucketEntry } from "../../core/dynamo/membership/buckets.ts";
import type { ClusterParameters } from "../../core/dynamo/protocol/config.ts";
import type { ClientResult, ClientWrite, RequestReport } from "../../core/dynamo/protocol/message.ts";
import { isDormant, memberOf } from "../../core/dynamo/membership/membership.ts";
import { quorumOf } from "../../core/dynamo/requests/quorum.ts";
import type { DurabilityChecker } from "../checkers/durability-checker.ts";
import type { RecordChecker } from "../checkers/record-checker.ts";
import { InvariantViolation } from "../checkers/invariant.ts";
import { type History, type Operation, type Seen, promisedOf } from "./client-history.ts";
import type { GetOptions, Simulator } from "../world/simulator.ts";
import { WALL_START } from "../world/host.ts";
import { QuorumChecker } from "../checkers/quorum-checker.ts";

export const CALLERS_MAX = 64;
/** A reply may arrive this long after the request's timeout, because timers fire late and steps are queued. */
const ANSWER_SLACK_MS: Millis = 3_000;
const THROTTLE_MS_MAX = 60_000;
const DEFAULT_TIMEOUT_MS: Millis = 5_000;

export interface RequestMix {
  readonly callers: number;
  /** The upper bound of the random pause between a reply and the next request. */
  readonly thinkMsMax: Millis;
  readonly hotKeys: readonly Key[];
  readonly coldKeys: readonly Key[];
  /** Keys of the last-write-wins bucket. */
  readonly sessionKeys: readonly Key[];
  readonly hotProbability: number;
  readonly sessionProbability: number;
  /** The probability that a request is a get; all others are puts. */
  readonly getProbability: number;
  /**
   * The probabilities that a put has no context, and that it has the context of the client's own last put of the key.
   * All other puts use the context of the client's last read.
   */
  readonly blindProbability: number;
  readonly chainProbability: number;
  readonly deleteProbability: number;
  /** The probability that a request sets its own r or w, from 1 to n. */
  readonly ownQuorumProbability: number;
  readonly retryProbability: number;
  readonly abandonProbability: number;
  /** The probability that a request goes to the client's previous node instead of a random one. */
  readonly stickyProbability: number;
  readonly shortTimeoutProbability: number;
  /** The probability that a request sets pr or pw, from 0 to n. */
  readonly ownersProbability: number;
  /** Whether puts omit the conflict policy, so that their bucket's policy applies (`bucket-changes.ts`). */
  readonly leavesPolicyToBuckets: boolean;
}

/** Whether the key belongs to the last-write-wins bucket. */
export function isSessionKey(key: Key): boolean {
  return key.startsWith("sessions/");
}

/** Samples the requests of a seed. Set `long` for a long run, in which clients pause longer. */
export function sampleRequestMix(prng: Prng, long = false): RequestMix {
  const keys = (bucket: string, count: number): Key[] =>
    Array.from({ length: count }, (_, i) => `${bucket}/${i}` as Key);
  const percent = (from: number, to: number): number => prng.between(from, to) / 100;
  return {
    callers: prng.between(1, 8),
    thinkMsMax: prng.pick(long ? [1_000, 5_000, 20_000] : [20, 100, 400, 1_000])!,
    hotKeys: keys("carts", prng.between(1, 4)),
    coldKeys: keys("catalogue", prng.between(0, 40)),
    sessionKeys: keys("sessions", prng.between(0, 2)),
    hotProbability: percent(40, 95),
    sessionProbability: percent(0, 10),
    getProbability: percent(20, 60),
    blindProbability: percent(0, 15),
    chainProbability: prng.chance(0.5) ? percent(1, 20) : 0,
    deleteProbability: percent(0, 15),
    ownQuorumProbability: prng.chance(0.5) ? percent(0, 50) : 0,
    retryProbability: percent(0, 100),
    abandonProbability: prng.chance(0.25) ? percent(0, 10) : 0,
    stickyProbability: percent(0, 100),
    shortTimeoutProbability: prng.chance(0.3) ? percent(0, 40) : 0,
    ownersProbability: prng.chance(0.5) ? percent(0, 40) : 0,
    leavesPolicyToBuckets: prng.chance(0.5),
  };
}

export interface CallerOptions {
  /** The defaults of r and w; their maximum is n. */
  readonly parameters: ClusterParameters;
  readonly timerLatenessMs: Millis;
  /** The share of requests that go to a light client, while there is one. */
  readonly lightShare?: number;
  /** Whether some nodes bootstrap a separate cluster although one already exists. */
  readonly foundedApart?: boolean;
  /** The time since which no member has been dormant. */
  readonly wholeSince?: () => Millis;
  /** The buckets that keep history. */
  readonly keptBuckets?: readonly string[];
}

export class Callers {
  readonly counts = { puts: 0, putsFailed: 0, gets: 0, getsFailed: 0, staleReads: 0, retries: 0, abandoned: 0 };
  readonly #simulator: Simulator;
  readonly #history: History;
  readonly #checkers: { readonly records: RecordChecker; readonly durability: DurabilityChecker };
  readonly #prng: Prng;
  readonly #mix: RequestMix;
  readonly #options: CallerOptions;
  readonly #strictQuorums: QuorumChecker;
  #stopped = false;
  #unfinished = 0;
  /** The members that clients may send requests to; undefined means all running members. */
  #reach: readonly NodeId[] | undefined;
  #mustSucceed: ((kind: "get" | "put", key: Key) => boolean) | undefined;
  #isExcused: (() => boolean) | undefined;

  constructor(
    simulator: Simulator,
    history: History,
    checkers: { readonly records: RecordChecker; readonly durability: DurabilityChecker },
    prng: Prng,
    mix: RequestMix,
    options: CallerOptions,
  ) {
    this.#simulator = simulator;
    this.#history = history;
    this.#checkers = checkers;
    this.#prng = prng;
    this.#mix = mix;
    this.#options = options;
    this.#strictQuorums = new QuorumChecker(simulator, history, options.parameters.n, options.foundedApart !== true);
  }

  get unfinished(): number {
    return this.#unfinished;
  }

  start(): void {
    for (let i = 0; i < Math.min(this.#mix.callers, CALLERS_MAX); i++)
      this.#think({ home: undefined, read: new Map(), put: new Map() });
  }

  onOldDisk(): void {
    this.#strictQuorums.hasOldDisks = true;
  }

  /** Starts no further requests; those in progress continue. */
  stop(): void {
    this.#stopped = true;
  }

  /** Restricts all further requests to these members. */
  reach(nodes: readonly NodeId[]): void {
    this.#reach = nodes;
  }

  /** Requires further requests with default settings to succeed if `which` selects them. Undefined lifts this. */
  mustSucceed(which: ((kind: "get" | "put", key: Key) => boolean) | undefined): void {
    this.#mustSucceed = which;
  }

  /** Allows the requests in progress that had to succeed to fail after all, if `when` returns true at that time. */
  excuse(when: () => boolean): void {
    this.#isExcused = when;
  }

  /** Puts at one node and, after the acknowledgement, reads at another node, which must return the put. */
  putThenGet(writer: NodeId, reader: NodeId, key: Key): void {
    this.#get(writer, key, {}, (before) => {
      if (before?.outcome !== "got") return;
      const { set, first } = before;
      const seen = { context: set.clock, seen: this.#history.of(key).seenIn(set) };
      const { operation, write: usual } = this.#newPut(writer, key, utf8Encode(`${key} read back`), seen);
      const write: ClientWrite = { ...usual, policy: "siblings" };
      this.#sendRequest(
        writer,
        undefined,
        (answer) => this.#simulator.put(writer, key, write, { prefer: first }, answer),
        (result) => {
          if (this.#hasNoRoom(result)) return;
          if (result?.outcome !== "put")
            throw new InvariantViolation("answered", `a put of ${key} failed after all faults had ended`);
          this.#acknowledged(operation, result, write);
          this.#get(reader, key, {}, (after) => {
            if (after?.outcome === "got" && this.#history.of(key).shows(after.set, operation)) return;
            throw new InvariantViolation(
              "read-your-writes",
              `a get of ${key} at ${this.#simulator.nameOf(reader)} did not show the put that ` +
                `${this.#simulator.nameOf(writer)} had just acknowledged`,
            );
          });
        },
      );
    });
  }

  /** Puts without a context or settings. All nodes know the bucket, so the bucket's properties must apply. */
  putByBucket(node: NodeId, key: Key, { name, properties }: BucketEntry): void {
    const { operation, write } = this.#newPut(node, key, utf8Encode(`${key} by its bucket`), undefined);
    this.#sendRequest(
      node,
      undefined,
      (answer) => this.#simulator.put(node, key, write, {}, answer),
      (result) => {
        if (result?.outcome === "failed" && result.failure.code === "too-many-siblings") return;
        if (this.#hasNoRoom(result)) return;
        if (result?.outcome !== "put")
          throw new InvariantViolation("answered", `a put of ${key} failed after all faults had ended`);
        this.#acknowledged(operation, result, write);
        const { needed, counted } = result.report;
        const w = quorumOf(properties.w ?? this.#options.parameters.w, this.#options.parameters.n, counted);
        const alone = properties.policy !== "last-write-wins" || result.siblings === 1;
        if (needed !== w || !alone)
          throw new InvariantViolation(
            "answered",
            `a put of ${key} at ${this.#simulator.nameOf(node)} needed ${needed} and left ${result.siblings} ` +
              `siblings, but bucket ${name} says w=${w} and ${properties.policy}`,
          );
      },
    );
  }

  /** Whether the put failed because the owners were too busy to coordinate and the fallback's hint store is full. */
  #hasNoRoom(result: ClientResult | undefined): boolean {
    if (result?.outcome !== "failed" || result.failure.code !== "storage" || result.report === undefined) return false;
    const { coordinator, hintedFor } = result.report;
    const hints = this.#simulator.inspect(coordinator)?.hintsOwed ?? 0;
    return hintedFor.length > 0 && hints >= this.#simulator.configOf(coordinator).hintsMax;
  }

  /** Makes one get with the cluster's defaults, checked like any other. */
  get(node: NodeId, key: Key, done: (result: ClientResult | undefined) => void, r?: number): void {
    this.#get(node, key, r === undefined ? {} : { r }, done);
  }

  #think(caller: Caller): void {
    this.#simulator.after(1 + this.#prng.below(this.#mix.thinkMsMax * 4) / 4, () => {
      if (!this.#stopped) this.#act(caller);
    });
  }

  #act(caller: Caller): void {
    const prng = this.#prng;
    const running = this.#requestTargets();
    const home = caller.home !== undefined && running.includes(caller.home) && prng.chance(this.#mix.stickyProbability);
    const node = home ? caller.home! : this.#pickNode();
    if (node === undefined) {
      this.#think(caller);
      return;
    }
    caller.home = node;
    const key = this.#pickKey();
    if (prng.chance(this.#mix.getProbability)) {
      const own = { r: this.#ownQuorum(), pr: this.#ownOwners(), timeoutMs: this.#ownTimeout() };
      this.#get(node, key, own, (result) => {
        if (result?.outcome === "got") {
          const seen = this.#history.of(key).seenIn(result.set);
          caller.read.set(key, { context: result.set.clock, seen, prefer: result.first });
        }
        this.#think(caller);
      });
    } else this.#put(caller, node, key);
  }

  /** The members that clients may send requests to, and all light clients. */
  #requestTargets(): readonly NodeId[] {
    return [...this.#members(), ...this.#simulator.trustedLights];
  }

  #members(): readonly NodeId[] {
    const { running } = this.#simulator;
    return this.#reach === undefined ? running : running.filter((node) => this.#reach?.includes(node));
  }

  #pickNode(): NodeId | undefined {
    const lights = this.#simulator.trustedLights;
    const light = lights.length > 0 && this.#prng.chance(this.#options.lightShare ?? 0);
    return this.#prng.pick(light ? lights : this.#members());
  }

  /** Throws if a request failed that had to succeed. */
  #assertServed(strict: boolean, what: string, node: NodeId, result: ClientResult | undefined): void {
    if (!strict || result?.outcome === "got" || result?.outcome === "put") return;
    const code = result?.outcome === "failed" ? result.failure.code : undefined;
    if (code === "too-many-siblings" || (code === "quorum" && this.#isExcused?.() === true)) return;
    // If its peers reject a request, a member can coordinate the request itself, but a light client cannot.
    if (code === "overloaded" && this.#simulator.isLight(node)) return;
    throw new InvariantViolation(
      "served",
      `a healthy core did not serve a ${what} at ${this.#simulator.nameOf(node)}: ` +
        `${JSON.stringify(result ?? "no answer")}`,
    );
  }

  /** Whether requests at this node can be served at all. A light client must know a member that clients may use. */
  #knowsSomebody(node: NodeId): boolean {
    if (!this.#simulator.isLight(node)) return true;
    const known = this.#simulator.viewOf(node)?.members ?? [];
    return known.some((member) => this.#members().includes(member.node));
  }

  #pickKey(): Key {
    const { hotKeys, coldKeys, sessionKeys, hotProbability, sessionProbability } = this.#mix;
    const prng = this.#prng;
    if (sessionKeys.length > 0 && prng.chance(sessionProbability)) return prng.pick(sessionKeys)!;
    return coldKeys.length === 0 || prng.chance(hotProbability) ? prng.pick(hotKeys)! : prng.pick(coldKeys)!;
  }

  #ownQuorum(): number | undefined {
    if (this.#mustSucceed !== undefined || !this.#prng.chance(this.#mix.ownQuorumProbability)) return undefined;
    return this.#prng.chance(0.5) ? 1 : this.#prng.between(1, this.#options.parameters.n);
  }

  #ownOwners(): number | undefined {
    if (this.#mustSucceed !== undefined || !this.#prng.chance(this.#mix.ownersProbability)) return undefined;
    return this.#prng.between(0, this.#options.parameters.n);
  }

  #ownTimeout(): Millis | undefined {
    return this.#mustSucceed === undefined && this.#prng.chance(this.#mix.shortTimeoutProbability)
      ? this.#prng.between(50, 2_000)
      : undefined;
  }

  #get(node: NodeId, key: Key, options: GetOptions, done: (result: ClientResult | undefined) => void): void {
    this.counts.gets++;
    const defaults = options.r === undefined && options.pr === undefined && options.timeoutMs === undefined;
    const strict = defaults && this.#mustSucceed?.("get", key) === true && this.#knowsSomebody(node);
    const due = this.#acknowledgedNow(key);
    const acknowledged = this.#strictQuorums.dueOf(key);
    const strictlyDue = { ...acknowledged, puts: acknowledged.puts.filter((put) => this.#hasMet(node, put)) };
    this.#sendRequest(
      node,
      options.timeoutMs,
      (answer) => this.#simulator.get(node, key, options, answer),
      (result) => {
        if (result?.outcome === "got") {
          this.#checkers.records.check(key, result.set, node, "answers with");
          this.#checkOwners("get", options.pr, result.report);
          const asked = options.r ?? this.#defaultOf(this.#options.parameters.r, result.report);
          const met = { ...strictlyDue, puts: strictlyDue.puts.filter((put) => this.#hasMet(node, put)) };
          this.#strictQuorums.check(node, key, asked, result, met);
          if (due?.reaped === false && !this.#history.of(key).shows(result.set, due)) this.counts.staleReads++;
        } else this.counts.getsFailed++;
        this.#assertServed(strict, `get of ${key}`, node, result);
        done(result);
      },
    );
  }

  /**
   * Whether a read at this node can be expected to see the put. Two separately bootstrapped clusters are unaware of
   * each other until two of their nodes meet. If one side had too few nodes and acknowledged a put with fewer than W
   * copies, the put is unreachable for as long as those nodes are.
   */
  #hasMet(node: NodeId, { acknowledged }: Operation): boolean {
    const simulator = this.#simulator;
    const view = simulator.viewOf(node);
    // Quorums of a ring without its dormant members need not overlap those of the whole ring (docs/guarantees.md).
    if (acknowledged !== undefined && acknowledged.at <= (this.#options.wholeSince?.() ?? -Infinity)) return false;
    if (this.#options.foundedApart !== true || acknowledged === undefined) return true;
    const { coordinator, needed, strict } = acknowledged;
    if (view === undefined || memberOf(view, coordinator) === undefined) return false;
    if (needed >= (strict?.asked ?? 0)) return true;
    const peers = simulator.running.flatMap((other) => simulator.inspect(other)?.peers ?? []);
    return peers.every((peer) => peer.node !== coordinator || peer.reachability === "up");
  }

  /** The last acknowledged put of a key. A read that begins now would show it if quorums were strict. */
  #acknowledgedNow(key: Key): Operation | undefined {
    const history = this.#history.of(key);
    if (history.lastWriteWins) return undefined;
    for (let i = history.operations.length - 1; i >= 0; i--) {
      const operation = history.operations[i]!;
      if (operation.acknowledged !== undefined && !operation.forgiven && !operation.reaped) return operation;
    }
    return undefined;
  }

  /**
   * In buckets with history, clients have correct clocks, so that point-in-time reads can be checked. Otherwise
   * they use the clock of their node.
   */
  #wallOf(node: NodeId, key: Key): Millis {
    const kept = this.#options.keptBuckets?.includes(bucketNameOf(key) ?? "") === true;
    return kept ? WALL_START + Math.floor(this.#simulator.now) : this.#simulator.wallAt(node);
  }

  /** Records a put in the history, and returns it together with the write to send, which uses default settings. */
  #newPut(
    node: NodeId,
    key: Key,
    value: Uint8Array | null,
    base: Pick<Seen, "context" | "seen"> | undefined,
  ): { readonly operation: Operation; readonly write: ClientWrite } {
    const id = this.#prng.hex(16) as OperationId;
    const context = base?.context ?? [];
    const operation = this.#history.put(key, { operation: id, value, context, seen: base?.seen });
    return { operation, write: { value, context, operation: id, at: this.#wallOf(node, key), w: undefined } };
  }

  #put(caller: Caller, node: NodeId, key: Key): void {
    const prng = this.#prng;
    const mix = this.#mix;
    const history = this.#history.of(key);
    const base = prng.chance(mix.blindProbability)
      ? undefined
      : prng.chance(mix.chainProbability)
        ? (caller.put.get(key) ?? caller.read.get(key))
        : caller.read.get(key);
    const text = `${key} ${history.operations.length}${prng.chance(0.05) ? " ".repeat(prng.below(3_000)) : ""}`;
    const value = prng.chance(mix.deleteProbability) ? null : utf8Encode(text);
    const { operation, write: usual } = this.#newPut(node, key, value, base);
    const write: ClientWrite = {
      ...usual,
      w: this.#ownQuorum(),
      pw: this.#ownOwners(),
      dw: this.#ownOwners(),
      policy: mix.leavesPolicyToBuckets ? undefined : history.lastWriteWins ? "last-write-wins" : "siblings",
    };
    this.counts.puts++;
    this.#attempt(caller, operation, write, node, base?.prefer, 1);
  }

  #attempt(
    caller: Caller,
    operation: Operation,
    write: ClientWrite,
    node: NodeId,
    prefer: NodeId | undefined,
    attempt: number,
  ): void {
    const simulator = this.#simulator;
    const prng = this.#prng;
    const timeoutMs = this.#ownTimeout();
    const strict =
      write.w === undefined &&
      write.pw === undefined &&
      write.dw === undefined &&
      timeoutMs === undefined &&
      this.#mustSucceed?.("put", operation.key) === true &&
      this.#knowsSomebody(node);
    const owners = this.#strictQuorums.ownersOf(operation.key);
    this.#sendRequest(
      node,
      timeoutMs,
      (answer) => simulator.put(node, operation.key, write, { prefer, timeoutMs }, answer),
      (result) => {
        if (result?.outcome === "put") {
          this.#acknowledged(operation, result, write, owners !== this.#strictQuorums.ownersOf(operation.key));
          const seen = operation.past.copy();
          seen.add(operation.index);
          caller.put.set(operation.key, { context: result.clock, seen, prefer: undefined });
          this.#think(caller);
          return;
        }
        this.#assertServed(strict, `put of ${operation.key}`, node, result);
        if (attempt < 4 && !this.#stopped && prng.chance(this.#mix.retryProbability)) {
          const next = prng.pick(this.#requestTargets().filter((other) => other !== node)) ?? node;
          this.counts.retries++;
          operation.manyDots = true;
          simulator.after(prng.below(500), () => this.#attempt(caller, operation, write, next, undefined, attempt + 1));
          return;
        }
        this.counts.putsFailed++;
        this.#think(caller);
      },
    );
  }

  /** Checks the acknowledgement of a put and records the durability that it promises. */
  #acknowledged(
    operation: Operation,
    result: ClientResult & { readonly outcome: "put" },
    { w, pw, dw }: Pick<ClientWrite, "w" | "pw" | "dw">,
    haveOwnersChanged = false,
  ): void {
    const { needed, counted, ownersNeeded, ownersAnswered, coordinator, answered, hintedFor } = result.report;
    const { strictNeeded, strictAnswered, inMemory } = result.report;
    this.#checkOwners("put", pw, result.report);
    const wrong = (how: string): never => {
      throw new InvariantViolation("answered", `a put with w=${w} and dw=${dw} was acknowledged ${how}`);
    };
    const capped = dw === undefined ? strictNeeded : Math.min(dw, counted);
    if (strictAnswered < strictNeeded || strictNeeded > capped || (capped > 0 && strictNeeded === 0))
      wrong(`after ${strictAnswered} of ${strictNeeded} strict commits`);
    if (strictNeeded > 0 && inMemory > 0) wrong("from memory");
    const asked = w ?? this.#defaultOf(this.#options.parameters.w, result.report);
    const enough = quorumOf(asked, this.#options.parameters.n, counted);
    const known = w !== undefined || !this.#mix.leavesPolicyToBuckets;
    const possible = [enough, Math.min(asked, counted)].map((replicas) =>
      Math.max(ownersNeeded, strictNeeded, replicas),
    );
    if (known && !possible.includes(needed)) wrong(`after ${needed} of ${counted} quorum members`);
    if (answered.length < needed) wrong(`after ${answered.length} of ${needed} copies`);
    // A temporary holder may have handed its copy over since it answered.
    const now = promisedOf(result.report, this.#options.parameters.n);
    const strictNow = Math.min(strictAnswered, now);
    this.#checkers.durability.onAcknowledged(operation, now, ownersAnswered, strictNow);
    // A retry may be acknowledged with more copies than the first attempt, which raises the promise. If fewer
    // nodes than W store data, a copy at a node that will soon drop it is not part of the promise.
    const members = this.#simulator.viewOf(coordinator)?.members ?? [];
    const takers = members.filter((member) => member.capacity > 0 && !isDormant(member)).length;
    const promised = Math.max(1, Math.min(asked, counted, takers));
    if (operation.acknowledged !== undefined && operation.acknowledged.needed >= promised) return;
    const strict = hintedFor.length === 0 && needed === enough ? { asked, answered } : undefined;
    // The report may count a node that was an owner only in the ring with which the put began.
    const owners = haveOwnersChanged ? undefined : this.#strictQuorums.ownersOf(operation.key);
    const byOwners = owners === undefined ? undefined : { owners, answered: ownersAnswered };
    const flushed = strictNeeded;
    operation.acknowledged = { needed: promised, at: this.#simulator.now, coordinator, strict, byOwners, flushed };
  }

  /**
   * The r or w that applied to a request that did not set one. Nodes may see different versions of the bucket's
   * properties, so this derives a lower bound from the number of replies that the request needed.
   */
  #defaultOf(ofCluster: number, { needed, counted, ownersNeeded, strictNeeded }: RequestReport): number {
    if (!this.#mix.leavesPolicyToBuckets) return ofCluster;
    if (ownersNeeded === needed || strictNeeded === needed) return 1;
    return Math.max(1, needed - Math.max(0, counted - this.#options.parameters.n));
  }

  /** pr and pw must hold exactly as requested, whichever node coordinated. */
  #checkOwners(what: string, asked: number | undefined, { ownersNeeded, ownersAnswered }: RequestReport): void {
    if (
      ownersAnswered < ownersNeeded ||
      (asked !== undefined && (ownersNeeded > asked || (asked > 0 && ownersNeeded === 0)))
    )
      throw new InvariantViolation(
        "answered",
        `a ${what} that required ${asked ?? "no"} owners completed after ${ownersAnswered} of ${ownersNeeded} replied`,
      );
  }

  /**
   * Sends a request and checks that the reply comes in time, unless the node crashed or froze or the client gave up.
   */
  #sendRequest(
    node: NodeId,
    timeoutMs: Millis | undefined,
    ask: (answer: (result: ClientResult | undefined) => void) => RequestId,
    done: (result: ClientResult | undefined) => void,
  ): void {
    const simulator = this.#simulator;
    let open = true;
    this.#unfinished++;
    const close = (result: ClientResult | undefined): void => {
      if (!open) return;
      open = false;
      this.#unfinished--;
      done(result);
    };
    const request = ask(close);
    // The slack covers a clock drift of 10%, but not the much slower clocks in seeds with tables.
    const rate = simulator.clockRateOf(node);
    const patience =
      (timeoutMs ?? DEFAULT_TIMEOUT_MS) / (rate < 0.9 ? rate : 1) + ANSWER_SLACK_MS + this.#options.timerLatenessMs;
    if (!this.#stopped && this.#mustSucceed === undefined && this.#prng.chance(this.#mix.abandonProbability)) {
      simulator.after(this.#prng.below(200), () => {
        if (!open) return;
        this.counts.abandoned++;
        simulator.abandon(node, request);
        close(undefined);
      });
    }
    const due = (): void => {
      if (!open) return;
      // A frozen node receives its requests only when it thaws.
      const isHeldUp = simulator.stateOf(node) === "frozen" || simulator.clockRateOf(node) < rate;
      // A request may wait for as long as a slow link makes progress, even a link further on.
      const quietSince = Math.max(
        simulator.thawedAt(node),
        simulator.network.progressedAt,
        simulator.toldToWaitAt(node),
      );
      if (isHeldUp || simulator.now - quietSince <= patience) simulator.after(ANSWER_SLACK_MS, due);
      // A hidden tab notices a timeout only when the browser fires its timer.
      else if (simulator.isThrottled(node)) simulator.after(THROTTLE_MS_MAX, due);
      else throw new InvariantViolation("answered", `${simulator.nameOf(node)} never answered request ${request}`);
    };
    simulator.after(patience, due);
  }
}

interface Caller {
  home: NodeId | undefined;
  readonly read: Map<Key, Seen>;
  readonly put: Map<Key, Seen>;
}
