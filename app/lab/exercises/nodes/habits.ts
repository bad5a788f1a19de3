/**
 * The options among which one random history chooses. Having only a few of them repeats rare combinations, and finds
 * more mistakes than a uniform choice (Groce et al., "Swarm Testing", 2012). An option that is listed twice is likelier.
 */

import type { Prng } from "../../../../src/base/prng.ts";

const OPTIONS = {
  /** The round's node. The "laggard" has not written to its disk for the longest time. */
  focus: ["any", "any", "same", "speaker", "latest", "laggard", "home"],
  /** Whom it reaches. "laggards" is the majority that knows least. */
  network: [
    "same",
    "healthy",
    "healthy",
    "alone",
    "majority",
    "laggards",
    "pair",
    "other alone",
    "links",
    "deaf",
    "mute",
  ],
  input: ["request", "request", "request", "twice", "two nodes", "all nodes", "timer", "timers", "retry", "none"],
  /** How long the nodes work. Only with "later" and "reaction" does time pass. */
  until: ["now", "steps", "steps", "write", "result", "quiet", "quiet", "later", "reaction"],
  order: ["sent", "sent", "random", "random", "newest", "slow node", "slow inbox", "slow focus"],
  /** What may happen before each delivery. */
  mishap: ["drop", "hold", "duplicate", "echo", "release", "crash", "tear", "timer", "request"],
  rate: [0, 0, 0.03, 0.1, 0.1, 0.3],
  ending: [
    "none",
    "none",
    "none",
    "drop",
    "hold",
    "release",
    "crash",
    "crash latest",
    "crash all",
    "stop",
    "destroy",
    "jump",
  ],
} as const;

type Name = keyof typeof OPTIONS;
export type Option<Of extends Name> = (typeof OPTIONS)[Of][number];
export type Habits = { readonly [Of in Name]: () => Option<Of> };
type Theme = { readonly [Of in Name]?: readonly Option<Of>[] };

/** As few nodes as possible learn of each request, and some requests stop halfway. */
const BARE_QUORUMS: Theme = {
  focus: ["any", "any", "laggard", "same"],
  network: ["majority", "laggards"],
  input: ["request"],
  until: ["result", "result", "write"],
  order: ["sent"],
  rate: [0],
  ending: ["drop"],
};

/** Each theme attacks one assumption, with options that only work together. */
const THEMES: readonly Theme[] = [
  {},
  {},
  BARE_QUORUMS,
  BARE_QUORUMS,
  // Memory lasts.
  {
    ...BARE_QUORUMS,
    input: ["request", "timer"],
    mishap: ["tear"],
    rate: [0, 0.3],
    ending: ["drop", "crash", "crash all"],
  },
  // A message arrives once.
  { ...BARE_QUORUMS, network: ["pair", "laggards"], input: ["request", "timer"], mishap: ["echo"], rate: [0.5] },
  // A message belongs to the present.
  {
    ...BARE_QUORUMS,
    focus: ["home", "any"],
    until: ["result"],
    mishap: ["duplicate"],
    rate: [0.7],
    ending: ["crash", "hold"],
  },
  // A request ends before the next one begins.
  {
    ...BARE_QUORUMS,
    focus: ["home", "any", "laggard"],
    until: ["result", "result", "steps", "write"],
    ending: ["hold"],
  },
  {
    ...BARE_QUORUMS,
    input: ["request", "request", "twice", "two nodes"],
    order: ["random"],
    until: ["quiet"],
    network: ["healthy", "majority"],
  },
  // Nodes take turns.
  {
    network: ["healthy"],
    input: ["timers"],
    order: ["random"],
    until: ["steps", "quiet"],
    rate: [0.1, 0.3],
    ending: ["none"],
  },
  // A leader stays in touch.
  { focus: ["speaker"], network: ["alone"], input: ["request"], until: ["reaction"], rate: [0], ending: ["none"] },
];

export function habitsOf(random: Prng): Habits {
  const theme = random.pick(THEMES)!;
  const habits = (Object.keys(OPTIONS) as Name[]).map((name) => {
    const some = random.shuffled<unknown>(OPTIONS[name]).slice(0, random.pick([1, 2, 2, 3, 3, 5]));
    const options = (random.chance(0.88) ? theme[name] : undefined) ?? some;
    return [name, () => random.pick<unknown>(options)];
  });
  return Object.fromEntries(habits) as Habits;
}
