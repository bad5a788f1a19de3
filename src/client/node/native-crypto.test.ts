import crypto from "node:crypto";
import { syncBuiltinESMExports } from "node:module";
import { sha256 } from "@noble/hashes/sha2.js";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { hostCrypto } from "../../host/wire/host-crypto.ts";
import { FrameOpener, FrameSealer } from "../../host/wire/seal.ts";
import { x25519 } from "../../host/wire/x25519.ts";
import { useNativeCrypto } from "./native-crypto.ts";

const KEY = sha256(Uint8Array.of(1));

function reset(): void {
  vi.restoreAllMocks();
  syncBuiltinESMExports();
  hostCrypto.curve = hostCrypto.cipher = undefined;
}
beforeEach(reset);
afterEach(reset);

function exchanges(): Uint8Array[] {
  const keys = [0, 1, 2, 3].map((i) => sha256(Uint8Array.of(i)));
  return keys.flatMap((key) => [x25519.getPublicKey(key), x25519.getSharedSecret(key, sha256(key))]);
}

test("Node's X25519 computes the same keys as a page's", () => {
  const expected = exchanges();
  useNativeCrypto();
  const native = vi.spyOn(hostCrypto.curve!, "getSharedSecret");
  expect(exchanges()).toEqual(expected);
  expect(native).toHaveBeenCalledTimes(4);
});

test.each([0, 1])("Node's X25519 rejects the low-order point %d", (u) => {
  useNativeCrypto();
  expect(() => x25519.getSharedSecret(KEY, new Uint8Array(32).fill(u, 0, 1))).toThrow(/deriv/i);
});

test.each([undefined, KEY])("Node seals the same bytes as a page, and opens a page's frames (%#)", (associated) => {
  const bytes = Uint8Array.from({ length: 5_000 }, (_, i) => i);
  const frames = [0, 1, 15, 16, 65, 4_097].map((length) => bytes.subarray(3, 3 + length));
  const sealAll = (sealer: FrameSealer) => frames.map((frame) => sealer.seal(frame, associated));
  const sealed = sealAll(new FrameSealer(KEY));
  useNativeCrypto();
  const native = (hostCrypto.cipher = vi.fn(hostCrypto.cipher));
  expect(sealAll(new FrameSealer(KEY))).toStrictEqual(sealed);
  const opener = new FrameOpener(KEY);
  expect(sealed.map((frame) => opener.open(frame, associated))).toStrictEqual(frames);
  expect(native).toHaveBeenCalledTimes(2 * frames.length);
});

test.each([0, 5])("Node opens no frame of %d bytes that is changed, truncated or out of order", (length) => {
  const sealed = new FrameSealer(KEY).seal(new Uint8Array(length));
  useNativeCrypto();
  for (const [i, byte] of sealed.entries()) {
    expect(new FrameOpener(KEY).open(sealed.with(i, byte ^ 1))).toBeUndefined();
    expect(new FrameOpener(KEY).open(sealed.subarray(0, i))).toBeUndefined();
  }
  expect(new FrameOpener(KEY, 1).open(sealed)).toBeUndefined();
  expect(new FrameOpener(KEY).open(sealed, KEY)).toBeUndefined();
});

test("a runtime without the cipher keeps JavaScript's, and one that refuses the JWK imports DER", () => {
  const expected = exchanges();
  const refuse = (): never => {
    throw new Error("unsupported");
  };
  vi.spyOn(crypto, "createCipheriv").mockImplementation(refuse);
  const imports = vi.spyOn(crypto, "createPrivateKey").mockImplementationOnce(refuse);
  syncBuiltinESMExports();
  useNativeCrypto();
  expect(hostCrypto.cipher).toBeUndefined();
  expect(exchanges()).toEqual(expected);
  expect(imports).toHaveBeenCalledTimes(6);
  expect(imports).toHaveBeenLastCalledWith(expect.objectContaining({ format: "der" }));
});
