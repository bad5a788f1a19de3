/** The environment variables with which AWS's tools reach the DynamoDB endpoint. */

import { resolve } from "node:path";
import { causeOf, writePrivate } from "./storage/private-files.ts";
import type { DynamoDbAccess } from "./store-server.ts";

/** Unlike `AWS_ENDPOINT_URL`, these leave a program's other AWS services alone. */
export const endpointVariables = (endpoint: string): string[] => [
  `AWS_ENDPOINT_URL_DYNAMODB=${endpoint}`,
  `AWS_ENDPOINT_URL_DYNAMODB_STREAMS=${endpoint}`,
];

/** Saves the variables in the data folder, and returns what to print. With `hidesSecret`, that is only the path. */
export async function dynamoDbLines(
  { endpoint, region, credentials }: DynamoDbAccess,
  dataFolder: string,
  hidesSecret = false,
): Promise<string[]> {
  const keys = [
    `AWS_REGION=${region}`,
    `AWS_ACCESS_KEY_ID=${credentials.accessKeyId}`,
    `AWS_SECRET_ACCESS_KEY=${credentials.secretAccessKey}`,
  ];
  const variables = [...endpointVariables(endpoint), ...keys];
  const path = resolve(dataFolder, "tabring.dynamodb.env");
  // A server must also start on a full disk.
  const where = await writePrivate(path, Buffer.from(`${variables.join("\n")}\n`)).then(
    () => `are in ${path}`,
    (error: unknown) => `could not be saved in ${path} (${causeOf(error)})`,
  );
  const heading = `The DynamoDB endpoint is on. Its keys give full access to its tables, and ${where}`;
  if (hidesSecret) return [heading];
  return [heading, ...variables];
}
