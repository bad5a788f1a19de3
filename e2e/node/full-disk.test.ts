/**
 * The server's disk fills up while the server runs. Its node refuses the writes that it cannot store and reports the
 * problem, while everything else keeps working.
 */

import { randomBytes } from "node:crypto";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test, vi } from "vitest";
import { WebSocket } from "ws";
import { ChildServer } from "../../src/server/testing/child-server.ts";
import { WebRtcTransport } from "../../src/host/browser/webrtc-transport.ts";
import { defaultConfig } from "../../src/core/dynamo/protocol/config.ts";
import { QuorumError } from "../../src/base/errors.ts";
import type { Key, NodeId, OperationId } from "../../src/core/dynamo/protocol/identifiers.ts";
import { Driver } from "../../src/host/driver/driver.ts";
import { MemoryStorage } from "../../src/host/driver/memory-storage.ts";
import { pageClock as clock } from "../../src/host/browser/page-clock.ts";

const random = (count: number) => new Uint8Array(randomBytes(count));

/** A light client without WebRTC. There is no other member, so its puts are on the seed's disk or nowhere. */
function clientAt(invite: string): Driver {
  const [, cluster = "", secret = ""] = /cluster=(\w+).*&secret=([\w-]+)/.exec(invite) ?? [];
  const self = randomBytes(16).toString("hex") as NodeId;
  const transport = new WebRtcTransport({
    self,
    cluster,
    secret: new Uint8Array(Buffer.from(secret, "base64url")),
    seeds: [`ws://${new URL(invite).host}/signal`],
    random,
    clock,
    socket: WebSocket,
    makeConnection: () => {
      throw new Error("no WebRTC here");
    },
    scheduleTurn: queueMicrotask,
  });
  const storage = new MemoryStorage();
  return new Driver({ id: self, config: defaultConfig, storage, transport, clock, random, light: true });
}

test.each([
  ["full", 13],
  ["read-only", 8],
])(
  "while the data folder is %s, the seed refuses writes but still reads, and it writes again afterwards",
  async (state, code) => {
    const folder = await mkdtemp(join(tmpdir(), "tabring-full-disk-"));
    const fault = join(folder, "fault");
    // Makes the database's thread fail each commit with one of SQLite's result codes. Its replies come in order.
    const preload = `
    import { existsSync } from "node:fs";
    import { Worker } from "node:worker_threads";
    const { postMessage, emit } = Worker.prototype;
    Worker.prototype.postMessage = function (call, ...rest) {
      const fails = call?.[0] === "commit" && existsSync(${JSON.stringify(fault)});
      (this.failing ??= []).push(fails);
      return postMessage.call(this, fails ? ["read", []] : call, ...rest);
    };
    Worker.prototype.emit = function (name, ...rest) {
      const fails = name === "message" && this.failing?.shift();
      return emit.call(this, name, ...(fails ? [[undefined, { message: "injected", errcode: ${code} }]] : rest));
    };`;
    const server = await ChildServer.start(folder, ["--port", "0", "--data", join(folder, "data")], preload);
    let client: Driver | undefined;
    try {
      client = clientAt(await server.printed(/Invite: (\S+)\n/));
      await client.open();
      await vi.waitFor(() => expect(client?.view).toBeDefined(), { timeout: 30_000 });
      const put = (key: string) =>
        client!.put(
          key as Key,
          {
            value: new Uint8Array([1]),
            context: [],
            operation: randomBytes(16).toString("hex") as OperationId,
            at: Date.now(),
            w: undefined,
          },
          undefined,
          undefined,
        );
      await put("before");
      await writeFile(fault, "");
      await expect(put("meanwhile")).rejects.toBeInstanceOf(QuorumError);
      await server.printed(new RegExp(`(cannot be written: the disk is ${state})`));
      expect((await client.get("before" as Key)).set.siblings).toHaveLength(1);
      const health = async () => (await fetch(`${await server.printed(/Tabring is at (\S+)\n/)}health`)).status;
      expect(await health()).toBe(503);
      await rm(fault);
      await put("afterwards");
      await server.printed(/(can be written again)/);
      expect(await health()).toBe(200);
      expect(server.output.match(/cannot be written/g)).toHaveLength(1);
      expect(await server.ended("SIGTERM")).toBe(0);
      expect(server.errors).toBe("");
    } finally {
      await client?.close();
      await server.ended("SIGKILL");
      await rm(folder, { recursive: true });
    }
  },
);
