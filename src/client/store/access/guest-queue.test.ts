import { expect, onTestFinished, test } from "vitest";
import { MemoryStorage } from "../../../host/driver/memory-storage.ts";
import { MemoryCluster } from "../../../testing/memory-cluster.ts";

test("a burst that a server's disk cannot take in time is stored or refused, and no outcome is unknown", async () => {
  const cluster = new MemoryCluster("burst");
  onTestFinished(() => cluster.close());
  const { clock } = cluster;
  const storage = new MemoryStorage();
  let isSlow = false;
  const commit = storage.commit.bind(storage);
  storage.commit = async (...given) => {
    if (isSlow) await new Promise<void>((resolve) => clock.after(300, resolve));
    return commit(...given);
  };
  cluster.storageOf = (n) => (n === 1 ? storage : new MemoryStorage());
  cluster.partsOf = (n) => (n === 1 ? { zone: "keeper:1", isServer: true } : {});
  const server = await cluster.open(1);
  await clock.during(server.setRole("pupil", { write: ["answers/"] }));
  const { grant } = await clock.during(server.grant({ role: "pupil", expiresMs: 3_600_000 }));
  const guest = await cluster.guest(2, grant);
  isSlow = true;

  // The puts of one key run one at a time, so the last of these would start after the server's timeout.
  const put = (i: number) => guest.put("answers/a", Uint8Array.of(i), { timeoutMs: 20_000 }).then(() => "stored");
  const outcomes = Array.from({ length: 30 }, (_, i) => put(i + 1).catch((error: Error) => error.name));
  const ended = new Set(await clock.during(Promise.all(outcomes)));
  isSlow = false;
  await clock.pass(1_000);
  expect(ended).toEqual(new Set(["stored", "OverloadedError"]));
});
