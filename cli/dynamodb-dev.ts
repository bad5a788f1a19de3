/** `tabring dynamodb-dev`: runs the DynamoDB endpoint in development mode until it is interrupted. */

import { once } from "node:events";
import { resolve } from "node:path";
import { startDynamoDbDev } from "../src/server/dynamodb/dev-server.ts";
import { isHostName } from "../src/server/dynamodb/web-pages.ts";
import { endpointVariables } from "../src/server/dynamodb-lines.ts";
import { durationOf, usageFailure } from "./arguments.ts";
import type { Command } from "./command.ts";
import { fromDynamoDbLocal } from "./dynamodb-local-flags.ts";
import { NODE_FLAGS, nodeOptionsOf } from "./node-flags.ts";

const DELAY_MS_MAX = 365 * 86_400_000;

export const dynamoDbDev: Command = {
  summary: "serve DynamoDB's API for tests: any keys, any date, data in memory",
  operands: [],
  details: `Serves DynamoDB's API in place of DynamoDB Local. It checks no keys and no date, so every program
that can reach the port has full access. Web pages are refused, and so is the data folder of a cluster.
DynamoDB Local's -port, -dbPath, -inMemory, -sharedDb and -disableTelemetry work too.

  tabring dynamodb-dev
  tabring dynamodb-dev --host 0.0.0.0 --data /data`,
  flags: {
    port: ["N", "port to listen on, or 0 for any free port (default: 8000)"],
    host: ["ADDRESS", "127.0.0.1 for this computer only (default), or 0.0.0.0 for the network, as in a container"],
    data: ["FOLDER", "keep the tables in this folder (default: in memory, with no files)"],
    "allow-host": [
      "LIST",
      "further host names that clients use, such as db.example.test; others with a dot are refused",
    ],
    "ttl-delay": [
      "TIME",
      "keep items for this long after their time to live and their last write, such as 1h or never",
    ],
    "table-limit": NODE_FLAGS["table-limit"],
    "separate-databases": ["", "give each access key and region its own tables (default: all share one database)"],
    "enforce-capacity": ["", "throttle requests beyond the provisioned throughput of their tables"],
  },
  translate: fromDynamoDbLocal,
  isOffline: true,
  async run({ flags, isJson, terminal, signal }) {
    const { port, host, data, "ttl-delay": delay, "table-limit": limit } = flags;
    if (port !== undefined && (!/^\d{1,5}$/.test(port) || Number(port) > 65_535))
      throw usageFailure(`--port is ${JSON.stringify(port)}`, "Use a number up to 65535, or 0 for any free port");
    const allowedHosts = flags["allow-host"]?.split(",").map((name) => name.trim());
    const malformed = allowedHosts?.find((name) => !isHostName(name));
    if (malformed !== undefined)
      throw usageFailure(`--allow-host has ${JSON.stringify(malformed)}`, "Use host names without a scheme or port");
    const dev = await startDynamoDbDev({
      port: port === undefined ? undefined : Number(port),
      host,
      dataFolder: data,
      allowedHosts,
      ttlDelayMs: delay === "never" ? Infinity : durationOrNone(delay),
      tableBytesMax:
        limit === undefined ? undefined : nodeOptionsOf({ "table-limit": limit }, usageFailure).tableBytesMax,
      separateDatabases: "separate-databases" in flags,
      enforceCapacity: "enforce-capacity" in flags,
      onNotice: (text) => terminal.complain(text),
    });
    try {
      if (isJson) await terminal.json(dev.config);
      else if (!terminal.isQuiet)
        await terminal.lines([
          `DynamoDB's API is at ${dev.endpoint}, in development mode. Ctrl-C stops it.`,
          "It accepts any keys and any date: every program that can reach it can read, change and delete its tables.",
          data === undefined ? "The tables are in memory, and end with it." : `The tables are in ${resolve(data)}.`,
          "separate-databases" in flags
            ? "Each access key and region has its own tables."
            : "All keys and regions share the tables, unless you pass --separate-databases.",
          ...endpointVariables(dev.endpoint),
        ]);
      if (!signal.aborted) await once(signal, "abort");
    } finally {
      await dev.close();
    }
  },
};

const durationOrNone = (text: string | undefined): number =>
  text === undefined || text === "0" ? 0 : durationOf("ttl-delay", text, DELAY_MS_MAX);
