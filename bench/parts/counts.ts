/** Counts the messages of simulated rings under overload and while they form. The counts are deterministic. */

import { setImmediate as turn } from "node:timers/promises";
import type { RatioRow } from "../figures.ts";
import { formingCost, loadCost } from "../ring-costs.ts";
import type { Job } from "../rounds.ts";

const CALM_IN_FLIGHT = 12;
/** A request then takes about 0.7, 1.4 and 2.8 seconds. */
const OVERLOADS_IN_FLIGHT = [128, 256, 516];

export async function* counts({ progress }: Job): AsyncGenerator<RatioRow> {
  const calm = { base: `${CALM_IN_FLIGHT} in flight`, baseValue: loadCost(CALM_IN_FLIGHT).messages };
  for (const inFlight of OVERLOADS_IN_FLIGHT) {
    progress(`${inFlight} in flight`);
    await turn();
    const { messages, answered, failed } = loadCost(inFlight);
    const what = `simulated: messages per request, ${inFlight} in flight (${answered} answered, ${failed} failed)`;
    yield { kind: "ratio", what, value: messages, ...calm };
  }
  progress("rings form");
  const [few, many] = [formingCost(3), formingCost(12)];
  for (const count of ["messages", "flushes"] as const) {
    const what = `simulated: ${count} to form a ring of 12 tabs`;
    yield { kind: "ratio", what, value: many[count], base: "3 tabs", baseValue: few[count] };
  }
}
