/**
 * Runs the command and the health check of `recipes/container/compose.yaml` without Docker, and calls the endpoint by
 * the service's name. The image, the volume and the published port are not tested.
 */

import assert from "node:assert/strict";
import { execSync } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { type IncomingMessage, request } from "node:http";
import { join } from "node:path";
import { json } from "node:stream/consumers";
import { ChildServer } from "../../src/server/testing/child-server.ts";

/** `project` is the folder in which the package is installed. */
export async function checkContainerRecipe(project: string): Promise<void> {
  const compose = readFileSync(new URL("recipes/container/compose.yaml", import.meta.url), "utf8");
  const valueOf = (key: string): string => new RegExp(`^ +${key}: (.+)$`, "m").exec(compose)![1]!;
  // A test must not open a database without keys to the network, nor depend on a fixed port.
  const [, ...args] = `${valueOf("command").replace("0.0.0.0", "127.0.0.1")} --port 0`.split(" ");
  const server = new ChildServer([join(project, "node_modules/tabring/dist/signaling/main.js"), ...args]);
  try {
    const endpoint = await server.printed(/AWS_ENDPOINT_URL_DYNAMODB=(\S+)\s/);
    execSync(valueOf("test").replace("http://127.0.0.1:8000", endpoint));
    const headers = {
      host: "dynamodb:8000",
      "content-type": "application/x-amz-json-1.0",
      "x-amz-target": "DynamoDB_20120810.ListTables",
    };
    const call = request(endpoint, { method: "POST", headers }).end("{}");
    const [response] = (await once(call, "response")) as [IncomingMessage];
    assert.deepEqual(await json(response), { TableNames: [] });
  } finally {
    await server.ended("SIGTERM");
  }
}
