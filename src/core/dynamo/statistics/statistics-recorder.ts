/**
 * Counts this node's client requests and the work that it does for other nodes, for `statistics.ts`. No protocol logic
 * depends on the counts, so they are not persisted and reset when the node restarts.
 *
 * A request is counted when it ends, under the result that its client gets. A request that its client abandoned is
 * counted only as abandoned.
 *
 * Limits: for gets and for puts, one histogram since startup and RECENT_SLICES for the last minute; STATISTICS_MINUTES
 * per-minute entries.
 */

import { Histogram } from "../../../base/histogram.ts";
import { RollingWindow } from "../../../base/rolling-window.ts";
import type { Note } from "../protocol/note.ts";
import type { Millis } from "../protocol/identifiers.ts";
import type { ClientResult } from "../protocol/message.ts";
import { COUNTED, FAILURE_CODES, STATISTICS_MINUTES, VERSIONS_SEEN, noCounts } from "./statistics.ts";
import type { Counted, MinuteStatistics, OperationStatistics, StatisticsSnapshot } from "./statistics.ts";
import type { Environment } from "../protocol/environment.ts";

const MINUTE_MS = 60_000;
const RECENT_SLICE_MS = 10_000;
/** One minute, plus the current time slice. */
const RECENT_SLICES = 7;

const COUNTED_NOTES: Partial<Record<Note["what"], Counted>> = {
  "hint-kept": "hints-kept",
  "hint-delivered": "hints-delivered",
  "hint-refused": "hints-refused",
  "read-repair": "read-repairs",
  damaged: "damaged-records",
  "buffer-full": "buffer-full",
  "buffer-lost": "buffer-lost",
  "late-dropped": "late-messages",
  "tombstone-reaped": "tombstones-reaped",
  "peer-limited": "limited",
};

class Operations {
  answered = 0;
  timedOut = 0;
  readonly failed = noCounts(FAILURE_CODES);
  readonly latencyMicros = new Histogram();
  readonly recentMicros = new RollingWindow(RECENT_SLICE_MS, RECENT_SLICES, () => new Histogram());

  snapshot(now: Millis): OperationStatistics {
    const recent = new Histogram();
    for (const { slice } of this.recentMicros.recent(now)) recent.include(slice.data);
    return {
      answered: this.answered,
      failed: { ...this.failed },
      timedOut: this.timedOut,
      latencyMicros: this.latencyMicros.data,
      recentMicros: recent.data,
    };
  }
}

/** A finished client request, with the client's deadline. */
export interface EndedRequest {
  readonly kind: "get" | "put";
  readonly startedAt: Millis;
  readonly deadline: Millis;
}

export class StatisticsRecorder {
  readonly #env: Environment;
  readonly #gets = new Operations();
  readonly #puts = new Operations();
  readonly #versionsSeen = Array.from({ length: VERSIONS_SEEN }, () => 0);
  readonly #counts = noCounts(COUNTED);
  readonly #minutes = new RollingWindow(MINUTE_MS, STATISTICS_MINUTES, () => ({ requests: 0, answered: 0, served: 0 }));
  #startedAt: Millis | undefined;

  constructor(env: Environment) {
    this.#env = env;
  }

  /** Starts measuring uptime. */
  start(): void {
    this.#startedAt ??= this.#env.now;
  }

  get memory(): unknown {
    return { startedAt: this.#startedAt, snapshot: this.snapshot() };
  }

  snapshot(): StatisticsSnapshot {
    const { now } = this.#env;
    const since = this.#startedAt ?? now;
    const minutes: MinuteStatistics[] = [];
    for (const { age, slice } of this.#minutes.recent(now)) {
      while (minutes.length < age) minutes.push({ requests: 0, answered: 0, served: 0 });
      minutes.push({ ...slice });
    }
    return {
      upMs: now - since,
      gets: this.#gets.snapshot(now),
      puts: this.#puts.snapshot(now),
      versionsSeen: [...this.#versionsSeen],
      counts: { ...this.#counts },
      minutes,
      minutesMs: this.#minutes.coveredMs(now, since),
    };
  }

  count(what: Counted): void {
    this.#counts[what]++;
  }

  /** Called when this node reads or writes its own record for a request. */
  onServed(): void {
    this.count("served");
    this.#minutes.at(this.#env.now).served++;
  }

  /** Called when a client of this node gets its result, whether success or failure. */
  onEnded({ kind, startedAt, deadline }: EndedRequest, result: ClientResult): void {
    const { now } = this.#env;
    const micros = (now - startedAt) * 1_000;
    const operations = this.#countResult(kind, result);
    if (result.outcome === "failed" && result.failure.code === "quorum" && now >= deadline) operations.timedOut++;
    operations.latencyMicros.add(micros);
    operations.recentMicros.at(now).add(micros);
  }

  /** Called when a client request is rejected before it starts. */
  onTurnedAway(kind: "get" | "put", result: ClientResult): void {
    this.#countResult(kind, result);
  }

  onNote({ what }: Note): void {
    const counted = COUNTED_NOTES[what];
    if (counted !== undefined) this.count(counted);
  }

  #countResult(kind: "get" | "put", result: ClientResult): Operations {
    const operations = kind === "get" ? this.#gets : this.#puts;
    const minute = this.#minutes.at(this.#env.now);
    minute.requests++;
    // A reused operation id or a denial is the caller's mistake, and the cluster did respond, so it counts as answered.
    const code = result.outcome === "failed" ? result.failure.code : undefined;
    if (
      code !== undefined &&
      code !== "operation-reused" &&
      code !== "denied" &&
      code !== "too-old" &&
      code !== "lent"
    ) {
      operations.failed[code]++;
      if (code === "too-many-siblings") minute.answered++;
      return operations;
    }
    operations.answered++;
    minute.answered++;
    if (result.outcome === "got") this.#versionsSeen[Math.min(result.set.siblings.length, VERSIONS_SEEN - 1)]!++;
    return operations;
  }
}
