/**
 * Remembers the shortest way to each kind of state that random histories have reached, so that the search can return
 * there, as a coverage-guided fuzzer does. A rare state then gets as much attention as a common one.
 */

import type { Plan } from "./plan.ts";
import type { Simulation } from "./simulation.ts";

const STEPS_MAX = 120;
const LENGTH_MAX = 3_000;
const LANDMARKS_MAX = 3_000;
/** A string or a number in JSON, with the name of its property if it has one. */
const TOKEN = /("\w+":)?("[^"]*"(?!:)|-?\d[\d.]*)|"\w+":/g;

export class Landmarks {
  readonly #known = new Map<string, { plan: Plan; steps: number; visits: number }>();

  note(simulation: Simulation): void {
    const { steps, dead } = simulation.cluster;
    const kind = steps > STEPS_MAX || dead !== undefined || simulation.hasFailed ? undefined : kindOf(simulation);
    if (kind === undefined) return;
    const known = this.#known.get(kind);
    if (known === undefined ? this.#known.size < LANDMARKS_MAX : steps <= known.steps)
      this.#known.set(kind, { plan: simulation.plan, steps, visits: known?.visits ?? 0 });
    // A state that turns up by itself needs fewer visits.
    if (known !== undefined) this.#known.get(kind)!.visits += 0.2;
  }

  /** The state that has had the least work. Larger clusters have far more states, and get less for each. */
  next(): Plan | undefined {
    let [best, least]: [{ plan: Plan; visits: number } | undefined, number] = [undefined, Infinity];
    for (const each of this.#known.values()) {
      const spent = (each.visits + 1) * each.steps * each.plan.nodeCount ** 4;
      if (spent < least) [best, least] = [each, spent];
    }
    if (best !== undefined) best.visits++;
    return best?.plan;
  }
}

/** The disks and the latest result. Of numbers only the order counts, and of strings only which are equal. */
function kindOf({ cluster, clients }: Simulation): string | undefined {
  const disks = cluster.nodes.map(({ process }) => [...process.disk.values()].join(" "));
  if (disks.join().length > LENGTH_MAX) return undefined;
  const numbers = new Map<string | undefined, Set<number>>();
  for (const [, name, token] of disks.join().matchAll(TOKEN))
    if (token?.startsWith('"') === false)
      numbers.set(name, (numbers.get(name) ?? new Set<number>()).add(Number(token)));
  const renamed = (text: string, strings: string[]): string =>
    text.replaceAll(TOKEN, (_, name: string | undefined, token: string | undefined) => {
      if (token === undefined) return "";
      if (!token.startsWith('"'))
        return `${[...(numbers.get(name) ?? [])].filter((each) => each < Number(token)).length}`;
      return `s${strings.includes(token) ? strings.indexOf(token) : strings.push(token) - 1}`;
    });
  const sorted = disks
    .map((disk) => `${renamed(disk, [])}\n${disk}`)
    .sort()
    .map((both) => both.split("\n")[1]);
  const result = clients.reports.at(-1)?.args ?? clients.operations.findLast(({ reply }) => reply)?.reply!.result;
  return renamed([...sorted, JSON.stringify(result)].join("|"), []);
}
