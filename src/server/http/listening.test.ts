import { Server } from "node:http";
import type { NetworkInterfaceInfo } from "node:os";
import { expect, test, vi } from "vitest";
import { listen, ListenError, ownAddresses, reachOf } from "./listening.ts";

const network = (address: string, family: "IPv4" | "IPv6", internal = false) =>
  ({ address, family, internal }) as NetworkInterfaceInfo;
const interfaces = {
  lo: [network("127.0.0.1", "IPv4", true), network("::1", "IPv6", true)],
  wlan: [network("192.168.1.5", "IPv4"), network("fe80::5", "IPv6")],
  gone: undefined,
};

test.each([
  ["127.0.0.1", "localhost:80", []],
  ["::1", "localhost:80", []],
  ["127.0.0.2", "127.0.0.2:80", []],
  ["0.0.0.0", "localhost:80", ["192.168.1.5:80"]],
  ["::", "localhost:80", ["192.168.1.5:80"]],
  ["192.168.1.5", "192.168.1.5:80", ["192.168.1.5:80"]],
  ["fd00::5", "[fd00::5]:80", ["[fd00::5]:80"]],
])("the local and network addresses of a server that listens on %s", (address, here, others) => {
  expect(reachOf({ address, port: 80, family: "" }, interfaces)).toEqual({ here, network: others });
});

test.each([
  ["EADDRINUSE", "port-taken", "Port 80 is in use by another program."],
  ["EACCES", "port-denied", "This account may not listen on port 80."],
  ["EADDRNOTAVAIL", "no-such-host", '"shop.test" is not an address of this computer.'],
  ["ENOTFOUND", "no-such-host", '"shop.test" is not an address of this computer.'],
  ["ENOBUFS", "cannot-listen", "The server cannot listen on port 80 of shop.test (ENOBUFS)."],
])("%s: an error that says what happened, that nothing was started, and what to do", async (code, name, text) => {
  const server = new Server();
  vi.spyOn(server, "listen").mockImplementation(() => {
    server.emit("error", Object.assign(new Error(code), { code }));
    return server;
  });
  const refused = listen(server, 80, "shop.test");
  await expect(refused).rejects.toBeInstanceOf(ListenError);
  await expect(refused).rejects.toMatchObject({ code: name });
  await expect(refused).rejects.toThrow(`${text} Nothing was started. `);
});

test("the Wi-Fi address comes before those of Ethernet, containers, tunnels and unplugged adapters", () => {
  const named = {
    eth1: "169.254.0.5",
    docker0: "172.17.0.1",
    utun3: "10.8.0.2",
    eth0: "10.0.0.5",
    "Wi-Fi": "10.1.0.5",
  };
  const all = Object.fromEntries(Object.entries(named).map(([name, address]) => [name, [network(address, "IPv4")]]));
  expect(ownAddresses(all)).toEqual([named["Wi-Fi"], named.eth0, named.docker0, named.utun3, named.eth1]);
});
