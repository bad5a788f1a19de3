/** Spare voters with the browser's real locks and databases. */

import { expect, onTestFinished, test } from "vitest";
import { deleteSlots } from "../../../host/browser/slots.ts";
import { newCluster, openStore } from "../../open/open-store.ts";

const PATIENT = { timeoutMs: 60_000 };

test("after three stores close together, one reads their table and releases the other slots again", async () => {
  const { cluster } = newCluster();
  const open = async () => {
    const store = await openStore({ cluster, shared: false });
    onTestFinished(() => store.close());
    await store.ready();
    return store;
  };
  const held = async () =>
    (await navigator.locks.query()).held!.filter(({ name }) => /\/\d+$/.test(name!) && name!.includes(cluster));
  const stores = [await open(), await open(), await open()];
  await stores[0]!.setTable("stock", { partition: "isbn" }, PATIENT);
  await stores[1]!.table("stock").put({ isbn: "a" }, PATIENT);
  const seats = () => stores.map(({ status }) => status.tables?.reached.length);
  await expect.poll(seats, { timeout: PATIENT.timeoutMs }).toEqual([3, 3, 3]);
  await Promise.all(stores.map((store) => store.close()));

  const alone = await open();
  expect((await alone.table("stock").get({ isbn: "a" }, PATIENT)).item).toEqual({ isbn: "a" });
  await expect.poll(held, { timeout: PATIENT.timeoutMs }).toHaveLength(1);
  expect(alone.status).toMatchObject({ members: 3, tables: { needed: 1, available: true, oneZone: true } });
  await alone.close();
  expect(await deleteSlots(cluster)).toEqual({ deleted: [0, 1, 2], held: [] });
});
