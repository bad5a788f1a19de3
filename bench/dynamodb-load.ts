/** The benchmark's requests through the AWS SDK. Every item that is read must equal the last acknowledged write. */

import {
  type AttributeValue,
  CreateTableCommand,
  type DynamoDBClient,
  GetItemCommand,
  PutItemCommand,
  QueryCommand,
  waitUntilTableExists,
} from "@aws-sdk/client-dynamodb";
import { Prng } from "../src/base/prng.ts";
import { Items, WrongItemError, keyOf, range } from "./items.ts";

export const REQUESTS = ["put", "get", "query"] as const;
export type RequestName = (typeof REQUESTS)[number];

/** A query returns all items of one partition key. */
export const PARTITION_ITEMS = 10;
const TableName = "bench";
const CREATION_SECONDS = 30;

export interface Turn {
  readonly elapsedMs: number;
  readonly latenciesMs: readonly number[];
}

const partitionOf = (key: number): AttributeValue => ({ S: keyOf(Math.floor(key / PARTITION_ITEMS)) });
const primaryKeyOf = (key: number) => ({ pk: partitionOf(key), sk: { N: String(key) } });

export class DynamoDbLoad {
  readonly #client: DynamoDBClient;
  readonly #keys: number;
  /** The acknowledged text of each key. */
  readonly #texts: string[] = [];
  readonly #random = Prng.fromNumber(1);
  readonly #decoder = new TextDecoder();

  constructor(client: DynamoDBClient, partitions: number) {
    this.#client = client;
    this.#keys = partitions * PARTITION_ITEMS;
  }

  /** Creates the table and writes every key. */
  async load(): Promise<void> {
    const client = this.#client;
    await client.send(
      new CreateTableCommand({
        TableName,
        BillingMode: "PAY_PER_REQUEST",
        AttributeDefinitions: [
          { AttributeName: "pk", AttributeType: "S" },
          { AttributeName: "sk", AttributeType: "N" },
        ],
        KeySchema: [
          { AttributeName: "pk", KeyType: "HASH" },
          { AttributeName: "sk", KeyType: "RANGE" },
        ],
      }),
    );
    await waitUntilTableExists({ client, minDelay: 1, maxDelay: 1, maxWaitTime: CREATION_SECONDS }, { TableName });
    for (const first of range(0, this.#keys, PARTITION_ITEMS))
      await Promise.all(range(first, first + PARTITION_ITEMS).map((key) => this.put(key)));
  }

  /** A closed loop. Each worker has keys of its own, so that the order of two puts to one key is never in doubt. */
  async play(name: RequestName, inFlight: number, durationMs: number): Promise<Turn> {
    const latenciesMs: number[] = [];
    const startedAt = performance.now();
    const work = async (worker: number): Promise<void> => {
      const own = range(worker, this.#keys, inFlight);
      for (let at = startedAt; at < startedAt + durationMs && own.length > 0;) {
        await this[name](own[this.#random.below(own.length)]!);
        const endedAt = performance.now();
        latenciesMs.push(endedAt - at);
        at = endedAt;
      }
    };
    await Promise.all(range(0, inFlight).map(work));
    return { elapsedMs: performance.now() - startedAt, latenciesMs };
  }

  async checkAll(): Promise<void> {
    for (const key of range(0, this.#keys, PARTITION_ITEMS)) await this.query(key);
  }

  async put(key: number): Promise<void> {
    const text = this.#decoder.decode(Items.of({ isText: true }).next(key));
    await this.#client.send(new PutItemCommand({ TableName, Item: { ...primaryKeyOf(key), text: { S: text } } }));
    this.#texts[key] = text;
  }

  async get(key: number): Promise<void> {
    const command = new GetItemCommand({ TableName, Key: primaryKeyOf(key), ConsistentRead: true });
    this.#check(key, (await this.#client.send(command)).Item);
  }

  async query(key: number): Promise<void> {
    const { Items: items = [] } = await this.#client.send(
      new QueryCommand({
        TableName,
        KeyConditionExpression: "pk = :pk",
        ExpressionAttributeValues: { ":pk": partitionOf(key) },
        ConsistentRead: true,
      }),
    );
    if (items.length !== PARTITION_ITEMS) throw new WrongItemError(`A query returned ${items.length} items.`);
    for (const [i, item] of items.entries()) this.#check(key - (key % PARTITION_ITEMS) + i, item);
  }

  #check(key: number, item: Record<string, AttributeValue> | undefined): void {
    if (item?.["sk"]?.N !== String(key) || item["text"]?.S !== this.#texts[key])
      throw new WrongItemError(`The item ${key} is missing, corrupt or out of date.`);
  }
}
