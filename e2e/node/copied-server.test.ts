/** A copy of a running server's folder is started beside the original. */

import { rm } from "node:fs/promises";
import { join } from "node:path";
import { test, vi } from "vitest";
import { saveSnapshot } from "../../src/server/storage/snapshot.ts";
import { holdsAll, linked, notes, world } from "../support/server-world.ts";

test("a copy serves its data, and dials no other server until its mark is removed", async (context) => {
  const { expect, onTestFinished } = context;
  const { folder, server } = await world(onTestFinished);
  const first = await server("first", { quorum: { partitions: 4 } });
  const second = await server("second", { invite: first.invite });
  await holdsAll(second.store);
  await notes(second.store).put("a", "kept", { w: 2 });
  await saveSnapshot(join(folder, "second"), join(folder, "copy"));

  await expect(server("copy", { invite: first.invite })).rejects.toThrow("must not contact the cluster");
  await expect(server("copy", { leave: true })).rejects.toThrow("must not contact the cluster");
  const onNotice = vi.fn();
  const copy = await server("copy", { onNotice });
  expect(onNotice).toHaveBeenCalledWith(expect.stringContaining("connects to no other server"));
  expect(copy.invite.seeds).toHaveLength(1);
  expect((await notes(copy.store).get("a", { r: 1 })).value).toBe("kept");

  await Promise.all([copy.close(), second.close()]);
  await rm(join(folder, "copy/tabring.copy"));
  await linked((await server("copy")).store, first.store);
});
