/**
 * Sends a steady stream of writes to a partitioned table through all running nodes, and records how each one ends.
 * Throttled writes are not retried. The partitions and their leaders are read from the nodes.
 *
 * Limit: the latest WRITES_MAX writes are remembered.
 */

import { Prng } from "../../../../src/base/prng.ts";
import type { Millis, NodeId } from "../../../../src/core/dynamo/protocol/identifiers.ts";
import { addressOf, hashIn } from "../../../../src/core/tables/rows/address.ts";
import { partitionStatuses } from "../../../../src/core/tables/partitions/status.ts";
import type { TableRequest, TableCapacity, TableResult } from "../../../../src/core/tables/table-request.ts";
import type { LabAction } from "../worlds/actions.ts";
import type { SimulationObserver } from "../worlds/simulation-observer.ts";
import type { TablePartition, TableWrite, TrafficStatus } from "../worlds/world.ts";

type Load = Extract<LabAction, { do: "table-load" }>;
type Settings = Extract<LabAction, { do: "table-settings" }>;

const TABLE = "sales";
const BOOKS = 64;
const POPULAR_KEYS = 10;
const WRITES_MAX = 10_000;
const TIMEOUT_MS: Millis = 8_000;
/** DynamoDB takes half an hour, which nobody would watch. */
const GROWTH_SECONDS = 5;

const positionOf = (key: string): number => Number.parseInt(hashIn(addressOf(TABLE, [key])), 16) / 2 ** 32;

function keysOf({ keys }: Load): string[] {
  const books = Array.from({ length: BOOKS }, (_, n) => `book-${n}`).sort((a, b) => positionOf(a) - positionOf(b));
  // These lie well within the second quarter of the books, so they stay together when the table splits in four.
  const neighbours = books.slice(BOOKS / 4 + 3).slice(0, POPULAR_KEYS);
  const one = neighbours.slice(0, 1);
  return { all: books, neighbours, one, suffixed: neighbours.map((_, n) => `${one[0]}#${n}`) }[keys];
}

function capacityOf({ writes, mode, burstSeconds }: Settings): TableCapacity {
  const rates = { reads: writes, writes, burstSeconds };
  return mode === "on-demand" ? { ...rates, mode, growthSeconds: GROWTH_SECONDS } : { ...rates, allocation: mode };
}

function outcomeOf(result: TableResult | undefined): TableWrite["outcome"] {
  if (result?.outcome === "written") return "admitted";
  return result?.outcome === "failed" && result.failure.code === "throttled" ? "throttled" : "failed";
}

export class TableTraffic implements TrafficStatus {
  readonly writes: TableWrite[] = [];
  settings: Settings | undefined;
  readonly #watch: SimulationObserver;
  readonly #prng = Prng.fromNumber(1);
  /** The number of the current load. Each load ends the one before it. */
  #loads = 0;

  constructor(watch: SimulationObserver) {
    this.#watch = watch;
  }

  get partitions(): TablePartition[] {
    const { simulator } = this.#watch;
    const views = simulator.running.map((node) => {
      const groups = simulator.tablesOf(node)?.hosted;
      return { node, known: groups === undefined ? [] : partitionStatuses(groups) };
    });
    // Partitions never merge, so the longest list is the newest.
    const newest = views.map(({ known }) => known).sort((a, b) => b.length - a.length)[0] ?? [];
    return newest.map(({ group, from, to }) => {
      const leading = views.filter(({ node }) => simulator.tablesOf(node)?.groups.get(group)?.replica.leader === node);
      return { from, to, leaders: leading.map(({ node }) => node) };
    });
  }

  configure(node: NodeId, act: Settings): void {
    this.settings = act;
    const partitions = { splitAtBytes: act.splitAtBytes, splitAtWrites: act.splitAtWrites };
    const settings = { partition: "book", partitions, capacity: capacityOf(act) };
    const request: TableRequest = { kind: "define", table: TABLE, settings, operation: this.#prng.hex(16) };
    this.#watch.simulator.table(node, request, TIMEOUT_MS, (result) => {
      if (result?.outcome !== "written") this.#watch.recordWorldEvent("the table’s settings were not confirmed");
    });
  }

  start(load: Load): void {
    const { simulator } = this.#watch;
    const [number, keys] = [++this.#loads, keysOf(load)];
    let turn: string[] = [];
    const next = (sent: number): void => {
      if (number !== this.#loads || sent * 1_000 >= load.perSecond * load.forMs) return;
      // Every key is written equally often, but in no fixed order, because sequential keys prevent a split.
      if (turn.length === 0) turn = this.#prng.shuffled(keys);
      this.#write(turn.pop()!);
      simulator.after(1_000 / load.perSecond, () => next(sent + 1));
    };
    // Starting half an interval late keeps the writes away from the borders between the seconds of a chart.
    if (load.perSecond > 0) simulator.after(500 / load.perSecond, () => next(0));
  }

  #write(book: string): void {
    const { simulator, beganAt } = this.#watch;
    const node = this.#prng.pick(simulator.running.filter((each) => simulator.stateOf(each) === "running"));
    if (node === undefined) return;
    const write: TableWrite = { at: simulator.now - beganAt, position: positionOf(book), outcome: "waiting" };
    if (this.writes.push(write) > WRITES_MAX) this.writes.shift();
    const writes = [{ table: TABLE, kind: "put", item: { book } }] as const;
    simulator.table(node, { kind: "write", writes, operation: this.#prng.hex(16) }, TIMEOUT_MS, (result) => {
      write.outcome = outcomeOf(result);
    });
  }
}
