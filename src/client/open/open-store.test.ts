/** Tests the parts of opening a store that need no browser. */

import { execFile } from "node:child_process";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { expect, test } from "vitest";
import { LeapingClock } from "../../host/driver/leaping-clock.ts";
import { MemoryStorage } from "../../host/driver/memory-storage.ts";
import { MemoryHub, MemoryTransport } from "../../host/driver/memory-transport.ts";
import { nodeId } from "../../testing/memory-cluster.ts";
import { newCluster, openStore } from "./open-store.ts";
import { TabringStore } from "../store/store.ts";

test("openStore is refused on a server, for members and light clients, and the process can end", async () => {
  const options = { ...newCluster(), seeds: ["ws://localhost/signal"] };
  const source = `
    const { openStore } = await import("./src/client/open/open-store.ts");
    for (const light of [false, true])
      await openStore({ ...${JSON.stringify(options)}, light })
        .catch((error) => console.log(error.name, error.message));`;
  const { stdout } = await promisify(execFile)(
    process.execPath,
    ["--import", "tsx", "--input-type=module", "--eval", source],
    { cwd: fileURLToPath(new URL("../../..", import.meta.url)) },
  );
  const refusals = stdout.trim().split("\n");
  expect(refusals).toHaveLength(2);
  for (const refusal of refusals)
    expect(refusal).toMatch(/^InsecureContextError A store opens only in a browser page.* Nothing was stored/);
});

test("seeds without a secret are rejected", async () => {
  await expect(openStore({ cluster: "a", seeds: [] } as never)).rejects.toMatchObject({ code: "wrong-secret" });
});

test.each([
  ["connecting", "No server responds"],
  ["connected", "The server responds, but no node of this cluster is online"],
  ["same-browser", "No tab of this browser has this cluster open"],
] as const)(
  "ready() of a member or light client that finds no member rejects with the reason (%s)",
  async (seedState, text) => {
    for (const light of [false, true]) {
      const clock = new LeapingClock();
      const parts = { node: nodeId(1), cluster: "a", clock, random: (count: number) => new Uint8Array(count).fill(1) };
      const links = new MemoryTransport(new MemoryHub(), { ...parts, self: parts.node, secret: new Uint8Array(32) });
      const transport = Object.assign(links, { seedState, setCut: () => {}, setServerCut: () => {} });
      const store = new TabringStore({ ...parts, transport, storage: new MemoryStorage(), zone: "a", light });
      await store.open(undefined);
      const ready = clock.during(store.ready());
      await expect(ready).rejects.toThrow(text);
      await expect(ready).rejects.toMatchObject({ name: "NobodyThereError" });
      await store.close();
      await expect(store.ready()).rejects.toThrow("is closed");
    }
  },
);
