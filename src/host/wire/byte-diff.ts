/**
 * Finds the runs that a byte string has in common with an earlier version of itself.
 *
 * General delta encoders index the whole earlier version. A link compares each large message with several earlier ones,
 * most of them unrelated, so this search looks only near the expected position and gives up after three misses.
 *
 * Limits: RUNS_MAX runs. It does not find bytes that have moved, which costs only space.
 */

/** `length` bytes that begin at `from` in the earlier version, and at `to` in the later one. */
export interface Run {
  readonly from: number;
  readonly to: number;
  readonly length: number;
}

const RUNS_MAX = 64;
const ANCHOR_BYTES = 64;
/** How far insertions and deletions that cancel out may have shifted an anchor. */
const SLACK_BYTES = 256;
const ANCHOR_PLACES = [1 / 2, 1 / 4, 3 / 4];

/** Returns the common runs in order. They overlap in neither version. */
export function commonRuns(earlier: Uint8Array, later: Uint8Array): Run[] {
  const runs: Run[] = [];
  let searches = RUNS_MAX;
  const search = (from: number, fromEnd: number, to: number, toEnd: number): void => {
    const run = searches > 0 ? runIn(earlier.subarray(from, fromEnd), later.subarray(to, toEnd)) : undefined;
    if (run === undefined) return;
    searches--;
    search(from, from + run.from, to, to + run.to);
    runs.push({ from: from + run.from, to: to + run.to, length: run.length });
    search(from + run.from + run.length, fromEnd, to + run.to + run.length, toEnd);
  };
  search(0, earlier.length, 0, later.length);
  return runs;
}

function runIn(earlier: Uint8Array, later: Uint8Array): Run | undefined {
  if (later.length < ANCHOR_BYTES) return undefined;
  const shrunk = earlier.length - later.length;
  for (const place of ANCHOR_PLACES) {
    const to = Math.floor((later.length - ANCHOR_BYTES) * place);
    const last = Math.min(earlier.length - ANCHOR_BYTES, to + Math.max(0, shrunk) + SLACK_BYTES);
    for (let from = Math.max(0, to + Math.min(0, shrunk) - SLACK_BYTES); from <= last; from++) {
      let after = 0;
      while (to + after < later.length && earlier[from + after] === later[to + after]) after++;
      if (after < ANCHOR_BYTES) continue;
      let before = 0;
      while (before < Math.min(from, to) && earlier[from - before - 1] === later[to - before - 1]) before++;
      return { from: from - before, to: to - before, length: before + after };
    }
  }
  return undefined;
}
