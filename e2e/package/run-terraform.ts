/**
 * Applies `recipes/terraform/main.tf` to the development mode, checks that a second plan is empty, and destroys the
 * table. Needs `terraform` or `tofu`, which downloads the AWS provider unless TERRAFORM_PLUGIN_DIR names a local copy.
 */

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { DynamoDB } from "@aws-sdk/client-dynamodb";
import { ChildServer } from "../../src/server/testing/child-server.ts";

const cwd = mkdtempSync(join(tmpdir(), "tabring-terraform-"));
process.once("exit", () => rmSync(cwd, { recursive: true, force: true }));
// Terraform must neither look for updates nor find this account's credentials.
const env = { PATH: process.env["PATH"], HOME: cwd, CHECKPOINT_DISABLE: "1", TF_CLI_ARGS: "-no-color" };
const program = ["terraform", "tofu"].find((name) => spawnSync(name, ["version"], { env }).status === 0);
assert(program !== undefined, "Neither terraform nor tofu is on the PATH. Install one of them.");

const terraform = (...args: string[]): void => {
  const { status } = spawnSync(program, [...args, "-input=false"], { cwd, env, stdio: "inherit" });
  assert.equal(status, 0, `${program} ${args.join(" ")} failed`);
};

const server = await ChildServer.launch(["dynamodb-dev", "--port", "0"]);
const endpoint = await server.printed(/AWS_ENDPOINT_URL_DYNAMODB=(\S+)\s/);
const client = new DynamoDB({ endpoint, region: "us-east-1", credentials: { accessKeyId: "a", secretAccessKey: "a" } });
const recipe = readFileSync(new URL("recipes/terraform/main.tf", import.meta.url), "utf8");
writeFileSync(join(cwd, "main.tf"), recipe.replace("http://localhost:8000", endpoint));

const plugins = process.env["TERRAFORM_PLUGIN_DIR"];
terraform("init", ...(plugins === undefined ? [] : [`-plugin-dir=${plugins}`]));
terraform("apply", "-auto-approve");
const { Table } = await client.describeTable({ TableName: "loans" });
assert.equal(Table?.GlobalSecondaryIndexes?.[0]?.IndexName, "by-reader");
assert.equal(Table.StreamSpecification?.StreamViewType, "NEW_AND_OLD_IMAGES");
const { TimeToLiveDescription } = await client.describeTimeToLive({ TableName: "loans" });
assert.equal(TimeToLiveDescription?.TimeToLiveStatus, "ENABLED");
// The next steps block this process, which would not notice that the server has closed an idle connection.
client.destroy();
// With this flag, the exit code is 2 if the plan has any change.
terraform("plan", "-detailed-exitcode");
terraform("destroy", "-auto-approve");
assert.deepEqual((await client.listTables()).TableNames, []);
await server.ended("SIGTERM");
