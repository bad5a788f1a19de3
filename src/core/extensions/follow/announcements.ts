/**
 * Delays and merges the `follow-version` messages of an eager node. They matter only if the holder that sends the value
 * fails to, but they are two of every three messages to followers. Sent at once, they would compete with the value for
 * the follower's time, and take a frame each.
 *
 * Limits: WAITING_MAX versions, for DELAY_MS. A lost version is found by the follower's next renewal.
 */

import type { Environment } from "../../dynamo/protocol/environment.ts";
import type { Key, Millis, NodeId } from "../../dynamo/protocol/identifiers.ts";
import type { FollowVersion } from "../../dynamo/protocol/message.ts";

const DELAY_MS: Millis = 50;
const WAITING_MAX = 1_024;

export class Announcements {
  readonly #env: Pick<Environment, "config" | "now" | "timers">;
  readonly #send: (to: NodeId, version: FollowVersion) => void;
  readonly #waiting = new Map<`${NodeId} ${Key}`, readonly [NodeId, FollowVersion]>();

  constructor(env: Pick<Environment, "config" | "now" | "timers">, send: (to: NodeId, version: FollowVersion) => void) {
    this.#env = env;
    this.#send = send;
  }

  get memory(): unknown {
    return this.#waiting;
  }

  add(to: NodeId, version: FollowVersion): void {
    const { config, now, timers } = this.#env;
    if (!config.isEager) return this.#send(to, version);
    if (this.#waiting.size === 0) timers.set("versions", now + DELAY_MS);
    // A record's clock covers its earlier ones, so only the last is sent.
    this.#waiting.set(`${to} ${version.key}`, [to, version]);
    if (this.#waiting.size >= WAITING_MAX) this.flush();
  }

  flush(): void {
    this.#env.timers.clear("versions");
    for (const [to, version] of this.#waiting.values()) this.#send(to, version);
    this.#waiting.clear();
  }
}
