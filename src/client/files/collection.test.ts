/** Seeded histories in which collectors that wait for nothing race with uploads, partitions and wrong clocks. */

import { expect, test } from "vitest";
import { Prng } from "../../base/prng.ts";
import { sampleOf } from "../../base/testing/sample.ts";
import { files } from "../../files.ts";
import { testCluster } from "../../testing.ts";
import { CHUNK, blobOf, printOf, suspendedAt, withoutRoom } from "./testing/file-world.ts";

const SEEDS = Array.from({ length: Number(process.env["TABRING_FILE_SEEDS"] ?? 3) }, (_, i) => i + 1);
const NOW = { retainMs: 0, abandonedAfterMs: 0 };
const ignore = (): undefined => undefined;

test.each(sampleOf(SEEDS))("collection damages no acknowledged file (seed %i)", { timeout: 60_000 }, async (seed) => {
  const random = Prng.fromNumber(seed);
  await using cluster = await testCluster(3);
  await cluster.add({ light: true, cache: true });
  // The other two stores send their files through the outbox.
  cluster.stores.slice(0, 2).forEach(withoutRoom);
  const at = (index: number) => files(cluster.stores[index]!, "photos");
  const acknowledged = new Map<string, Blob>();
  const suspended: (() => void)[] = [];
  const calls: Promise<unknown>[] = [];
  for (let step = 0; step < 24; step++) {
    const [node, name, action] = [random.below(4), `name-${random.below(3)}`, random.below(10)];
    if (action < 4) {
      const content = blobOf(CHUNK + 1, random.below(2));
      const { blob, resume } = suspendedAt(content, CHUNK);
      if (action < 3) suspended.push(resume);
      else resume();
      const put = at(node).put(name, blob);
      calls.push(put.then(({ version }) => acknowledged.set(version, content), ignore));
    } else if (action === 4) suspended.shift()?.();
    else if (action === 5) calls.push(at(node).delete(name).catch(ignore));
    else if (action === 6) cluster.cut([node, 3].slice(0, node === 3 ? 1 : 1 + random.below(2)));
    else if (action === 7) cluster.stores[node]!.faults.skewClock(random.below(7_200_000) - 3_600_000);
    else calls.push(at(node).collect(NOW).catch(ignore));
    await cluster.pass([5, 1_000, 1_000, 60_000][random.below(4)]!);
  }
  for (const resume of suspended) resume();
  await cluster.pass(60_000);
  cluster.heal();
  await cluster.pass(120_000);
  await Promise.all(calls);
  await at(0).collect(NOW);
  expect(acknowledged.size).toBeGreaterThan(0);
  for (const { name } of await at(0).list())
    for (const { version } of await at(0).versions(name)) {
      const file = await at(1).get(name, { version });
      if (acknowledged.has(version)) expect(await printOf(file)).toBe(await printOf(acknowledged.get(version)));
    }
});
