/**
 * Delays and merges the `follow-version` messages of an eager node. They matter only if the holder that sends the value
 * fails to, but they are two of every three messages to followers. Sent at once, they would compete with the value for
 * the follower's time, and take a frame each.
 *
 * A follower that lacks an announced version fetches all changes of its window since its position in the log. So of a
 * burst in one window, the first few versions and the last one stand for the others.
 *
 * Limits: WAITING_MAX versions, for DELAY_MS. A lost version is found by the follower's next renewal.
 */

import type { Environment } from "../../dynamo/protocol/environment.ts";
import type { Key, Millis, NodeId } from "../../dynamo/protocol/identifiers.ts";
import type { FollowVersion } from "../../dynamo/protocol/message.ts";

const DELAY_MS: Millis = 50;
const WAITING_MAX = 1_024;
const WINDOW_VERSIONS_MAX = 8;

export class Announcements {
  readonly #env: Pick<Environment, "config" | "now" | "timers">;
  readonly #send: (to: NodeId, version: FollowVersion) => void;
  readonly #waiting = new Map<`${NodeId} ${Key}`, readonly [NodeId, FollowVersion]>();
  /** For each window: how many versions it has got since the last flush, and the last one beyond its limit. */
  readonly #windows = new Map<object, { count: number; last?: readonly [NodeId, FollowVersion] }>();

  constructor(env: Pick<Environment, "config" | "now" | "timers">, send: (to: NodeId, version: FollowVersion) => void) {
    this.#env = env;
    this.#send = send;
  }

  get memory(): unknown {
    return [this.#waiting, [...this.#windows.values()]];
  }

  /** `leases` are the follower's leases on the key. */
  add(to: NodeId, version: FollowVersion, leases: readonly object[]): void {
    const { config, now, timers } = this.#env;
    if (!config.isEager) return this.#send(to, version);
    if (this.#waiting.size === 0) timers.set("versions", now + DELAY_MS);
    let isAmongFirst = false;
    for (const lease of leases) {
      const window = this.#windows.get(lease) ?? this.#windows.set(lease, { count: 0 }).get(lease)!;
      if (window.count++ < WINDOW_VERSIONS_MAX) isAmongFirst = true;
      else window.last = [to, version];
    }
    if (!isAmongFirst) return;
    // A record's clock covers its earlier ones, so only the last is sent.
    this.#waiting.set(`${to} ${version.key}`, [to, version]);
    if (this.#waiting.size >= WAITING_MAX) this.flush();
  }

  flush(): void {
    this.#env.timers.clear("versions");
    for (const { last } of this.#windows.values()) if (last) this.#waiting.set(`${last[0]} ${last[1].key}`, last);
    this.#windows.clear();
    for (const [to, version] of this.#waiting.values()) this.#send(to, version);
    this.#waiting.clear();
  }
}
