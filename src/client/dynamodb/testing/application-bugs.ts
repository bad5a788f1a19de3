/** The code that `docs/dynamodb-faults.md` quotes: three bugs that pass on an emulator, and their fixes. */

import type { BatchWriteCommandInput, DynamoDBDocument } from "@aws-sdk/lib-dynamodb";

export function buggyCode(db: DynamoDBDocument) {
  async function signUp(id: string, email: string) {
    const { Count } = await db.query({
      TableName: "users",
      IndexName: "byEmail",
      KeyConditionExpression: "email = :email",
      ExpressionAttributeValues: { ":email": email },
    });
    if (Count !== 0) throw new Error("This address is taken.");
    await db.put({ TableName: "users", Item: { id, email } });
  }

  async function importUsers(ids: string[]) {
    await db.batchWrite({ RequestItems: { users: ids.map((id) => ({ PutRequest: { Item: { id } } })) } });
  }

  const credit = (id: string, amount: number) => ({
    TableName: "users",
    Key: { id },
    UpdateExpression: "ADD balance :amount",
    ExpressionAttributeValues: { ":amount": amount },
  });

  async function topUp(id: string, amount: number) {
    await db.update(credit(id, amount));
  }

  return { signUp, importUsers, topUp, credit };
}

export function fixedCode(db: DynamoDBDocument, pause: (ms: number) => Promise<void>) {
  const { credit } = buggyCode(db);

  async function signUp(id: string, email: string) {
    const ifNew = { TableName: "users", ConditionExpression: "attribute_not_exists(id)" };
    await db.transactWrite({
      TransactItems: [
        { Put: { ...ifNew, Item: { id, email } } },
        { Put: { ...ifNew, Item: { id: `email#${email}` } } },
      ],
    });
  }

  async function importUsers(ids: string[]) {
    let left: BatchWriteCommandInput["RequestItems"] = { users: ids.map((id) => ({ PutRequest: { Item: { id } } })) };
    for (let delayMs = 50; ; delayMs = Math.min(2 * delayMs, 1_000)) {
      left = (await db.batchWrite({ RequestItems: left })).UnprocessedItems;
      if (Object.keys(left ?? {}).length === 0) return;
      await pause(delayMs);
    }
  }

  async function topUp(id: string, amount: number) {
    await db.transactWrite({ TransactItems: [{ Update: credit(id, amount) }] });
  }

  return { signUp, importUsers, topUp };
}
