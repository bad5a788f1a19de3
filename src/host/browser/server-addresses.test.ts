import { expect, test } from "vitest";
import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import { dialable } from "./server-addresses.ts";

const addressesOf = (hosts: string) => hosts.split(" ").flatMap((host) => (host ? `ws://${host}/signal` : []));

test.each([
  ["a.test", "a.test b.test 192.0.2.1 [2001:db8::1] 10.b.test", "a.test b.test 192.0.2.1 [2001:db8::1] 10.b.test"],
  ["a.test", "a.test 10.0.0.1 172.17.0.2 192.168.1.1 100.64.0.1 [fd00::1] app-2 b.internal localhost", "a.test"],
  ["127.0.0.1:80", "localhost:81 172.17.0.2:80", ""],
  ["127.0.0.1:81", "localhost:81 localhost:82", "localhost:81 localhost:82"],
  ["192.168.1.1", "192.168.1.1 192.168.1.2 localhost", "192.168.1.1 192.168.1.2"],
  ["www.a.test", "a.test a.test b.test", "b.test"],
])("a page that was given %s and learns of %s may dial %j", (given, announced, expected) => {
  const servers = addressesOf(announced).map((address, i) => ({ node: `${i}` as NodeId, address }));
  const allowed = dialable({ iceServers: [], servers }, addressesOf(given));
  expect(allowed.map(({ address }) => address)).toEqual(addressesOf(expected));
});
