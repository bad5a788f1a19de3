import { once } from "node:events";
import type { AddressInfo } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { WebSocketServer } from "ws";
import type { NodeId } from "../../src/core/dynamo/protocol/identifiers.ts";
import { ClusterRooms } from "./cluster-rooms.ts";

const nothing = (): void => {};

test.each([
  { type: "other-protocol", protocol: 99 },
  { type: "error", code: "protocol-version", message: "" },
])("a server that another one refuses with %o tells its operator", async (refusal) => {
  const other = new WebSocketServer({ host: "127.0.0.1", port: 0 });
  other.on("connection", (socket) => socket.send(JSON.stringify(refusal)));
  await once(other, "listening");
  const own = { listen: nothing, send: () => false, bufferedBytes: () => 0, detach: nothing };
  const rooms = new ClusterRooms(() => own, "shop", "a".repeat(32) as NodeId, "0".repeat(32), new Uint8Array(32));
  onTestFinished(() => {
    rooms.detach();
    other.close();
  });
  const notice = new Promise((resolve) => (rooms.onNotice = resolve));
  rooms.listen({ absent: nothing, relay: nothing, drained: nothing });
  const address = `ws://127.0.0.1:${(other.address() as AddressInfo).port}/signal`;
  rooms.visit(address);
  expect(await notice).toContain(`${address} runs a release of Tabring with another protocol`);
});
