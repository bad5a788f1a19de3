/** Explains a jump of the system clock that `guarded-clock.ts` has noticed. */

import type { Millis } from "../../core/dynamo/protocol/identifiers.ts";
import type { ClockJump } from "./ports.ts";

export function jumpMessage({ byMs }: Pick<ClockJump, "byMs">): string {
  return (
    `The system clock is ${distanceOf(byMs)} this node's own time, and data expires only by the earlier one. ` +
    "If the clock is right, reload the page, or restart a server with --accept-clock."
  );
}

/** What the operator of a server can do about a jump, given the system's time. */
export function serverAdvice(systemWall: Millis): string {
  return (
    "If the clock is wrong, correct it. If it is right, restart the server with " +
    `--accept-clock ${new Date(systemWall).toISOString().slice(0, 10)} (the option acceptClock).`
  );
}

/** Such as "365 days ahead of". */
export function distanceOf(byMs: Millis): string {
  const hours = Math.round(Math.abs(byMs) / 3_600_000);
  return `${hours < 48 ? `${hours} hours` : `${Math.round(hours / 24)} days`} ${byMs > 0 ? "ahead of" : "behind"}`;
}
