/**
 * A keeping server's part of the sweep (`sweep.ts`): adds markers (`markers.ts`) to the records that the scrub has
 * read, and reports the values that may be garbage.
 */

import { filesOfNotice, filesOfUpload } from "../access/file-parts.ts";
import { keepMsOf } from "../../dynamo/replica/history-ledger.ts";
import type { Environment, Origin } from "../../dynamo/protocol/environment.ts";
import type { Millis } from "../../dynamo/protocol/identifiers.ts";
import { recordDigest } from "../../dynamo/repair/merkle-forest.ts";
import { deadlineOf } from "../../dynamo/replica/deadline.ts";
import type { Replica } from "../../dynamo/replica/replica.ts";
import type { Generation } from "../../dynamo/horizon/horizon.ts";
import { hasMarkerFrom, marked } from "../../dynamo/horizon/markers.ts";
import type { KeyedRecord } from "./sweep.ts";

/** A value is kept this long after its deadline, for readers whose clocks are behind the server's. */
const EXPIRED_MARGIN_MS: Millis = 86_400_000;

export interface MarkingActions {
  /** The time at the node's start plus its running time, so a jump of the clock does not move it. */
  wall(): Millis;
  /** The number for new markers; undefined if this node must not mark. */
  generation(): Generation | undefined;
  /** A record is about to be marked. Returns who is to be told the outcome; undefined if there is no room. */
  marks(): Origin | undefined;
}

export class Marking {
  readonly #env: Environment;
  readonly #replica: Pick<Replica, "mark">;
  readonly #node: MarkingActions;

  constructor(env: Environment, replica: Pick<Replica, "mark">, actions: MarkingActions) {
    this.#env = env;
    this.#replica = replica;
    this.#node = actions;
  }

  /** Returns how many of the records it has marked. */
  onScrubbed(records: readonly KeyedRecord[]): number {
    const count = this.#mark(records);
    this.#reportLeftovers(records);
    return count;
  }

  /** Values that may be garbage need ordinary deletes, which `client/files/leftovers.ts` makes. */
  #reportLeftovers(records: readonly KeyedRecord[]): void {
    if (this.#node.generation() === undefined) return;
    const expiredBy = this.#node.wall() - EXPIRED_MARGIN_MS;
    const keys = records.flatMap(({ key, set }) => {
      const values = set.siblings.filter(({ value }) => value !== null);
      const hasExpired = values.every(({ value }) => (deadlineOf(value) ?? Infinity) <= expiredBy);
      const leadsToChunks = filesOfUpload(key).length + filesOfNotice(key).length > 0;
      return values.length > 0 && (hasExpired || leadsToChunks) ? [key] : [];
    });
    if (keys.length > 0) this.#env.note({ what: "leftovers", keys });
  }

  #mark(records: readonly KeyedRecord[]): number {
    const generation = this.#node.generation();
    if (generation === undefined) return 0;
    const { config } = this.#env;
    let count = 0;
    for (const { key, set } of records) {
      // A point-in-time read merges the history's records with the current one, so it needs the entries for longer.
      const stamp = generation + Math.ceil((keepMsOf(config, key) ?? 0) / 1_000);
      // A key that is deleted and written again all the time would otherwise collect a marker in each round.
      if (!Number.isSafeInteger(stamp) || hasMarkerFrom(set.clock, stamp)) continue;
      const withMarkers = marked(set, stamp, config.spareClockEntriesMax);
      if (withMarkers === set || !this.#env.mayAnswer(key)) continue;
      const origin = this.#node.marks();
      if (origin === undefined) continue;
      this.#replica.mark(key, recordDigest(key, set), withMarkers, origin);
      count++;
    }
    return count;
  }
}
