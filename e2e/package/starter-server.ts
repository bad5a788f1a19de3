/** Runs the installed starter's server on the test's folder "data", and calls it as its page does. */

import { writeFile } from "node:fs/promises";
import { pathToFileURL } from "node:url";
import { expect, test } from "@playwright/test";
import { ChildServer } from "../../src/server/testing/child-server.ts";
import { openStore, type Store } from "../../src/node.ts";
import { outside } from "./folders.ts";

let server: ChildServer | undefined;
let port = "";
export const kill = () => server?.ended("SIGKILL");
export const output = () => server!.output;

/** `code` runs first in the server's process, and can inject a fault. */
export async function restart(code = "", variables: Readonly<Record<string, string>> = {}): Promise<void> {
  await server?.ended("SIGTERM");
  const preload = test.info().outputPath("preload.mjs");
  await writeFile(preload, code);
  const args = ["--import", "tsx", "--import", pathToFileURL(preload).href, "server/main.ts"];
  server = new ChildServer(args, outside("starter"), {
    ...variables,
    PORT: "0",
    DATA_FOLDER: test.info().outputPath("data"),
  });
  port = await server.printed(/Open http:\/\/localhost:(\d+)\//);
}

export async function post(cookie: string, path: string, body: object, status = 200) {
  const response = await fetch(`http://127.0.0.1:${port}/api/${path}`, {
    method: "POST",
    headers: { "Content-Type": "application/json", Connection: "close", cookie },
    body: JSON.stringify(body),
  });
  const result = (await response.json()) as Record<"id" | "cluster" | "grant" | "error", string>;
  expect(response.status, `${path}: ${result.error}`).toBe(status);
  return { ...result, cookies: response.headers.getSetCookie().map((each) => each.split(";")[0]) };
}

export const PASSWORD = "a long password";
export const enter = async (path: string, name: string) =>
  (await post("", path, { name, password: PASSWORD })).cookies.join("; ");
export const accountOf = (cookie: string) => /account=([^;]+)/.exec(cookie)![1]!;
export const userOf = (cookie: string) => accountOf(cookie).split(".")[0]!;

export async function asUser<Result>(cookie: string, use: (store: Store) => Promise<Result>): Promise<Result> {
  const { cluster, grant } = await post(cookie, "grant", {});
  const store = await openStore({ cluster, grant, seeds: [`ws://127.0.0.1:${port}/signal`] });
  try {
    await store.ready();
    return await use(store);
  } finally {
    await store.close();
  }
}

export const readGroup = async (cookie: string, id: string) =>
  (await asUser(cookie, (store) => store.bucket<{ members: string[]; invitation: string }>("groups").get(id))).value!;
