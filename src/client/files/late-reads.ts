/**
 * A write replaces the versions that its name had when it started, which a read finds out. On a stalled link, that read
 * is answered seconds later, and can find a file that another device has stored meanwhile. Replacing it would lose it.
 */

import type { Millis } from "../../core/dynamo/protocol/identifiers.ts";
import type { Sibling } from "../../core/dynamo/replica/dvvset.ts";

const PROMPT_READ_MS: Millis = 1_000;

/**
 * Whether a version was stored after the read began, by its writer's clock. After a prompt read, a time in the future
 * only shows that this clock is ahead. A wrong "yes" leaves a conflict, and loses nothing.
 */
export function isAfterStart({ at }: Pick<Sibling, "at">, startedAt: Millis, endedAt: Millis): boolean {
  return at > startedAt && (at <= endedAt || endedAt - startedAt > PROMPT_READ_MS);
}
