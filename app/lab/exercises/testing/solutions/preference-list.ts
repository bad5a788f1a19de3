/** Example solutions of the exercise "preference-list". */

import { type SolutionSet, edited } from "../solution-set.ts";

const ROTATION = `function preferenceList(ring, start, n) {
  const lap = [...ring.slice(start), ...ring.slice(0, start)];
  return [...new Set(lap)].slice(0, n);
}`;

const LOOP = `function preferenceList(ring, start, n) {
  const list = [];
  for (let i = 0; i < ring.length && list.length < n; i++) {
    const node = ring[(start + i) % ring.length];
    if (!list.includes(node)) list.push(node);
  }
  return list;
}`;

const DISTANCES = `function preferenceList(ring, start, n) {
  const distance = new Map();
  ring.forEach((node, at) => {
    const steps = at >= start ? at - start : at + ring.length - start;
    distance.set(node, Math.min(steps, distance.get(node) ?? Infinity));
  });
  return [...distance.keys()]
    .sort((x, y) => distance.get(x) - distance.get(y))
    .filter((node, rank) => rank < n);
}`;

const walk = (list: string): string => edited(ROTATION, "[...new Set(lap)]", list);
const loop = (piece: string, replacement: string): string => edited(LOOP, piece, replacement);

export const preferenceListSolutions: SolutionSet = {
  styles: { rotation: ROTATION, loop: LOOP, distances: DISTANCES },
  wrong: {
    "does not wrap around": [walk("[...new Set(ring.slice(start))]"), /store the key at/],
    "repeats a node": [walk("lap"), /store the key at/],
    "starts one partition late": [walk("[...new Set(lap.slice(1))]"), /store the key at/],
    "skips only direct repetitions": [walk("lap.filter((node, i) => node !== lap[i - 1])"), /store the key at/],
    "stops one partition early": [loop("i < ring.length", "i < ring.length - 1"), /store the key at/],
  },
  subtle: {
    "gives up after 8 N partitions": loop("i < ring.length", "i < 8 * n"),
    "gives up after 32 partitions": loop("i < ring.length", "i < 32"),
    "wraps around with a bit mask": loop("% ring.length", "& (ring.length - 1)"),
    "compares with the last five nodes": loop("list.includes", "list.slice(-5).includes"),
    "ignores the start if all nodes are needed": loop(
      "const list",
      "if (new Set(ring).size < n) return [...new Set(ring)];\n  const list",
    ),
    "sorts distances as text": edited(
      DISTANCES,
      "distance.get(x) - distance.get(y)",
      "`${distance.get(x)}` < `${distance.get(y)}` ? -1 : 1",
    ),
  },
  survivors: {
    rotation: [
      {
        why: "Walking past a full lap meets no new node.",
        mutants: ["preferenceList: (start), ...ring[.slice(0, start) → ]];"],
      },
    ],
    loop: [
      {
        why: "Walking past a full lap meets no new node.",
        mutants: ["preferenceList: r (let i = 0; i [< → <=] ring.length &&"],
      },
    ],
    distances: [
      {
        why: "The partitions before the start still come last, in the same order.",
        mutants: ["preferenceList: t + ring.length [- → +] start;"],
      },
      {
        why: "The order of the arguments does not matter.",
        mutants: ["preferenceList: (node, Math.min([steps, dist… ?? Infinity → distance.ge…inity, steps]));"],
      },
    ],
  },
};
