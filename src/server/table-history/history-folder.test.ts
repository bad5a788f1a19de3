/** The archive of a real server, on real files, through the endpoint. */

import { appendFile, mkdtemp, readdir, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { DynamoDB } from "@aws-sdk/client-dynamodb";
import { expect, onTestFinished, test } from "vitest";
import { COUNTERS, addOne } from "../../client/dynamodb/testing/requests.ts";
import { startServer } from "../store-server.ts";
import { historyFolder } from "./history-folder.ts";

test("a write stops when less than 256 MiB is free, and gives back the space that it took", async () => {
  const dataFolder = await mkdtemp(join(tmpdir(), "tabring-history-"));
  onTestFinished(() => rm(dataFolder, { recursive: true, force: true }));
  const freeMib = [256, 256, 255];
  const files = historyFolder(dataFolder, async () => freeMib.shift()!);
  await files.write("a.log", 0, [Uint8Array.of(1)]);
  await expect(files.write("a.log", 1, [Uint8Array.of(2), Uint8Array.of(3)])).rejects.toThrow("less than 256 MiB");
  expect(await files.read("a.log", 0, 3)).toEqual(Uint8Array.of(1));
});

// Paper: E14.
test("a deleted table's history and backup survive a restart, even with torn appends", async () => {
  const dataFolder = await mkdtemp(join(tmpdir(), "tabring-history-"));
  onTestFinished(() => rm(dataFolder, { recursive: true, force: true }));
  const start = async () => {
    const server = await startServer({ port: 0, dataFolder, dynamodb: true });
    const client = new DynamoDB({ ...server.dynamodb!, maxAttempts: 1 });
    onTestFinished(() => server.close().finally(() => client.destroy()));
    return [client, server] as const;
  };
  const { TableName } = COUNTERS;
  const [before, server] = await start();
  await before.createTable(COUNTERS);
  await before.updateItem(addOne("a"));
  expect(await readdir(dataFolder)).not.toContain("tabring.history");
  const { BackupArn } = (await before.createBackup({ TableName, BackupName: "nightly" })).BackupDetails!;
  await before.updateContinuousBackups({
    TableName,
    PointInTimeRecoverySpecification: { PointInTimeRecoveryEnabled: true },
  });
  await before.updateItem(addOne("a"));
  const { ContinuousBackupsDescription: described } = await before.describeContinuousBackups({ TableName });
  await before.updateItem(addOne("a"));
  await before.deleteTable({ TableName });
  await server.close();
  const folder = join(dataFolder, "tabring.history");
  for (const name of await readdir(folder)) await appendFile(join(folder, name), "torn");

  const [after] = await start();
  const RestoreDateTime = described!.PointInTimeRecoveryDescription!.LatestRestorableDateTime;
  await after.restoreTableFromBackup({ BackupArn, TargetTableName: "one" });
  await after.restoreTableToPointInTime({ SourceTableName: TableName, TargetTableName: "two", RestoreDateTime });
  expect((await after.scan({ TableName: "one" })).Items).toMatchObject([{ n: { N: "1" } }]);
  expect((await after.scan({ TableName: "two" })).Items).toMatchObject([{ n: { N: "2" } }]);
});
