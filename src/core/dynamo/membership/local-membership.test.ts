/** Tests which parts of a node's membership are durable. Joining is tested with whole nodes in `node.test.ts`. */

import * as fc from "fast-check";
import { expect, test } from "vitest";
import { LocalMembership } from "./local-membership.ts";
import type { DynamoEffect, NodeMeta, Write } from "../protocol/effect.ts";
import { type View, memberOf } from "./membership.ts";
import { noHolders } from "./member-entries.ts";
import { StubEnvironment, nodeNamed, viewOf } from "../testing/stub-environment.ts";

const SELF = nodeNamed(1);
const view = viewOf({ nodes: 3, n: 3, r: 2, w: 2 });

type Store = Extract<DynamoEffect, { kind: "store" }>;

class Fixture {
  readonly env = new StubEnvironment(SELF);
  readonly membership: LocalMembership;
  meta: NodeMeta | undefined;

  constructor(meta: NodeMeta | undefined) {
    this.meta = meta;
    this.membership = new LocalMembership(this.env, meta, {
      changed: () => undefined,
      merged: () => undefined,
      returned: () => undefined,
      leftQuorum: () => undefined,
      caughtUp: () => [],
      bucketSet: () => undefined,
      changeMade: () => undefined,
    });
    this.membership.start();
  }

  get waiting(): Store[] {
    return this.env.effects.filter((effect): effect is Store => effect.kind === "store");
  }

  /** Completes the oldest commit, with success or failure. */
  commit(succeeds: boolean): void {
    const store = this.waiting[0];
    if (store === undefined) return;
    this.env.effects.splice(this.env.effects.indexOf(store), 1);
    if (succeeds) {
      for (const write of store.writes) if (isMeta(write)) this.meta = write.meta;
      this.membership.onStored(store.ticket);
    } else this.membership.onFailed(store.ticket);
    for (const name of this.env.pass(2_000)) {
      if (name === "start") this.membership.start();
      if (name === "persist") this.membership.onPersistTimer();
    }
    this.membership.persist();
  }
}

function isMeta(write: Write): write is Extract<Write, { store: "meta" }> {
  return write.store === "meta";
}

function metaOf(from: View): NodeMeta {
  const fixture = new Fixture(undefined);
  fixture.commit(true);
  return { ...fixture.meta!, view: from };
}

test("after a start the view is durable once the node's new entry is stored", () => {
  const fixture = new Fixture(metaOf(view));
  expect(fixture.membership.durable).toBe(false);
  fixture.commit(false);
  expect(fixture.membership.durable).toBe(false);
  fixture.commit(true);
  expect(memberOf(fixture.meta!.view!, SELF)?.incarnation).toBeGreaterThan(1);
  expect(fixture.membership.durable).toBe(true);
  expect(fixture.membership.remembers(nodeNamed(2))).toBe(true);
});

test("`durable` is true only when the current view is on disk", async () => {
  const news = fc.record({
    what: fc.constant("news" as const),
    node: fc.integer({ min: 2, max: 3 }),
    version: fc.integer({ min: 2, max: 9 }),
  });
  const ends = fc.record({ what: fc.constant("commit" as const), succeeds: fc.boolean() });
  await fc.assert(
    fc.property(fc.array(fc.oneof(news, ends), { maxLength: 30 }), (steps) => {
      const fixture = new Fixture(metaOf(view));
      for (const step of steps) {
        if (step.what === "news") {
          const member = memberOf(view, nodeNamed(step.node))!;
          const told = { ...member, version: step.version, holders: noHolders(8) };
          fixture.membership.learn(undefined, [told], undefined, []);
          fixture.membership.persist();
        } else fixture.commit(step.succeeds);
        if (fixture.membership.durable) expect(fixture.meta?.view).toEqual(fixture.membership.ring!.view);
      }
      for (let i = 0; i < 40 && fixture.waiting.length > 0; i++) fixture.commit(true);
      expect(fixture.membership.durable).toBe(true);
      expect(fixture.meta?.view).toEqual(fixture.membership.ring!.view);
    }),
  );
});

test("a node that has left records when its departure completed, not when it was decided", () => {
  const fixture = new Fixture(metaOf(view));
  fixture.commit(true);
  fixture.membership.change(1, { kind: "leave", planned: undefined }, 1_000);
  expect(fixture.membership.self?.departure).toMatchObject({ standing: "leaving", at: 1_000 });
  fixture.membership.left(61_000);
  const gone = memberOf(fixture.membership.ring!.view, SELF);
  expect(gone?.departure).toEqual({ standing: "left", by: SELF, at: 61_000 });
});

test("isFounding is true until the new cluster's view is on disk", () => {
  const fixture = new Fixture(undefined);
  fixture.membership.found(view.parameters);
  fixture.commit(true);
  fixture.commit(false);
  expect(fixture.membership.isFounding).toBe(true);
  fixture.commit(true);
  expect(fixture.membership.isFounding).toBe(false);
});

test("after repeated disk failures, the metadata is retried after a pause rather than at each change", () => {
  const fixture = new Fixture(metaOf(view));
  const { membership, env } = fixture;
  fixture.commit(true);
  for (let i = 0; i < 50; i++) {
    membership.setHidden(i % 2 === 0);
    membership.persist();
    membership.onFailed(fixture.waiting.at(-1)!.ticket);
  }
  expect(fixture.waiting).toHaveLength(8);
  expect(env.pass(1_000)).toContain("persist");
  membership.persist();
  expect(fixture.waiting).toHaveLength(9);
});
