import * as fc from "fast-check";
import { expect, test } from "vitest";
import { bytesEqual, utf8Encode } from "../../base/bytes.ts";
import { MalformedMessageError } from "../../base/errors.ts";
import { Prng } from "../../base/prng.ts";
import { PatchReceiver, PatchSender } from "./patches.ts";

const HISTORY_BYTES = 100_000;

function textOf(seed: number, bytes = 20_000): string {
  return Prng.fromNumber(seed).hex(bytes / 2);
}

/** Returns a function that sends a message over a lane, checks what arrives, and returns the bytes on the line. */
function lane(historyBytes = HISTORY_BYTES) {
  const [sender, receiver] = [new PatchSender(historyBytes), new PatchReceiver(historyBytes)];
  let number = 0;
  const carry = (given: string | Uint8Array): number => {
    const message = typeof given === "string" ? utf8Encode(given) : given;
    let sent = new Uint8Array();
    sender.send(message, number++, (bytes) => Boolean((sent = bytes.slice())));
    expect(bytesEqual(receiver.receive(sent), message)).toBe(true);
    return sent.length;
  };
  return Object.assign(carry, { sender });
}

test("any edits of interleaved values arrive unchanged, although the history evicts some", async () => {
  const edit = fc.tuple(fc.nat(9), fc.double({ min: 0, max: 1, noNaN: true }), fc.nat(3_000), fc.string());
  await fc.assert(
    fc.property(fc.array(edit, { minLength: 20, maxLength: 40 }), (edits) => {
      const values = Array.from({ length: 10 }, (_, i) => (i < 2 ? "ab".repeat(6_000) : textOf(i, 8_000 + 2_000 * i)));
      const carry = lane();
      for (const [which, place, removed, inserted] of edits) {
        const at = Math.floor(values[which]!.length * place);
        carry((values[which] = values[which]!.slice(0, at) + inserted + values[which]!.slice(at + removed)));
      }
    }),
    { numRuns: 25 },
  );
});

test("edits in several places cost only their own bytes, also after another value was sent", () => {
  const carry = lane();
  const text = textOf(1);
  expect([carry(text), carry(textOf(2))]).toEqual([20_000, 20_000]);
  expect(carry(`head${text.slice(0, 9_990)}middle${text.slice(10_020, 19_000)}tail${text.slice(19_000)}`)).toBeLessThan(
    50,
  );
});

test("binary messages are not remembered, and one that begins like a patch arrives unchanged", () => {
  const carry = lane();
  const binary = Uint8Array.from({ length: 20_000 }, (_, i) => i);
  expect([carry(binary), carry(binary)]).toEqual([20_000, 20_000]);
  carry(Uint8Array.of(0xff, 0, 1, 2));
});

test("a message that the lane has refused does not become a base", () => {
  const carry = lane();
  expect(carry.sender.send(utf8Encode(textOf(1)), 0, () => false)).toBe(false);
  expect(carry(textOf(1))).toBe(20_000);
});

test("messages are sent whole while the peer has not acknowledged 16 MiB of patched ones", () => {
  const carry = lane(2_000_000);
  const text = utf8Encode(textOf(1, 1_024).repeat(1_024));
  const patched = () => carry(text) < 100;
  expect(Array.from({ length: 18 }, patched).lastIndexOf(true)).toBe(16);
  carry.sender.onSent(18, 5_000);
  carry.sender.onAcknowledged(4_999);
  expect(patched()).toBe(false);
  carry.sender.onAcknowledged(5_000);
  expect(patched()).toBe(true);
});

test.each([
  ["claims a huge result", [0xff, 0, 0xff, 0xff, 0xff, 0xff, 0x0f]],
  ["copies from a missing base", [0xff, 0, 2, 0, 2, 0]],
  ["has too few bytes", [0xff, 0, 2, 1, 65, 0]],
  ["has too many bytes", [0xff, 0, 1, 2, 65, 66, 0]],
  ["ends early", [0xff]],
])("a patch that %s is malformed", (_, bytes) => {
  expect(() => new PatchReceiver(HISTORY_BYTES).receive(Uint8Array.from(bytes))).toThrow(MalformedMessageError);
});
