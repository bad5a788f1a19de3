import { expect, test, vi } from "vitest";
import { Prng } from "../../base/prng.ts";
import { including, setOf } from "../../crdt.ts";
import { Link } from "../../host/wire/link.ts";
import { testCluster } from "../../testing.ts";

const textOf = (seed: number, length: number): string => Prng.fromNumber(seed).hex(length / 2);

test("each of 60 additions to a large set costs the cluster less than 1 % of the set", async ({ onTestFinished }) => {
  const receive = vi.spyOn(Link.prototype, "receive");
  const cluster = await testCluster(3);
  onTestFinished(async () => {
    receive.mockRestore();
    await cluster.close();
  });
  const [writer, reader] = cluster.stores.map((store) => store.bucket("tags", setOf<string>()));
  // The additions stand for more than the 16 MiB that may be unacknowledged.
  await writer!.update("all", including(...Array.from({ length: 300 }, (_, i) => textOf(i, 1_000))));
  await cluster.pass(5_000);
  for (let i = 0; i < 60; i++) {
    receive.mockClear();
    await writer!.update("all", including(textOf(i, 8)));
    await cluster.pass(10);
    expect(receive.mock.calls.reduce((bytes, [frame]) => bytes + frame.length, 0)).toBeLessThan(3_000);
  }
  expect((await reader!.get("all")).value?.size).toBe(360);
});
