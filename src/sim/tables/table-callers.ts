/**
 * The simulated callers of tables, on members and on light clients. Each sends a request, waits for the result, pauses
 * and sends the next. A write with an unknown outcome is often retried on another node with the same operation id.
 * Further callers follow the changes or the stream of a table. The callers check only the kind of each failure;
 * `group-checker.ts` checks all results.
 */

import type { Prng } from "../../base/prng.ts";
import type { Millis, NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import type { Item, ItemWrite, TableRequest, TableSettings } from "../../core/tables/table-request.ts";
import { InvariantViolation } from "../checkers/invariant.ts";
import { WALL_START } from "../world/host.ts";
import type { Simulator } from "../world/simulator.ts";
import { isAboutSchema } from "./history-judge.ts";
import { SCORE_KEYS, SCORE_TABLES, ScoresWorkload } from "./scores-workload.ts";
import type { TablePlan } from "./table-plan.ts";
import type { Reply, Request } from "./table-requests.ts";
import { formatAsk, outcomeOf } from "./table-transcript.ts";
import { replyOf } from "./typed-replies.ts";
import { askOf } from "./typed-requests.ts";
import { StreamConsumer } from "./typed-stream-consumer.ts";

export const SETTINGS: Readonly<Record<string, TableSettings>> = {
  stock: { partition: "id" },
  chat: { partition: "room", sort: "at" },
  vouchers: { partition: "id", expires: "until" },
  scores: SCORE_KEYS,
};
const SORT_KEYS = [-10, -2.5, 0, 0.5, 1, 2, 10];
const LARGE = "x".repeat(100_000);
/** Enough to compact the log twice. */
const LARGE_ITEMS_MAX = 120;
/** How often a seed fills a table in order to interrupt its drop. */
const BULKS_MAX = 3;
const RESUMED_CALLERS = 8;
/** A slow clock and late timers may delay a reply by this much beyond the request's timeout. */
const LATE_MS: Millis = 1_500;
const PAUSE_MS: Millis = 250;

type Then = (result: Reply | undefined) => void;

export class TableCallers {
  /** The position of each change stream, by table. */
  readonly cursors = new Map<string, string | undefined>();
  /** The number of requests in flight. */
  unfinished = 0;
  /** The number of requests so far. */
  sent = 0;
  /** False if a recovery or a restore may lose the first write with an id. A second one is then correctly applied. */
  mayReuseIds = true;
  readonly scores: ScoresWorkload;
  readonly #simulator: Simulator;
  #plan: TablePlan;
  readonly #prng: Prng;
  readonly #count: (what: string) => void;
  /** The last version that any caller has seen of each item in the table "stock", by id. */
  readonly #versions = new Map<number, number>();
  /** The log index of the last result that any caller received. */
  #committed = 0;
  #values = 0;
  #largeItems = 0;
  #bulks = 0;
  #isStopped = false;

  constructor(simulator: Simulator, plan: TablePlan, prng: Prng, count: (what: string) => void) {
    this.#simulator = simulator;
    this.#plan = plan;
    this.#prng = prng;
    this.#count = count;
    const wall = (): Millis => WALL_START + simulator.now;
    const operation = () => ({ operation: this.operation(), since: this.#committed });
    this.scores = new ScoresWorkload({ prng, wall, operation, hasStream: plan.hasStream });
  }

  start(): void {
    for (let i = 0; i < this.#plan.callers; i++) this.#think(undefined);
    for (const table of ["stock", "vouchers"]) this.#follow(table);
    if (this.#plan.scoresShare > 0) this.#follow("scores");
    this.#startConsumers();
  }

  /** After `stop`, starts a few quick callers that use only the tables with indexes. */
  resume(): void {
    this.#plan = { ...this.#plan, scoresShare: 1, thinkMsMax: 20, hasLargeItems: false };
    this.#isStopped = false;
    for (let i = 0; i < RESUMED_CALLERS; i++) this.#think(undefined);
    this.#startConsumers();
  }

  stop(): void {
    this.#isStopped = true;
  }

  get members(): readonly NodeId[] {
    return this.#simulator.running;
  }

  operation(): string {
    return this.#prng.hex(16);
  }

  /** Calls `then` exactly once, with undefined if the node stops first or if `node` is undefined. */
  ask(node: NodeId | undefined, ask: Request, timeoutMs: Millis, then: Then): void {
    const simulator = this.#simulator;
    if (node === undefined) return simulator.after(PAUSE_MS, () => then(undefined));
    this.unfinished++;
    this.sent++;
    let isOver = false;
    const end: Then = (result) => {
      if (isOver) return;
      isOver = true;
      this.unfinished--;
      then(result);
    };
    const request = simulator.table(node, askOf(ask, this.#committed), timeoutMs, (given) => {
      const result = given && replyOf(ask, given);
      this.#onResult(node, ask, result);
      end(result);
    });
    // A frozen node must not block its caller for long, or the seed would make few requests.
    const giveUpMs = !this.#isStopped && this.#prng.chance(0.02) ? this.#prng.below(100) : 2 * timeoutMs + LATE_MS;
    const giveUp = (): void => {
      if (isOver) return;
      if (simulator.running.every((each) => simulator.stateOf(each) === "frozen") && simulator.running.length > 0)
        return simulator.after(10_000, giveUp);
      simulator.abandon(node, request);
      this.#count("table call abandoned");
      end(undefined);
    };
    simulator.after(giveUpMs, giveUp);
  }

  /** A read of one item in the table "stock". */
  get(isEventual = false): TableRequest {
    return { kind: "get", keys: [{ table: "stock", key: this.#key() }], isEventual };
  }

  add(): TableRequest {
    return this.#write({ table: "stock", kind: "update", item: this.#key(), change: { add: { n: 1 } } });
  }

  define(table: string): TableRequest {
    return { kind: "define", table, settings: SETTINGS[table]!, operation: this.operation(), since: this.#committed };
  }

  #onResult(node: NodeId, ask: Request, result: Reply | undefined): void {
    const outcome = outcomeOf(result);
    this.#count(`table answer ${outcome}`);
    if (
      result === undefined ||
      result.outcome === "plan" ||
      result.outcome === "granted" ||
      result.outcome === "archive"
    )
      return;
    if (result.outcome === "changes") {
      if (result.changes.length > 0) this.#count("table changes followed");
    } else if (result.outcome === "failed") {
      const { failure } = result;
      // If an operation found no table and its entry has been compacted, a retry learns only that it was refused.
      const isRepeated = failure.code === "invalid" && (failure.fault.includes("refused before") || failure.isReused);
      if (failure.code === "invalid" && failure.isReused === true) this.#count("table operation reused");
      if (failure.code === "forgotten") this.#committed = failure.index;
      // The history checker compares these failures with its model.
      const isChecked = "report" in result || isAboutSchema(failure);
      if (ask.kind !== "recover" && !isRepeated && !isChecked && (outcome === "invalid" || outcome === "full"))
        throw new InvariantViolation("answered", `${formatAsk(ask)} failed: ${JSON.stringify(failure)}`);
      if (failure.code === "no-majority" && ask.kind === "write")
        this.#count(failure.mayTakeEffect ? "table write in doubt" : "table write surely not made");
    } else {
      this.#committed = result.report.index;
      if (result.outcome === "read") this.#count(`table read by ${result.report.proof}`);
      if (ask.kind === "write" && ask.writes.length > 1 && outcome === "written") this.#count("table transaction");
      if (this.#simulator.isLight(node)) this.#count("table light client answered");
      if (ask.kind === "get" && result.outcome === "read" && ask.keys[0]!.table === "stock")
        this.#versions.set(ask.keys[0]!.key["id"] as number, result.items[0]!.version);
    }
  }

  /** Pauses, then sends the next request. `node` is where this caller sent its last one. */
  #think(node: NodeId | undefined, afterMs = 0): void {
    const prng = this.#prng;
    this.#simulator.after(afterMs + 1 + prng.below(this.#plan.thinkMsMax), () => {
      const stays = node !== undefined && this.#nodes().includes(node) && prng.chance(0.8);
      const ask = this.#sample();
      this.#call(stays ? node : prng.pick(this.#nodes()), ask);
    });
  }

  #call(node: NodeId | undefined, ask: Request): void {
    if (this.#isStopped) return;
    const prng = this.#prng;
    this.ask(node, ask, prng.pick([300, 2_000, 5_000, 5_000])!, (result) => {
      const failure = result?.outcome === "failed" ? result.failure : undefined;
      const isOpen =
        result === undefined ||
        (failure?.code === "no-majority" && failure.mayTakeEffect) ||
        failure?.code === "throttled";
      // Sometimes retry a successful write too, because a reply can get lost between the node and the caller.
      // `setTable` has no option `operation`, so its caller cannot do that.
      const mayRepeat = "since" in ask && ask.kind !== "define";
      if (mayRepeat && prng.chance(isOpen ? this.#plan.retryProbability : failure ? 0 : 0.05)) {
        this.#count("table write repeated");
        this.#simulator.after(prng.below(PAUSE_MS), () => this.#call(prng.pick(this.#nodes()), ask));
      } else if (failure?.code === "no-table") {
        const { table } = failure;
        this.#call(node, SCORE_TABLES.includes(table) ? this.scores.define(table) : this.define(table));
      } else if (ask.kind === "write" && result?.outcome === "written" && this.mayReuseIds && prng.chance(0.03))
        this.#reuse(node, ask);
      else if (ask.kind === "batch" && result?.outcome === "written" && this.scores.isBulk(ask))
        this.#call(node, this.scores.drop("scores"));
      else if ("limit" in ask && result?.outcome === "read" && result.next !== undefined && prng.chance(0.9)) {
        this.#count("table query paged");
        // A cursor is valid on every node.
        this.#call(prng.chance(0.2) ? prng.pick(this.#nodes()) : node, { ...ask, after: result.next });
      } else this.#think(node, failure === undefined || failure.code === "invalid" ? 0 : PAUSE_MS);
    });
  }

  /** Sends a different write with the operation id of an acknowledged one. */
  #reuse(node: NodeId | undefined, { operation, since }: TableRequest & { kind: "write" }): void {
    const writes = [{ table: "stock", kind: "put", item: { ...this.#key(), value: ++this.#values } }] as const;
    this.ask(node, { kind: "write", writes, operation, since }, 300, () => this.#think(node));
  }

  #follow(table: string): void {
    if (this.#isStopped) return;
    const prng = this.#prng;
    this.askForChanges(prng.pick(this.#nodes()), table, () =>
      this.#simulator.after(PAUSE_MS + prng.below(2_000), () => this.#follow(table)),
    );
  }

  #startConsumers(): void {
    if (this.#plan.hasStream) for (const limit of [2, 100]) this.#consume(new StreamConsumer("+scores"), limit);
  }

  #consume(consumer: StreamConsumer, limit: number): void {
    if (this.#isStopped) return;
    const prng = this.#prng;
    if (prng.chance(0.1)) consumer.restart();
    this.ask(prng.pick(this.#nodes()), consumer.next(limit), 2_000, (result) => {
      consumer.onResult(result);
      this.#simulator.after(1 + prng.below(2 * this.#plan.thinkMsMax), () => this.#consume(consumer, limit));
    });
  }

  /** Advances the stream's cursor, sometimes only to one of the changes, like a caller that stopped partway. */
  askForChanges(node: NodeId | undefined, table: string, then: Then): void {
    this.ask(node, { kind: "changes", table, since: this.cursors.get(table) }, 2_000, (result) => {
      if (result?.outcome === "changes") {
        const stopsEarly = !this.#isStopped && this.#prng.chance(0.3);
        this.cursors.set(table, (stopsEarly ? this.#prng.pick(result.changes)?.cursor : undefined) ?? result.cursor);
      } else if (outcomeOf(result) === "changes-gone") this.cursors.delete(table);
      then(result);
    });
  }

  #nodes(): NodeId[] {
    return [...this.members, ...this.#simulator.trustedLights];
  }

  #key(): Item {
    return { id: this.#prng.below(this.#plan.keys) };
  }

  #chatKey(): Item {
    return { room: this.#prng.pick(["a", "7"])!, at: this.#prng.pick(SORT_KEYS)! };
  }

  #sample(): Request {
    const prng = this.#prng;
    const { readProbability, scoresShare, classes } = this.#plan;
    if (this.#plan.hasCapacity && scoresShare < 1 && prng.chance(0.02)) return this.#setCapacity();
    const isRead = prng.chance(readProbability);
    if (!isRead && this.#plan.hasLargeItems && prng.chance(0.5) && this.#largeItems++ < LARGE_ITEMS_MAX)
      return this.#write({ table: "chat", kind: "put", item: { ...this.#chatKey(), room: "large", text: LARGE } });
    if (scoresShare === 0 || !prng.chance(scoresShare)) return isRead ? this.#sampleRead() : this.#sampleWrite();
    if (classes.has("interrupted-drops") && prng.chance(0.02) && this.#bulks++ < BULKS_MAX) return this.scores.bulk();
    const table = prng.pick(SCORE_TABLES)!;
    return isRead ? this.scores.sampleRead(table) : this.scores.sampleWrite(table);
  }

  #setCapacity(): TableRequest {
    const units = { reads: 2, writes: this.#prng.between(2, 4), burstSeconds: 1 };
    const onDemand = { ...units, mode: "on-demand", growthSeconds: 2 } as const;
    const capacity = this.#prng.pick([units, units, onDemand, "unlimited"] as const);
    return {
      kind: "define",
      table: "stock",
      settings: { ...SETTINGS["stock"]!, capacity },
      operation: this.operation(),
      since: this.#committed,
    };
  }

  #sampleRead(): TableRequest {
    const prng = this.#prng;
    const isEventual = prng.chance(0.15);
    const kind = prng.below(10);
    if (kind < 6) return this.get(isEventual);
    if (kind < 8) {
      const keys = ["vouchers", "stock", "stock"].map((table) => ({ table, key: this.#key() }));
      return { kind: "get", keys: keys.slice(0, prng.between(1, 3)), isEventual };
    }
    const [from, to] = [0, 1].map(() => (prng.chance(0.3) ? prng.pick(SORT_KEYS) : undefined));
    const [partition, limit] = [prng.pick(["a", "7"])!, prng.pick([2, 100])!];
    return { kind: "query", table: "chat", partition, from, to, isReverse: prng.chance(0.5), limit, isEventual };
  }

  #sampleWrite(): TableRequest {
    const prng = this.#prng;
    const [table, item, value] = ["stock", this.#key(), ++this.#values] as const;
    const id = item["id"] as number;
    const kinds: readonly (() => TableRequest)[] = [
      () => this.add(),
      () => this.add(),
      () => this.#write({ table, kind: "put", item: { id, value }, condition: "absent" }),
      () =>
        this.#write({
          table,
          kind: "put",
          item: { id, value, n: 2 },
          version: this.#versions.get(id) ?? 0,
        }),
      () => this.#write({ table, kind: "delete", item, condition: prng.pick(["present", undefined] as const) }),
      () => {
        const condition = [{ attribute: "by", exists: false }];
        return this.#write({ table, kind: "update", item, change: { set: { by: value } }, condition });
      },
      () => {
        const condition = [{ attribute: "n", atMost: 3, not: 1 }];
        return this.#write({ table, kind: "update", item, change: { remove: ["by"] }, condition });
      },
      () => this.#write({ table: "chat", kind: prng.pick(["put", "put", "delete"] as const)!, item: this.#chatKey() }),
      () => {
        const until = WALL_START + Math.floor(this.#simulator.now) + prng.pick([500, 5_000, 1_800_000])!;
        return this.#write({ table: "vouchers", kind: "put", item: { id, value, until } });
      },
      // A transaction: an order together with its stock update.
      () =>
        this.#write(
          { table, kind: "update", item, change: { add: { n: -1 } }, condition: [{ attribute: "n", atLeast: 1 }] },
          { table, kind: "update", item: { id: id + 1 }, change: { add: { n: 1 } } },
          { table: "chat", kind: "put", item: { ...this.#chatKey(), value } },
          { table: "vouchers", kind: "check", item, condition: prng.pick(["absent", undefined] as const) },
        ),
    ];
    return prng.pick(kinds)!();
  }

  #write(...writes: readonly ItemWrite[]): TableRequest {
    return { kind: "write", writes, operation: this.operation(), since: this.#committed };
  }
}
