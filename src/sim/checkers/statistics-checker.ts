/**
 * Checks the metrics that nodes report. The checker counts the client requests and replies of each node, and compares
 * them with the node's own statistics since its last start (core/statistics/statistics-recorder.ts). At the end of a
 * run, one node collects the statistics of all others, and the totals should match too. These comparisons are the cost
 * model `statistics`.
 *
 * It also models the per-peer rate limits (core/load/peer-limits.ts): a node must reject no request within a limit and
 * accept none beyond it.
 */

import { isGuestId } from "../../core/dynamo/protocol/person.ts";
import { Histogram, VALUE_MAX } from "../../base/histogram.ts";
import type { Effect } from "../../core/protocol/effect.ts";
import type { NodeEvent } from "../../core/protocol/event.ts";
import type { Millis, NodeId, RequestId } from "../../core/dynamo/protocol/identifiers.ts";
import type { ClientResult, Message } from "../../core/dynamo/protocol/message.ts";
import {
  FAILURE_CODES,
  type FailureCode,
  type OperationStatistics,
  type StatisticsSnapshot,
  VERSIONS_SEEN,
  answeredShare,
  mergeStatistics,
  requestsOf,
} from "../../core/dynamo/statistics/statistics.ts";
import type { CostModels } from "./cost-models.ts";
import { InvariantViolation } from "./invariant.ts";
import { noted } from "./noted.ts";
import type { Simulator, StatisticsReport } from "../world/simulator.ts";

const MINUTE_MS = 60_000;
const BACKGROUND: ReadonlySet<Message["kind"]> = new Set([
  "transfer-request",
  "archive-request",
  "follow-request",
  "follow-renew",
]);

interface Asked {
  readonly kind: "get" | "put";
  readonly at: Millis;
  readonly timeoutMs: Millis;
}

interface Told {
  readonly kind: "get" | "put";
  readonly at: Millis;
  /** Undefined if the request succeeded. */
  readonly failure: FailureCode | undefined;
  readonly timedOut: boolean;
  readonly versions: number | undefined;
  /** Undefined if the request was rejected immediately. */
  readonly micros: number | undefined;
}

class Book {
  readonly open = new Map<RequestId, Asked>();
  readonly told: Told[] = [];
  abandoned = 0;
  /** Whether the node has finished starting. Until then it answers no requests. */
  isAwake = false;
  /** The remaining rate-limit tokens, by peer and kind of work. */
  readonly allowances = new Map<string, { left: number; at: Millis }>();
  /** The latest reading of the node's own clock. */
  now: Millis;

  constructor(now: Millis) {
    this.now = now;
  }
}

/** Which limit a message counts against; undefined if it is never limited. */
function accountOf(message: Message): "requests" | "background" | "figures" | "views" | undefined {
  if (message.kind === "coordinate-get" || message.kind === "coordinate-put") return "requests";
  if (message.kind === "view-request") return "views";
  if (message.kind === "statistics-request" || message.kind === "sizes-request") return "figures";
  if (message.kind === "hint-offer") return "background";
  const isBackground = BACKGROUND.has(message.kind) || (message.kind === "replica-put" && message.purpose !== "write");
  return isBackground ? "background" : undefined;
}

export class StatisticsChecker {
  readonly #simulator: Simulator;
  readonly #costs: CostModels;
  readonly #books = new Map<NodeId, Book>();

  constructor(simulator: Simulator, costs: CostModels) {
    this.#simulator = simulator;
    this.#costs = costs;
  }

  onStep(node: NodeId, event: NodeEvent, effects: readonly Effect[]): void {
    if (event.kind === "started") this.#books.set(node, new Book(event.at));
    const book = this.#books.get(node);
    if (book === undefined) return;
    book.now = Math.max(book.now, event.at);
    if (event.kind === "client-get" || event.kind === "client-put") {
      const timeoutMs = event.timeoutMs ?? this.#simulator.configOf(node).requestTimeoutMs;
      const kind = event.kind === "client-get" ? "get" : "put";
      book.open.set(event.request, { kind, at: book.now, timeoutMs });
    } else if (event.kind === "client-abandoned" && book.open.delete(event.request)) book.abandoned++;
    else if (event.kind === "message-received") this.#checkAllowance(node, book, event, effects);
    // The node itself cannot be asked, because it has already handled the later events of this batch.
    book.isAwake ||= noted(effects, "phase");
    for (const effect of effects)
      if (effect.kind === "answer" && effect.what.kind === "reply")
        this.#onReply(book, event, effect.request, effect.what.result);
  }

  #checkAllowance(
    node: NodeId,
    book: Book,
    { from, message }: NodeEvent & { kind: "message-received" },
    effects: readonly Effect[],
  ): void {
    // A guest has the limits of its role instead, which cover every kind of message.
    if (isGuestId(from)) return;
    const refused = noted(effects, "peer-limited");
    const account = accountOf(message);
    if (account === undefined) {
      if (refused) this.#complain(node, `refused a ${message.kind}, which is never limited, from`, from);
      return;
    }
    if (noted(effects, "late-dropped")) return;
    if (!book.isAwake) return;
    const config = this.#simulator.configOf(node);
    const limits = {
      requests: [config.peerRequestsPerSecond, config.peerRequestsBurst],
      figures: [config.peerBackgroundPerSecond, config.peerBackgroundBurst],
      background: [config.peerBackgroundPerSecond, config.peerBackgroundBurst],
      views: [config.peerViewsPerSecond, config.peerViewsBurst],
    } as const;
    const own = this.#allowance(book, `${from} ${account}`, ...limits[account]);
    const ofAll = this.#allowance(book, "views of all", config.viewsPerSecond, config.viewsBurst);
    if (account !== "views") {
      if (refused && own.left >= 1 + 1e-6)
        this.#complain(node, `refused a ${message.kind} within the limit from`, from);
      if (!refused) own.left -= 1;
    } else {
      if (refused && own.left >= 1 + 1e-6 && ofAll.left >= 1 + 1e-6)
        this.#complain(node, "refused a view request within the limit from", from);
      // A token taken from one bucket is spent, even if the other bucket was empty.
      if (own.left >= 1 - 1e-6) own.left = Math.max(0, own.left - 1);
      else if (!refused) own.left -= 1;
      if (!refused) ofAll.left -= 1;
    }
    if (own.left < -1e-6 || ofAll.left < -1e-6) this.#complain(node, `exceeded its limit for ${account} from`, from);
  }

  #complain(node: NodeId, what: string, from: NodeId): never {
    throw new InvariantViolation("bounded", `${this.#simulator.nameOf(node)} ${what} ${this.#simulator.nameOf(from)}`);
  }

  #allowance(book: Book, name: string, perSecond: number, burst: number): { left: number; at: Millis } {
    const allowance = book.allowances.get(name) ?? { left: burst, at: book.now };
    book.allowances.set(name, allowance);
    allowance.left = Math.min(burst, allowance.left + ((book.now - allowance.at) * perSecond) / 1_000);
    allowance.at = book.now;
    return allowance;
  }

  #onReply(book: Book, event: NodeEvent, request: RequestId, result: ClientResult): void {
    const asked = book.open.get(request);
    if (asked === undefined) return;
    book.open.delete(request);
    const code = result.outcome === "failed" ? result.failure.code : undefined;
    // The statistics do not count the rejection of a reused operation id as a failure.
    const failure =
      code === "operation-reused" || code === "denied" || code === "too-old" || code === "lent" ? undefined : code;
    const atOnce = (event.kind === "client-get" || event.kind === "client-put") && event.request === request;
    const turnedAway = atOnce && (failure === "not-ready" || failure === "overloaded");
    book.told.push({
      kind: asked.kind,
      at: book.now,
      failure,
      timedOut: failure === "quorum" && book.now >= asked.at + asked.timeoutMs,
      versions: result.outcome === "got" ? result.set.siblings.length : undefined,
      micros: turnedAway ? undefined : Math.min(VALUE_MAX, Math.floor((book.now - asked.at) * 1_000)),
    });
  }

  /** The statistics of every running node should match what its clients saw. */
  check(): void {
    for (const node of [...this.#simulator.running, ...this.#simulator.lights]) {
      const statistics = this.#simulator.statisticsOf(node);
      if (statistics !== undefined) this.#checkNode(node, statistics);
    }
  }

  /**
   * Has one running node collect the statistics of all members, which together should match what the clients saw. Call
   * this once the cluster has settled.
   */
  checkSurvey(node: NodeId): void {
    const simulator = this.#simulator;
    let report: StatisticsReport | undefined;
    simulator.survey(node, (answer) => (report = answer));
    simulator.runUntil(simulator.now + 2 * simulator.configOf(node).requestTimeoutMs);
    const running = [...simulator.running].sort();
    const ensure = (holds: boolean, what: string): void => {
      if (!holds)
        throw new InvariantViolation("statistics", `in the statistics requested by ${simulator.nameOf(node)}, ${what}`);
    };
    ensure(report !== undefined, "the cluster returned no report");
    const { members, silent } = report!;
    ensure(
      members.map((member) => member.node).join() === running.join(),
      `only ${members.length} of ${running.length} nodes answered`,
    );
    ensure(
      silent.every((other) => simulator.stateOf(other) === "wiped"),
      "a running node was reported as silent",
    );
    const merged = members.map((member) => member.statistics).reduce(mergeStatistics);
    const told = running.flatMap((other) => this.#books.get(other)?.told ?? []);
    const requests = requestsOf(merged.gets) + requestsOf(merged.puts);
    this.#compare(node, "requests of all nodes", requests, told.length);
    const answered = told.filter(({ failure }) => failure === undefined || failure === "too-many-siblings").length;
    const share = answeredShare(merged.gets, merged.puts) ?? 0;
    this.#compare(node, "answered requests of all nodes", Math.round(share * requests), answered);
  }

  #compare(node: NodeId, what: string, counted: number, least: number, most = least): void {
    const seen = Math.min(most, Math.max(least, counted));
    const describe = () => `${this.#simulator.nameOf(node)} has counted ${counted} ${what}, but there were ${seen}`;
    this.#costs.expectAtMost("statistics", Math.max(counted, seen), Math.min(counted, seen), describe);
  }

  #checkNode(node: NodeId, statistics: StatisticsSnapshot): void {
    const { told, abandoned, now } = this.#books.get(node)!;
    const same = this.#compare.bind(this, node);
    const after = (ended: readonly Told[], ms: Millis): number => ended.filter(({ at }) => at > now - ms).length;
    const operations = [
      ["get", statistics.gets],
      ["put", statistics.puts],
    ] as const;
    for (const [kind, counted] of operations) {
      const ended = told.filter((each) => each.kind === kind);
      this.#checkOperations(kind, ended, counted, same);
      const measured = ended.filter(({ micros }) => micros !== undefined);
      const recent = new Histogram().include(counted.recentMicros).count;
      same(`${kind}s of the last minute`, recent, after(measured, MINUTE_MS), after(measured, MINUTE_MS + 10_000));
    }
    for (let versions = 0; versions < VERSIONS_SEEN; versions++) {
      const seen = told.filter((each) => each.versions !== undefined && Math.min(each.versions, 4) === versions);
      same(`gets with ${versions} versions`, statistics.versionsSeen[versions] ?? 0, seen.length);
    }
    same("requests abandoned", statistics.counts.abandoned, abandoned);
    const thisMinute = told.filter(({ at }) => Math.floor(at / MINUTE_MS) === Math.floor(now / MINUTE_MS)).length;
    const ofMinutes = statistics.minutes.reduce((sum, minute) => sum + minute.requests, 0);
    same("requests of the last half hour", ofMinutes, after(told, 30 * MINUTE_MS), after(told, 31 * MINUTE_MS));
    same("requests of this minute", statistics.minutes[0]?.requests ?? 0, thisMinute);
  }

  #checkOperations(
    kind: "get" | "put",
    ended: readonly Told[],
    counted: OperationStatistics,
    same: (what: string, counted: number, seen: number) => void,
  ): void {
    const failed = (code: FailureCode | undefined) => ended.filter(({ failure }) => failure === code).length;
    same(`${kind}s answered`, counted.answered, failed(undefined));
    for (const code of FAILURE_CODES) same(`${kind}s failed (${code})`, counted.failed[code], failed(code));
    same(`${kind}s that timed out`, counted.timedOut, ended.filter(({ timedOut }) => timedOut).length);
    const micros = ended.flatMap((each) => each.micros ?? []);
    const latency = new Histogram().include(counted.latencyMicros);
    same(`latencies of ${kind}s`, latency.count, micros.length);
    same(
      `microseconds in ${kind}s`,
      latency.sum,
      micros.reduce((sum, each) => sum + each, 0),
    );
    same(`microseconds in the slowest ${kind}`, latency.max, Math.max(0, ...micros));
  }
}
