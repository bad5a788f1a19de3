import { describe, expect, onTestFinished, test } from "vitest";
import { QuorumError } from "../../base/errors.ts";
import { testCluster } from "../../testing.ts";
import type { Store } from "../api.ts";

const BYTES = new TextEncoder().encode("1");

/** The only node that a call can reach. */
async function loneStore(size: number, cutMs: number): Promise<Store> {
  const cluster = await testCluster(size);
  onTestFinished(() => cluster.close());
  const store = cluster.stores[0]!;
  for (const name of ["pr", "pw", "dw"]) await store.setBucket(name, { [name]: 2 });
  await store.bucket("b").put("k", 0);
  if (size > 1) cluster.cut([0]);
  await cluster.pass(cutMs);
  return store;
}

describe.each([
  ["a member that has just been cut off", 3, 0],
  ["a member that knows that it is cut off", 3, 20_000],
  ["a member whose peers are dormant", 3, 120_000],
  ["the only member", 1, 0],
])("on %s", (_, size, cutMs) => {
  test("pr, pw and dw of 2 reject, whether the call, the bucket object or setBucket gives them", async () => {
    const store = await loneStore(size, cutMs);
    const plain = store.bucket<number>("b");
    const calls: Record<string, () => Promise<unknown>> = {
      "get with pr": () => plain.get("k", { pr: 2 }),
      "update with pr": () => plain.update("k", () => 1, { pr: 2 }),
      "raw get with pr": () => store.get("b/k", { pr: 2 }),
      "object with pr": () => store.bucket("b", { pr: 2 }).get("k"),
      "setBucket with pr": () => store.bucket("pr").get("k"),
    };
    for (const name of ["pw", "dw"]) {
      const quorum = { [name]: 2 };
      calls[`put with ${name}`] = () => plain.put("k", 1, quorum);
      calls[`update with ${name}`] = () => plain.update("k", (count = 0) => count + 1, quorum);
      calls[`delete with ${name}`] = () => plain.delete("k", quorum);
      calls[`raw put with ${name}`] = () => store.put("b/raw", BYTES, quorum);
      calls[`object with ${name}`] = () => store.bucket("b", quorum).put("k", 1);
      calls[`setBucket with ${name}`] = () => store.bucket(name).put("k", 1);
    }
    for (const [name, call] of Object.entries(calls)) await expect.soft(call(), name).rejects.toThrow(QuorumError);
  });

  test("a plain bucket lowers only r and w, so pr, pw and dw of 1 are met", async () => {
    const store = await loneStore(size, cutMs);
    const plain = store.bucket<number>("b");
    const put = await plain.put("k", 1, { w: 2, pw: 1, dw: 1 });
    expect(put).toMatchObject({ reached: false, report: { ownersAnswered: 1, strictAnswered: 1 } });
    expect(await plain.get("k", { r: 2, pr: 1 })).toMatchObject({ value: 1, report: { ownersAnswered: 1 } });
    // Only the write quorum decides whether a put succeeds.
    await store.bucket("pr").put("k", 1);
  });

  test("a rejected write that this node has stored says that it may take effect", async () => {
    const plain = (await loneStore(size, cutMs)).bucket<number>("b");
    for (const name of ["pw", "dw"]) {
      const error = await plain.put(name, 1, { [name]: 2 }).catch((cause: unknown) => cause);
      const isStored = (await plain.get(name, { r: 1 })).value === 1;
      expect(error).toMatchObject({ message: expect.stringContaining(name) as unknown, mayTakeEffect: isStored });
    }
  });
});

test.each(["light client", "guest"])("a %s of the only member is held to the quorums too", async (kind) => {
  const cluster = await testCluster(1);
  onTestFinished(() => cluster.close());
  const member = cluster.stores[0]!;
  await member.setBucket("set", { pw: 2 });
  await member.setRole("editor", { write: ["b/", "set/"] });
  const grant = await member.grant({ role: "editor", expiresMs: 3_600_000 });
  const store = await cluster.add(kind === "guest" ? { grant } : { light: true });
  await expect(store.bucket("b").put("k", 1, { dw: 2 })).rejects.toThrow(QuorumError);
  await expect(store.bucket("b").get("k", { pr: 2 })).rejects.toThrow(QuorumError);
  await expect(store.bucket("set").put("k", 1)).rejects.toThrow(QuorumError);
});
