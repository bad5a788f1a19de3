import { startDynamoDbDev } from "tabring/dynamodb-dev";

export default async function setup(): Promise<() => Promise<void>> {
  const dev = await startDynamoDbDev({ port: 0 }); // any free port
  Object.assign(process.env, {
    AWS_ENDPOINT_URL_DYNAMODB: dev.endpoint,
    AWS_ENDPOINT_URL_DYNAMODB_STREAMS: dev.endpoint,
    AWS_REGION: "us-east-1",
    AWS_ACCESS_KEY_ID: "local",
    AWS_SECRET_ACCESS_KEY: "local",
  });
  return () => dev.close();
}
