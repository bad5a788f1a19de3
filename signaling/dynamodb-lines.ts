/** The environment variables with which AWS's tools reach the DynamoDB endpoint. */

import { resolve } from "node:path";
import { causeOf, writePrivate } from "./storage/private-files.ts";
import type { DynamoDbAccess } from "./store-server.ts";

/** Saves the variables in the data folder, and returns what to print. With `hidesSecret`, that is only the path. */
export async function dynamoDbLines(
  { endpoint, region, credentials }: DynamoDbAccess,
  dataFolder: string,
  hidesSecret = false,
): Promise<string[]> {
  const variables = [
    `AWS_ENDPOINT_URL=${endpoint}`,
    `AWS_REGION=${region}`,
    `AWS_ACCESS_KEY_ID=${credentials.accessKeyId}`,
    `AWS_SECRET_ACCESS_KEY=${credentials.secretAccessKey}`,
  ];
  const path = resolve(dataFolder, "tabring.dynamodb");
  // A server must also start on a full disk.
  const where = await writePrivate(path, Buffer.from(`${variables.join("\n")}\n`)).then(
    () => `are in ${path}`,
    (error: unknown) => `could not be saved in ${path} (${causeOf(error)})`,
  );
  const heading = `The DynamoDB endpoint is on. Its keys give full access to its tables, and ${where}`;
  return hidesSecret ? [heading] : [heading, ...variables];
}
