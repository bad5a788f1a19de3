/** The configuration that sends the requests of the AWS SDK's client to a store's gateway. */

import type { Store } from "../api.ts";
import { FLAG, MILLIS, parseOptions } from "../../host/driver/arguments.ts";
import { INJECTOR, type WithInjector } from "./faults/attached-injector.ts";
import { type DynamoDbRequest, Gateway } from "./gateway.ts";
import { type DynamoDbHandler, handlerOf } from "./sdk-handler.ts";
import { fastForward } from "../store/fast-forward.ts";

/** The options of `dynamodbConfig`. */
export interface DynamoDbOptions {
  /** How long each of the SDK's attempts waits for the tables, for example during an election; 10 s by default. */
  readonly timeoutMs?: number | undefined;
  /** Throttles this client's requests when they exceed the throughput of their tables. False by default. */
  readonly enforceCapacity?: boolean | undefined;
}

/** A configuration for `DynamoDBClient` of the AWS SDK for JavaScript v3. */
export interface DynamoDbConfig {
  /** Passes each request to the store. */
  requestHandler: DynamoDbHandler;
  /** The region in the ARNs of tables. */
  region: string;
  /** A reserved name that never resolves, so that no request can leave even if the handler is replaced. */
  endpoint: string;
  /** Placeholders, which keep the SDK from looking for real credentials. Nothing checks them. */
  credentials: { accessKeyId: string; secretAccessKey: string };
  /** Keeps the SDK in Node from asking for instance metadata if the environment sets the mode "auto". */
  defaultsMode: "standard";
}

/** The clients of a store share a gateway, so that each reads the writes of the others. */
const gateways = new WeakMap<Store, Gateway>();

/**
 * Returns the configuration with which a `DynamoDBClient` uses the tables of the store's cluster, in a page or in Node.
 * The client then makes no HTTP requests. Throws an `InvalidArgumentError` if an argument is invalid. On a guest's
 * store, every request fails with an `AccessDeniedException`.
 *
 * ```ts
 * import { DynamoDBClient, ListTablesCommand } from "@aws-sdk/client-dynamodb";
 *
 * const client = new DynamoDBClient(dynamodbConfig(store));
 * console.log((await client.send(new ListTablesCommand())).TableNames);
 * ```
 */
export function dynamodbConfig(store: Store, options?: DynamoDbOptions): DynamoDbConfig {
  const kinds = { timeoutMs: MILLIS, enforceCapacity: FLAG };
  const own = parseOptions<DynamoDbOptions>("dynamodbConfig", options, kinds, "Nothing was sent.", "refused");
  const gateway = gateways.get(store) ?? new Gateway(store);
  gateways.set(store, gateway);
  const answer = (request: DynamoDbRequest) =>
    (store as WithInjector)[INJECTOR]?.answer(request, gateway) ?? gateway.answer(request);
  return {
    requestHandler: handlerOf((request) => fastForward(store, answer({ ...own, ...request }))),
    region: "us-east-1",
    endpoint: "https://tabring.invalid",
    credentials: { accessKeyId: "tabring", secretAccessKey: "tabring" },
    defaultsMode: "standard",
  };
}
