import { mkdir, mkdtemp, rm, symlink, writeFile } from "node:fs/promises";
import { request } from "node:http";
import { Server } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, describe, expect, test, vi } from "vitest";
import { WebSocket } from "ws";
import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import { PortTakenError } from "./listening.ts";
import { type RunningServer, type ServerOptions, startSignaling } from "./http-server.ts";
import { Client } from "../../../signaling/testing/room-client.ts";

const ada = "a".repeat(32) as NodeId;

const running: RunningServer[] = [];
const folders: string[] = [];
afterEach(async () => {
  for (const server of running.splice(0)) await server.close();
  for (const folder of folders.splice(0)) await rm(folder, { recursive: true });
});

async function start(options: Partial<ServerOptions> = {}): Promise<RunningServer> {
  const server = await startSignaling({ port: 0, ...options });
  running.push(server);
  return server;
}

describe("the server itself", () => {
  test("a port in use is refused with a specific error", async () => {
    const server = await start();
    const second = startSignaling({ port: server.port });
    await expect(second).rejects.toThrow(PortTakenError);
    await expect(second).rejects.toThrow(`Port ${server.port} is in use`);
  });

  test("the server survives connections that it cannot accept", async () => {
    const listening = vi.spyOn(Server.prototype, "listen");
    const server = await start();
    const [http] = listening.mock.contexts as [Server];
    for (let i = 0; i < 3; i++) http.emit("error", Object.assign(new Error("accept ENFILE"), { code: "ENFILE" }));
    await Client.joined(server, ada);
  });

  test("close ends every connection, frees the port and can be called twice", async () => {
    const server = await start();
    const client = await Client.joined(server, ada);
    await Promise.all([server.close(), server.close()]);
    expect(await client.next()).toMatchObject({ type: "closed" });
    const again = await start({ port: server.port });
    expect(again.port).toBe(server.port);
  });

  test("files of the folder are served with their types", async () => {
    const { server } = await withFiles();
    expect(await get(server, "/")).toMatchObject({
      status: 200,
      type: "text/html; charset=utf-8",
      body: "<h1>shop</h1>",
    });
    expect(await get(server, "/assets/app.js?v=1")).toMatchObject({
      status: 200,
      type: "text/javascript; charset=utf-8",
    });
    expect(await get(server, "/lab/")).toMatchObject({ status: 200, body: "lab" });
    const { headers } = await get(server, "/");
    expect(headers["x-content-type-options"]).toBe("nosniff");
    expect(await get(server, "/health")).toMatchObject({ status: 200, body: "ok\n" });
  });

  test.each([
    "/../secret.txt",
    "/%2e%2e/secret.txt",
    "/..%2fsecret.txt",
    "/assets/../../secret.txt",
    "/assets/..%5c..%5csecret.txt",
    "//secret.txt",
    "/link.txt",
    "/%00",
    "/%zz",
    "/assets",
    "/nothing.js",
  ])("nothing outside of the folder is served: %s", async (path) => {
    const { server } = await withFiles();
    const answer = await get(server, path);
    expect([400, 404]).toContain(answer.status);
    expect(answer.body).not.toContain("secret words");
  });

  test("only GET and HEAD are answered, and only /signal accepts WebSockets", async () => {
    const { server } = await withFiles();
    expect(await get(server, "/", "POST")).toMatchObject({ status: 405 });
    expect(await get(server, "/", "HEAD")).toMatchObject({ status: 200, body: "" });
    const elsewhere = new WebSocket(server.signalAddress.replace("/signal", "/elsewhere"));
    await expect(new Promise((_, reject) => elsewhere.once("error", reject))).rejects.toThrow("404");
  });
});

async function withFiles(): Promise<{ server: RunningServer }> {
  const parent = await mkdtemp(join(tmpdir(), "tabring-static-"));
  folders.push(parent);
  const folder = join(parent, "built");
  await mkdir(join(folder, "assets"), { recursive: true });
  await mkdir(join(folder, "lab"));
  await writeFile(join(parent, "secret.txt"), "secret words");
  await writeFile(join(folder, "index.html"), "<h1>shop</h1>");
  await writeFile(join(folder, "lab", "index.html"), "lab");
  await writeFile(join(folder, "assets", "app.js"), "1");
  await symlink(join(parent, "secret.txt"), join(folder, "link.txt"));
  return { server: await start({ staticFolder: folder }) };
}

/** Sends the path unchanged; `fetch` would normalize it. */
function get(
  server: RunningServer,
  path: string,
  method = "GET",
): Promise<{ status: number; type: string | undefined; headers: Record<string, unknown>; body: string }> {
  return new Promise((resolve, reject) => {
    request({ port: server.port, path, method }, (response) => {
      let body = "";
      response.on("data", (chunk: Buffer) => (body += chunk.toString()));
      response.on("end", () =>
        resolve({
          status: response.statusCode ?? 0,
          type: response.headers["content-type"],
          headers: response.headers,
          body,
        }),
      );
    })
      .on("error", reject)
      .end();
  });
}
