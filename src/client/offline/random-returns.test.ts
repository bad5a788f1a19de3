/** Three users write chains of dependent keys. After a restore, their devices return in a random order. */

import { expect, test } from "vitest";
import type { Store } from "../api.ts";
import { Prng } from "../../base/prng.ts";
import { sample } from "../../base/testing/sample.ts";
import { add, counter } from "../../crdt.ts";
import { comments, issueTracker, refusedOf, replies, revise } from "./testing/issue-tracker.ts";
import { ADA, BOB, EVE } from "./testing/restored-server.ts";

const SEEDS = Array.from({ length: sample(30) }, (_, at) => at + 1);
const DEVICES = [ADA, BOB, EVE];
const WRITES = 24;
const votes = (store: Store) => store.bucket("votes", counter());

test.each(SEEDS)("all accepted work returns once, in whatever order the devices do, seed %i", async (seed) => {
  const prng = Prng.fromNumber(seed);
  const { nodes, at, pass, backUp, offline, reload, restart } = await issueTracker();
  for (const n of DEVICES) nodes.throttle(n, { latencyMs: prng.pick([1, 20, 150]) });
  const [issues, posts] = [[] as string[], [] as string[]];
  const write = async (key: string): Promise<unknown> => {
    const [store, issue, post] = [at(prng.pick(DEVICES)!), prng.pick(issues), prng.pick(posts)];
    const kind = issue === undefined ? 0 : prng.below(7);
    if (kind === 0) return issues.push(key) && revise(store, key);
    if (kind <= 2) return revise(store, issue!, { title: key });
    if (kind === 3) return votes(store).update(issue!, add(1));
    posts.push(key);
    return kind === 4 || post === undefined ? comments(store).put(key, issue!) : replies(store).put(key, post);
  };
  const valuesIn = async (name: string) => (await at(0).bucket(name).list()).map(({ key, values }) => [key, values]);
  const stored = async () => ({
    values: await Promise.all(["issues", "comments", "replies"].map(valuesIn)),
    votes: (await votes(at(0)).list()).reduce((sum, { value }) => sum + value.total, 0),
  });

  for (let left = prng.below(6); left > 0; left--) await write(`old ${left}`);
  const backup = backUp();
  for (let step = 0; step < WRITES; step++) {
    await write(`${step}`);
    if (prng.chance(0.1)) await reload(prng.pick(DEVICES)!);
  }
  const accepted = await stored();

  for (let restores = prng.chance(0.3) ? 2 : 1; restores > 0; restores--) {
    const away = [...DEVICES];
    await offline(...away);
    await restart(backup, prng.chance(0.5) ? { startsFrom: "backup" } : {});
    const restoredAt = nodes.clock.wall();
    while (away.length > 0) {
      away.splice(prng.below(away.length), 1);
      nodes.cut(away.map((n) => [n]));
      await pass(prng.pick([0, 3_000, 20_000, 90_000])!);
      const n = prng.pick(DEVICES)!;
      if (prng.chance(0.3)) await reload(n);
      if (prng.chance(0.5))
        votes(at(n))
          .live()
          .subscribe(() => undefined);
      // A new vote builds on whatever the device shows. If its issue is still missing, its call may be refused.
      await votes(at(n))
        .update(prng.pick(issues)!, add(1))
        .then(
          () => accepted.votes++,
          () => undefined,
        );
    }
    const backlog = () => DEVICES.flatMap((n) => [...refusedOf(at(n)), ...Array<string>(at(n).unspread.current)]);
    await pass(15_000);
    // Each link of a chain that changes devices may have to wait for one pause between retries.
    for (let left = WRITES * 10; left > 0 && backlog().length > 0; left--) {
      await pass(30_000);
      // Once all else has returned, the users retry the new votes that were refused.
      const writes = DEVICES.flatMap((n) => at(n).refusedWrites.current);
      if (left % 12 === 1) for (const write of writes) if (write.at > restoredAt) await write.retry();
    }
    expect([await stored(), backlog()]).toEqual([accepted, []]);
  }
});
