import { expect, test, vi } from "vitest";
import { ADA, serverWithDevices } from "./testing/restored-server.ts";
import { lists } from "./testing/shared-list.ts";

vi.mock("./reviews.ts", () => Promise.reject(new Error("a deployment has removed this chunk")));

test("a page that cannot load the search for lost writes still drops what was deleted", async () => {
  const { at, restart, offline } = await serverWithDevices();
  await lists(at(ADA)).put("a", ["tea"]);
  await offline(ADA);
  await lists(at(0)).delete("a");
  await restart();
  await offline();
  expect([...(await lists(at(ADA)).list())]).toEqual([]);
});
