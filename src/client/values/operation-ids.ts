/**
 * The operation ids that buckets derive, rather than generate. Guests use another layout (`guest-operation-ids.ts`).
 */

import { COMMON, guessId, halfId } from "./version-order.ts";

/** In an update's id, this marker precedes six digits that identify the change function. Stored ids may lack both. */
const INTENT_MARK = "c4a9";

export interface OperationIds {
  /** The stored form of a caller's or a random id. The other functions expect ids in this form. */
  own(operation: string): string;
  /**
   * The id for a write that many tabs may make independently: an initial value, or the delete of an expired value.
   * Identical writes count once, and any other write takes precedence over them, regardless of timestamps.
   */
  common(...facts: readonly unknown[]): string;
  /** The id with this `guessedAt`, or itself for 0. */
  guessed(operation: string, seconds: number): string;
  /** The prefix of the ids under which `update` stores the attempts of a caller's operation. */
  family(operation: string): string;
  /** Follows the family in the id of an attempt, although a stored id may lack it. */
  readonly intentMark: string;
  /** The length of each of the two hashes that end the id of an attempt. */
  readonly hashDigits: number;
}

export const MEMBER_IDS: OperationIds = {
  own: (operation) => operation,
  common: (...facts) => COMMON + halfId(...facts),
  guessed: guessId,
  family: halfId,
  intentMark: INTENT_MARK,
  hashDigits: 6,
};
