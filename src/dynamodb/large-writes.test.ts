import { expect, test } from "vitest";
import { INTERNALS, type StoreInternals } from "../store/internals.ts";
import { TableCluster } from "../store/tables/testing/table-cluster.ts";
import { Gateway } from "./gateway.ts";

test("the leader does not resend an entry of 2 MB while it may be on its way, but does if it was lost", async () => {
  const cluster = await TableCluster.stocked(3);
  const { leader } = cluster.votes(1);
  const gateway = new Gateway(cluster.at(leader));
  const send = (action: string, request: object) =>
    gateway.answer({ headers: { "x-amz-target": `DynamoDB_20120810.${action}` }, body: JSON.stringify(request) });
  await cluster.run(
    send("CreateTable", {
      TableName: "files",
      BillingMode: "PAY_PER_REQUEST",
      AttributeDefinitions: [{ AttributeName: "id", AttributeType: "N" }],
      KeySchema: [{ AttributeName: "id", KeyType: "HASH" }],
    }),
  );
  await cluster.clock.pass(1_000);
  let copies = 0;
  const { transport } = (cluster.at(leader) as unknown as { [INTERNALS]: StoreInternals })[INTERNALS][0].parts();
  const deliver = transport.send.bind(transport);
  transport.send = (to, bytes, lane) => (bytes.length > 1e6 && ++copies <= 2 ? undefined : deliver(to, bytes, lane));

  const files = [1, 2, 3, 4, 5].map((id) => ({
    PutRequest: { Item: { id: { N: String(id) }, text: { S: "x".repeat(400_000) } } },
  }));
  const written = send("BatchWriteItem", { RequestItems: { files } });
  await cluster.clock.pass(3_000);
  expect(copies).toBe(2);
  expect((await cluster.run(written)).statusCode).toBe(200);
  expect(copies).toBe(4);
});
