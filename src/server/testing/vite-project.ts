/** A temporary project for tests of where a data folder lies and which tools handle it. */

import { mkdtemp, readFile, readdir, realpath, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join, relative } from "node:path";
import { expect, onTestFinished } from "vitest";
import { type ServerOptions, startServer } from "../store-server.ts";

export async function project() {
  const root = await realpath(await mkdtemp(join(tmpdir(), "tabring-project-")));
  onTestFinished(() => rm(root, { recursive: true, maxRetries: 3 }));
  const at = (...path: string[]) => join(root, ...path);
  const notices: string[] = [];
  const start = async (name = "data", options: ServerOptions = {}) => {
    const own = { port: 0, keep: true, dataFolder: at(name), quorum: { partitions: 16 } };
    const server = await startServer({ ...own, onNotice: (text) => notices.push(text), ...options });
    onTestFinished(() => server.close());
    await server.store.ready();
    return server;
  };
  /** Leaves a stopped server's folder with one note, and resolves with its invite. */
  const create = async (name = "data") => {
    const server = await start(name);
    await server.store.bucket("notes").put("a", "a private note", { dw: 1 });
    await server.close();
    return server.invite;
  };
  const expectData = async (name: string, secret: string) => {
    const server = await start(name);
    expect(server.invite.secret).toBe(secret);
    expect((await server.store.bucket("notes").get("a")).value).toBe("a private note");
    await server.close();
  };
  /** The files below a folder that contain the secret, as text or as bytes. */
  const filesWith = async (secret: string, name = "data") => {
    const found: string[] = [];
    for (const entry of await readdir(at(name), { recursive: true, withFileTypes: true })) {
      const path = join(entry.parentPath, entry.name);
      const bytes = entry.isFile() ? await readFile(path) : Buffer.alloc(0);
      if (bytes.includes(secret) || bytes.includes(secret, 0, "base64url")) found.push(relative(at(name), path));
    }
    return found.sort();
  };
  return { root, at, notices, start, create, expectData, filesWith };
}
