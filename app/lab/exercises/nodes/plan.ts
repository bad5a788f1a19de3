/** A plan determines a history completely, given the problem and the student's code. */

import type { Body, Outage, PlannedRequest } from "./problem.ts";

/**
 * A fault that strikes one message or step. Its `id` is a hash of the chain of causes, such as "the first message to B
 * from the third tick of A's timer", so it keeps its target when the shrinker removes unrelated steps.
 */
export type Mishap =
  /** No delay loses the message, and two duplicate it. */
  | { readonly kind: "message"; readonly id: number; readonly delaysMs: readonly number[] }
  /** The node crashes during the step, and only the first `effects` happen. */
  | { readonly kind: "torn"; readonly id: number; readonly effects: number; readonly forMs: number }
  | { readonly kind: "lost reply"; readonly id: number };

export type Fault = Outage | Mishap;

export interface Plan<Request extends Body> {
  /** Determines `Math.random` and the clocks' offsets. */
  readonly seed: number;
  readonly nodeCount: number;
  readonly skewMsMax: number;
  readonly requests: readonly (PlannedRequest<Request> & { readonly id: string })[];
  readonly faults: readonly Fault[];
  /** The indexes of the final requests to send. By default, all are sent. */
  readonly finals?: readonly number[] | undefined;
}

export function nodeNames(count: number): string[] {
  return Array.from({ length: count }, (_, i) => String.fromCharCode(65 + i));
}

export function isOutage(fault: Fault): fault is Outage {
  return fault.kind === "cut" || fault.kind === "crash";
}

/** Derives an id from the id of its cause (FNV-1a, with a shift that mixes the high bits down). */
export function derive(cause: number, name: string): number {
  let hash = cause ^ 0x811c9dc5;
  for (let i = 0; i < name.length; i++) {
    hash = Math.imul(hash ^ name.charCodeAt(i), 0x01000193);
    hash ^= hash >>> 15;
  }
  return hash >>> 0;
}

/** Distinct for indexes below 17,576. The ids are scrambled, because ordered ones would serve as a global clock. */
export function requestId(index: number): string {
  const code = (index * 7_919 + 11_213) % 26 ** 3;
  const letter = (place: number): string => String.fromCharCode(97 + (Math.floor(code / place) % 26));
  // The digit keeps an id from spelling a word.
  return `${letter(1)}${code % 7}${letter(26)}${letter(676)}`;
}
