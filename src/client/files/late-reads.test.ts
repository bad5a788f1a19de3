/** A put or delete whose read of the name is answered late, after another device has stored a file under it. */

import { expect, test } from "vitest";
import { files } from "../../files.ts";
import { testCluster } from "../../testing.ts";

test.each([
  ["put", true, ["phone", "server"]],
  ["put", false, ["phone", "server"]],
  ["delete", true, ["server"]],
  ["delete", false, ["server"]],
] as const)(
  "a %s on a stalled link spares a later file from a slow clock (cache: %s)",
  async (call, cache, expected) => {
    await using cluster = await testCluster(1, { servers: 1 });
    const phone = await cluster.add({ light: true, cache });
    const [here, there] = [files(phone, "photos"), files(cluster.stores[0]!, "photos")];
    await here.put("a", new Blob(["first"]));
    await cluster.pass(1_000);
    cluster.stores[0]!.faults.skewClock(-60_000);
    phone.faults.addLatency(1_000);
    const writing = call === "put" ? here.put("a", new Blob(["phone"])) : here.delete("a");
    await cluster.pass(100);
    await there.put("a", new Blob(["server"]));
    await writing;
    await cluster.pass(30_000);
    const texts = (await there.versions("a")).map(async ({ version }) => (await there.get("a", { version }))!.text());
    expect((await Promise.all(texts)).sort()).toEqual(expected);
  },
);

test.each([true, false])(
  "puts in a row replace each other, and a file from a fast clock (cache: %s)",
  async (cache) => {
    await using cluster = await testCluster(1, { servers: 1 });
    const phone = await cluster.add({ light: true, cache });
    const [here, there] = [files(phone, "photos"), files(cluster.stores[0]!, "photos")];
    cluster.stores[0]!.faults.skewClock(60_000);
    await there.put("a", new Blob(["server"]));
    await cluster.pass(5_000);
    phone.faults.addLatency(1_000);
    await Promise.all(["one", "two", "three"].map((text) => here.put("a", new Blob([text]))));
    await cluster.pass(30_000);
    expect(await there.versions("a")).toMatchObject([{ size: "three".length }]);
  },
);

test("a device without a cache replaces the file that it has just read, although its link then stalls", async () => {
  await using cluster = await testCluster(1, { servers: 1 });
  const phone = await cluster.add({ light: true, cache: false });
  const [here, there] = [files(phone, "photos"), files(cluster.stores[0]!, "photos")];
  await there.put("a", new Blob(["server"]));
  await here.versions("a");
  phone.faults.addLatency(1_000);
  await here.put("a", new Blob(["phone"]));
  expect(await there.versions("a")).toMatchObject([{ size: "phone".length }]);
});
