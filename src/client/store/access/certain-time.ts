/** The time by which grants are dated. */

import { NotReadyError } from "../../../base/errors.ts";
import { distanceOf, serverAdvice } from "../../../host/driver/clock-messages.ts";
import type { StoreHost } from "../parts.ts";

/** A grant that is dated by the wrong one of two times would either last far too long, or never be valid. */
export function certainTime(host: StoreHost, effect: string): number {
  const wall = host.wall();
  const { jump } = host.parts().clock;
  if (jump === undefined || jump.doubtMs === 0) return wall;
  const [whose, advice] =
    host.parts().tableArchive === undefined
      ? ["this page's", "If the clock is wrong, correct it. If it is right, reload the page."]
      : ["the server's", serverAdvice(wall + Math.max(0, jump.byMs))];
  throw new NotReadyError(`The system clock is ${distanceOf(jump.byMs)} ${whose} own time. ${effect} ${advice}`);
}
