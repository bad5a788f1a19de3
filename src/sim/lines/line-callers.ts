/**
 * The calls of the workload "lines": large and small puts, gets, followers, exports and table items. No call sets a
 * timeout or is retried. Unless a fault may have struck, each must succeed, and a small put should do so promptly.
 */

import type { Prng } from "../../base/prng.ts";
import type { Key, Millis, NodeId, OperationId } from "../../core/dynamo/protocol/identifiers.ts";
import { type DvvSet, sync } from "../../core/dynamo/replica/dvvset.ts";
import { partitionOf, positionOf } from "../../core/dynamo/ring/address.ts";
import type { TableRequest } from "../../core/tables/table-request.ts";
import { InvariantViolation } from "../checkers/invariant.ts";
import { LARGE_BYTES_MIN, type TrafficChecker } from "../checkers/traffic-checker.ts";
import { type Seen, promisedOf } from "../clients/client-history.ts";
import type { Testbed } from "../workload.ts";
import { LARGE_SIZES } from "./line-rates.ts";

const ITEM_BYTES_MAX = 250_000;
const TABLE = "blobs";
/** A small put needs four trips through links that share 100 kbit with large values. */
const SMALL_PUT_MS: Millis = 4_000;
const LONG_MS: Millis = 10_000;
/** The default of an export. */
const EXPORT_TIMEOUT_MS: Millis = 30_000;

export class LineCallers {
  readonly #testbed: Testbed;
  readonly #prng: Prng;
  readonly #traffic: TrafficChecker;
  /** The calls that have not ended. */
  readonly #open = new Set<{ readonly what: string }>();
  /** The context of the last acknowledged put of each large key. */
  readonly #written = new Map<Key, Seen>();
  readonly #items: number[] = [];
  readonly #followers = new Set<Follower>();
  #bytesLeft: number;
  #calls = 0;
  #hasTable = false;

  /** The large values and items add up to at most `bytesMax`. */
  constructor(testbed: Testbed, prng: Prng, traffic: TrafficChecker, bytesMax: number) {
    this.#testbed = testbed;
    this.#prng = prng;
    this.#traffic = traffic;
    this.#bytesLeft = bytesMax;
  }

  /** Describes a call that has not ended, or a follower that lacks an acknowledged put. */
  get outstanding(): string | undefined {
    const { simulator, ledger } = this.#testbed;
    for (const { what } of this.#open) return `${what} has not ended`;
    for (const { node, known, isComplete } of this.#followers) {
      if (!isComplete) return `the list of ${simulator.nameOf(node)} is not complete`;
      for (const key of this.#written.keys()) {
        const [history, set] = [ledger.history.of(key), known.get(key)];
        if (history.operations.some((put) => put.acknowledged && !(set && history.shows(set, put))))
          return `the list of ${simulator.nameOf(node)} lacks a put of ${key}`;
      }
    }
    return undefined;
  }

  putLarge(node: NodeId): void {
    const size = this.#takeSize(Infinity);
    if (size === undefined) return;
    const old = this.#prng.chance(0.25) ? this.#prng.pick([...this.#written.keys()]) : undefined;
    this.#put(node, old ?? (`large/${this.#calls}` as Key), size);
  }

  putSmall(node: NodeId): void {
    this.#put(node, `small/${this.#calls}` as Key, 8);
  }

  get(node: NodeId): void {
    const { simulator, ledger } = this.#testbed;
    const key = this.#prng.pick([...this.#written.keys()]);
    if (key === undefined) return;
    const end = this.#begin("a get", node, key);
    simulator.get(node, key, {}, (result) => {
      if (result?.outcome === "got") ledger.records.check(key, result.set, node, "answers with");
      end(result?.outcome === "got", result);
    });
  }

  follow(node: NodeId): void {
    const { simulator, ledger, count } = this.#testbed;
    if ([...this.#followers].some((other) => other.node === node)) return;
    const follower: Follower = { node, known: new Map(), isComplete: false };
    this.#followers.add(follower);
    const request = simulator.follow(node, { prefix: "large/", isOneKey: false }, (what) => {
      if (what === undefined) return void this.#followers.delete(follower);
      for (const { key, set } of what.records) {
        ledger.records.check(key, set, node, "follows", true);
        follower.known.set(key, sync(follower.known.get(key) ?? set, set));
        if (simulator.isLight(node)) count("line carried a large value to a follower");
      }
      follower.isComplete = what.complete;
      simulator.followMore(node, request);
    });
  }

  export(node: NodeId): void {
    const { simulator, plan } = this.#testbed;
    const key = this.#prng.pick([...this.#written.keys()]);
    if (key === undefined || simulator.isLight(node)) return;
    const partition = partitionOf(positionOf(key), plan.cluster.parameters.partitions);
    const wanted = { partition, stores: ["hints", "records"], prefix: "", moment: 0, w: undefined } as const;
    const end = this.#begin("an export", node, key);
    let isFound = false;
    const request = simulator.gather(node, { ...wanted, timeoutMs: EXPORT_TIMEOUT_MS }, (what) => {
      if (what?.outcome !== "page") return end(what?.outcome === "done" && isFound, what);
      isFound ||= what.records.some((record) => record.key === key);
      simulator.gatherMore(node, request);
    });
  }

  defineTable(node: NodeId): void {
    const define = {
      kind: "define",
      table: TABLE,
      settings: { partition: "id" },
      operation: this.#prng.hex(16),
    } as const;
    this.#ask("the definition", node, define, () => (this.#hasTable = true));
  }

  writeItem(node: NodeId): void {
    const size = this.#hasTable ? this.#takeSize(ITEM_BYTES_MAX) : undefined;
    if (size === undefined) return;
    const item = { id: String(size), text: "x".repeat(size) };
    const writes = [{ table: TABLE, kind: "put", item, condition: [] }] as const;
    this.#traffic.onTableCall("written", size);
    const write = { kind: "write", writes, operation: this.#prng.hex(16) } as const;
    this.#ask("a table write", node, write, () => this.#items.push(size));
  }

  readItem(node: NodeId): void {
    const size = this.#prng.pick(this.#items);
    if (size === undefined) return;
    this.#traffic.onTableCall("read", size);
    const keys = [{ table: TABLE, key: { id: String(size) } }];
    this.#ask("a table read", node, { kind: "get", keys, isEventual: false });
  }

  #ask(what: string, node: NodeId, request: TableRequest, onSuccess?: () => void): void {
    const end = this.#begin(what, node, TABLE);
    this.#testbed.simulator.table(node, request, undefined, (result) => {
      const isServed = result !== undefined && result.outcome !== "failed";
      if (isServed) onSuccess?.();
      end(isServed, result);
    });
  }

  /** No two sizes are equal, so that the checker can tell the values apart. */
  #takeSize(max: number): number | undefined {
    const size = this.#prng.pick(LARGE_SIZES.filter((each) => each <= Math.min(max, this.#bytesLeft)));
    this.#bytesLeft -= size ?? 0;
    return size === undefined ? undefined : size + this.#calls;
  }

  #put(node: NodeId, key: Key, size: number): void {
    const { simulator, ledger, plan, costs, count } = this.#testbed;
    const [isLarge, startedAt] = [size >= LARGE_BYTES_MIN, simulator.now];
    const { context = [], seen } = this.#written.get(key) ?? {};
    const [value, operation] = [new Uint8Array(size).fill(this.#calls), this.#prng.hex(16) as OperationId];
    const put = ledger.history.put(key, { operation, value, context, seen });
    const write = { operation, value, context, at: simulator.wallAt(node), w: undefined, policy: "siblings" } as const;
    const end = this.#begin(isLarge ? "a put" : "a small put", node, key);
    if (!isLarge && simulator.network.queuedBytes > LARGE_BYTES_MIN) count("line carried a small put beside a backlog");
    simulator.put(node, key, write, {}, (result) => {
      if (result?.outcome !== "put") return end(false, result);
      const { coordinator, ownersAnswered } = result.report;
      const promised = promisedOf(result.report, plan.cluster.parameters.n);
      ledger.durability.onAcknowledged(put, promised, ownersAnswered);
      put.acknowledged = { needed: promised, at: simulator.now, coordinator };
      const past = put.past.copy();
      past.add(put.index);
      if (isLarge) this.#written.set(key, { context: result.clock, seen: past, prefer: undefined });
      const tookMs = simulator.now - startedAt;
      if (!isLarge && this.#traffic.isCalmSince(startedAt))
        costs.expectAtMost("small-write-latency", tookMs, SMALL_PUT_MS, () => `a put of ${key} took ${tookMs} ms`);
      end(true, result);
    });
  }

  /** Returns the function that ends the call. */
  #begin(kind: string, node: NodeId, of: string): (isServed: boolean, result: unknown) => void {
    const { simulator, count } = this.#testbed;
    const call = { what: `${kind} of ${of} at ${simulator.nameOf(node)}` };
    const startedAt = simulator.now;
    this.#calls++;
    this.#open.add(call);
    return (isServed, result) => {
      const tookMs = Math.round(simulator.now - startedAt);
      this.#open.delete(call);
      if (isServed && tookMs >= LONG_MS) count(`line carried ${kind} for 10 s`);
      if (isServed || !this.#traffic.isCalmSince(startedAt)) return;
      const told = JSON.stringify(result ?? "no answer");
      throw new InvariantViolation("served", `${call.what} failed after ${tookMs} ms, without any fault: ${told}`);
    };
  }
}

interface Follower {
  readonly node: NodeId;
  readonly known: Map<Key, DvvSet>;
  isComplete: boolean;
}
