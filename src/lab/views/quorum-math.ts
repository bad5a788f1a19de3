/**
 * Computes what N, R and W guarantee: whether reads overlap writes, how many failures each tolerates, and how likely a
 * read is to miss a write if they need not overlap. Assumes strict quorums without fallback nodes; `sloppy` shows what
 * fallbacks add.
 *
 * Limits: intended for small numbers. Timing is not modelled (see `staleness.ts`).
 */

export interface QuorumChoice {
  readonly n: number;
  readonly r: number;
  readonly w: number;
}

export interface QuorumVerdict {
  /** Copies of each key: N, or the number of nodes if there are fewer. */
  readonly copies: number;
  /** Whether R + W > N, so that every read quorum contains a node that has acknowledged the write. */
  readonly overlaps: boolean;
  /** How many owners of a key can be down, in the worst case, when no fallback nodes are used. */
  readonly readsStand: number;
  readonly writesStand: number;
  /**
   * How many nodes in the cluster can be down, in the worst case, when fallback nodes are used. Writes continue, and so
   * do reads of data that is still on a running node.
   */
  readonly sloppy: { readonly readsStand: number; readonly writesStand: number };
  /** How many disks may be lost right after a write is acknowledged without losing the write. */
  readonly disksStand: number;
  /** The probability that a read of R random owners misses a write that exactly W owners have. */
  readonly missChance: number;
}

/** The number of ways to choose `k` of `n`; 0 if `k` is larger than `n`. */
export function choose(n: number, k: number): number {
  if (k < 0 || k > n) return 0;
  let ways = 1;
  for (let i = 1; i <= k; i++) ways = (ways * (n - k + i)) / i;
  return Math.round(ways);
}

/** Evaluates a choice of N, R and W for a cluster of size `nodes`. With fewer than N nodes, quorums shrink to fit. */
export function verdictOf({ n, r, w }: QuorumChoice, nodes: number): QuorumVerdict {
  const copies = Math.min(n, nodes);
  const [reads, writes] = [Math.min(r, copies), Math.min(w, copies)];
  return {
    copies,
    overlaps: reads + writes > copies,
    readsStand: copies - reads,
    writesStand: copies - writes,
    sloppy: { readsStand: nodes - reads, writesStand: nodes - writes },
    disksStand: writes - 1,
    missChance: choose(copies - writes, reads) / choose(copies, reads),
  };
}

/** The proportion `hits / of`, with its 95% Wilson confidence interval. */
export function shareOf(
  hits: number,
  of: number,
): { readonly share: number; readonly from: number; readonly to: number } {
  if (of === 0) return { share: 0, from: 0, to: 1 };
  const z = 1.96;
  const share = hits / of;
  const middle = (share + (z * z) / (2 * of)) / (1 + (z * z) / of);
  const half = (z / (1 + (z * z) / of)) * Math.sqrt((share * (1 - share)) / of + (z * z) / (4 * of * of));
  return { share, from: Math.max(0, middle - half), to: Math.min(1, middle + half) };
}
