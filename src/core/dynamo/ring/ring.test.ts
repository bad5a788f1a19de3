/** Preference lists of views that change, and of incomplete views. */

import * as fc from "fast-check";
import { expect, test, vi } from "vitest";
import { sample } from "../../../base/testing/sample.ts";
import { parametersFrom } from "../protocol/config.ts";
import type { NodeId } from "../protocol/identifiers.ts";
import { type Claim, type Member, type View, mergeView, unclaimed } from "../membership/membership.ts";
import { noHolders, withHolder } from "../membership/member-entries.ts";
import { memberEntry } from "../testing/stub-environment.ts";
import { Ring, claimsDigest } from "./ring.ts";
import { placementDigest } from "./placement-digest.ts";

const Q = 8;
const node = (n: number) => n.toString(16).padStart(32, "0") as NodeId;
const members = fc.array(
  fc
    .record({
      n: fc.nat(5),
      version: fc.integer({ min: 1, max: 9 }),
      zone: fc.nat(2),
      capacity: fc.constantFrom(0, 1, 1, 1),
      held: fc.array(fc.nat(Q - 1)),
      tokens: fc.uniqueArray(fc.nat(Q - 1), { maxLength: 3 }),
    })
    .map(({ n, version, zone, capacity, held, tokens }): Member => ({
      node: node(n),
      incarnation: 1,
      version,
      capacity,
      zone: `zone ${version > 5 ? zone : n % 3}`,
      holders: held.reduce((bits, p) => withHolder(bits, p, true), noHolders(Q)),
      // Tokens change only by an explicit act, so they rarely do.
      tokens: version > 7 ? tokens.sort((a, b) => a - b) : [n],
      isServer: false,
      acquaintance: "acquainted",
      hidden: false,
    })),
  { minLength: 1, maxLength: 4 },
);
const claims = fc.array(fc.record({ owner: fc.nat(5).map(node), version: fc.integer({ min: 1, max: 5 }) }), {
  minLength: Q,
  maxLength: Q,
}) as fc.Arbitrary<Claim[]>;
const start = claims.map((tokens): View => ({
  parameters: parametersFrom({ n: 3, r: 2, w: 2, partitions: Q }),
  members: [],
  claims: tokens,
  buckets: [],
}));
const anyPlacement = fc.tuple(start, fc.constantFrom(1, 2, 3)).map(([view, placement]): View => {
  const parameters = parametersFrom({ ...view.parameters, placement, tokensPerNode: placement === 3 ? 0 : 3 });
  return { ...view, parameters, claims: placement === 3 ? view.claims : unclaimed(Q) };
});

// Paper: D11.
test("a ring that reuses lists of the previous one has the same lists as a new one", async () => {
  await fc.assert(
    fc.property(
      anyPlacement,
      fc.array(fc.tuple(members, fc.option(claims, { nil: undefined }), fc.array(fc.nat(Q - 1))), { maxLength: 12 }),
      (first, changes) => {
        let ring = new Ring(first);
        for (const [entries, tokens, looked] of changes) {
          for (const p of looked) ring.preferenceList(p);
          const claimed = first.parameters.placement === 3 ? tokens : undefined;
          ring = new Ring(mergeView(ring.view, entries, claimed), ring);
          const fresh = new Ring(ring.view);
          for (let p = 0; p < Q; p++) expect(ring.preferenceList(p)).toEqual(fresh.preferenceList(p));
        }
      },
    ),
    { numRuns: sample(300) },
  );
});

test("every list counts all nodes that hold the partition, or else the owners, and names no node twice", async () => {
  await fc.assert(
    fc.property(start, members, (first, entries) => {
      const view = mergeView(first, entries, undefined);
      const ring = new Ring(view);
      for (let p = 0; p < Q; p++) {
        const { owners, counted, joining, fallbacks } = ring.preferenceList(p);
        const everybody = [...counted, ...joining, ...fallbacks];
        expect(new Set(everybody).size).toBe(everybody.length);
        expect(counted.length).toBeGreaterThan(0);
        expect(owners).toContain(view.claims[p]!.owner);
        const holding = view.members
          .filter((member) => (member.holders[p >> 3]! & (1 << (p & 7))) !== 0)
          .map((member) => member.node);
        if (holding.length > 0) expect([...counted].sort()).toEqual(holding.sort());
        else expect(counted).toEqual(owners);
      }
    }),
    { numRuns: sample(500) },
  );
});

// Paper: D33.
test("a claim counts even if it arrives before its owner's entry", () => {
  const view: View = {
    parameters: parametersFrom({ n: 3, r: 2, w: 2, partitions: Q }),
    members: [],
    claims: Array.from({ length: Q }, () => ({ owner: node(7), version: 1 })),
    buckets: [],
  };
  expect(new Ring(view).preferenceList(3)).toEqual({
    owners: [node(7)],
    counted: [node(7)],
    joining: [],
    fallbacks: [],
  });
});

test("a server that keeps data owns every partition, even without tokens", () => {
  const member = (n: number, isServer = false) =>
    memberEntry(n, { node: node(n), zone: `z${n}`, holders: noHolders(Q), isServer });
  const tabs = new Ring({
    parameters: parametersFrom({ partitions: Q }),
    members: [1, 2, 3, 4].map((n) => member(n)),
    claims: Array.from({ length: Q }, (_, p) => ({ owner: node(1 + (p % 3)), version: 1 })),
    buckets: [],
  });
  const owned = (ring: Ring) => ring.view.claims.filter((_, p) => ring.owns(node(4), p)).length;
  expect(owned(tabs)).toBe(0);
  expect(placementDigest(tabs.view)).toBe(claimsDigest(tabs.view.claims));
  const kept = new Ring(mergeView(tabs.view, [{ ...member(4, true), version: 9 }], undefined), tabs);
  expect(owned(kept)).toBe(Q);
  expect(placementDigest(kept.view)).not.toBe(placementDigest(tabs.view));
});

test("more than N servers share the partitions, and a new one only takes", () => {
  const viewOf = (servers: number) => ({
    parameters: parametersFrom({}),
    members: [
      memberEntry(0, { zone: "tab" }),
      ...Array.from({ length: servers }, (_, n) => memberEntry(n + 1, { zone: `keeper:${n}`, isServer: true })),
    ],
    claims: Array.from({ length: 256 }, () => ({ owner: memberEntry(0).node, version: 1 })),
    buckets: [],
  });
  const owned = (ring: Ring) =>
    ring.view.members.map(({ node: id }) => ring.view.claims.filter((_, p) => ring.owns(id, p)).length);
  const three = new Ring(viewOf(3));
  expect(owned(three)).toEqual([0, 256, 256, 256]);
  const four = new Ring(mergeView(three.view, viewOf(4).members, undefined), three);
  // Exact, because other owners in a new release would move data at the upgrade.
  expect(owned(four)).toMatchInlineSnapshot(`
    [
      0,
      194,
      194,
      191,
      189,
    ]
  `);
  expect(placementDigest(four.view)).not.toBe(placementDigest(three.view));
  const five = new Ring(viewOf(5));
  expect(owned(five)).toMatchInlineSnapshot(`
    [
      0,
      141,
      157,
      150,
      152,
      168,
    ]
  `);
  const gainers = five.view.claims.flatMap((_, p) => five.ownersOf(p).filter((id) => !four.owns(id, p)));
  expect(new Set(gainers)).toEqual(new Set([memberEntry(5).node]));
});

test("the walk for the owners ends at the third zone, however far that is", () => {
  const all = Array.from({ length: 64 }, (_, n) => memberEntry(n, { zone: n < 50 ? "school" : `home ${n}` }));
  const ring = new Ring({
    parameters: parametersFrom({ partitions: 64 }),
    members: all,
    claims: all.map((member) => ({ owner: member.node, version: 1 })),
    buckets: [],
  });
  const walk = vi.spyOn(ring.placement, "walk");
  expect(ring.owns(node(57), 55)).toBe(true);
  expect(walk.mock.calls).toEqual([[55, 3]]);
  expect(ring.ownersOf(0)).toEqual([0, 50, 51].map(node));
});
