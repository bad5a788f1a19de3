/**
 * A quota must not count what its person cannot free. Before a server refuses a put, its store therefore **reviews**
 * the person's records (`client/files/quota-review.ts`): it deletes expired values and the chunks of deleted files, and
 * adds up the bytes in groups that the person has left, which are excused. A review reads all records, so it is reused.
 *
 * Limits: REVIEWS_MAX persons, evicting the least recently reviewed. Nothing is stored.
 */

import { LatestMap } from "../../../base/bounded-map.ts";
import type { Environment } from "../../dynamo/protocol/environment.ts";
import type { Millis } from "../../dynamo/protocol/identifiers.ts";
import type { Person } from "../../dynamo/protocol/person.ts";

const REVIEWS_MAX = 32_768;
/** A waiting put takes a place among the guests' requests in flight, so during a long review it is sent back. */
const WAIT_MS: Millis = 2_000;
/** How long a review justifies refusals, and after how long the excused bytes are counted again. */
const VALID_MS = { refusal: 60_000, excuse: 600_000 };

interface Review {
  /** When the review began, or once it has ended, when it did. */
  at: Millis;
  /** The version of the person's scopes when the review began. */
  readonly scopes: number;
  isRunning: boolean;
  /** Whether the person has written since the review began, and may have deleted a file. */
  hasWritten: boolean;
  excusedBytes: number;
}

export class QuotaReviews {
  readonly #env: Environment;
  readonly #scopesOf: (person: Person) => number;
  readonly #reviews = new LatestMap<Person, Review>(REVIEWS_MAX);

  constructor(env: Environment, scopesVersionOf: (person: Person) => number) {
    this.#env = env;
    this.#scopesOf = scopesVersionOf;
  }

  /** The part of the person's usage that does not count. */
  excusedOf(person: Person): number {
    const review = this.#reviews.get(person);
    return review !== undefined && review.scopes === this.#scopesOf(person) ? review.excusedBytes : 0;
  }

  /** Decides about a put that arrived at `since`, and does not fit. A refusal is final, so it needs a whole review. */
  verdictOn(person: Person, since: Millis): "full" | "wait" | "retry" {
    const [{ now, config }, review] = [this.#env, this.#reviews.get(person)];
    if (config.reviewsQuotas !== true) return "full";
    if (review?.isRunning !== true) {
      const isCurrent = review?.scopes === this.#scopesOf(person) && !review.hasWritten;
      if (isCurrent && now - review.at < VALID_MS.refusal) return "full";
      this.#start(person);
    }
    return now - since < WAIT_MS ? "wait" : "retry";
  }

  onWritten(person: Person): void {
    const review = this.#reviews.get(person);
    if (review === undefined) return;
    review.hasWritten = true;
    // The group may have deleted the excused values.
    const isOld = this.#env.now - review.at >= VALID_MS.excuse;
    if (isOld && review.excusedBytes > 0 && !review.isRunning) this.#start(person);
  }

  onReviewed(person: Person, excusedBytes: number): void {
    const review = this.#reviews.get(person);
    if (review !== undefined) Object.assign(review, { at: this.#env.now, isRunning: false, excusedBytes });
  }

  #start(person: Person): void {
    const [scopes, excusedBytes] = [this.#scopesOf(person), this.excusedOf(person)];
    this.#reviews.set(person, { at: this.#env.now, scopes, isRunning: true, hasWritten: false, excusedBytes });
    this.#env.note({ what: "quota-reached", person });
  }
}
