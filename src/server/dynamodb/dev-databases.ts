/**
 * The databases of the development mode: one for all clients, or one for each access key and region. Each has its own
 * node, faults and size limit. The main one belongs to DEV_KEY in REGION, and also serves unsigned requests.
 *
 * Limit: DATABASES_MAX databases, which stay open until the endpoint closes.
 */

import { createHash } from "node:crypto";
import { join } from "node:path";
import { DynamoDbError, invalid } from "../../core/dynamodb/errors.ts";
import { type DynamoDbRequest, Gateway } from "../../client/dynamodb/gateway.ts";
import type { DynamoDbResponse } from "../../client/dynamodb/responses.ts";
import { CONTROL_TARGET, withFaults } from "./dev-faults.ts";
import { type DevNode, type DevNodeOptions, openDevNode } from "./dev-node.ts";
import { REGION } from "./endpoint.ts";

export const DEV_KEY = "local";
const MAIN = `${DEV_KEY}/${REGION}`;
const DATABASES_MAX = 1_024;
/** A single node has no election to give up on. A request waits only for work, such as building a large index. */
const TIMEOUT_MS = 120_000;
/** Signature Version 4 names its scope as key/date/region/service/aws4_request. */
const CREDENTIAL = /Credential=([^,]*)\/\d{8}\/([^/,]*)\//;

type Options = DevNodeOptions & { readonly separateDatabases?: boolean | undefined };
type Database = DevNode & Pick<Gateway, "answer">;

export class DevDatabases {
  readonly #options: Options;
  readonly #databases = new Map<string, Promise<Database>>();

  constructor(options: Options) {
    this.#options = options;
  }

  /** Opens the main database, which checks and locks the data folder. */
  async open(): Promise<void> {
    await this.#open(MAIN);
  }

  async answer(request: DynamoDbRequest): Promise<DynamoDbResponse> {
    const name = this.#options.separateDatabases === true ? nameOf(request) : MAIN;
    const database = await (this.#databases.get(name) ?? this.#open(name)).catch((error: unknown) => {
      throw new DynamoDbError("InternalServerError", `The database of ${name} cannot be opened. ${String(error)}`);
    });
    return database.answer({ ...request, timeoutMs: TIMEOUT_MS });
  }

  /** The nodes of all databases, once those that are opening have finished. */
  async nodes(): Promise<DevNode[]> {
    const results = await Promise.allSettled(this.#databases.values());
    return results.flatMap((result) => (result.status === "fulfilled" ? result.value : []));
  }

  #open(name: string): Promise<Database> {
    if (this.#databases.size >= DATABASES_MAX)
      throw invalid(`${DATABASES_MAX} databases are open. Nothing was changed. Reuse an access key and region.`);
    const root = this.#options.dataFolder;
    // Clients choose the name, so it must not become a path.
    const hash = createHash("sha256").update(name).digest("hex").slice(0, 32);
    const dataFolder = root === undefined || name === MAIN ? root : join(root, "databases", hash);
    const opening = openDevNode({ ...this.#options, dataFolder }).then((node) => ({
      ...node,
      ...withFaults(node.store, new Gateway(node.store, node.seenWrites)),
    }));
    this.#databases.set(name, opening);
    opening.catch(() => this.#databases.delete(name));
    return opening;
  }
}

function nameOf({ headers }: DynamoDbRequest): string {
  const [, key, region] = CREDENTIAL.exec(String(headers["authorization"])) ?? [];
  if (key !== undefined) return `${key}/${region}`;
  if (!CONTROL_TARGET.test(String(headers["x-amz-target"]))) return MAIN;
  throw invalid(
    "This endpoint has a database for each access key and region. Nothing was changed. " +
      "Name one, as in dynamodbFaults(url, { accessKeyId, region }).",
  );
}
