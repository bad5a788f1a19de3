/** Tests the calls of `tabring/files` on in-memory clusters. */

import { afterEach, expect, test } from "vitest";
import { files } from "../files.ts";
import { MemoryCluster } from "../memory-cluster.ts";
import { CHUNK, blobOf, keysOf, printOf } from "./testing/file-world.ts";

let cluster: MemoryCluster;
afterEach(() => cluster.close());
const run = <Result>(promise: Promise<Result>) => cluster.clock.during(promise);

test("smoke", async () => {
  cluster = await MemoryCluster.of(3);
  const [a, b] = cluster.stores.map((store) => files(store, "photos"));
  console.log(await run(a!.put("x", blobOf(3 * CHUNK + 1))));
  expect(await printOf(await run(b!.get("x")))).toBe(await printOf(blobOf(3 * CHUNK + 1)));
  console.log(await run(b!.put("x", blobOf(5))), await run(a!.list()), await run(keysOf(cluster.stores[0]!, "")));
  console.log(await run(a!.collect({ retainMs: 0 })), await run(keysOf(cluster.stores[0]!, "")));
});
