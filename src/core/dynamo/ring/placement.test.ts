/** The three placements, compared with a simple walk on small rings, and how capacities and zones affect them. */

import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { Prng } from "../../../base/prng.ts";
import { sample } from "../../../base/testing/sample.ts";
import { type PlacementStrategy, parametersFrom } from "../protocol/config.ts";
import { type NodeId, TOKENS_MAX } from "../protocol/identifiers.ts";
import { type Member, type View, mergeView, unclaimed } from "../membership/membership.ts";
import { noHolders, withHolder } from "../membership/member-entries.ts";
import { TOKEN_PLACES, placementOf } from "./placement.ts";
import { generateTokens } from "./random-tokens.ts";
import { Ring, tokenCounts } from "./ring.ts";
import { placementDigest } from "./placement-digest.ts";
import { claimsAfterJoin } from "./token-claims.ts";
import { copiesForOthers } from "./token-spacing.ts";

const node = (n: number) => n.toString(16).padStart(32, "0") as NodeId;
const member = (n: number, changes: Partial<Member> = {}): Member => ({
  node: node(n),
  incarnation: 1,
  version: 1,
  capacity: 1,
  zone: `zone ${n}`,
  holders: noHolders(64),
  tokens: [],
  isServer: false,
  acquaintance: "acquainted",
  hidden: false,
  ...changes,
});

interface Newcomer {
  readonly capacity: number;
  readonly zone: string;
}

/** A cluster that these nodes joined one after the other, as `local-membership.ts` does it. */
function grown(
  placement: PlacementStrategy,
  newcomers: readonly Newcomer[],
  { partitions = 64, tokensPerNode = 8, n = 3, seed = 1 } = {},
): View {
  const asked = { n, r: 1, w: 1, partitions, placement };
  const parameters = parametersFrom(placement === 3 ? asked : { ...asked, tokensPerNode });
  const random = Prng.fromNumber(seed);
  const claims =
    placement === 3 ? unclaimed(partitions).map(() => ({ owner: node(1), version: 1 })) : unclaimed(partitions);
  let view: View = { parameters, members: [], claims, buckets: [] };
  newcomers.forEach(({ capacity, zone }, i) => {
    const tokens = generateTokens(parameters, capacity, view.members, random);
    view = mergeView(view, [member(i + 1, { capacity, zone, tokens })], undefined);
    if (placement === 3) view = { ...view, claims: claimsAfterJoin(view, node(i + 1)) };
  });
  return view;
}

/**
 * All tokens with their places as fractions of the ring, sorted. The walk starts at the end of the partition
 * (placement 2), at its last slot (1), or at its own token (3).
 */
function naiveWalk(view: View, partition: number): NodeId[] {
  const { placement, partitions } = view.parameters;
  const all =
    placement === 3
      ? view.claims.map((claim, i) => ({ at: i / partitions, node: claim.owner }))
      : view.members.flatMap(({ node: id, capacity, tokens }) =>
          capacity === 0
            ? []
            : tokens.map((token) => ({ at: token / (placement === 1 ? partitions : TOKEN_PLACES), node: id })),
        );
  const from = placement === 2 ? (partition + 1) / partitions : partition / partitions;
  const turned = all.map(({ at, node: id }) => ({ far: (at - from + 2) % 1, node: id }));
  turned.sort((a, b) => a.far - b.far || (a.node < b.node ? -1 : 1));
  return [...new Set(turned.map((token) => token.node))];
}

const strategy = fc.constantFrom(1, 2, 3) as fc.Arbitrary<PlacementStrategy>;
const newcomers = fc.array(fc.record({ capacity: fc.nat(3), zone: fc.constantFrom("east", "west", "south") }), {
  maxLength: 12,
});
/** The first node always has capacity. The case without any capacity has its own test. */
const cluster = fc
  .record({ placement: strategy, rest: newcomers, tokensPerNode: fc.integer({ min: 1, max: 16 }), seed: fc.nat(1e6) })
  .map(({ placement, rest, tokensPerNode, seed }) =>
    grown(placement, [{ capacity: 1, zone: "east" }, ...rest], { tokensPerNode, seed, partitions: 32 }),
  );

describe("walks", () => {
  // Paper: D4.
  test("meet the same nodes as a walk over all sorted tokens, in the same order", async () => {
    await fc.assert(
      fc.property(cluster, fc.nat(31), fc.integer({ min: 1, max: 5 }), (view, partition, nodesMax) => {
        const walk = placementOf(view).walk(partition);
        expect(walk).toEqual(naiveWalk(view, partition));
        expect(placementOf(view).walk(partition, nodesMax)).toEqual(walk.slice(0, nodesMax));
      }),
      { numRuns: sample(500) },
    );
  });

  // Paper: D11, D13.
  test("are the same at nodes that learned of the members in another order", async () => {
    await fc.assert(
      fc.property(cluster, fc.nat(), (view, salt) => {
        const shuffled = Prng.fromNumber(salt).shuffled(view.members);
        let other: View = { ...view, members: [] };
        for (const entry of shuffled) other = mergeView(other, [{ ...entry, tokens: entry.tokens.slice() }], undefined);
        const [a, b] = [new Ring(view), new Ring(other)];
        expect(b.digest).toBe(a.digest);
        expect(placementDigest(other)).toBe(placementDigest(view));
        for (let p = 0; p < 32; p++) expect(b.preferenceList(p)).toEqual(a.preferenceList(p));
      }),
      { numRuns: sample(100) },
    );
  });

  // Paper: D6.
  test("in placement 1 a node comes first in the slots between the previous token and its own", () => {
    const parameters = parametersFrom({ placement: 1, partitions: 8, tokensPerNode: 2 });
    const members = [member(1, { tokens: [1, 5] }), member(2, { tokens: [3] })];
    const placement = placementOf({ parameters, members, claims: unclaimed(8), buckets: [] });
    const first = Array.from({ length: 8 }, (_, slot) => placement.walk(slot)[0]);
    expect(first).toEqual([1, 1, 2, 2, 1, 1, 1, 1].map(node));
    expect([...placement.tokens]).toEqual([
      [node(1), 2],
      [node(2), 1],
    ]);
  });

  // Paper: D7.
  test("in placement 2 a walk begins at the end of the partition", () => {
    const parameters = parametersFrom({ placement: 2, partitions: 4, tokensPerNode: 2 });
    const quarter = TOKEN_PLACES / 4;
    // Within partition 0, exactly at its end, and in the last partition.
    const members = [
      member(1, { tokens: [quarter - 1] }),
      member(2, { tokens: [quarter] }),
      member(3, { tokens: [TOKEN_PLACES - 1] }),
    ];
    const placement = placementOf({ parameters, members, claims: unclaimed(4), buckets: [] });
    expect(placement.walk(0)).toEqual([2, 3, 1].map(node));
    expect(placement.walk(1)).toEqual([3, 1, 2].map(node));
    // Its end is the beginning of the ring.
    expect(placement.walk(3)).toEqual([1, 2, 3].map(node));
  });

  test("visit two nodes that picked the same slot in the order of their ids", () => {
    const parameters = parametersFrom({ placement: 1, partitions: 8, tokensPerNode: 1 });
    const members = [member(1, { tokens: [4] }), member(2, { tokens: [4] })];
    expect(placementOf({ parameters, members, claims: unclaimed(8), buckets: [] }).walk(2)).toEqual([1, 2].map(node));
  });
});

describe("tokens", () => {
  // Paper: D6.
  test("are T times the capacity, ascending and distinct; in placement 1 they are in free slots", async () => {
    await fc.assert(
      fc.property(
        fc.constantFrom(1, 2),
        fc.nat(4),
        fc.integer({ min: 1, max: 8 }),
        fc.nat(),
        (placement, capacity, t, seed) => {
          const parameters = parametersFrom({ placement, partitions: 256, tokensPerNode: t });
          const random = Prng.fromNumber(seed);
          const other = member(9, { tokens: generateTokens(parameters, 8, [], random) });
          const tokens = generateTokens(parameters, capacity, [other], random);
          expect(tokens).toHaveLength(t * capacity);
          expect([...new Set(tokens)].sort((a, b) => a - b)).toEqual(tokens);
          if (placement === 1) for (const token of tokens) expect(other.tokens).not.toContain(token);
        },
      ),
    );
  });

  test("do not exist in placement 3, are limited in number, and exist for a first node without capacity", () => {
    const random = Prng.fromNumber(1);
    expect(generateTokens(parametersFrom({}), 5, [], random)).toEqual([]);
    const second = parametersFrom({ placement: 2, tokensPerNode: 200 });
    expect(generateTokens(second, 1_000, [], random)).toHaveLength(TOKENS_MAX);
    expect(generateTokens(second, 0, [], random)).toHaveLength(200);
    expect(generateTokens(second, 0, [member(1)], random)).toEqual([]);
  });

  test("share slots if all are taken, so that every node has some", () => {
    const first = parametersFrom({ placement: 1, partitions: 16, tokensPerNode: 8 });
    const random = Prng.fromNumber(1);
    const full = member(1, { tokens: [...Array(16).keys()] });
    expect(generateTokens(first, 1, [full], random)).toHaveLength(8);
  });

  test("of a node without capacity count while no other node has any", () => {
    const founder = { capacity: 0, zone: "east" };
    const alone = grown(1, [founder, founder]);
    expect(placementOf(alone).walk(7)).toEqual([node(1)]);
    const joined = grown(1, [founder, founder, { capacity: 1, zone: "west" }]);
    for (let p = 0; p < 64; p++) expect(placementOf(joined).walk(p)).toEqual([node(3)]);
    expect([...tokenCounts(joined).values()]).toEqual([0, 0, 8]);
  });
});

// Paper: D5, D50.
describe("capacities", () => {
  /** For how many partitions the node is among the first `n` of the walk, summed over several clusters. */
  const owned = (placement: PlacementStrategy, capacity: number): number => {
    let sum = 0;
    for (let seed = 1; seed <= 20; seed++) {
      const nodes = [{ capacity, zone: "z" }, ...Array.from({ length: 11 }, () => ({ capacity: 1, zone: "z" }))];
      const ring = new Ring(grown(placement, nodes, { partitions: 512, tokensPerNode: 16, seed }));
      for (let p = 0; p < 512; p++) if (ring.owns(node(1), p)) sum++;
    }
    return sum;
  };

  test.each([1, 2, 3] as const)(
    "twice the capacity has twice the tokens and about twice the partitions in placement %i",
    (placement) => {
      const tokens = (capacity: number) => {
        const nodes = [capacity, 1, 1, 1, 1, 1].map((own) => ({ capacity: own, zone: "z" }));
        return tokenCounts(grown(placement, nodes, { partitions: 512 }));
      };
      const counts = tokens(2);
      expect(Math.abs(counts.get(node(1))! / counts.get(node(2))! - 2)).toBeLessThan(0.05);
      // 12 nodes of capacity 1, or one of capacity 2 and 11 of 1: its share grows from 1/12 to 2/13.
      const ratio = owned(placement, 2) / owned(placement, 1);
      expect(ratio).toBeGreaterThan(0.9 * (24 / 13));
      expect(ratio).toBeLessThan(1.1 * (24 / 13));
    },
  );
});

// Paper: D4.
describe("a join", () => {
  test.each([1, 2] as const)("in placement %i moves what the newcomer takes and nothing else", async (placement) => {
    await fc.assert(
      fc.property(
        fc.integer({ min: 1, max: 12 }),
        fc.integer({ min: 1, max: 3 }),
        fc.nat(1e6),
        (size, capacity, seed) => {
          const nodes = Array.from({ length: size }, () => ({ capacity: 1, zone: "z" }));
          const options = { seed, tokensPerNode: 4, partitions: 128 };
          const before = new Ring(grown(placement, nodes, options));
          const after = new Ring(grown(placement, [...nodes, { capacity, zone: "z" }], options));
          const lists = (ring: Ring) => Array.from({ length: 128 }, (_, p) => [...ring.preferenceList(p).owners]);
          expect(copiesForOthers(lists(before), lists(after), node(size + 1))).toBe(0);
          expect(lists(after).some((list) => list.includes(node(size + 1)))).toBe(true);
        },
      ),
      { numRuns: sample(60) },
    );
  });
});

// Paper: D5.
describe("a node that is down", () => {
  test.each([1, 2, 3] as const)(
    "in placement %i spreads its load over many nodes, none of which gets a large part",
    (placement) => {
      const partitions = 1_024;
      const peers = Array.from({ length: 30 }, (_, i) => ({ capacity: 1, zone: `zone ${i}` }));
      const view = grown(placement, peers, { partitions, tokensPerNode: 16 });
      const owned = new Ring(view);
      const members = view.members.map((entry) => {
        let holders = noHolders(partitions);
        for (let p = 0; p < partitions; p++) if (owned.owns(entry.node, p)) holders = withHolder(holders, p, true);
        return { ...entry, holders };
      });
      const ring = new Ring({ ...view, members });
      for (const { node: down } of members) {
        const takenOver = new Map<NodeId, number>();
        let load = 0;
        for (let p = 0; p < partitions; p++) {
          const { owners, fallbacks } = ring.preferenceList(p);
          if (!owners.includes(down)) continue;
          load++;
          takenOver.set(fallbacks[0]!, (takenOver.get(fallbacks[0]!) ?? 0) + 1);
        }
        expect(takenOver.size).toBeGreaterThan(10);
        expect(Math.max(...takenOver.values())).toBeLessThan(load / 4);
      }
    },
  );
});

// Paper: D13.
describe("zones", () => {
  test("the first N of a list are in as many zones as possible, in the order of the walk", async () => {
    await fc.assert(
      fc.property(cluster, (view) => {
        const ring = new Ring(view);
        const zoneOf = new Map(view.members.map((entry) => [entry.node, entry.zone]));
        for (let p = 0; p < 32; p++) {
          const walk = ring.placement.walk(p);
          const { owners } = ring.preferenceList(p);
          expect(owners).toHaveLength(Math.min(3, walk.length));
          const zones = new Set(walk.map((id) => zoneOf.get(id)));
          expect(new Set(owners.map((id) => zoneOf.get(id))).size).toBe(Math.min(3, zones.size));
          // The first node of each zone on the walk.
          const firsts = [...zones].slice(0, 3).map((zone) => walk.find((id) => zoneOf.get(id) === zone));
          expect(owners.slice(0, firsts.length)).toEqual(firsts);
        }
      }),
      { numRuns: sample(200) },
    );
  });
});
