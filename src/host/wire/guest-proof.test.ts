import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { describe, expect, test, vi } from "vitest";
import { utf8Decode, utf8Encode } from "../../base/bytes.ts";
import { sample } from "../../base/testing/sample.ts";
import { guestId } from "../../core/dynamo/protocol/person.ts";
import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import { FRAME_KIND, GUEST_MESSAGE_BYTES_MAX } from "./frame.ts";
import { issueGrant, memberKeys, personOfKey, personOfPublicKey } from "./grant.ts";
import type { Link, LinkEvent, LinkOptions } from "./link.ts";
import {
  exchange,
  filled,
  GUEST,
  guestEnd,
  guestKey,
  issuer,
  MEMBER,
  memberEnd,
  sharedGrant,
  terms,
} from "./testing/guest-ends.ts";

const NOTHING = new Uint8Array();
const person = personOfKey(guestKey);
const [atGuest, atMember] = [
  { local: filled(7), remote: filled(8) },
  { local: filled(8), remote: filled(7) },
];

/** What happened first at each end: "up", or the code of the error. */
function outcomes(...ends: Parameters<typeof exchange>): unknown[] {
  return exchange(...ends).events.map(([first]) => (first?.kind === "closed" ? first.error?.code : first?.kind));
}

test.each<[string, Partial<LinkOptions>, Partial<LinkOptions>]>([
  ["the guest dials", {}, {}],
  ["the member dials", { role: "responder" }, { role: "initiator" }],
  ["the channel has DTLS", { binding: atGuest }, { binding: atMember }],
])("the member gets the guest's pass, and messages flow both ways, when %s", (_, ofGuest, ofMember) => {
  const [guest, member] = [guestEnd(ofGuest), memberEnd(ofMember)];
  const { events, frames } = exchange(guest, member);
  expect(events).toMatchObject([
    [{ kind: "up", peer: MEMBER, guest: undefined }],
    [{ kind: "up", peer: GUEST, guest: { person, role: "pupil", scopes: ["team4"], grant: terms.id } }],
  ]);
  expect(Buffer.concat(frames).includes(sharedGrant)).toBe(false);
  const bytes = utf8Encode("an answer");
  for (const end of [guest, member]) end.send(bytes, "foreground");
  const later = exchange(guest, member);
  expect(later.events).toEqual([[{ kind: "message", bytes }], [{ kind: "message", bytes }]]);
  expect(Buffer.concat(later.frames).includes("an answer")).toBe(ofGuest.binding !== undefined);
});

test("the largest grant fits into the handshake", () => {
  const largest = { ...terms, role: "r".repeat(32), scopes: Array<string>(16).fill("s".repeat(64)), person };
  expect(outcomes(guestEnd({}, issueGrant(issuer, largest)), memberEnd())).toEqual(["up", "up"]);
});

type CipherState = Record<"EncryptWithAd" | "DecryptWithAd", (data: Uint8Array, message: Uint8Array) => Uint8Array>;

interface HandshakeState {
  Initialize(prologue: Uint8Array, privateKey: Uint8Array): void;
  WriteMessage(payload?: Uint8Array): Uint8Array;
  ReadMessage(message: Uint8Array, wantsPayload: true): Uint8Array;
  GetRemotePublicKey(): Uint8Array;
  Split(): [send: CipherState, receive: CipherState];
}

interface NoiseC {
  readonly constants: Record<string, number>;
  HandshakeState(protocol: string, role: number): HandshakeState;
}

/** Starts a handshake in Rhys Weatherley's Noise-C, compiled to WebAssembly. It shares no code with this package. */
async function noiseC(role: "INITIATOR" | "RESPONDER", prologue: Uint8Array, key: Uint8Array): Promise<HandshakeState> {
  const require = createRequire(import.meta.url);
  const load = require("noise-c.wasm") as (options: object, ready: (library: NoiseC) => void) => void;
  const wasmBinary = readFileSync(require.resolve("noise-c.wasm/src/noise-c.wasm"));
  // Emscripten would install handlers for uncaught errors in the process that all tests share.
  const on = vi.spyOn(process, "on").mockReturnThis();
  const library = await new Promise<NoiseC>((resolve) => load({ wasmBinary }, resolve));
  on.mockRestore();
  const state = library.HandshakeState("Noise_XX_25519_ChaChaPoly_SHA256", library.constants[`NOISE_ROLE_${role}`]!);
  state.Initialize(prologue, key);
  return state;
}

describe.each([
  ["without DTLS", undefined, undefined],
  ["with DTLS", atGuest, atMember],
])("against Noise-C, %s", (_, guestBinding, memberBinding) => {
  const sentBy = (link: Link): Uint8Array => link.poll(0, 0)[0]!;
  const prove = (link: Link, message: Uint8Array): LinkEvent[] =>
    link.receive(Uint8Array.of(FRAME_KIND.proof, ...message), 0);
  /** A data frame with the one-byte message 42. */
  const DATA = Uint8Array.of(FRAME_KIND.foreground, 0, 0, 4, 42);

  /** Exchanges the hellos, and builds the prologue without the code under test. */
  function greeted() {
    const [guest, member] = [guestEnd({ binding: guestBinding }), memberEnd({ binding: memberBinding })];
    const hellos = [sentBy(guest), sentBy(member)] as const;
    member.receive(hellos[0], 0);
    guest.receive(hellos[1], 0);
    const fingerprints = [guestBinding?.local ?? NOTHING, memberBinding?.local ?? NOTHING];
    const pieces = [utf8Encode("tabring proof 1"), ...hellos, ...fingerprints];
    return { guest, member, prologue: Uint8Array.from(pieces.flatMap((piece) => [piece.length, ...piece])) };
  }

  function expectTraffic(link: Link, [send, receive]: [CipherState, CipherState]): void {
    if (guestBinding !== undefined) return;
    expect(link.receive(send.EncryptWithAd(NOTHING, DATA), 0)).toEqual([{ kind: "message", bytes: Uint8Array.of(42) }]);
    link.send(Uint8Array.of(42), "foreground");
    expect(receive.DecryptWithAd(NOTHING, sentBy(link))).toEqual(DATA);
  }

  test("a guest links to Noise-C as the member", async () => {
    const { guest, prologue } = greeted();
    const noise = await noiseC("RESPONDER", prologue, memberKeys(issuer).privateKey);
    noise.ReadMessage(sentBy(guest).subarray(1), true);
    prove(guest, noise.WriteMessage());
    expect(utf8Decode(noise.ReadMessage(sentBy(guest).subarray(1), true))).toBe(sharedGrant);
    expect(personOfPublicKey(noise.GetRemotePublicKey())).toBe(person);
    const ciphers = noise.Split();
    expect(prove(guest, ciphers[0].EncryptWithAd(NOTHING, NOTHING))).toMatchObject([{ kind: "up" }]);
    expectTraffic(guest, ciphers);
  });

  test("a member links to Noise-C as the guest", async () => {
    const { member, prologue } = greeted();
    const noise = await noiseC("INITIATOR", prologue, guestKey);
    prove(member, noise.WriteMessage());
    noise.ReadMessage(sentBy(member).subarray(1), true);
    expect(noise.GetRemotePublicKey()).toEqual(memberKeys(issuer).publicKey);
    expect(prove(member, noise.WriteMessage(utf8Encode(sharedGrant)))).toMatchObject([{ guest: { person } }]);
    const ciphers = noise.Split();
    expect(ciphers[1].DecryptWithAd(NOTHING, sentBy(member).subarray(1))).toEqual(NOTHING);
    expectTraffic(member, ciphers);
  });
});

describe("on a tampered channel", () => {
  const { frames: recorded } = exchange(guestEnd(), memberEnd());
  const steps = ["the guest's hello", "the member's hello", "message 1", "message 2", "message 3", "the acceptance"];
  const cases = steps.map((name, index) => ({ name, index }));

  function expectRefusal(index: number, replacement: Uint8Array, guest = guestEnd(), member = memberEnd()): void {
    const [ofGuest, ofMember] = outcomes(guest, member, (frame, i) => (i === index ? replacement : frame));
    expect(ofGuest).not.toBe("up");
    // The member has rightly authenticated the guest before it sends the acceptance.
    if (index < steps.length - 1) expect(ofMember).not.toBe("up");
  }

  test.each(cases)("a change to any byte of $name, or to its length, fails the handshake", ({ index }) => {
    expect(recorded).toHaveLength(steps.length);
    const frame = recorded[index]!;
    const stride = Math.round(frame.length / sample(frame.length));
    for (let at = 0; at < frame.length; at += stride)
      expectRefusal(
        index,
        frame.map((byte, i) => (i === at ? byte ^ (1 << (at % 8)) : byte)),
      );
    expectRefusal(index, frame.subarray(0, -1));
    expectRefusal(index, Uint8Array.of(...frame, 0));
  });

  test("a replay of one side's whole handshake fails, even against the same ephemeral key", () => {
    const replay = (to: Link, indexes: number[]) => indexes.flatMap((index) => to.receive(recorded[index]!, 0));
    expect(replay(memberEnd(), [0, 2, 4])).toMatchObject([{ kind: "up" }]);
    expect(replay(memberEnd({ nonce: filled(9) }), [0, 2, 4])).toMatchObject([{ kind: "closed" }]);
    expect(replay(guestEnd({ nonce: filled(9) }), [1, 3, 5])).toMatchObject([{ kind: "closed" }]);
  });

  test.each(cases)("$name cannot be replaced by another frame of the same handshake", ({ index }) => {
    for (const [other, frame] of recorded.entries()) if (other !== index) expectRefusal(index, frame);
  });

  test("a replayed data frame closes the link", () => {
    const [guest, member] = [guestEnd(), memberEnd()];
    exchange(guest, member);
    guest.send(filled(1), "foreground");
    expect(member.receive(exchange(guest, member).frames[0]!, 0)).toMatchObject([{ kind: "closed" }]);
  });

  test("a man in the middle of DTLS is refused", () => {
    const member = memberEnd({ binding: { ...atMember, remote: filled(9) } });
    expect(outcomes(guestEnd({ binding: atGuest }), member)).toEqual(["malformed-message", "malformed-message"]);
  });

  test("a public key of low order is refused", () => {
    expectRefusal(2, Uint8Array.of(FRAME_KIND.proof, ...filled(0)));
  });
});

describe("a classmate with the same link", () => {
  const guessed = { ...issuer, secret: filled(9) };

  test("cannot pose as a member to a guest, and is not sent the guest's grant", () => {
    const { events, frames } = exchange(guestEnd(), memberEnd({}, guessed));
    expect(events[0]).toMatchObject([{ kind: "closed", error: { name: "AccessError", reason: "invalid-grant" } }]);
    expect(frames.slice(4).map(([kind]) => kind)).toEqual([FRAME_KIND.refuse]);
  });

  test("cannot pose as a member with the members' public key, which every guest learns", () => {
    const impostor = { ...issuer, secret: filled(9) };
    memberKeys(impostor).publicKey.set(memberKeys(issuer).publicKey);
    expect(outcomes(guestEnd(), memberEnd({}, impostor))[0]).toBe("malformed-message");
  });

  test("cannot pose as a member to a member", () => {
    const classmate = guestEnd({ ...guessed, self: "6".repeat(32) as NodeId });
    expect(outcomes(classmate, memberEnd())[1]).toBe("wrong-secret");
  });

  test("cannot use another person's id, with the shared grant or with its own", () => {
    const own = issueGrant(issuer, { ...terms, person: personOfKey(filled(9)) });
    for (const grant of [sharedGrant, own])
      expect(outcomes(guestEnd({}, grant, filled(9)), memberEnd())).toEqual(["access", "access"]);
  });

  test("cannot issue a grant of its own with the right pin", () => {
    const forger = { ...issuer, secret: filled(9) };
    memberKeys(forger).publicKey.set(memberKeys(issuer).publicKey);
    const { events, frames } = exchange(guestEnd({}, issueGrant(forger, { ...terms, role: "teacher" })), memberEnd());
    expect(frames[4]![0]).toBe(FRAME_KIND.proof);
    expect(events.flat()).toMatchObject(Array(2).fill({ error: { reason: "invalid-grant" } }));
  });

  test("cannot link to a guest", () => {
    const classmate = guestEnd({ self: guestId(person, "0002"), role: "responder", nonce: filled(9) });
    expect(outcomes(guestEnd(), classmate)).toEqual(["wrong-peer", "wrong-peer"]);
  });
});

test("the members' handshake refuses a guest's id, even from a peer with the secret", () => {
  expect(outcomes(guestEnd(issuer), memberEnd({ guestProof: undefined }))[1]).toBe("wrong-peer");
});

test("a guest and a member of different protocols refuse each other", () => {
  const newer = memberEnd({ protocol: 99 });
  expect(outcomes(guestEnd(), newer)).toEqual(["protocol-version", "protocol-version"]);
});

test.each([
  ["member", {}, { protocol: 99 }, ["peer", undefined]],
  ["guest", { protocol: 99 }, {}, [undefined, undefined]],
])("a newer member makes a guest outdated, but never the reverse: the %s is newer", (_, guest, member, newer) => {
  const { events } = exchange(guestEnd(guest), memberEnd(member));
  expect(events).toMatchObject(newer.map((who) => [{ error: { code: "protocol-version", newer: who } }]));
});

test("a guest's messages are limited in size, and a member's replies may be larger", () => {
  const [guest, member] = [guestEnd({ binding: atGuest }), memberEnd({ binding: atMember })];
  exchange(guest, member);
  guest.send(new Uint8Array(GUEST_MESSAGE_BYTES_MAX), "foreground");
  member.send(new Uint8Array(GUEST_MESSAGE_BYTES_MAX + 1), "foreground");
  expect(outcomes(guest, member)).toEqual(["message", "message"]);
  guest.send(new Uint8Array(GUEST_MESSAGE_BYTES_MAX + 1), "background");
  expect(outcomes(guest, member)[1]).toBe("oversized");
});
