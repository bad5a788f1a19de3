/**
 * Vector clocks for the trace, with one counter per node in the order in which nodes appeared. Each trace record
 * increments its node's counter, and a received message merges the sender's clock into the receiver's (Fidge 1988,
 * Mattern 1989). One record therefore happened before another if and only if its clock is smaller. These clocks order
 * events in the whole system; the clocks that order versions are in `core/dynamo/replica/dvvset.ts`.
 */

/** One counter per node, indexed by the node's order of appearance. A missing entry counts as 0. */
export type CausalClock = readonly number[];

/** The clock for a node's next record. `own` is the node's last clock, `heard` the clock of a received message. */
export function tick(own: CausalClock, place: number, heard: CausalClock = []): CausalClock {
  const clock = own.slice();
  for (let i = 0; i < heard.length; i++) if (heard[i]! > (clock[i] ?? 0)) setCount(clock, i, heard[i]!);
  setCount(clock, place, (clock[place] ?? 0) + 1);
  return clock;
}

function setCount(clock: number[], place: number, count: number): void {
  while (clock.length < place) clock.push(0);
  clock[place] = count;
}

export type CausalOrder = "before" | "after" | "same" | "concurrent";

export function compareCausally(a: CausalClock, b: CausalClock): CausalOrder {
  let less = false;
  let more = false;
  for (let i = 0; i < Math.max(a.length, b.length); i++) {
    const [left, right] = [a[i] ?? 0, b[i] ?? 0];
    if (left < right) less = true;
    else if (left > right) more = true;
  }
  return less ? (more ? "concurrent" : "before") : more ? "after" : "same";
}
