import { expect, test } from "vitest";
import { isOwnAddress } from "./server.ts";

test("only localhost and loopback addresses lead each device to itself", () => {
  for (const own of ["localhost", "shop.localhost", "127.0.0.1", "127.0.1.1", "[::1]"])
    expect(isOwnAddress(own)).toBe(true);
  for (const other of ["192.168.1.5", "shop.example", "localhost.example", "127.example", "[fd00::5]"])
    expect(isOwnAddress(other)).toBe(false);
});
