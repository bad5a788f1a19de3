const { DynamoDB } = require("@aws-sdk/client-dynamodb");
const { dynamodbConfig } = require("tabring/dynamodb");
const { testCluster } = require("tabring/testing");

let cluster, client;
beforeEach(async () => {
  cluster = await testCluster(1);
  client = new DynamoDB(dynamodbConfig(cluster.stores[0]));
});
afterEach(() => cluster.close());

test("each test starts without tables", async () => {
  expect((await client.listTables()).TableNames).toEqual([]);
});

test("binary data and failed conditions arrive, under fake timers and after resetModules", async () => {
  jest.useFakeTimers({ now: new Date("2024-01-01") });
  jest.resetModules();
  await client.createTable({
    TableName: "books",
    AttributeDefinitions: [{ AttributeName: "title", AttributeType: "S" }],
    KeySchema: [{ AttributeName: "title", KeyType: "HASH" }],
    BillingMode: "PAY_PER_REQUEST",
  });
  const Item = { title: { S: "Emma" }, cover: { B: new Uint8Array([1, 2]) } };
  const put = { TableName: "books", Item, ConditionExpression: "attribute_not_exists(title)" };
  await client.putItem(put);
  await expect(client.putItem(put)).rejects.toThrow("The conditional request failed");
  expect((await client.scan({ TableName: "books" })).Items).toEqual([Item]);
  jest.useRealTimers();
});
