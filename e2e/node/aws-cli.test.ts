/** Runs the first table of docs/dynamodb.md with the AWS CLI, if that is installed. */

import { spawn, spawnSync } from "node:child_process";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { fileURLToPath } from "node:url";
import { expect, onTestFinished, test } from "vitest";
import { ChildServer } from "../../src/server/testing/child-server.ts";

const SCRIPT = fileURLToPath(new URL("../support/first-table.sh", import.meta.url));
const hasCli = spawnSync("aws", ["--version"]).status === 0;
if (!hasCli) console.warn("The AWS CLI is not installed, so the commands in docs/dynamodb.md were not run.");

test.runIf(hasCli)("the manual's commands create a table, and lend its one book only once", async () => {
  const cwd = await mkdtemp(join(tmpdir(), "tabring-aws-"));
  onTestFinished(() => rm(cwd, { recursive: true }));
  const server = await ChildServer.launch(["--dynamodb", "--keep", "--port", "0", "--data", join(cwd, "data")]);
  onTestFinished(async () => void (await server.ended("SIGKILL")));
  await server.printed(/(AWS_SECRET_ACCESS_KEY)/);
  // Stands in for `npx tabring folder`, because the package is not installed here.
  await writeFile(join(cwd, "npx"), `#!/bin/sh\necho "${join(cwd, "data")}"\n`, { mode: 0o755 });
  // The CLI must not find this account's configuration or credentials.
  const env = { PATH: `${cwd}:${process.env["PATH"]}`, HOME: cwd, AWS_EC2_METADATA_DISABLED: "true" };
  const shell = spawn("sh", [SCRIPT], { cwd, env, stdio: ["ignore", "pipe", "pipe"] });
  const [output, errors] = await Promise.all([text(shell.stdout), text(shell.stderr)]);
  expect(errors.trim()).toMatch(/^[^\n]*\(ConditionalCheckFailedException\)[^\n]*$/);
  expect(JSON.parse(`[${output.replaceAll("}\n{", "},{")}]`)).toMatchObject([
    { TableDescription: { TableName: "books" } },
    { Items: [{ title: { S: "Emma" }, copies: { N: "1" } }] },
    { Attributes: { copies: { N: "0" } } },
  ]);
});
