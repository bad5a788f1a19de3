/**
 * Samples the requests for the two tables that have indexes and get dropped: "scores", which is plain, and "+scores",
 * which is typed. Both have few keys and few distinct values, so that items often tie in an index or move within it.
 */

import type { Prng } from "../../base/prng.ts";
import type { Millis } from "../../core/dynamo/protocol/identifiers.ts";
import type { IndexSettings, Item, ItemWrite, Json, KeyPart } from "../../core/tables/table-request.ts";
import type { PageRequest, Request, WriteRequest } from "./table-requests.ts";
import { isTyped } from "./typed-values.ts";

export const SCORE_TABLES: readonly string[] = ["scores", "+scores"];
export const SCORE_KEYS: IndexSettings = { partition: "quiz", sort: "pupil" };
const INDEXES = { best: { partition: "quiz", sort: "points" }, squad: { partition: "team" } };
/** The index "ranks" is added and dropped, and has either of these keys. */
const RANKS = [
  { partition: "team", sort: "points" },
  { partition: "team", sort: "tries" },
];
const QUIZZES = ["a", "7"];
const PUPILS = [-3, 0, 1, 2, 2.5, 10];
const TEAMS = ["red", "redder"];
const NUMBERS = [-10, -0.5, 0, 1, 2, 2, 10];
/** Values that only a plain table accepts for an indexed attribute. The last two keep an item out of the index. */
const ODD_VALUES = ["", "1", "a", "a\0", "a\u0001", true, null];
/** The deletes of this many items with long keys do not fit into one message to a follower. */
const BULK_ITEMS = 280;
const BULK_QUIZ = "x".repeat(950);

export interface ScoresWorld {
  readonly prng: Prng;
  readonly hasStream: boolean;
  wall(): Millis;
  /** A new operation id, with a log index that is committed. */
  operation(): { readonly operation: string; readonly since: number };
}

export class ScoresWorkload {
  readonly #world: ScoresWorld;
  readonly #prng: Prng;
  #values = 0;

  constructor(world: ScoresWorld) {
    this.#world = world;
    this.#prng = world.prng;
  }

  define(table: string, hasRanks = this.#prng.chance(0.7)): WriteRequest {
    const indexes = hasRanks ? { ...INDEXES, ranks: this.#prng.pick(RANKS)! } : INDEXES;
    return {
      kind: "define",
      table,
      settings: { ...SCORE_KEYS, indexes },
      ...(isTyped(table) && this.#world.hasStream && { hasStream: true }),
      ...this.#world.operation(),
    };
  }

  drop(table: string, index?: string): WriteRequest {
    return { kind: "drop", table, index, ...this.#world.operation() };
  }

  fill(table: string): WriteRequest {
    const writes = this.#keys(6).map((key) => ({ table, kind: "put", item: this.#item(table, key) }) as const);
    return { kind: "batch", writes, ...this.#world.operation() };
  }

  /** Makes the plain table so large that a leader can fail in the middle of its drop. */
  bulk(): WriteRequest {
    const itemOf = (pupil: number): Item => ({ quiz: BULK_QUIZ, pupil });
    const writes = Array.from(
      { length: BULK_ITEMS },
      (_, i) => ({ table: "scores", kind: "put", item: itemOf(i) }) as const,
    );
    return { kind: "batch", writes, ...this.#world.operation() };
  }

  isBulk({ writes }: { readonly writes: readonly ItemWrite[] }): boolean {
    return writes.length === BULK_ITEMS;
  }

  /** Reads of the whole table and of each of its permanent indexes. */
  scans(table: string, isEventual: boolean): PageRequest[] {
    return [undefined, ...Object.keys(INDEXES)].map((index) => ({
      kind: "scan",
      table,
      index,
      limit: 500,
      isEventual,
    }));
  }

  sampleRead(table: string): Request {
    const prng = this.#prng;
    const isEventual = prng.chance(0.4);
    const limit = prng.pick([1, 2, 3, 100])!;
    const index = prng.pick(["best", "best", "ranks", "ranks", "squad", undefined] as const);
    const kind = prng.below(20);
    if (kind === 0) return { kind: "tables", isEventual, ...(isTyped(table) && { isTyped: true }) };
    if (kind < 3) {
      const keys = this.#keys(prng.between(1, 2)).map((key) => ({ table, key }));
      return { kind: "get", keys, isEventual: isEventual && keys.length === 1 };
    }
    if (kind < 7) return { kind: "scan", table, index: prng.pick([index, undefined]), limit: limit + 2, isEventual };
    const keys: IndexSettings =
      index === undefined ? SCORE_KEYS : index === "ranks" ? prng.pick(RANKS)! : INDEXES[index];
    const partition = prng.pick(keys.partition === "quiz" ? QUIZZES : TEAMS)!;
    const bounds = [prng.pick(NUMBERS)!, prng.pick(NUMBERS)!].sort((a, b) => a - b) as KeyPart[];
    if (!isTyped(table) && index !== undefined && prng.chance(0.2)) bounds[1] = prng.pick(["1", "a"])!;
    const [from, to] = bounds.map((bound) => (keys.sort !== undefined && prng.chance(0.3) ? bound : undefined));
    const query = { kind: "query", table, index, partition, from, to, limit, isEventual } as const;
    return { ...query, isReverse: prng.chance(0.5), ...(isTyped(table) && { keys }) };
  }

  sampleWrite(table: string): WriteRequest {
    const prng = this.#prng;
    const kind = prng.below(100);
    if (kind < 4) return this.drop(table);
    if (kind < 8) return this.drop(table, "ranks");
    const operation = this.#world.operation();
    if (kind < 14) {
      if (!isTyped(table)) return this.define(table, true);
      return { kind: "add-index", table, index: "ranks", settings: prng.pick(RANKS)!, ...operation };
    }
    if (kind < 22 && isTyped(table))
      return { kind: "set-ttl", table, attribute: "until", isEnabled: prng.chance(0.8), ...operation };
    if (kind < 45) {
      const writes = this.#keys(prng.between(2, 8)).map((key): ItemWrite => {
        // BatchWriteItem has neither conditions nor updates.
        if (!isTyped(table)) return this.#write(table, key);
        return prng.chance(0.8)
          ? { table, kind: "put", item: this.#item(table, key) }
          : { table, kind: "delete", item: key };
      });
      return { kind: "batch", writes, ...operation };
    }
    const writes = this.#keys(kind < 60 ? 3 : 1).map((key) => this.#write(table, key));
    if (writes.length > 1 && prng.chance(0.3))
      writes[2] = { table, kind: "check", item: { quiz: "b", pupil: 0 }, condition: "absent" };
    return { kind: "write", writes, ...operation };
  }

  #write(table: string, item: Item): ItemWrite {
    const prng = this.#prng;
    const update = { table, kind: "update", item } as const;
    const kinds: readonly (() => ItemWrite)[] = [
      () => ({ ...update, change: { add: { tries: 1 } } }),
      () => ({ ...update, change: { add: { tries: 1 }, set: { points: this.#points(table) } } }),
      () => ({ ...update, change: { add: { tries: -1 } }, condition: [{ attribute: "tries", atLeast: 1 }] }),
      () => ({ ...update, change: { set: { team: prng.pick(TEAMS)! }, remove: [prng.pick(["points", "until"])!] } }),
      () => ({ table, kind: "put", item: this.#item(table, item) }),
      () => ({ table, kind: "put", item: this.#item(table, item), condition: "absent" }),
      () => ({ table, kind: "delete", item, condition: prng.pick(["present", undefined] as const) }),
    ];
    return prng.pick(kinds)!();
  }

  /** Distinct keys. */
  #keys(count: number): Item[] {
    const all = QUIZZES.flatMap((quiz) => PUPILS.map((pupil) => ({ quiz, pupil })));
    return Array.from({ length: count }, () => all.splice(this.#prng.below(all.length), 1)[0]!);
  }

  #item(table: string, key: Item): Item {
    const prng = this.#prng;
    const until = Math.floor(this.#world.wall() / 1_000) + prng.pick([-5, 1, 5, 100, 1_800])!;
    return {
      ...key,
      value: ++this.#values,
      ...(prng.chance(0.9) && { points: this.#points(table) }),
      ...(prng.chance(0.9) && { team: prng.pick(TEAMS)! }),
      ...(prng.chance(0.6) && { tries: prng.below(3) }),
      ...(isTyped(table) && prng.chance(0.4) && { until }),
    };
  }

  #points(table: string): Json {
    return this.#prng.pick<Json>(!isTyped(table) && this.#prng.chance(0.25) ? ODD_VALUES : NUMBERS) as Json;
  }
}
