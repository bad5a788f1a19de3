/**
 * A clock that does not believe large jumps of the system's wall clock. After such a jump there are two candidates for
 * the time: the system's, and the node's own, which continues from before the jump. `wall` is the earlier one, so
 * nothing is deleted unless it has expired by both, and nothing is dated in the future. Grants use the later one,
 * unless the jump is certain.
 */

import type { Millis } from "../../core/dynamo/protocol/identifiers.ts";
import type { Clock, ClockJump } from "./ports.ts";

export const DAY_MS: Millis = 86_400_000;
/**
 * The longest time for which a node is believed to have been stopped or asleep, if nothing has measured that time. It
 * covers a school's summer holidays.
 */
export const ABSENCE_MS_MAX: Millis = 120 * DAY_MS;
/** A jump ahead may have been a sleep, so the own time advances by more than a lease of the tables lasts. */
const LEASE_OVER_MS: Millis = 5_000;
/** Smaller differences between the two clocks are not worth a question to the operating system. */
const DRIFT_MS: Millis = 1_000;

/** What a node saves for its next start. */
export interface ClockRecord {
  /** The node's own time. */
  readonly wall: Millis;
  readonly jumpMs: Millis;
}

export interface GuardOptions {
  /** Smaller jumps are followed. */
  readonly toleranceMs: Millis;
  /** A monotonic clock that also runs while the computer sleeps, if the host has one. */
  readonly uptime?: () => Millis;
  readonly before?: ClockRecord | undefined;
}

export class GuardedClock implements Clock {
  readonly now: Clock["now"];
  readonly after: Clock["after"];
  readonly nextTask: NonNullable<Clock["nextTask"]>;
  readonly #system: Clock;
  readonly #options: GuardOptions;
  #jump: ClockJump | undefined;
  /** The system's wall clock, and the uptime, each minus the monotonic clock at the last reading. */
  #wallOffset: Millis;
  #uptimeOffset: Millis = 0;
  #lastWall: Millis | undefined;

  constructor(system: Clock, options: GuardOptions) {
    this.now = () => system.now();
    this.after = (delayMs, callback) => system.after(delayMs, callback);
    this.nextTask = async () => system.nextTask?.();
    this.#system = system;
    this.#options = options;
    this.#wallOffset = system.wall() - system.now();
    this.#sleptMs();
    const { before, toleranceMs } = options;
    if (before === undefined) return;
    const byMs = system.wall() - before.wall;
    // A jump that was noticed earlier must not pass as downtime.
    const persists = before.jumpMs > 0 && byMs >= before.jumpMs - DRIFT_MS;
    if (persists || byMs > ABSENCE_MS_MAX || byMs < -toleranceMs) this.#jump = jumpOf(byMs, false);
  }

  wall(): Millis {
    const system = this.#read();
    return system - Math.max(0, this.#jump?.byMs ?? 0);
  }

  /** As of the last call of `wall`. */
  get jump(): ClockJump | undefined {
    return this.#jump;
  }

  record(): ClockRecord {
    const system = this.#read();
    const jumpMs = this.#jump?.byMs ?? 0;
    return { wall: system - jumpMs, jumpMs };
  }

  /** Reads the system's wall clock, and notices a jump since the last reading. */
  #read(): Millis {
    const wall = this.#system.wall();
    // A bulk call asks many times in each millisecond, and a browser's monotonic clock is slow to read.
    if (wall === this.#lastWall) return wall;
    this.#lastWall = wall;
    const stepMs = wall - this.now() - this.#wallOffset;
    this.#wallOffset += stepMs;
    const jumpMs = Math.abs(stepMs) < DRIFT_MS ? 0 : Math.round(stepMs - this.#sleptMs());
    if (Math.abs(jumpMs) > this.#options.toleranceMs) this.#onJump(jumpMs);
    return wall;
  }

  #onJump(jumpMs: Millis): void {
    const { toleranceMs, uptime } = this.#options;
    const before = this.#jump;
    const byMs = (before?.byMs ?? 0) + jumpMs;
    const isMeasured = before?.isMeasured ?? uptime !== undefined;
    // The own time lacks any time that was not measured, so a corrected clock is ahead of it by that much.
    const isCloser = Math.abs(byMs) < Math.abs(before?.byMs ?? 0);
    const isCorrected = isCloser && byMs >= -toleranceMs && byMs <= (isMeasured ? toleranceMs : ABSENCE_MS_MAX);
    this.#jump = isCorrected ? undefined : jumpOf(jumpMs > 0 ? byMs - LEASE_OVER_MS : byMs, isMeasured);
  }

  /** For how long the computer has slept since the last call, as far as the host can tell. */
  #sleptMs(): Millis {
    const [before, uptime] = [this.#uptimeOffset, this.#options.uptime?.()];
    if (uptime !== undefined) this.#uptimeOffset = uptime - this.now();
    return this.#uptimeOffset - before;
  }
}

/** A jump back is never certain, because it may correct a clock that was ahead from the start. */
function jumpOf(byMs: Millis, isMeasured: boolean): ClockJump {
  return { byMs, isMeasured, doubtMs: isMeasured && byMs > 0 ? 0 : Math.abs(byMs) };
}
