/** For tests: one keeping server that is restored from a backup, and the devices of three users. */

import { onTestFinished } from "vitest";
import type { Role, Store } from "../../api.ts";
import type { MemoryDisk } from "../../../host/driver/memory-storage.ts";
import { parametersFrom } from "../../../core/dynamo/protocol/config.ts";
import type { StoreParts } from "../../store/parts.ts";
import { backupOf } from "../../testing/disk-backup.ts";
import { TestNodes } from "../../../testing/test-nodes.ts";

const ROLE: Role = { write: ["/"], documents: { write: ["/"] } };
export const [ADA, BOB, EVE] = [1, 2, 3] as const;

export async function serverWithDevices(role: "guest" | "light client" = "guest", parts: Partial<StoreParts> = {}) {
  const nodes = new TestNodes();
  const { clock } = nodes;
  onTestFinished(() => nodes.close().then(() => clock.stop()));
  let startParts: Partial<StoreParts> = {};
  nodes.partsOf = (n) => (n === 0 ? { ...parts, ...startParts } : {});
  const server = await nodes.open(undefined, { isServer: true, found: parametersFrom({ partitions: 4 }) });
  await clock.pass(1_000);
  await server.setRole("user", ROLE);
  for (const user of ["ada", "bob", "eve"]) {
    const { grant } = await server.grant({ role: "user", user, expiresMs: 86_400_000 });
    await nodes.open(undefined, role === "guest" ? { grant } : { light: true, cache: true });
  }
  await clock.pass(2_000);
  const at = (index: number): Store => nodes.stores[index]!;
  return {
    nodes,
    at,
    pass: (ms: number) => clock.pass(ms),
    backUp: () => backupOf(nodes.disks.get(0)!),
    /** Leaves only these devices offline. */
    offline: (...indexes: number[]) => (nodes.cut(indexes.map((index) => [index])), clock.pass(15_000)),
    reload: async (index: number): Promise<void> => {
      await at(index).close();
      await nodes.open(index);
      await clock.pass(1_000);
    },
    /** Restarts the server, from the backup if one is given. */
    restart: async (backup?: MemoryDisk, given: Partial<StoreParts> = {}, meanwhile?: () => Promise<unknown>) => {
      await at(0).close();
      await clock.pass(5_000);
      await meanwhile?.();
      if (backup !== undefined) nodes.disks.set(0, backupOf(backup));
      startParts = given;
      await nodes.open(0);
      await clock.pass(15_000);
    },
  };
}
