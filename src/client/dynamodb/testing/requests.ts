/** For tests: the inputs of a few DynamoDB calls on a table of counters. */

export const COUNTERS = {
  TableName: "counters",
  AttributeDefinitions: [{ AttributeName: "id", AttributeType: "S" as const }],
  KeySchema: [{ AttributeName: "id", KeyType: "HASH" as const }],
  BillingMode: "PAY_PER_REQUEST" as const,
};

export const keyOf = (id: string) => ({ TableName: "counters", Key: { id: { S: id } } });

export const addOne = (id: string) => ({
  ...keyOf(id),
  UpdateExpression: "ADD n :one",
  ExpressionAttributeValues: { ":one": { N: "1" } },
});

export const countedAdd = (id: string) => ({ ...addOne(id), ReturnValues: "UPDATED_NEW" as const });
