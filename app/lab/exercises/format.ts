/** What an exercise file imports. The package exports this module as `tabring/exercises`. */

import type { Body, NodeExercise } from "./nodes/problem.ts";

export type {
  Benchmark,
  Body,
  ExpectedReply,
  FaultKind,
  FinalRequest,
  Moment,
  NodeExercise,
  NodeFunction,
  Observed,
  Operation,
  Report,
  Violation,
} from "./nodes/problem.ts";
export { spreadBenchmark } from "./nodes/spread.ts";

/**
 * Gives an editor the types of an exercise. The file's default export is checked when it is loaded.
 *
 * ```ts
 * export default defineExercise({
 *   title: "Tickets",
 *   task: ["Reply to each request with a ticket that no other request gets."],
 *   starter: "function onRequest(request) { reply(request, 1); }",
 *   faults: ["crash"],
 *   requests: () => [{ type: "take" }],
 *   check({ operations }) {
 *     const tickets = operations.flatMap(({ reply }) => (reply ? [JSON.stringify(reply.result)] : []));
 *     return new Set(tickets).size < tickets.length ? { promise: "unique", says: "A ticket repeats." } : undefined;
 *   },
 * });
 * ```
 */
export function defineExercise<Request extends Body>(exercise: NodeExercise<Request>): NodeExercise<Request> {
  return exercise;
}
