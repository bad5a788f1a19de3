/** A former owner releases a partition only when all owners agree, and only while both sides see the same claims. */

import { expect, test } from "vitest";
import { parametersFrom } from "../protocol/config.ts";
import { PartitionRelease } from "./partition-release.ts";
import type { NodeId } from "../protocol/identifiers.ts";
import type { Member, View } from "../membership/membership.ts";
import { allHolders } from "../membership/member-entries.ts";
import { Ring, claimsDigest } from "../ring/ring.ts";
import { StubEnvironment, memberEntry, nodeNamed as id } from "../testing/stub-environment.ts";
import type { TreeExchange } from "../repair/tree-exchange.ts";

const member = (n: number): Member => memberEntry(n, { holders: allHolders(8) });
/** Nodes 1 to 3 hold everything. With n = 2, two of them own everything. */
const view = (owners: readonly [number, number], version: number): View => ({
  parameters: parametersFrom({ n: 2, r: 1, w: 1, partitions: 8 }),
  members: [member(1), member(2), member(3)],
  claims: Array.from({ length: 8 }, (_, p) => ({ owner: id(owners[p % 2]!), version })),
  buckets: [],
});
const former = view([2, 3], 2);
const other = view([1, 2], 3);

function handOver(start: View) {
  const env = new StubEnvironment(id(1), start);
  const world = {
    set view(view: View) {
      env.ring = new Ring(view);
    },
    out: [] as number[],
    unopened: new Map<number, number>(),
    apart: new Set<number>(),
    effects: env.effects,
    exchanges: [] as { owner: NodeId; partitions: readonly number[]; round: number }[],
  };
  const exchange: Pick<TreeExchange, "start"> = {
    start: (owner, partitions, direction, purpose) => {
      expect([direction, purpose.kind]).toEqual(["push", "hand-over"]);
      if (purpose.kind === "hand-over") world.exchanges.push({ owner, partitions, round: purpose.round });
      return true;
    },
  };
  const mechanism = new PartitionRelease(
    env,
    { dropRecord: () => {}, dropDamaged: () => {} },
    exchange,
    { unopened: world.unopened, leaveQuorum: (partitions) => world.out.push(...partitions) },
    { isApart: (partition) => world.apart.has(partition) },
  );
  const questions = () =>
    world.effects.flatMap((effect) =>
      effect.kind === "send" && effect.message.kind === "release-request" ? [{ to: effect.to, ...effect.message }] : [],
    );
  return { world, mechanism, questions };
}

// Paper: D36.
test("a former owner leaves the quorum only after all owners have agreed and have all its data", () => {
  const { world, mechanism, questions } = handOver(former);
  mechanism.onTimer();
  const asked = questions();
  expect(asked.map(({ to }) => to)).toEqual([id(2), id(3)]);
  const [first, second] = asked;
  mechanism.onReleaseReply(id(2), { kind: "release-reply", request: first!.request, partitions: first!.partitions });
  expect(world.out).toEqual([]);
  mechanism.onReleaseReply(id(3), { kind: "release-reply", request: second!.request, partitions: [0, 5] });
  expect(world.out).toEqual([]);
  // The node stops serving the partitions, and pushes its records to both owners.
  expect([0, 1, 5].map((partition) => mechanism.isClosing(partition))).toEqual([true, false, true]);
  const [one, other] = world.exchanges;
  expect(world.exchanges.map(({ owner, partitions }) => [owner, partitions])).toEqual([
    [id(2), [0, 5]],
    [id(3), [0, 5]],
  ]);
  mechanism.onExchanged(id(2), one!.partitions, one!.round, true);
  expect(world.out).toEqual([]);
  mechanism.onExchanged(id(3), other!.partitions, other!.round + 1, true);
  expect(world.out).toEqual([]);
  mechanism.onExchanged(id(3), other!.partitions, other!.round, true);
  expect(world.out).toEqual([0, 5]);
});

test("a node serves a partition again when an exchange fails while it is closing", () => {
  const { world, mechanism, questions } = handOver(former);
  mechanism.onTimer();
  for (const { to, request } of questions())
    mechanism.onReleaseReply(to, { kind: "release-reply", request, partitions: [3] });
  expect(mechanism.isClosing(3)).toBe(true);
  const [one, two] = world.exchanges;
  mechanism.onExchanged(id(2), one!.partitions, one!.round, true);
  mechanism.onExchanged(id(3), two!.partitions, two!.round, false);
  expect(mechanism.isClosing(3)).toBe(false);
  expect(world.out).toEqual([]);
});

test("replies that arrive after the claims have changed are ignored", () => {
  const { world, mechanism, questions } = handOver(former);
  mechanism.onTimer();
  const asked = questions();
  world.view = view([2, 3], 4);
  for (const { to, request, partitions } of asked)
    mechanism.onReleaseReply(to, { kind: "release-reply", request, partitions });
  expect(world.out).toEqual([]);
});

test("an owner agrees only for partitions that it owns, holds and serves, and only with the same claims", () => {
  const { world, mechanism } = handOver(other);
  const reply = (claims: number) => {
    mechanism.onRequest(id(3), { kind: "release-request", request: 9, claims, partitions: [0, 1] });
    const last = world.effects.at(-1);
    return last?.kind === "send" && last.message.kind === "release-reply" ? last.message.partitions : undefined;
  };
  expect(reply(claimsDigest(other.claims))).toEqual([0, 1]);
  world.unopened.set(0, 1);
  expect(reply(claimsDigest(other.claims))).toEqual([1]);
  world.apart.add(1);
  expect(reply(claimsDigest(other.claims))).toEqual([]);
  world.apart.clear();
  expect(reply(claimsDigest(former.claims))).toEqual([]);
  world.view = former;
  expect(reply(claimsDigest(former.claims))).toEqual([]);
});

test("a partition lost before its copy was complete is cleared, unless the copy is completed after all", () => {
  const holdingNothing = (at: View): View => ({
    ...at,
    members: at.members.map((each) => (each.node === id(1) ? { ...each, holders: new Uint8Array(1) } : each)),
  });
  for (const holdsAfterAll of [false, true]) {
    const { world, mechanism, questions } = handOver(holdingNothing(other));
    mechanism.onRing();
    world.view = holdingNothing(view([2, 3], 4));
    mechanism.onRing();
    mechanism.onTimer();
    const all = [0, 1, 2, 3, 4, 5, 6, 7];
    expect(world.exchanges.map(({ owner, partitions }) => [owner, partitions])).toEqual([
      [id(2), all],
      [id(3), all],
    ]);
    if (holdsAfterAll) world.view = view([2, 3], 4);
    mechanism.onRing();
    for (const { owner, partitions, round } of world.exchanges.slice(0, 2))
      mechanism.onExchanged(owner, partitions, round, true);
    expect(world.effects.some(({ kind }) => kind === "scan")).toBe(!holdsAfterAll);
    mechanism.onTimer();
    expect(questions().length).toBe(holdsAfterAll ? 2 : 0);
  }
});
