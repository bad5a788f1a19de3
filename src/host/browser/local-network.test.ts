import { expect, test, vi } from "vitest";
import { LocalNetworkPermission } from "./local-network.ts";

const PUBLIC = "https://example.org/";
const LAN = "wss://192.168.1.5:8080/signal";

test.each([
  [PUBLIC, LAN, "denied", false, /denied permission for access to the local network.*192\.168\.1\.5:8080/],
  [PUBLIC, "ws://localhost:1/", "denied", false, /denied permission for access to apps on this device/],
  [PUBLIC, "wss://nas.example.org/", "denied", false, /^If nas\.example\.org is on the local network/],
  ["http://example.org/", LAN, "denied", false, /over HTTPS/],
  [PUBLIC, LAN, "prompt", true, /may be waiting/],
  [PUBLIC, LAN, "prompt", false, /may be waiting/],
  [PUBLIC, LAN, "granted", true, /^none$/],
  [PUBLIC, LAN, "unknown to the browser", true, /^none$/],
  [PUBLIC, "wss://example.org/signal", "denied", false, /^none$/],
  [PUBLIC, "wss://sync.example.org/", "prompt", true, /^none$/],
  ["http://localhost:5173/", "ws://localhost:1/", "prompt", false, /^none$/],
  ["http://192.168.1.5/", LAN, "denied", false, /^none$/],
  ["http://example.org/", "ws://sync.example.org/", "denied", false, /^none$/],
])("%s with the server %s, permission %s, timed out %s: %s", async (page, address, state, isUnanswered, advice) => {
  const own = address.includes("localhost") ? "loopback-network" : "local-network";
  const query = async ({ name }: { name: string }) => {
    if (state.startsWith("unknown")) throw new TypeError("unknown permission");
    return { state: name === own ? state : "granted" };
  };
  const isSecureContext = /^https|localhost/.test(page);
  const globals = { location: new URL(page), navigator: { permissions: { query }, onLine: true }, isSecureContext };
  for (const [name, value] of Object.entries({ ...globals, self: 1, top: 1 })) vi.stubGlobal(name, value);
  const permission = new LocalNetworkPermission(address, () => {});
  await new Promise(setImmediate);
  expect(permission.advice(isUnanswered) ?? "none").toMatch(advice);
});
