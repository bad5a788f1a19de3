import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { type AppSetup, runningServer, serveApp, startServer, staticPages } from "./store-server.ts";

async function project() {
  const root = await mkdtemp(join(tmpdir(), "tabring-app-"));
  onTestFinished(() => rm(root, { recursive: true, maxRetries: 3 }));
  await writeFile(join(root, "index.html"), "page");
  return { root, options: { port: 0, host: "127.0.0.1", dataFolder: join(root, "data") } };
}

test("serveApp answers 503 until the app listens, serves its pages but no data, and frees the port", async () => {
  const { root, options } = await project();
  const server = await serveApp(async ({ http, dataFolder, pages = staticPages(root) }) => {
    const started = await startServer({ http, dataFolder });
    expect((await fetch(started.address)).status).toBe(503);
    http.on("request", pages);
    return started;
  }, options);
  onTestFinished(() => server.close());
  expect(runningServer()).toBe(server);
  const statusOf = async (path: string) => (await fetch(server.address.href + path)).status;
  const paths = ["", "orders/7", "missing.js", "data/tabring.identity"];
  expect(await Promise.all(paths.map(statusOf))).toEqual([200, 200, 404, 404]);
  const second = await startServer({ port: 0, dataFolder: join(root, "second") });
  expect(runningServer).toThrow("2 Tabring servers");
  await Promise.all([second.close(), server.close()]);
  await expect(statusOf("")).rejects.toThrow("fetch failed");
});

test("an app that ignores `http` or returns nothing is rejected, and its server is closed", async () => {
  const { root, options } = await project();
  const elsewhere = ({ dataFolder }: AppSetup) => startServer({ port: 0, dataFolder });
  const forgetful = async (setup: AppSetup) => void (await startServer(setup)) as never;
  for (const app of [elsewhere, forgetful]) {
    await expect(serveApp(app, options)).rejects.toThrow("Pass `http` to `startServer`, and return the result");
    expect(runningServer).toThrow("No Tabring server is running");
  }
  expect(() => staticPages(join(root, "dist"))).toThrow("build the pages first");
});
